-- Prepared statements and cached plans survive the rename of a type, label, collation or function.
create type e as enum ('a', 'b');
--> CREATE TYPE

create collation k from "C";
--> CREATE COLLATION

create function f() returns int return 1;
--> CREATE FUNCTION

prepare p as select ('a'::e < 'b') as less, '{a}'::e[]::text, 'e'::regtype::text, 'f'::regproc::text, 'a' < 'B' collate k;
--> PREPARE

create function g() returns text language plpgsql as $$declare x e; begin select 'b'::e into x; return x::text || 'a'::e::text; end$$;
--> CREATE FUNCTION

execute p;
--> t|{a}|e|f|f

select g();
--> ba

alter type e rename to e2;
--> ALTER TYPE

execute p;
--> t|{a}|e2|f|f

select g();
--> ba

alter function f rename to f2;
--> ALTER FUNCTION

alter collation k rename to k2;
--> ALTER COLLATION

alter type e2 rename value 'a' to 'z';
--> ALTER TYPE

execute p;
--> t|{z}|e2|f2|f

select g();
--> bz

-- A new statement does not see the old names.
select 'b'::e;
--! 42704 type "e" does not exist

select 'f'::regproc;
--! 42883 function "f" does not exist

-- An overloaded regproc is qualified.
create function f2(int) returns int return 2;
--> CREATE FUNCTION

execute p;
--> t|{z}|e2|answers.f2|f

select 'f2(int)'::regprocedure::text;
--> f2(integer)

-- EXECUTE converts its arguments with assignment casts.
prepare q(int, text) as select $1, $2;
--> PREPARE

execute q(1.6, true);
--> 2|true
