-- Operators that users make, and the functions that the system's go by.
select int4pl(1, 2), numeric_add(1.5, 2), textcat('a', 'b'), int4eq(1, 1), int8inc(1), int4larger(1, 2), text_smaller('a', 'b'), float8um(2);
--> 3|3.5|ab|t|2|2|a|-2

select '=(int4,int4)'::regoperator, 96::regoper, '-(none,int4)'::regoperator, '+(money,money)'::regoperator::oid;
--> =(integer,integer)|pg_catalog.=|-(NONE,integer)|906

select oprname, oprleft::regtype, oprright::regtype, oprresult::regtype, oprcode, oprcom::regoperator, oprnegate::regoperator from pg_operator where oid in (96, 484, 551) order by oid;
--> =|integer|integer|boolean|int4eq|=(integer,integer)|<>(integer,integer)
--> -|-|bigint|bigint|int8um|0|0
--> +|integer|integer|integer|int4pl|+(integer,integer)|0

create function near(int, int) returns bool language sql immutable as 'select abs($1 - $2) <= 1';
--> CREATE FUNCTION

create operator === (leftarg = int, rightarg = int, function = near, commutator = ===, negator = !==, restrict = eqsel, join = eqjoinsel, hashes);
--> CREATE OPERATOR

select 1 === 2, 1 === 3, 1 === null, 1::smallint === 2::smallint;
--> t|f|-|t

select 'a' === 'b'::text;
--! 42883 operator does not exist: unknown === text
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select n from generate_series(1, 5) n where n === 3;
--> 2
--> 3
--> 4

create function twice(int) returns int language plpgsql as 'begin return 2 * $1; end';
--> CREATE FUNCTION

create operator @# (rightarg = int, procedure = twice);
--> CREATE OPERATOR

select @# 3, @# (@# 3) + 1;
--> 6|14

create type pair as (a int, b int);
--> CREATE TYPE

create function pairs_add(pair, pair) returns pair language sql as 'select row($1.a + $2.a, $1.b + $2.b)::pair';
--> CREATE FUNCTION

create operator + (leftarg = pair, rightarg = pair, function = pairs_add, commutator = +);
--> CREATE OPERATOR

select row(1, 2)::pair + row(3, 4)::pair, 1 + 2, '1' + 2;
--> (4,6)|3|3

create function any_in(anyelement, anyarray) returns bool language sql as 'select $1 = any ($2)';
--> CREATE FUNCTION

create operator <~ (leftarg = anyelement, rightarg = anyarray, function = any_in);
--> CREATE OPERATOR

select 1 <~ array[1, 2], 'c'::text <~ array['a', 'b'];
--> t|f

create operator === (leftarg = int, rightarg = int, function = near);
--! 42723 operator === already exists

create operator === (leftarg = int, function = near);
--! 42P13 operator right argument type must be specified
--. DETAIL: Postfix operators are not supported.

create operator === (leftarg = text, rightarg = text, function = near);
--! 42883 function near(text, text) does not exist
--+ HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create operator === (leftarg = text, rightarg = text);
--! 42P13 operator function must be specified

-- Also run with partitions.
create table t (n int);
--> CREATE TABLE

insert into t values (1), (3);
--> INSERT 0 2

create view v as select n from t where n === 2;
--> CREATE VIEW

select * from v order by n;
--> 1
--> 3

drop function near(int, int);
--! 2BP01 cannot drop function near(integer,integer) because other objects depend on it
--. DETAIL: operator ===(integer,integer) depends on function near(integer,integer)
--. DETAIL: view v depends on operator ===(integer,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop operator === (int, int);
--! 2BP01 cannot drop operator ===(integer,integer) because other objects depend on it
--. DETAIL: view v depends on operator ===(integer,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop operator === (text, text);
--! 42883 operator does not exist: text === text

drop operator if exists === (text, text);
--> DROP OPERATOR
--- NOTICE: operator === does not exist, skipping
--+ NOTICE: operator does not exist: text === text, skipping

comment on operator === (int, int) is 'about equal';
--> COMMENT

select oprname, oprcode, oprcanhash, obj_description(oid, 'pg_operator') from pg_operator where oprname in ('===', '@#') order by 1;
--> ===|near|t|about equal
--> @#|twice|f|-

create schema other;
--> CREATE SCHEMA

alter operator === (int, int) set schema other;
--> ALTER OPERATOR

select 1 === 2;
--! 42883 operator does not exist: integer === integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select 1 operator(other.===) 2;
--> t

drop schema other cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to operator other.===(integer,integer)
--. DETAIL: drop cascades to view v

drop operator @# (none, int);
--> DROP OPERATOR
