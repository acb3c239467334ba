-- A query's single composite column is a field of the variable that receives the row.
-- Also run with partitions.
create table t (a int, b int);
--> CREATE TABLE

insert into t values (1, 2);
--> INSERT 0 1

create type wrapper as (x t);
--> CREATE TYPE

create type two_texts as (x text, y text);
--> CREATE TYPE

do $$ declare r record; begin select t as x into r from t; raise notice '% %', (r.x).b, to_jsonb(r); end $$;
--> DO
--. NOTICE: 2 {"x": {"a": 1, "b": 2}}

do $$ declare r record; begin for r in select t from t loop raise notice '%', to_jsonb(r); end loop; end $$;
--> DO
--. NOTICE: {"t": {"a": 1, "b": 2}}

do $$ declare r record; begin execute 'select row(1, 2) as x' into r; raise notice '%', r; end $$;
--> DO
--. NOTICE: ("(1,2)")

do $$ declare r wrapper; begin select t into r from t; raise notice '%', r; end $$;
--> DO
--. NOTICE: ("(1,2)")

do $$ declare r two_texts; begin select t into r from t; raise notice '%', r; end $$;
--> DO
--. NOTICE: ("(1,2)",)
