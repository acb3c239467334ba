-- An extension cannot be installed in a temporary schema, where the session could replace its objects.
create temp table scratch (n int);
--> CREATE TABLE

create function in_temp(command text) returns text language plpgsql as $$begin execute format(command, pg_my_temp_schema()::regnamespace); return 'done'; exception when others then return sqlstate || ' ' || regexp_replace(sqlerrm, 'pg_temp_\d+', 'pg_temp'); end$$;
--> CREATE FUNCTION

select in_temp('create extension citext schema %s');
--> 42939 unacceptable extension schema name "pg_temp"

create extension ltree;
--> CREATE EXTENSION

select in_temp('alter extension ltree set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select count(*) from pg_extension where extnamespace = pg_my_temp_schema();
--> 0

-- No object moves into or out of it.
create domain weight as int;
--> CREATE DOMAIN

create type mood as enum ('calm');
--> CREATE TYPE

create function one() returns int language sql return 1;
--> CREATE FUNCTION

create operator === (leftarg = int, rightarg = int, function = int4eq);
--> CREATE OPERATOR

create collation plain from "C";
--> CREATE COLLATION

create sequence counter;
--> CREATE SEQUENCE

create text search configuration words (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

select in_temp('alter domain weight set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter type mood set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter function one set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter operator === (int, int) set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter collation plain set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter sequence counter set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

select in_temp('alter text search configuration words set schema %s');
--> 0A000 cannot move objects into or out of temporary schemas

create domain pg_temp.passing as int;
--> CREATE DOMAIN

create function pg_temp.two() returns int language sql return 2;
--> CREATE FUNCTION

alter domain pg_temp.passing set schema answers;
--! 0A000 cannot move objects into or out of temporary schemas

alter function pg_temp.two set schema answers;
--! 0A000 cannot move objects into or out of temporary schemas

discard temp;
--> DISCARD TEMP
