create sequence s;
--> CREATE SEQUENCE

-- Also run with partitions.
create table t (a int);
--> CREATE TABLE

insert into t values (1), (2), (3);
--> INSERT 0 3

create function f() returns bigint language sql as $$ select nextval('s') $$;
--> CREATE FUNCTION

-- A comparison evaluates each operand at most once.
select (nextval('s'), 1) < (1, 2), (f(), f()) < (0, 0), (f(), f(), 1) >= ('3', 4.0, 1), (f(), 1) < (null, 2), (0, 1) < (f(), 0), f();
--> t|f|t|-|t|7

select f() < any (array[0, 0, 99]), f()::text like all (array['%', '_%']), f();
--> t|t|10

-- A repeated sort key has the value by which the row was sorted.
select nextval('s'), nextval('s'), nextval('s') + 1 from t order by 1 desc;
--> 13|13|14
--> 12|12|13
--> 11|11|12

select f() + 1 from t order by f();
--> 15
--> 16
--> 17

select f(), f(), f() from t order by 2, 3;
--> 17|17|18
--> 19|19|20
--> 21|21|22

select f(), rank() over (order by f() desc) from t;
--> 25|1
--> 24|2
--> 23|3

-- A subquery in a select list or SET list runs once, when the first row needs it.
select (select f()) from t where a > 9;

update t set a = (select f()) where a > 9;
--> UPDATE 0

select f(), (select f()) from t;
--> 26|27
--> 28|27
--> 29|27

select sum((select f())), generate_series(1, (select sign(f())::int)) from t;
--> 90|1

update t set a = (select f()) returning a;
--> 32
--> 32
--> 32

create function fails() returns int stable language plpgsql as $$ begin raise 'needed'; end $$;
--> CREATE FUNCTION

select case when a < 0 then (select fails()) end from t;
--> -
--> -
--> -

select (select fails()) from t;
--! P0001 needed
