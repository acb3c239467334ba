-- pg_dump reads definitions with row_security off.
create role details_owner;
--> CREATE ROLE

-- Also run with partitions.
create table secured (id int);
--> CREATE TABLE

alter table secured enable row level security;
--> ALTER TABLE

create view over_secured as select id from secured;
--> CREATE VIEW

alter view over_secured owner to details_owner;
--> ALTER VIEW

set row_security = off;
--> SET

select pg_get_viewdef('over_secured') like '%FROM secured;';
--> t

reset row_security;
--> RESET

-- LIKE copies the defaults of a view.
alter view over_secured alter id set default 7;
--> ALTER VIEW

create table like_view (like over_secured including defaults);
--> CREATE TABLE

insert into like_view default values returning id;
--> 7

drop view over_secured;
--> DROP VIEW

drop role details_owner;
--> DROP ROLE

-- An identity column that was serial owns two sequences.
-- Also run with partitions.
create table was_serial (id serial);
--> CREATE TABLE

alter table was_serial alter id drop default;
--> ALTER TABLE

alter table was_serial alter id add generated always as identity (start 50 increment 5);
--> ALTER TABLE

select identity_start, identity_increment from information_schema.columns where table_name = 'was_serial';
--> 50|5

-- The schema of a column reference must be that of its table.
create schema api;
--> CREATE SCHEMA

create view api.like_view as select id from like_view;
--> CREATE VIEW

select api.like_view.id from like_view;
--! 42P01 invalid reference to FROM-clause entry for table "like_view"
--. HINT: There is an entry for table "like_view", but it cannot be referenced from this part of the query.

select api.like_view.* from like_view;
--! 42P01 invalid reference to FROM-clause entry for table "like_view"
--. HINT: There is an entry for table "like_view", but it cannot be referenced from this part of the query.

update api.like_view set id = 8 where api.like_view.id = 7 returning api.like_view.id;
--> 8

create function keep() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger keep instead of update on api.like_view for each row execute function keep();
--> CREATE TRIGGER

update api.like_view set id = 9 where api.like_view.id = 8 returning api.like_view.*;
--> 9

create rule skip as on delete to api.like_view do instead delete from like_view where id = old.id;
--> CREATE RULE

delete from api.like_view where api.like_view.id = 8;
--> DELETE 1

-- A generated column has no new value yet in a BEFORE trigger.
-- Also run with partitions.
create table computed (a int, b int generated always as (a * 2) stored);
--> CREATE TABLE

do $$ begin create trigger early before insert on computed for each row when (new.b > 0) execute function keep(); exception when others then raise notice '%', sqlerrm; end $$;
--> DO
--. NOTICE: BEFORE trigger's WHEN condition cannot reference NEW generated columns

-- Without the extension, any function that fits is the user's own.
create function difference(varchar, varchar) returns int return 77;
--> CREATE FUNCTION

select difference('a'::text, 'b'::text);
--> 77

-- Defaults make a call ambiguous, but not an earlier one.
create function short(int) returns int return 1;
--> CREATE FUNCTION

create view calls_short as select short(1);
--> CREATE VIEW

create function short(int, int default 0) returns int return 2;
--> CREATE FUNCTION

select short(1);
--! 42725 function short(integer) is not unique
--. HINT: Could not choose a best candidate function. You might need to add explicit type casts.

select *, short(1, 2) from calls_short;
--> 1|2

create operator !! (function = short, rightarg = int);
--> CREATE OPERATOR

create aggregate shortened(int) (sfunc = int4pl, stype = int, finalfunc = short);
--> CREATE AGGREGATE

select !! 5, shortened(5);
--> 1|1

drop view calls_short;
--> DROP VIEW

-- A view depends on the extension of its operator.
create extension pg_trgm;
--> CREATE EXTENSION

create view similar_words as select 'a'::text % 'b' alike;
--> CREATE VIEW

do $$ begin drop extension pg_trgm; exception when others then raise notice '%', sqlerrm; end $$;
--> DO
--. NOTICE: cannot drop extension pg_trgm because other objects depend on it

drop extension pg_trgm cascade;
--> DROP EXTENSION
--. NOTICE: drop cascades to view similar_words

-- REINDEX uses a new overload that the body of an indexed function now calls.
create function digit(int) returns int immutable language sql as 'select $1 % 10';
--> CREATE FUNCTION

create function key_of(int) returns int immutable language sql as 'select answers.digit($1::int2)';
--> CREATE FUNCTION

create table keyed (i int);
--> CREATE TABLE

create unique index on keyed (key_of(i));
--> CREATE INDEX

insert into keyed values (11);
--> INSERT 0 1

create function digit(int2) returns int immutable language sql as 'select $1::int';
--> CREATE FUNCTION

-- This makes PostgreSQL forget the body that it has inlined.
alter index keyed_key_of_idx set (fillfactor = 80);
--> ALTER INDEX

reindex table keyed;
--> REINDEX

insert into keyed values (1);
--> INSERT 0 1

select i from keyed where key_of(i) = 11;
--> 11

do $$ begin drop function digit(int), digit(int2); alter table keyed add j int; drop index keyed_key_of_idx; end $$;
--> DO
