-- Inside a routine, pg_cursors follows OPEN and CLOSE.
create function listed() returns text language sql as $$
  select string_agg(name, ',' order by name) from pg_cursors where name <> '' $$;
--> CREATE FUNCTION

begin;
--> BEGIN

declare outside cursor for select 1;
--> DECLARE CURSOR

do $$ declare inside cursor for select 2; other refcursor := 'outside'; begin
  raise notice '%', listed(); open inside; raise notice '%', listed(); close other; raise notice '%', listed(); end $$;
--> DO
--. NOTICE: outside
--. NOTICE: inside,outside
--. NOTICE: inside

commit;
--> COMMIT
