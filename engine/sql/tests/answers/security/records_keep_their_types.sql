-- A record whose fields differ from those that the query expects is refused or read by its own types.
create function shapes(n int) returns setof record language plpgsql as $$begin if n = 1 then return next row(1, 2); else return next row('wide'::text, 2.5, true); end if; end$$;
--> CREATE FUNCTION

create function sql_shapes(n int) returns setof record language sql as $$select case n when 1 then row(1, 2) else row('wide'::text, 2.5, true) end$$;
--> CREATE FUNCTION

select * from shapes(1) s (a int, b int);
--> 1|2

select * from shapes(2) s (a int, b int);
--! 42804 returned record type does not match expected record type
--. DETAIL: Returned type text does not match expected type integer in column 1.

select sql_shapes(n) from generate_series(1, 2) n;
--> (1,2)
--> (wide,2.5,t)

do $$begin perform * from generate_series(1, 2) n, sql_shapes(n) s (a int, b int); exception when datatype_mismatch or invalid_function_definition then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

-- A domain over a row checks each assignment to a field.
create type span as (low int, high text);
--> CREATE TYPE

create domain ordered as span check ((value).low < length((value).high));
--> CREATE DOMAIN

do $$declare s ordered := row(1, 'abc'); begin s.high := repeat('x', 5000); s.low := 4000; raise notice '%', s.low; s.high := 'a'; end$$;
--! 23514 value for domain ordered violates check constraint "ordered_check"
--. NOTICE: 4000
