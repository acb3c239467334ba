-- `w` runs a statement, so the expression around it must wait. `calls` returns its arguments since the last look.
-- Also run with partitions.
create table seen (n serial, value int);
--> CREATE TABLE

create function w(x int) returns int language sql as 'insert into seen (value) values (x) returning value';
--> CREATE FUNCTION

create function calls() returns text language sql as
  $$ with d as (delete from seen returning *) select string_agg(coalesce(value::text, 'null'), ' ' order by n) from d $$;
--> CREATE FUNCTION

create table t (id int primary key, a int, b int);
--> CREATE TABLE

insert into t values (1, 10, 0), (2, null, 0), (3, 30, 0);
--> INSERT 0 3

-- Each kind of node resumes at each of its operands.
select w(1) + w(2) * -w(3), w(4)::text || w(5), w(6) is distinct from w(null), calls();
--> -5|45|t|1 2 3 4 5 6 null

select w(null) = 1 and w(2) = 2 and w(3) = 3, w(null) = 1 or w(4) = 0 or w(5) = 5 or w(6) = 6, calls();
--> -|t|null 2 3 null 4 5

select count(*), calls() from (select where w(1) = 1 and w(null) = 2 and w(3) = 3) s;
--> 0|1 null

select case when w(1) = 0 then w(2) when w(3) = 3 then w(4) + w(5) else w(6) end, case when w(7) = 0 then 0 else w(8) end, calls();
--> 9|8|1 3 4 5 7 8

select case w(2) when w(1) then w(10) when w(2) then w(20) + w(21) end, case w(3) when 0 then 0 else w(4) end, calls();
--> 41|4|2 1 2 20 21 3 4

select coalesce(w(null), w(2), w(3)), nullif(w(4), w(5)), greatest(w(7), w(null), w(6)), calls();
--> 2|4|7|null 2 4 5 7 null 6

select abs(w(1)), mod(w(2), w(3)), concat(w(4), 0, w(5)), concat(w(6), 0, w(7), 0, w(8), w(9)), row(w(1), 0, w(2)), calls();
--> 1|2|405|607089|(1,0,2)|1 2 3 4 5 6 7 8 9 1 2

select w(1) in (w(1), w(2)), w(3) not in (w(null), w(4)), w(5) = any (array[w(5)] || w(6)), calls();
--> t|-|t|1 1 2 3 null 4 5 5 6

select id, 30 in (w(a), w(id)), calls() from t order by id;
--> 1|f|10 1
--> 2|-|null 2
--> 3|t|30

select w(2) in (1, (select w(3) - 1), 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, (select w(18))), calls();
--> t|2 3 18

select (array[w(7), 8, 9])[w(1):w(2)], (array[[1, 2], [3, 4]])[w(2)][w(1)], (nullif(array[w(5)], '{5}'))[w(6)], calls();
--> {7,8}|3|-|7 2 1 2 1 5

select w(1) + (select w(2)) + w(3), w(4) between w(5) and w(6), calls();
--> 6|f|1 2 3 4 5

create function inlined(x int, y int) returns int language sql as 'select w(x + 1) + w(y + 1)';
--> CREATE FUNCTION

select inlined(1, 10) + inlined(20, 30), calls();
--> 65|2 11 21 31

create function is_below(x int, y int) returns bool language sql as 'select x < w(y)';
--> CREATE FUNCTION

create operator <<< (function = is_below, leftarg = int, rightarg = int);
--> CREATE OPERATOR

select 2 <<< 3, calls();
--> t|3

create domain checked as int check (w(value) > 0) check (w(-value) < 0);
--> CREATE DOMAIN

select w(1)::checked, (array[w(2)] || 3)::checked[], calls();
--> 1|{2,3}|1 1 -1 2 2 -2 3 -3

-- A call runs once, also if it changes what its argument has read.
select w(lastval()::int) > 0, w(currval('seen_n_seq')::int) > 0, cardinality(string_to_array(calls(), ' '));
--> t|t|2

create function set_tenant(name text) returns text language plpgsql as
  $$ begin perform count(*) from t; return set_config('app.tenant', name, false); end $$;
--> CREATE FUNCTION

select set_tenant('first'), current_setting('app.tenant'), set_tenant('second'), current_setting('app.tenant');
--> first|first|second|second

select pg_advisory_lock(7), w(1), pg_advisory_unlock(7), w(2), calls(),
  (select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid());
--> |1|t|2|1 2|0

-- Every operator can wait.
select sum(w(id)) filter (where a > 0), array_agg(w(-id) order by w(-id)), calls() from (select * from t order by id) s;
--> 4|{-3,-2,-1}|1 -1 -2 3 -3

select id, sum(w(id)) filter (where a > 0) over (order by id) from t order by id;
--> 1|1
--> 2|1
--> 3|4

select calls();
--> 1 3

select x.id, y.id from t x full join t y on x.id = y.id and exists (select from t where a = x.a + y.b) order by 1, 2;
--> 1|1
--> 2|-
--> 3|3
--> -|2

select x.id, y.id from t x full join t y on x.id = y.id and w(x.a + y.b) > 10 order by 1, 2;
--> 1|-
--> 2|-
--> 3|3
--> -|1
--> -|2

select cardinality(string_to_array(calls(), ' '));
--> 3

create sequence numbers;
--> CREATE SEQUENCE

delete from t where nextval('numbers') < 0;
--> DELETE 0

select count(*) from generate_series(1, 20) x left join t on nextval('numbers') + x + id < 0;
--> 20

select currval('numbers');
--> 63

-- One run of a subquery supplies all the columns of one row, also if the rows' outer values are equal.
update t set (b, a) = (select w(t.b), nextval('numbers'));
--> UPDATE 3

select count(distinct a), calls() from t;
--> 3|0 0 0

select (select w(t.b)) from t;
--> 0
--> 0
--> 0

select calls();
--> 0 0 0

-- An uncorrelated subquery runs when a row first needs it.
select id from t where id > 0 or a = (select w(1)) order by id;
--> 1
--> 2
--> 3

select id from t where id = 99 and a in (select w(2));

select count(*) from t where b = 0 or a in (select w(3));
--> 3

select id from t where now() is null and id = (select w(4));

select case when b = 0 then 0 else (select w(5)) end from t;
--> 0
--> 0
--> 0

select (select w(6)) from t limit 0;

select sum((select w(7))) filter (where b = 1) from t;
--> -

update t set a = (select w(8)) where id = 99;
--> UPDATE 0

select calls();
--> -

select id, (select w(9)) from t where id >= (select w(2)) order by id;
--> 2|9
--> 3|9

select calls();
--> 2 9

-- The same holds for tables that are large enough for vectors, and for a subquery without effects.
create table large as select g as id, g % 10 as kind from generate_series(1, 3000) g;
--> SELECT 3000

create function noted(x int) returns int stable language plpgsql as $$ begin raise notice 'noted %', x; return x; end $$;
--> CREATE FUNCTION

select count(*) from large where id < 0 and kind = (select noted(1));
--> 0

select count(*) from large where id > 0 or kind = (select noted(2));
--> 3000

select count(*) from large where id > 2990 and kind = (select noted(3));
--> 1
--. NOTICE: noted 3

select sum(id * (select noted(5))) from large where kind = (select noted(4));
--> 2248500
--. NOTICE: noted 4
--. NOTICE: noted 5

select case noted(b) when 1 then 'one' when 2 then 'two' end, nullif(noted(id), 0) from t where id = 1;
--> -|1
--. NOTICE: noted 0
--. NOTICE: noted 1
