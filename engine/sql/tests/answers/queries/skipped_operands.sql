-- Operands run as often as in PostgreSQL.
create table t (id int, v int);
--> CREATE TABLE

insert into t select g, 10 * g from generate_series(1, 4) g;
--> INSERT 0 4

create function n(x int) returns int language plpgsql as $$ begin raise notice 'n %', x; return x; end $$;
--> CREATE FUNCTION

create function s(x int) returns int stable language plpgsql as $$ begin raise notice 's %', x; return x; end $$;
--> CREATE FUNCTION

create function i(x int) returns int immutable language plpgsql as $$ begin raise notice 'i %', x; return x; end $$;
--> CREATE FUNCTION

create function both_of(a int, b int) returns int strict language plpgsql as $$ begin return a + b; end $$;
--> CREATE FUNCTION

select (select n(2)) between 1 and 3, (select (select n(5))) not between 1 and 3;
--> t|t
--. NOTICE: n 2
--. NOTICE: n 2
--. NOTICE: n 5
--. NOTICE: n 5

select 2 between symmetric (select n(3)) and (select n(1));
--> t
--. NOTICE: n 3
--. NOTICE: n 1
--. NOTICE: n 3

select n(1) + null, null::int + 1 + n(2) + n(3), n(4) = null, both_of(n(5), null), substr(null, n(6)), n(7) between null and 9;
--> -|-|-|-|-|-
--. NOTICE: n 7

select (select id from t) + null, concat(n(1), null), n(2) > 0 and false, n(3) > 0 or true;
--> -|1|f|t
--. NOTICE: n 1

select 1 / (id - 1) + null, id from t order by id;
--> -|1
--> -|2
--> -|3
--> -|4

select id + n(1) + null from t group by v;
--! 42803 column "t.id" must appear in the GROUP BY clause or be used in an aggregate function

select id, i(7), i(i(1) + 1) from t order by id;
--> 1|7|2
--> 2|7|2
--> 3|7|2
--> 4|7|2
--. NOTICE: i 7
--. NOTICE: i 1
--. NOTICE: i 2

-- The columns of a subquery run only for the rows that need them.
with q as (select v, s(id) from t) select * from q order by v limit 1;
--> 10|1
--. NOTICE: s 1

select * from (select id, s(v) x from t) q join t b using (id) order by b.v limit 1;
--> 1|10|10
--. NOTICE: s 10

select * from t a join (select id, s(v) x from t) q on q.id = a.id + 1 left join t b on b.id = a.id + 9 order by a.v limit 1;
--> 1|10|2|20|-|-
--. NOTICE: s 20

select x + 1 from (select v, s(id) x from t) q order by v limit 1;
--> 2
--. NOTICE: s 1

select case when id = 1 then x end from (select id, (select b.id from t b where b.id <= a.id) x from t a) q order by 1;
--> 1
--> -
--> -
--> -

select distinct on (id % 2) n(id) from t order by id % 2, id;
--> 2
--> 1
--. NOTICE: n 2
--. NOTICE: n 1

create table child (extra int) inherits (t);
--> CREATE TABLE

create function a_child() returns child language plpgsql as $$ begin raise notice 'child'; return (1, 2, 3); end $$;
--> CREATE FUNCTION

select a_child()::t;
--> (1,2)
--. NOTICE: child
