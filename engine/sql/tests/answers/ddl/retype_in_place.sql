create table t (n numeric(5, 2), s varchar(5), c char(3), ts timestamp(3), i interval(3), b bit(3));
--> CREATE TABLE

insert into t values (1.25, 'abcde', 'a', '2020-01-01 00:00:00.126', '1 day 0.126 s', '101');
--> INSERT 0 1

alter table t add later timestamp default '2020-02-02';
--> ALTER TABLE

create index on t (later);
--> CREATE INDEX

create index on t (s, n);
--> CREATE INDEX

alter table t alter n type numeric(7, 2), alter s type varchar(7), alter ts type timestamp(5), alter later type timestamptz, alter b type varbit(3);
--> ALTER TABLE

select * from t where later = '2020-02-02 00:00+00';
--> 1.25|abcde|a  |2020-01-01 00:00:00.126|1 day 00:00:00.126|101|2020-02-02 00:00:00+00

insert into t (n, s) values (12345.67, 'abcdefg');
--> INSERT 0 1

alter table t alter n type numeric(6, 2);
--! 22003 numeric field overflow
--. DETAIL: A field with precision 6, scale 2 must round to an absolute value less than 10^4.

alter table t alter s type varchar(6);
--! 22001 value too long for type character varying(6)

alter table t alter n type numeric(9, 1), alter ts type timestamp(2), alter i type interval(1), alter c type char(5);
--> ALTER TABLE

select n, s, c::text || '|', octet_length(c), ts, i from t order by n;
--> 1.3|abcde|a||5|2020-01-01 00:00:00.13|1 day 00:00:00.1
--> 12345.7|abcdefg|-|-|-|-

alter table t alter i type interval day, alter s type text using s::varchar(2);
--> ALTER TABLE

select s, octet_length(c), i from t where s = 'ab' order by n;
--> ab|5|1 day
--> ab|-|-

create table words (w text check (w < 'a'));
--> CREATE TABLE

insert into words values ('B');
--> INSERT 0 1

create collation by_language (provider = icu, locale = 'en');
--> CREATE COLLATION

alter table words alter w type text collate by_language;
--! 23514 check constraint "words_w_check" of relation "words" is violated by some row

-- A rewrite does not validate a NOT VALID constraint.
create table unvalidated (id int, v int);
--> CREATE TABLE

insert into unvalidated values (1, -1);
--> INSERT 0 1

alter table unvalidated add constraint positive check (v > 0) not valid;
--> ALTER TABLE

alter table unvalidated alter id type bigint, alter v type bigint;
--> ALTER TABLE

alter table unvalidated add z serial;
--> ALTER TABLE

insert into unvalidated values (2, -2);
--! 23514 new row for relation "unvalidated" violates check constraint "positive"
--. DETAIL: Failing row contains (2, -2, 2).

select * from unvalidated;
--> 1|-1|1
