-- A row that was built before its type was altered is read by its columns, not by their positions.
create table t (id int, a int, b int, c text);
--> CREATE TABLE

insert into t values (1, 10, 100, 'x'), (2, 20, 200, 'y');
--> INSERT 0 2

create function shown(r t) returns text language plpgsql as $$ begin return r.b || '/' || r.c; end $$;
--> CREATE FUNCTION

create function shown_in_sql(r t) returns text language sql as $$ select r.b || '/' || r.c from pg_am limit 1 $$;
--> CREATE FUNCTION

do $$
declare r t; whole record; rs t[]; nested record; total int;
begin
    select * into r from t where id = 1;
    whole := r;
    select array_agg(t order by id) into rs from t;
    select r as inner_row, rs as inner_rows into nested;
    alter table t drop a, add z int;
    raise notice '% % % %', (rs[1]).b, shown(r), shown_in_sql(rs[2]), (select sum(b) from unnest(rs));
    raise notice '% %', (nested.inner_row).b, (nested.inner_rows[2]).c;
    execute 'select ($1).b' into total using r;
    raise notice '% %', total, whole.b;
end $$;
--> DO
--. NOTICE: 100 100/x 200/y 300
--. NOTICE: 100 y
--. NOTICE: 100 100

do $$
declare r t; rs t[];
begin
    select array_agg(t order by id) into rs from t;
    foreach r in array rs loop
        raise notice '%', r.c;
        alter table t drop if exists b;
    end loop;
end $$;
--> DO
--. NOTICE: x
--. NOTICE: y
--. NOTICE: column "b" of relation "t" does not exist, skipping

-- The change is rolled back.
do $$
declare rs t[];
begin
    select array_agg(t order by id) into rs from t;
    begin
        alter table t add y int;
        raise notice '%', rs;
        raise exception 'undo';
    exception when raise_exception then
        raise notice '%', rs;
    end;
    begin
        alter table t drop id;
        raise notice '%', rs;
        raise exception 'undo';
    exception when raise_exception then
        raise notice '%', rs;
    end;
end $$;
--> DO
--. NOTICE: {"(1,x,,)","(2,y,,)"}
--. NOTICE: {"(1,x,)","(2,y,)"}
--. NOTICE: {"(x,)","(y,)"}
--. NOTICE: {"(1,x,)","(2,y,)"}

-- A value that no longer fits its column does not stop the block.
do $$
declare r t;
begin
    select * into r from t where id = 1;
    alter table t alter c type int using length(c);
    raise notice '%', r.id;
end $$;
--> DO
--. NOTICE: 1

create type pair as (a int, b int, c text);
--> CREATE TYPE

do $$
declare rs pair[] := array['(1,2,x)'::pair];
begin
    alter type pair drop attribute a;
    raise notice '% %', (select b from unnest(rs)), (rs[1]).c;
    alter type pair rename attribute b to n;
    raise notice '%', (rs[1]).n;
end $$;
--> DO
--. NOTICE: 2 x
--. NOTICE: 2

-- An enum value in a variable follows a renamed label.
create type state as enum ('new', 'done');
--> CREATE TYPE

do $$
declare one state := 'done'; many state[] := '{new,done}'; held record;
begin
    select one as s into held;
    alter type state rename value 'done' to 'closed';
    raise notice '% % %', one, many, held;
end $$;
--> DO
--. NOTICE: closed {new,closed} (closed)
