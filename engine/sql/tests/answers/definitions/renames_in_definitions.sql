-- A whole-row reference follows its table's name.
create table wr (a int, b int, check (row_to_json(wr)::text <> '{"a":1,"b":1}'));
--> CREATE TABLE

alter table wr rename to renamed;
--> ALTER TABLE

insert into renamed values (1, 1);
--! 23514 new row for relation "renamed" violates check constraint "wr_check"
--. DETAIL: Failing row contains (1, 1).

-- Partition bounds and statistics objects follow labels and columns.
create type e as enum ('a', 'b');
--> CREATE TYPE

create table te (x e, z int) partition by list (x);
--> CREATE TABLE

create table te1 partition of te for values in ('a');
--> CREATE TABLE

create table re (x e) partition by range (x);
--> CREATE TABLE

create table re1 partition of re for values from ('a') to ('b');
--> CREATE TABLE

create statistics st on (x = 'a'), (z + 1) from te1;
--> CREATE STATISTICS

alter type e rename value 'a' to 'c';
--> ALTER TYPE

alter type e rename value 'b' to 'a';
--> ALTER TYPE

alter table te rename column z to y;
--> ALTER TABLE

select pg_get_expr(relpartbound, oid) from pg_class where relname in ('te1', 're1') order by relname;
--> FOR VALUES FROM ('c') TO ('a')
--> FOR VALUES IN ('c')

select pg_get_statisticsobjdef(oid) from pg_statistic_ext where stxname = 'st';
--> CREATE STATISTICS answers.st ON (x = 'c'::e), (y + 1) FROM te1

insert into te values ('c', 1) returning tableoid::regclass;
--> te1

alter table te drop column y;
--> ALTER TABLE

select count(*) from pg_statistic_ext where stxname = 'st';
--> 0

-- Columns that are added later do not change the actions of a rule.
-- Also run with partitions.
create table source (v int);
--> CREATE TABLE

-- Also run with partitions.
create table sink (a int, b int);
--> CREATE TABLE

-- Also run with partitions.
create table pairs (a int, b int);
--> CREATE TABLE

-- Also run with partitions.
create table keys (k int);
--> CREATE TABLE

insert into pairs values (1, 2), (3, 4);
--> INSERT 0 2

insert into keys values (1), (3);
--> INSERT 0 2

create rule copy as on insert to source do also (insert into sink select * from pairs; delete from sink where exists (select 1 from keys where k = a and k = new.v));
--> CREATE RULE

alter table pairs add column c int;
--> ALTER TABLE

alter table keys add column a int default 0;
--> ALTER TABLE

alter table keys rename column k to key;
--> ALTER TABLE

insert into source values (1);
--> INSERT 0 1

select * from sink;
--> 3|4

-- A function that returns a table's rows fails once the table has more columns than its body lists.
create function all_pairs() returns setof pairs begin atomic select * from pairs; end;
--> CREATE FUNCTION

create function two_columns() returns setof pairs language sql as 'select a, b, c from pairs';
--> CREATE FUNCTION

alter table pairs add column d int;
--> ALTER TABLE

select * from all_pairs();
--! 42P13 return type mismatch in function declared to return pairs
--. DETAIL: Final statement returns too few columns.

select * from two_columns();
--! 42P13 return type mismatch in function declared to return pairs
--. DETAIL: Final statement returns too few columns.

-- A rule depends on the columns that it reads through an alias.
create rule aliased as on delete to source do also insert into sink (a) select p.c from pairs p;
--> CREATE RULE

alter table pairs drop column c;
--! 2BP01 cannot drop column c of table pairs because other objects depend on it
--. DETAIL: function all_pairs() depends on column c of table pairs
--. DETAIL: rule aliased on table source depends on column c of table pairs
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.
