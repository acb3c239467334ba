-- Output columns and assigned fields keep their meaning after renames.
create type inside as (p int, q int);
--> CREATE TYPE

create type outside as (i inside);
--> CREATE TYPE

-- Also run with partitions.
create table t (a int, b int, c outside);
--> CREATE TABLE

-- Also run with partitions.
create table u (x int, a int, y int);
--> CREATE TABLE

-- Also run with partitions.
create table log (line text);
--> CREATE TABLE

-- Also run with partitions.
create table fire (line text);
--> CREATE TABLE

insert into t values (1, 10, row(row(1, 2)));
--> INSERT 0 1

insert into u values (7, 1, 8);
--> INSERT 0 1

create function assign() returns void begin atomic update t set c.i.p = 5; end;
--> CREATE FUNCTION

create function returned() returns text begin atomic with d as (update u set y = y returning *) select to_json(d)::text from d; end;
--> CREATE FUNCTION

create rule r as on insert to fire do instead (update t set c.i.q = 6; insert into log select to_json(s) from (select ((c).i).* from t) s);
--> CREATE RULE

create view fire_cte as select 1 as n;
--> CREATE VIEW

create rule r as on insert to fire_cte do instead with d as (update u set y = y returning *) insert into log select to_json(d) from d;
--> CREATE RULE

alter type inside rename attribute p to z;
--> ALTER TYPE

alter type inside rename attribute q to p;
--> ALTER TYPE

create function y_of(u) returns int return $1.y;
--> CREATE FUNCTION

create view subquery_row as select to_json(d)::text, y_of(d) from (select * from u) d;
--> CREATE VIEW

alter table u rename x to renamed;
--> ALTER TABLE

table subquery_row;
--> {"x":7,"a":1,"y":8}|8

insert into fire values ('');
--> INSERT 0 1

insert into fire_cte values (1);
--> INSERT 0 1

select * from log order by 1;
--> {"p":1,"q":6}
--> {"x":7,"a":1,"y":8}

select returned();
--> {"x":7,"a":1,"y":8}

select pg_get_functiondef('assign'::regproc);
--> CREATE OR REPLACE FUNCTION answers.assign()
-->  RETURNS void
-->  LANGUAGE sql
--> BEGIN ATOMIC
-->  UPDATE t SET c.i.z = 5;
--> END

-- So does the whole row of a join in a rule.
create table v (a int, b int);
--> CREATE TABLE

insert into v values (1, 2);
--> INSERT 0 1

create or replace rule r as on insert to fire do instead insert into log select to_json(j) from (v cross join fire_cte) j returning line;
--> CREATE RULE

alter table v rename b to c;
--> ALTER TABLE

insert into fire values ('') returning *;
--> {"a":1,"b":2,"n":1}

drop function returned;
--> DROP FUNCTION

drop rule r on fire;
--> DROP RULE

-- The whole row of a function has the current columns of its type.
create function all_v() returns setof v language sql as 'table v';
--> CREATE FUNCTION

create view function_row as select to_json(d)::text from all_v() d;
--> CREATE VIEW

alter table v add added int default 3, drop a;
--> ALTER TABLE

table function_row;
--> {"c":2,"added":3}

-- As in PostgreSQL, a restored copy of this view would list the added column.
drop view function_row;
--> DROP VIEW
