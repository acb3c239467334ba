-- A function cannot close or replace the cursor that is running it.
create function close_it(name text) returns int language plpgsql as $$begin execute 'close ' || name; return 1; end$$;
--> CREATE FUNCTION

create function replace_it() returns int language plpgsql as $$begin execute 'close shelf'; execute $q$declare shelf cursor for select 'a text'::text, 2.5$q$; return 1; end$$;
--> CREATE FUNCTION

create function close_early(name text) returns int language plpgsql immutable as $$begin return close_it(name); end$$;
--> CREATE FUNCTION

create function is_refused(command text) returns bool language plpgsql as $$begin execute command; return false; exception when invalid_cursor_state or invalid_cursor_name then return true; end$$;
--> CREATE FUNCTION

select is_refused('declare shelf cursor for select replace_it(); fetch shelf');
--> t

select is_refused($$declare shelf cursor for select close_it('shelf') from generate_series(1, 3); fetch all from shelf$$);
--> t

select count(*) from pg_cursors;
--> 0

-- The same holds while a function opens the cursor.
do $$declare c refcursor := 'shelf'; n int; begin open c for select close_early('shelf'); fetch c into n; exception when invalid_cursor_state or invalid_cursor_name then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

-- A prepared statement that replaces itself returns the columns that it had.
create function prepare_again() returns int language plpgsql as $$begin execute 'deallocate report'; execute $q$prepare report as select 'a text'::text, 2.5$q$; return 7; end$$;
--> CREATE FUNCTION

prepare report as select prepare_again();
--> PREPARE

execute report;
--> 7

execute report;
--> a text|2.5
