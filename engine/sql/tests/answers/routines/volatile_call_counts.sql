-- The number and order of volatile calls. `calls` runs a statement, and shows its rows and the arguments of `n`.
-- Also run with partitions.
create table t (id int primary key, v int, s text);
--> CREATE TABLE

insert into t select g, g * 10, 's' || g from generate_series(1, 5) g;
--> INSERT 0 5

create function n(x anyelement) returns anyelement language plpgsql as $$ begin perform set_config('test.calls', concat(current_setting('test.calls'), ' ', x), true); return x; end $$;
--> CREATE FUNCTION

create function calls(query text, out result text) language plpgsql as $$ declare r record; begin perform set_config('test.calls', '', true); for r in execute query loop result := concat(result, r); end loop; result := concat(result, current_setting('test.calls')); end $$;
--> CREATE FUNCTION

select calls('select n(id) in (v, id, 3) from t');
--> (t)(t)(t)(t)(t) 1 1 2 2 3 3 4 4 5 5

select calls('select n(id) in (v, 7, 8) from t');
--> (f)(f)(f)(f)(f) 1 1 2 2 3 3 4 4 5 5

select calls('select n(id) in (n(1), n(2)) from t');
--> (t)(t)(f)(f)(f) 1 1 2 2 1 2 3 1 2 4 1 2 5 1 2

select calls('select n(id) in (n(v), n(id), n(2)) from t');
--> (t)(t)(t)(t)(t) 1 10 1 1 2 20 2 2 3 30 3 3 4 40 4 4 5 50 5 5

select calls('select n(id) not in (v, id) from t');
--> (f)(f)(f)(f)(f) 1 1 2 2 3 3 4 4 5 5

select calls('select n(id) = any(array[v, id]) from t');
--> (t)(t)(t)(t)(t) 1 2 3 4 5

select calls('select n(id) in (select id from t) from t');
--> (t)(t)(t)(t)(t) 1 2 3 4 5

select calls('select n(id) in (select id from t where id>9) from t');
--> (f)(f)(f)(f)(f)

select calls('select id from t where n(id) in (select id from t where id<3)');
--> (1)(2) 1 2 3 4 5

select calls('select id from t where n(id) not in (select id from t where id<3)');
--> (3)(4)(5) 1 2 3 4 5

select calls('select n(id) > any(select id from t) from t');
--> (f)(t)(t)(t)(t) 1 1 1 1 1 2 3 4 5

select calls('select n(id) > all(select id from t) from t');
--> (f)(f)(f)(f)(f) 1 2 2 3 3 3 4 4 4 4 5 5 5 5 5

select calls('select n(id) in (select id from t u where u.v<=t.v) from t');
--> (t)(t)(t)(t)(t) 1 2 2 3 3 3 4 4 4 4 5 5 5 5 5

select calls('select n(2) in (select id from t)');
--> (t) 2

select calls('select (n(id), n(v)) in (select id, v from t) from t');
--> (t)(t)(t)(t)(t) 1 10 2 20 3 30 4 40 5 50

select calls('select (n(id), n(v)) in ((1, 10), (2, 20)) from t');
--> (t)(t)(f)(f)(f) 1 10 2 2 20 3 3 4 4 5 5

select calls('select id from t where (n(id)>2 and v=30) or (n(id)>2 and v=40)');
--> (3)(4) 3 4

select calls('select id from t where (v=30 and n(id)>2) or (n(id)>2 and v=40)');
--> (3)(4) 3 4

select calls('select id from t where n(id)>2 or n(id)>2');
--> (3)(4)(5) 1 2 3 4 5

select calls('select n(id)>2 or n(id)>2 from t');
--> (f)(f)(t)(t)(t) 1 1 2 2 3 4 5

select calls('select id from t where n(id)=2 or n(id)=3');
--> (2)(3) 1 1 2 3 3 4 4 5 5

select calls('select n(id), row_number() over () from t limit 2');
--> (1,1)(2,2) 1 2

select calls('select x, row_number() over () from (select n(id) x from t) s limit 2');
--> (1,1)(2,2) 1 2

select calls('select x, rank() over () from (select n(id) x from t) s limit 2');
--> (1,1)(2,1) 1 2

select calls('select id, row_number() over () from t where n(id)>0 limit 2');
--> (1,1)(2,2) 1 2

select calls('select sum(n(id)) over (order by id) from t limit 2');
--> (1)(3) 1 2

select calls('select sum(n(id)) over (rows 1 preceding) from t');
--> (1)(3)(5)(7)(9) 1 2 2 3 3 4 4 5

select calls('select max(n(id)) over (rows 1 preceding) from t');
--> (1)(2)(3)(4)(5) 1 2 2 3 3 4 4 5

select calls('select sum(n(id)) over (), sum(n(v)) over (), lag(n(s)) over () from t');
--> (15,150,)(15,150,s1)(15,150,s2)(15,150,s3)(15,150,s4) 1 10 2 20 3 30 4 40 5 50 s1 s2 s3 s4

select calls('select sum(x) over (rows unbounded preceding) from (select n(id) x from t) s limit 2');
--> (1)(3) 1 2 3

select calls('select lag(n(id)) over (order by id), n(v) from t');
--> (,10)(1,20)(2,30)(3,40)(4,50) 10 1 20 2 30 3 40 4 50

select calls('select lead(n(id), n(2), n(-1)) over (order by id) from t');
--> (3)(4)(5)(-1)(-1) 2 3 2 4 2 5 2 -1 2 -1

select calls('select first_value(n(id)) over (order by id) from t');
--> (1)(1)(1)(1)(1) 1 1 1 1 1

select calls('select row(n(1), n(2)) is null, row(n(3), nullif(n(0), 0), n(4)) is not null');
--> (f,f) 1 3 0

select calls('select n(id), generate_series(2, id) from t where id < 4');
--> (2,2)(3,2)(3,3) 1 2 2 3 3 3

select calls('select n(id), generate_series(1, 2) from t limit 3');
--> (1,1)(1,2)(2,1) 1 1 1 2

select calls('select n(id), generate_series(1, 2) + 1 from t where id < 3');
--> (1,2)(1,3)(2,2)(2,3) 1 1 2 2

select calls('select n(g), g from (select generate_series(1, 2) g) s');
--> (1,1)(2,2) 1 2

select calls('select n(0), g from (select generate_series(1, 2) g) s');
--> (0,1)(0,2) 0 0

select calls('update t set v=n(g) from generate_series(1, 2) g where id=1 returning id, v');
--> (1,1) 1 2

select calls('update t set id=n(g+10) from generate_series(1, 2) g where id=1 returning id, v');
--> (11,1) 11 12

create function keep() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger keep before update on t for each row execute function keep();
--> CREATE TRIGGER

select calls('update t set v = n(g) from generate_series(1, 2) g where id = 2 returning id, v');
--> (2,1) 1 2

-- A call sees the effects of a LATERAL subquery for its own row.
select calls('select length(current_setting(''test.calls'')) from generate_series(1, 3) g, lateral (select n(g)) s');
--> (2)(4)(6) 1 2 3

-- A constant is evaluated even if no row gets it.
update t set v = 5000000000 where id = -1;
--! 22003 integer out of range
