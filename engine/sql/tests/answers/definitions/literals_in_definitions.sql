-- Literals that get their type from a set operation or from an INSERT keep their meaning.
create type e as enum ('a', 'b');
--> CREATE TYPE

create view u as select null::e as x union all select 'a';
--> CREATE VIEW

-- Also run with partitions.
create table log (x e, day date);
--> CREATE TABLE

set datestyle = 'ISO, DMY';
--> SET

create view d as select null::date as day union all select '01/02/2020';
--> CREATE VIEW

create procedure write_log() begin atomic insert into log select 'a', '01/02/2020'; end;
--> CREATE PROCEDURE

reset datestyle;
--> RESET

alter type e rename value 'a' to 'x';
--> ALTER TYPE

alter type e rename value 'b' to 'a';
--> ALTER TYPE

call write_log();
--> CALL

select x from u where x is not null;
--> x

select day from d where day is not null;
--> 2020-02-01

select * from log;
--> x|2020-02-01

-- A whole row is printed as such, even if a column has the name of its table.
-- Also run with partitions.
create table tag (id int, tag text);
--> CREATE TABLE

create view tags as select to_jsonb(tag.*) as j from tag;
--> CREATE VIEW

select pg_get_viewdef('tags');
-->  SELECT to_jsonb(tag.*) AS j
-->    FROM tag;

-- In a rule, a call gives its column the name of the function.
create function f(int) returns int language sql as 'select $1';
--> CREATE FUNCTION

-- Also run with partitions.
create table documents (j jsonb, n int);
--> CREATE TABLE

create rule noted as on insert to tag do also insert into documents select to_jsonb(s), s.f from (select f(1)) s;
--> CREATE RULE

insert into tag values (1, 'x');
--> INSERT 0 1

select * from documents;
--> {"f": 1}|1
