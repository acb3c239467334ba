-- Constants that name objects keep them through renames, later objects and other search paths.
-- Not run in mode dumped: a view keeps the function of a dropped cast, which PostgreSQL does not dump either.
create schema other;
--> CREATE SCHEMA

-- Also run with partitions.
create table t (id int);
--> CREATE TABLE

create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create function f(int) returns int immutable language sql as 'select 1';
--> CREATE FUNCTION

create sequence s;
--> CREATE SEQUENCE

-- Also run with partitions.
create table refs (c regclass default 't', y regtype default 'mood', p regproc default 'f', q regprocedure default 'f(int)', n regnamespace default 'other', a regclass[] default '{t,s}', z bigint default nextval('s'));
--> CREATE TABLE

create view consts as select 't'::regclass c, 'mood'::regtype y, 'f(int)'::regprocedure q, nextval('s') > 0 as drawn;
--> CREATE VIEW

create function body() returns text return 't'::regclass::text || nextval('s')::text;
--> CREATE FUNCTION

alter table t rename to u;
--> ALTER TABLE

alter type mood rename to feeling;
--> ALTER TYPE

alter function f rename to g;
--> ALTER FUNCTION

alter sequence s rename to z;
--> ALTER SEQUENCE

alter schema other rename to another;
--> ALTER SCHEMA

create table t (id int);
--> CREATE TABLE

create sequence s start 100;
--> CREATE SEQUENCE

insert into refs default values returning *;
--> u|feeling|g|g(integer)|another|{u,z}|1

select * from consts;
--> u|feeling|g(integer)|t

select body();
--> u3

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'refs'::regclass order by adnum;
--> 'u'::regclass
--> 'feeling'::regtype
--> 'g'::regproc
--> 'g(integer)'::regprocedure
--> 'another'::regnamespace
--> '{u,z}'::regclass[]
--> nextval('z'::regclass)

select pg_get_viewdef('consts');
-->  SELECT 'u'::regclass AS c,
-->     'feeling'::regtype AS y,
-->     'g(integer)'::regprocedure AS q,
-->     (nextval('z'::regclass) > 0) AS drawn;

set search_path = pg_catalog;
--> SET

insert into answers.refs default values returning c, y, z;
--> answers.u|answers.feeling|4

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'answers.refs'::regclass order by adnum;
--> 'answers.u'::regclass
--> 'answers.feeling'::regtype
--> 'answers.g'::regproc
--> 'answers.g(integer)'::regprocedure
--> 'another'::regnamespace
--> '{answers.u,answers.z}'::regclass[]
--> nextval('answers.z'::regclass)

set search_path = answers;
--> SET

drop schema another cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to default value for column n of table refs

-- A cast that is created later does not apply to existing definitions, and one that is used cannot be dropped.
create type size as enum ('s', 'l');
--> CREATE TYPE

-- Also run with partitions.
create table sizes (v size, label text generated always as ('x') stored);
--> CREATE TABLE

insert into sizes values ('s');
--> INSERT 0 1

create view as_text as select v::text from sizes;
--> CREATE VIEW

create function size_text(size) returns text immutable language sql as $$select 'cast'$$;
--> CREATE FUNCTION

create cast (size as text) with function size_text;
--> CREATE CAST

create view with_cast as select v::text from sizes;
--> CREATE VIEW

select * from as_text, with_cast;
--> s|cast

drop cast (size as text);
--> DROP CAST

select * from as_text, with_cast;
--> s|cast

drop function size_text;
--! 2BP01 cannot drop function size_text(size) because other objects depend on it
--. DETAIL: view with_cast depends on function size_text(size)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- Operators inside IN, BETWEEN, CASE, NULLIF, IS DISTINCT FROM, LIKE and USING stay built in.
-- Also run with partitions.
create table v (a varchar, b varchar);
--> CREATE TABLE

insert into v values ('x', 'y');
--> INSERT 0 1

create view compared as select a in (b, 'q') i, a between b and b w, case a when b then 1 else 0 end c, nullif(a, b) n, a is distinct from b d, a like b l, a = any (array[b]) y, (a, a) = (b, b) r from v;
--> CREATE VIEW

create function always(varchar, varchar) returns bool immutable language sql as 'select true';
--> CREATE FUNCTION

create operator = (leftarg = varchar, rightarg = varchar, function = always);
--> CREATE OPERATOR

create operator ~~ (leftarg = varchar, rightarg = varchar, function = always);
--> CREATE OPERATOR

create operator >= (leftarg = varchar, rightarg = varchar, function = always);
--> CREATE OPERATOR

select * from compared;
--> f|f|0|x|t|f|f|f

-- A column that is added later does not capture a name.
-- Also run with partitions.
create table outer_t (id int, k int);
--> CREATE TABLE

-- Also run with partitions.
create table inner_t (id int);
--> CREATE TABLE

insert into outer_t values (1, 5);
--> INSERT 0 1

insert into inner_t values (1);
--> INSERT 0 1

create view captured as select (select k from inner_t) from outer_t;
--> CREATE VIEW

create view joined as select * from outer_t natural join inner_t;
--> CREATE VIEW

alter table inner_t add column k int default 9;
--> ALTER TABLE

select * from captured, joined;
--> 5|1|5

-- Function-style field access and collations.
create function twice(outer_t) returns int language sql as 'select $1.k * 2';
--> CREATE FUNCTION

create view by_field as select o.twice from outer_t o;
--> CREATE VIEW

alter table outer_t add column twice int default 0;
--> ALTER TABLE

select * from by_field;
--> 10

drop function twice;
--! 2BP01 cannot drop function twice(outer_t) because other objects depend on it
--. DETAIL: view by_field depends on function twice(outer_t)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

create view collated as select 'a' < 'B' collate "C" as less;
--> CREATE VIEW

create collation "C" (provider = icu, locale = 'und');
--> CREATE COLLATION

set search_path = answers, pg_catalog;
--> SET

select * from collated;
--> f

set search_path = answers;
--> SET

-- Renamed attributes of a composite type.
create type pt as (x int, y int);
--> CREATE TYPE

-- Also run with partitions.
create table pts (p pt check ((p).x > 0), d int generated always as ((p).y) stored);
--> CREATE TABLE

create index on pts (((p).x));
--> CREATE INDEX

create domain right_pt as pt check ((value).x > 0);
--> CREATE DOMAIN

create function px(q pt) returns int return (q).x;
--> CREATE FUNCTION

alter type pt rename attribute x to h;
--> ALTER TYPE

alter type pt rename attribute y to x;
--> ALTER TYPE

insert into pts values ((1, -2)) returning d, px(p), p::right_pt;
--> -2|1|(1,-2)

insert into pts values ((-1, 2));
--! 23514 new row for relation "pts" violates check constraint "pts_p_check"
--. DETAIL: Failing row contains ((-1,2), 2).
