-- SQL can neither make nor pass a value of the type internal, and a function cannot return "any".
create function is_refused(command text) returns bool language plpgsql as $$begin execute command; return false; exception when invalid_function_definition or feature_not_supported or cannot_coerce then return true; end$$;
--> CREATE FUNCTION

select is_refused($$create function takes(internal) returns int language sql as 'select 1'$$);
--> t

select is_refused($$create function gives() returns internal language sql as 'select null'$$);
--> t

select is_refused($$create function takes(internal) returns int language plpgsql as 'begin return 1; end'$$);
--> t

select is_refused($$select 'x'::internal$$);
--> t

select int8_avg_accum(null, 1);
--! 42883 function int8_avg_accum(unknown, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select numeric_avg(null);
--! 42883 function numeric_avg(unknown) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select array_agg_finalfn(null, 1);
--! 42883 function array_agg_finalfn(unknown, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create function anything(int) returns "any" language sql as 'select 1';
--! 42P13 SQL functions cannot return type "any"

create function anything(int, out a "any") language sql as 'select 1';
--! 42P13 SQL functions cannot return type "any"

create function anything(int) returns "any" language plpgsql as 'begin return 1; end';
--! 0A000 PL/pgSQL functions cannot return type "any"
