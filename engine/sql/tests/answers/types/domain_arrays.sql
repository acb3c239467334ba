-- An array of a domain keeps the domain in signatures.
create domain d as varchar(3) check (value <> 'x');
--> CREATE DOMAIN

create function f(d[]) returns text return 'domain ' || cardinality($1);
--> CREATE FUNCTION

select f('{x}');
--! 23514 value for domain d violates check constraint "d_check"

select f(array['x']);
--! 23514 value for domain d violates check constraint "d_check"

select f('{a}');
--> domain 1

create function spread(variadic a d[]) returns int return cardinality(a);
--> CREATE FUNCTION

select spread('a', 'x');
--! 23514 value for domain d violates check constraint "d_check"

select spread('a', 'b');
--> 2

create function inlined(text) returns d[] language sql as 'select array[$1]';
--> CREATE FUNCTION

select inlined('x');
--! 23514 value for domain d violates check constraint "d_check"

select inlined('a');
--> {a}

create function assigned(t text, out a d[], out n int) language plpgsql as 'begin a[1] := t; end';
--> CREATE FUNCTION

select * from assigned('x');
--! 23514 value for domain d violates check constraint "d_check"

select * from assigned('a');
--> {a}|-

create function returned(text) returns d[] language plpgsql as 'begin return array[$1]; end';
--> CREATE FUNCTION

select returned('x');
--! 23514 value for domain d violates check constraint "d_check"

create function f(varchar[]) returns text return 'base';
--> CREATE FUNCTION

-- Also run with partitions.
create table t (id int, x d, a d[], b varchar[]);
--> CREATE TABLE

insert into t values (1, 'a', '{b}', '{x}');
--> INSERT 0 1

create view calls as select f(a) as a, f(b) as b, f(array[x]) as c, f('{a}'::d[]) as d, spread(x, 'b') from t;
--> CREATE VIEW

table calls;
--> domain 1|base|domain 1|domain 1|2

select oid::regprocedure::text, pg_get_function_result(oid), provariadic::regtype from pg_proc where proname in ('f', 'spread', 'inlined') order by 1;
--> f(character varying[])|text|-
--> f(d[])|text|-
--> inlined(text)|d[]|-
--> spread(d[])|integer|d

create function step(d[], d) returns d[] return $1 || $2;
--> CREATE FUNCTION

create aggregate gather(d) (sfunc = step, stype = d[]);
--> CREATE AGGREGATE

select gather(x) from t;
--> {a}

-- New relations take the domains of arrays, elements and function results.
create function many() returns setof d language sql as $$select 'a'$$;
--> CREATE FUNCTION

create materialized view m as select x, a, a[1] as element, a[1:1] as slice, array[x] as built, array[x, b[1]] as mixed, a || x as joined, array(select x) as queried, unnest(a), many(), lag(x) over (), inlined('a') from t;
--> SELECT 1

select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'm'::regclass and attnum > 0 order by attnum;
--> x|d
--> a|d[]
--> element|d
--> slice|d[]
--> built|d[]
--> mixed|character varying[]
--> joined|d[]
--> queried|d[]
--> unnest|d
--> many|d
--> lag|d
--> inlined|d[]

refresh materialized view m;
--> REFRESH MATERIALIZED VIEW

table m;
--> a|{b}|b|{b}|{a}|{a,x}|{b,a}|{a}|b|a|-|{a}

create table grouped as select array_agg(x), max(x), u, s from t, unnest(a) u, many() s group by u, s;
--> SELECT 1

select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'grouped'::regclass and attnum > 0 order by attnum;
--> array_agg|d[]
--> max|text
--> u|d
--> s|d

create view v as select x, a from t;
--> CREATE VIEW

create table copied (like v);
--> CREATE TABLE

select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'copied'::regclass and attnum > 0 order by attnum;
--> x|d
--> a|d[]

insert into copied values ('x');
--! 23514 value for domain d violates check constraint "d_check"

-- A prepared statement still checks a parameter after it is planned again.
create domain word as text collate "C";
--> CREATE DOMAIN

create domain small as int;
--> CREATE DOMAIN

prepare p(word, small) as select $1, $2;
--> PREPARE

execute p('a', 9);
--> a|9

alter domain small add check (value < 5);
--> ALTER DOMAIN

execute p('a', 1);
--> a|1

execute p('a', 9);
--! 23514 value for domain small violates check constraint "small_check"

create function total(small[]) returns int return 0;
--> CREATE FUNCTION

drop domain small;
--! 2BP01 cannot drop type small because other objects depend on it
--. DETAIL: function total(small[]) depends on type small[]
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function total(small[]);
--> DROP FUNCTION

-- Rows stay writable after the element type of a dropped array column is gone.
create type mood as enum ('ok');
--> CREATE TYPE

-- Also run with partitions.
create table rest (id int, a small[], m mood[], z int);
--> CREATE TABLE

insert into rest values (1, '{1}', '{ok}', 2);
--> INSERT 0 1

drop domain small cascade;
--> DROP DOMAIN
--. NOTICE: drop cascades to column a of table rest

drop type mood cascade;
--> DROP TYPE
--. NOTICE: drop cascades to column m of table rest

update rest set z = 3 returning *;
--> 1|3
