-- pg_lsn.
select '0/0'::pg_lsn, '16/B374D848'::pg_lsn, 'ffffffff/FFFFFFFF'::pg_lsn;
--> 0/0|16/B374D848|FFFFFFFF/FFFFFFFF

select 'G/0'::pg_lsn;
--! 22P02 invalid input syntax for type pg_lsn: "G/0"

select ' 0/12345678'::pg_lsn;
--! 22P02 invalid input syntax for type pg_lsn: " 0/12345678"

select '16/B374D848'::pg_lsn - '16/B374D840', pg_wal_lsn_diff('1/0', '0/0'), '0/10'::pg_lsn + 16, 16 + '0/10'::pg_lsn, '0/10'::pg_lsn - 1.5;
--> 8|4294967296|0/20|0/20|0/F

select '0/1'::pg_lsn - 2;
--! 22023 pg_lsn out of range

select '0/1'::pg_lsn + 'NaN'::numeric;
--! 0A000 cannot add NaN to pg_lsn

select '0/9' < '0/10'::pg_lsn, '1/0'::pg_lsn = '1/0', greatest('0/1'::pg_lsn, 'F0000000/0');
--> t|t|F0000000/0

select pg_lsn(23783416::numeric), to_json('0/10'::pg_lsn), array['0/1', 'A/1']::pg_lsn[];
--> 0/16AE7F8|"0/10"|{0/1,A/1}

-- Also run with partitions.
create table t (at pg_lsn primary key, had pg_lsn[] default '{0/1}');
--> CREATE TABLE

insert into t values ('0/1'), ('F0000000/1'), ('0/A'), ('0/9');
--> INSERT 0 4

insert into t values ('0/a');
--! 23505 duplicate key value violates unique constraint "t_pkey"
--. DETAIL: Key (at)=(0/A) already exists.

select at from t order by at desc;
--> F0000000/1
--> 0/A
--> 0/9
--> 0/1

select * from t where at > '0/5' and at < '1/0' order by at;
--> 0/9|{0/1}
--> 0/A|{0/1}

select min(at), max(at) from t;
--> 0/1|F0000000/1

alter table t add column later pg_lsn default '0/77';
--> ALTER TABLE

select at, later, had from t order by at limit 1;
--> 0/1|0/77|{0/1}

create domain place as pg_lsn check (value > '0/0');
--> CREATE DOMAIN

-- Also run with partitions.
create table places (p place);
--> CREATE TABLE

insert into places values ('0/1');
--> INSERT 0 1

insert into places values ('0/0');
--! 23514 value for domain place violates check constraint "place_check"

select p from places;
--> 0/1

select attname, atttypid::regtype, format_type(atttypid, atttypmod), attlen from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum;
--> at|pg_lsn|pg_lsn|8
--> had|pg_lsn[]|pg_lsn[]|-1
--> later|pg_lsn|pg_lsn|8

select typname, typbasetype::regtype, typtypmod from pg_type where typname = 'place';
--> place|pg_lsn|-1
