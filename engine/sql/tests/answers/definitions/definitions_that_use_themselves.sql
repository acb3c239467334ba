-- A domain constraint or a parameter default that uses itself can still be printed.
create domain looped int;
--> CREATE DOMAIN

alter domain looped add check (value::looped > 0);
--> ALTER DOMAIN

select pg_get_constraintdef(oid) from pg_constraint where contypid = 'looped'::regtype;
--> CHECK ((((VALUE)::looped)::integer > 0))

create function again(a int default 1) returns int language sql as 'select 1';
--> CREATE FUNCTION

create or replace function again(a int default again()) returns int language sql as 'select 1';
--> CREATE FUNCTION

select pg_get_function_arguments('again'::regproc);
--> a integer DEFAULT again()

drop function again;
--> DROP FUNCTION

drop domain looped;
--> DROP DOMAIN
