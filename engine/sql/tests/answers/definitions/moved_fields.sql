-- Row constructors and literals in definitions follow the columns of a table's row type.
-- Also run with partitions.
create table abc (a int, b int, c int);
--> CREATE TABLE

create view of_abc as select ('(1,2,3)'::abc).c as literal, (row(1, 2, 3)::abc).c as built, (('{"(4,5,6)"}'::abc[])[1]).c as listed;
--> CREATE VIEW

create function third(abc) returns int immutable language sql as 'select $1.c';
--> CREATE FUNCTION

-- Also run with partitions.
create table checked (n int default third(row(7, 8, 9)) check (n <> third('(1,2,3)')));
--> CREATE TABLE

alter table abc drop column b;
--> ALTER TABLE

select * from of_abc;
--> 3|3|6

insert into checked default values returning n;
--> 9

insert into checked values (3);
--! 23514 new row for relation "checked" violates check constraint "checked_n_check"
--. DETAIL: Failing row contains (3).

alter table abc add column d text;
--> ALTER TABLE

select * from of_abc;
--> 3|3|6

insert into checked default values returning n;
--> 9

-- The same holds for the attributes of a composite type.
create type pair as (x int, y int);
--> CREATE TYPE

create type nest as (p pair, z int);
--> CREATE TYPE

create function shown(nest) returns text immutable language sql as 'select $1::text';
--> CREATE FUNCTION

-- Also run with partitions.
create table nested (id int, built text default shown(row(row(1, 2)::pair, 3)), literal text default shown('("(4,5)",6)'));
--> CREATE TABLE

alter type pair add attribute w text;
--> ALTER TYPE

insert into nested (id) values (1) returning *;
--> 1|("(1,2,)",3)|("(4,5,)",6)

alter type pair drop attribute x;
--> ALTER TYPE

insert into nested (id) values (2) returning *;
--> 2|("(2,)",3)|("(5,)",6)

-- A literal inside a row constructor follows a renamed label, and does not depend on the session.
create type mood as enum ('ok', 'bad');
--> CREATE TYPE

create type entry as (m mood, day date);
--> CREATE TYPE

set datestyle = 'ISO, DMY';
--> SET

-- Also run with partitions.
create table diary (id int, e entry default row('ok', '01/02/2024'));
--> CREATE TABLE

reset datestyle;
--> RESET

alter type mood rename value 'ok' to 'fine';
--> ALTER TYPE

insert into diary (id) values (1) returning e;
--> (fine,2024-02-01)

-- A new column does not capture a whole-row reference.
create table whole (a int, b int, check (whole is not null));
--> CREATE TABLE

alter table whole add column whole int;
--> ALTER TABLE

insert into whole values (null, 2, 3);
--! 23514 new row for relation "whole" violates check constraint "whole_check"
--. DETAIL: Failing row contains (null, 2, 3).

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'whole'::regclass;
--> CHECK ((whole.* IS NOT NULL))

-- A default can name its own table.
-- Also run with partitions.
create table own_name (id int, source regclass default 'own_name', number oid default 'own_name'::regclass);
--> CREATE TABLE

insert into own_name (id) values (1) returning source, number = 'own_name'::regclass;
--> own_name|t

create table other_name (source regclass default 'missing');
--! 42P01 relation "missing" does not exist

select to_regclass('other_name');
--> -

-- Column aliases stay with their columns.
-- Also run with partitions.
create table wide (id int, old int, n int, z int);
--> CREATE TABLE

insert into wide values (1, 2, 3, 4);
--> INSERT 0 1

create view some_aliases as select b from wide f (a, o, b);
--> CREATE VIEW

create view all_aliases as select c from wide f (a, o, b, c);
--> CREATE VIEW

create function n_of(r wide) returns int language sql immutable as 'select r.n';
--> CREATE FUNCTION

create materialized view refreshed as select n_of(wide) from wide;
--> SELECT 1

refresh materialized view refreshed;
--> REFRESH MATERIALIZED VIEW

refresh materialized view refreshed;
--> REFRESH MATERIALIZED VIEW

alter table wide drop old;
--> ALTER TABLE

select * from some_aliases, all_aliases;
--> 3|4

-- A statement that the session has run before sees the new row type.
refresh materialized view refreshed;
--> REFRESH MATERIALIZED VIEW

select * from refreshed;
--> 3

-- The operand of a subscript or field selection is printed with its own type.
-- Also run with partitions.
create table lists (a int[], p pair, q pair, check ((coalesce(a, '{3}'))[1] > 0));
--> CREATE TABLE

create view picked as select (coalesce(a, '{3}'))[1] as first, (coalesce(p, q)).y from lists;
--> CREATE VIEW

select pg_get_viewdef('picked');
-->  SELECT (COALESCE(lists.a, '{3}'::integer[]))[1] AS first,
-->     (COALESCE(lists.p, lists.q)).y AS y
-->    FROM lists;
