-- The rows of RETURN QUERY that precede a handled error stay, whichever operator fails.
create table six as select generate_series(1, 6) as g;
--> SELECT 6

create table many as select g, g as v from generate_series(1, 1000) g;
--> SELECT 1000

create index on many (g);
--> CREATE INDEX

analyze six, many;
--> ANALYZE

create function until_error(query text) returns setof int language plpgsql as $$
  begin return query execute query; exception when others then return next -1; end $$;
--> CREATE FUNCTION

create function kept(query text) returns int[] language sql as 'select array(select until_error(query))';
--> CREATE FUNCTION

create function checked(n int) returns bool language plpgsql as $$
  begin perform from six; if n = 4 then raise 'four'; end if; return true; end $$;
--> CREATE FUNCTION

select kept('select g from six where 6 / (4 - g) > 0');
--> {1,2,3,-1}

select kept('select g from generate_series(1, 6) g where 6 / (4 - g) > 0 offset 1');
--> {2,3,-1}

select kept('select g from six where checked(g)');
--> {1,2,3,-1}

select cardinality(kept('select g from many where 6 / (700 - v) >= 0'));
--> 700

select kept('select b.g from (select min(g) g from six) a left join six b on 6 / (5 - a.g - b.g) > 0');
--> {1,2,3,-1}

select kept('select x from six, lateral (select 12 / (5 - g - h) x from generate_series(1, 2) h offset 0) s');
--> {4,6,6,12,12,-1}

select kept('with c as materialized (select g from six where 6 / (4 - g) > 0) select g from c');
--> {1,2,3,-1}

select kept('with recursive r (n) as (values (1), (2) union all select n + 2 from r where 6 / (4 - n) > 0) table r');
--> {1,2,3,4,5,-1}

select kept('select generate_series(1, 2, 3 - g) from six');
--> {1,1,2,-1}

select kept($$select length((case when g < 3 then 'pg_class' else 'absent' end)::regclass::text) from six$$);
--> {8,8,-1}

-- A cursor and a loop meet an error only when they fetch its row.
do $$ declare c cursor for select g from six where 6 / (4 - g) > 0; n int;
  begin open c; loop fetch c into n; raise notice '%', n; end loop; end $$;
--! 22012 division by zero
--. NOTICE: 1
--. NOTICE: 2
--. NOTICE: 3

do $$ declare n int; begin for n in select g from many where 6 / (15 - v) >= 0 loop end loop;
  exception when division_by_zero then raise notice '%', n; end $$;
--> DO
--. NOTICE: 14

-- An error that one reader of a CTE does not reach still stops the next.
with c as materialized (select g from six where 6 / (4 - g) > 0)
  select (select x from six, lateral (select c.g x from c where c.g >= six.g offset 0) s limit 1), (select count(*) from c);
--! 22012 division by zero
