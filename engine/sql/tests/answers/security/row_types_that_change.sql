-- A value of a row type is never read with the fields that the type has after a change.
create type reading as (amount int, unit text);
--> CREATE TYPE

-- Also run with partitions.
create table meters (last reading);
--> CREATE TABLE

alter type reading alter attribute amount type text;
--! 0A000 cannot alter type "reading" because column "meters.last" uses it

drop table meters;
--> DROP TABLE

-- The type changes while a variable, a cursor or an assignment holds a value. Either the value survives, or the statement fails.
create function retype() returns text language plpgsql as $$begin alter type reading alter attribute amount type text; return 'MWh'; end$$;
--> CREATE FUNCTION

create function is_safe(command text) returns bool language plpgsql as $$declare result text; begin execute command into result; raise exception using errcode = 'P0100', message = coalesce(result, 'null'); exception when sqlstate 'P0100' then return sqlerrm = '123456789'; when sqlstate '22P07' or datatype_mismatch or object_in_use or feature_not_supported or object_not_in_prerequisite_state then return true; end$$;
--> CREATE FUNCTION

create function in_variable() returns text language plpgsql as $$declare r reading := row(123456789, 'kWh'); begin perform retype(); return r.amount || ''; end$$;
--> CREATE FUNCTION

create function in_assignment() returns text language plpgsql as $$declare r reading := row(123456789, 'kWh'); begin r.unit := retype(); return r.amount || ''; end$$;
--> CREATE FUNCTION

create function in_array() returns text language plpgsql as $$declare r reading[] := array[row(123456789, 'kWh')]; begin r[1].unit := retype(); return r[1].amount || ''; end$$;
--> CREATE FUNCTION

create function in_cursor() returns text language plpgsql as $$declare c cursor for select row(123456789, 'kWh')::reading as r; x record; begin open c; perform retype(); fetch c into x; return (x.r).amount || ''; end$$;
--> CREATE FUNCTION

select is_safe('select in_variable()');
--> t

select is_safe('select in_assignment()');
--> t

select is_safe('select in_array()');
--> t

select is_safe('select in_cursor()');
--> t

create function in_loop() returns text language plpgsql as $$declare x record; begin for x in select case n when 2 then row(123456789, 'kWh')::reading end as r from generate_series(1, 2) n loop if x.r is null then perform retype(); else return (x.r).amount || ''; end if; end loop; end$$;
--> CREATE FUNCTION

select is_safe('select in_loop()');
--> t

create function made() returns reading language plpgsql as $$begin perform retype(); return row('123456789', 'kWh'); end$$;
--> CREATE FUNCTION

select is_safe('select (made()).amount + 0');
--> t

select is_safe('select (r).amount from (select row(123456789, retype())::reading as r offset 0) s');
--> t
