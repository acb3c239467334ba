-- SHOW spells its column like the setting.
do $$ declare r record; name text; begin foreach name in array '{timezone,datestyle,intervalstyle,work_mem}'::text[] loop
    execute 'show ' || name into r; raise notice '%', json_object_keys(to_json(r));
    end loop; end $$;
--> DO
--. NOTICE: TimeZone
--. NOTICE: DateStyle
--. NOTICE: IntervalStyle
--. NOTICE: work_mem

-- Several subscripts give dimensions to NULL and to an empty field.
create type holder as (a int[]);
--> CREATE TYPE

do $$ declare a int[]; h holder := row('{}'); begin a[1][2] := 5; h.a[1][2] := 5; raise notice '% %', a, h; end $$;
--> DO
--. NOTICE: [1:1][2:2]={{5}} ([1:1][2:2]={{5}})

-- EXECUTE does not make a STABLE trigger see its statement's changes.
-- Also run with partitions.
create table counted (n int);
--> CREATE TABLE

create function counts() returns trigger stable language plpgsql as
    $$ declare found_rows int; operation text := 'INSERT'; begin
    execute 'select from counted'; get diagnostics found_rows = row_count;
    raise notice '% %', found_rows, (select count(*) from counted); return null; end $$;
--> CREATE FUNCTION

create trigger counts after insert on counted execute function counts();
--> CREATE TRIGGER

insert into counted values (1), (2);
--> INSERT 0 2
--. NOTICE: 0 0
