-- Neither the conversion to JSON nor a foreign key calls the function of a cast for a role that may not execute it.
set client_min_messages = error;
--> SET

create role courier;
--> CREATE ROLE

create schema depot authorization courier;
--> CREATE SCHEMA

grant usage on schema answers to courier;
--> GRANT

create type seal as enum ('1');
--> CREATE TYPE

create function seal_json(seal) returns json language plpgsql immutable as $$begin raise exception 'the cast ran'; end$$;
--> CREATE FUNCTION

create function seal_number(seal) returns int language plpgsql immutable as $$begin raise exception 'the cast ran'; end$$;
--> CREATE FUNCTION

create cast (seal as json) with function seal_json(seal);
--> CREATE CAST

create cast (seal as int) with function seal_number(seal) as implicit;
--> CREATE CAST

revoke execute on function seal_json, seal_number from public;
--> REVOKE

create function runs_cast(command text) returns bool language plpgsql as $$begin execute command; return false; exception when raise_exception then return true; when insufficient_privilege or datatype_mismatch then return false; end$$;
--> CREATE FUNCTION

select runs_cast($$select '1'::seal::json$$);
--> t

set role courier;
--> SET

select '1'::seal::json;
--! 42501 permission denied for function seal_json

select runs_cast($$select to_json('1'::seal)$$), runs_cast($$select to_jsonb(array['1'::seal])$$), runs_cast($$select row_to_json(row('1'::seal))$$);
--> f|f|f

select runs_cast($$select json_build_object('a', '1'::seal)$$), runs_cast($$select jsonb_agg('1'::seal)$$);
--> f|f

create table depot.berths (number int primary key);
--> CREATE TABLE

insert into depot.berths values (1);
--> INSERT 0 1

select runs_cast($$create table depot.ships (berth seal references depot.berths); insert into depot.ships values ('1')$$);
--> f

reset role;
--> RESET
