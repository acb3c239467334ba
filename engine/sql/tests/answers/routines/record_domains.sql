-- The fields of a record variable keep the domains of the values that it was assigned.
create domain positive as int not null check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table t (a positive, b int, c positive[]);
--> CREATE TABLE

insert into t values (1, 2, '{3}');
--> INSERT 0 1

create function outputs(out a positive, out b int) language sql as 'select 1, 2';
--> CREATE FUNCTION

do $$ declare r record; begin select * into r from t; r.b := -1; r.a := 5; raise notice '% % %', r, pg_typeof(r.a), pg_typeof(r.c); end $$;
--> DO
--. NOTICE: (5,-1,{3}) positive positive[]

do $$ declare r record; begin select * into r from t; r.a := -1; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin select * into r from t where false; r.a := null; end $$;
--! 23502 domain positive does not allow null values

do $$ declare r record; begin select * into r from t; r.c[2] := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; q record; begin for r in select a from t loop q := r; select 0 into q.a; end loop; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; c cursor for select b, a from t; begin open c; fetch c into r; r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin execute 'select a from t' into r; r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin update t set b = 3 returning a into r; r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin with u as (update t set b = 3 returning b, a) select a into r from u; r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin r := row(1, 1::positive); r.f1 := 0; r.f2 := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin r := outputs(); r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r record; begin r := (select s from (select a from t) s); r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

-- The domain goes with the row that had it.
do $$ declare r record; begin select a into r from t; select b as a into r from t; r.a := 0; raise notice '%', r; end $$;
--> DO
--. NOTICE: (0)

do $$ declare r record; begin select * into r from json_to_record('{"a": 1}') as j (a positive); r.a := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"
