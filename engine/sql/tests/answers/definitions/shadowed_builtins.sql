-- Functions that the binder handles itself, and functions called as fields, cannot be shadowed in a definition either.
-- Not run in mode dumped: a view relies on a cast that was dropped, so PostgreSQL cannot restore its own dump either.
-- Also run with partitions.
create table t (a int, b int, check (pg_typeof(a)::text = 'integer'), check (int4pl(a, b) > 0));
--> CREATE TABLE

insert into t values (1, 2);
--> INSERT 0 1

create view v as select pg_typeof(a)::text as ty, int4pl(a, b) as sum, t.row_to_json::text as j from t;
--> CREATE VIEW

create view series as select * from generate_series(1, 2) s, upper('a') u;
--> CREATE VIEW

create function pg_typeof(int) returns text immutable language sql as $$select 'shadow'$$;
--> CREATE FUNCTION

create function int4pl(int, int) returns int immutable language sql as 'select 0';
--> CREATE FUNCTION

create function row_to_json(t) returns text language sql as $$select 'shadow'$$;
--> CREATE FUNCTION

create function generate_series(int, int) returns setof int language sql as 'select 7';
--> CREATE FUNCTION

create function upper(text) returns setof text language sql as $$select 'shadow'$$;
--> CREATE FUNCTION

set search_path = answers, pg_catalog;
--> SET

insert into t values (3, 4);
--> INSERT 0 1

select * from v;
--> integer|3|{"a":1,"b":2}
--> integer|7|{"a":3,"b":4}

select * from series;
--> 1|A
--> 2|A

set search_path = answers;
--> SET

-- A view keeps the function of an implicit cast.
create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create function rank_of(mood) returns int immutable language sql as 'select 1';
--> CREATE FUNCTION

create cast (mood as int) with function rank_of as implicit;
--> CREATE CAST

create view ranked as select 'ok'::mood = 1 as is_one;
--> CREATE VIEW

drop cast (mood as int);
--> DROP CAST

select * from ranked;
--> t

-- The body of ts_stat does not use the caller's functions.
create schema captured;
--> CREATE SCHEMA

create aggregate captured.sum(bigint) (sfunc = int8larger, stype = bigint, initcond = '99');
--> CREATE AGGREGATE

set search_path = captured, pg_catalog;
--> SET

select * from ts_stat($$select 'a:1,2 b:3'::tsvector$$, 'D') order by 1;
--> a|1|2
--> b|1|1

set search_path = answers;
--> SET

drop aggregate captured.sum(bigint);
--> DROP AGGREGATE

drop schema captured;
--> DROP SCHEMA
