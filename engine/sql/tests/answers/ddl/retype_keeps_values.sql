-- A table rewrite does not compute stored generated columns again.
create function slug(text) returns text immutable return lower($1);
--> CREATE FUNCTION

create table named (id int, n text, g text generated always as (slug(n)) stored unique);
--> CREATE TABLE

insert into named values (1, 'Ab');
--> INSERT 0 1

create or replace function slug(text) returns text immutable return upper($1);
--> CREATE FUNCTION

alter table named alter id type bigint;
--> ALTER TABLE

alter table named add s serial, add h text generated always as (slug(n)) stored;
--> ALTER TABLE

table named;
--> 1|Ab|ab|1|AB

drop table named;
--> DROP TABLE

-- Also run with partitions.
create table thirds (p numeric, g numeric(8, 2) generated always as (p / 3) stored);
--> CREATE TABLE

insert into thirds values (1);
--> INSERT 0 1

alter table thirds alter g type numeric(10, 4);
--> ALTER TABLE

insert into thirds values (2);
--> INSERT 0 1

table thirds order by 1;
--> 1|0.3300
--> 2|0.6667

delete from thirds;
--> DELETE 2

-- The constant of a default does not depend on the output formats of the session that changes the column's type.
set timezone = 'UTC';
--> SET

create table defaults (a real default '1234567.5', b timestamptz default '2020-01-01 10:00+00', c date default '2020-02-01', d interval default '-1 day +2 hours');
--> CREATE TABLE

set extra_float_digits = 0;
--> SET

set timezone = 'Asia/Shanghai';
--> SET

set datestyle = 'sql, ymd';
--> SET

set intervalstyle = sql_standard;
--> SET

alter table defaults alter a type float8, alter b type timestamp, alter d type text;
--> ALTER TABLE

set datestyle = 'german, mdy';
--> SET

alter table defaults alter c type timestamp;
--> ALTER TABLE

reset extra_float_digits;
--> RESET

reset datestyle;
--> RESET

reset intervalstyle;
--> RESET

set timezone = 'UTC';
--> SET

insert into defaults default values returning *;
--> 1234567.5|2020-01-01 10:00:00|2020-02-01 00:00:00|-1 days +02:00:00

-- char(n) and citext are compared as text, also in the printed definition.
create extension citext;
--> CREATE EXTENSION

create table padded (d citext check (d <> 'x '), e char(3) check (e not in ('a '::citext, 'b')));
--> CREATE TABLE

alter table padded alter d type char(5);
--> ALTER TABLE

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'padded'::regclass order by conname;
--> CHECK (((d)::text <> ('x '::citext)::text))
--> CHECK ((((e)::text <> ('a '::citext)::text) AND (e <> 'b'::bpchar)))

alter table padded alter d type text;
--> ALTER TABLE

insert into padded values ('x', 'a');
--> INSERT 0 1

insert into padded values ('x ', 'a');
--! 23514 new row for relation "padded" violates check constraint "padded_d_check"
--. DETAIL: Failing row contains (x , a  ).

-- The literal of a generated column keeps its type.
-- Also run with partitions.
create table constants (id int, b bool generated always as ('t') stored, c char(4) generated always as ('x ') stored);
--> CREATE TABLE

insert into constants values (1);
--> INSERT 0 1

alter table constants alter b type text, alter c type text;
--> ALTER TABLE

insert into constants values (2);
--> INSERT 0 1

select id, b, c || '.' from constants order by 1;
--> 1|true|x.
--> 2|true|x.

-- An index cannot come to depend on the time zone through IN or ANY.
-- Also run with partitions.
create table days (id int, d date, at timestamptz);
--> CREATE TABLE

create unique index on days (id) where d in ('2020-01-01', '2020-01-02');
--> CREATE INDEX

alter table days alter d type timestamptz;
--! 42P17 functions in index predicate must be marked IMMUTABLE

create index on days (id) where at = any ('{2020-01-01,2020-01-02}'::date[]);
--! 42P17 functions in index predicate must be marked IMMUTABLE

create index on days (id) where at = any (array[date '2020-01-01', date '2020-01-02']);
--! 42P17 functions in index predicate must be marked IMMUTABLE

create index on days (id) where case at when date '2020-01-01' then true end;
--! 42P17 functions in index predicate must be marked IMMUTABLE

-- The elements of ARRAY take their type from each other, unlike the items of an IN list.
select 0.1::real = any (array[0.1, 0.2]), 0.1::real in (0.1, 0.2), timestamp '2020-01-01' = any (array[date '2020-01-02', '2020-01-01 10:00']);
--> f|t|t
