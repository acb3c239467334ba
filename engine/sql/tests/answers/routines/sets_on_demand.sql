-- An SQL function in a select list computes only the rows that are read.
create sequence drawn;
--> CREATE SEQUENCE

create function draws() returns setof int language sql as $$ select nextval('drawn') from generate_series(1, 6) $$;
--> CREATE FUNCTION

select draws() offset 1 limit 2;
--> 2
--> 3

select draws() from generate_series(1, 3) offset 6 limit 1;
--> 10

select * from (select draws() n) s where n % 2 = 0 limit 1;
--> 12

select exists (select draws());
--> t

do $$ declare c cursor for select draws(); n int; begin
  open c; fetch c into n; perform nextval('drawn'); fetch c into n; raise notice '%', n;
  select draws() into n; raise notice '% %', n, currval('drawn'); end $$;
--> DO
--. NOTICE: 16
--. NOTICE: 17 17

select draws(), draws();
--> 18|19
--> 20|21
--> 22|23
--> 24|25
--> 26|27
--> 28|29

-- In FROM it runs to its end, unless PostgreSQL inlines it.
select * from draws() limit 1;
--> 30

select currval('drawn');
--> 35

create function endless() returns setof int stable language sql as $$
  with recursive r (n) as (select 1 union all select n + 1 from r where 1 / (100 - n) >= 0) select n from r $$;
--> CREATE FUNCTION

select * from endless() limit 3;
--> 1
--> 2
--> 3

select endless() offset 200 limit 1;
--! 22012 division by zero

-- Earlier statements run once, and a last statement that writes runs to its end.
-- Also run with partitions.
create table written (n int);
--> CREATE TABLE

create function writes_first(k int) returns setof written language sql as $$
  insert into written values (k); select nextval('drawn')::int * 0 + k from generate_series(1, 5) $$;
--> CREATE FUNCTION

create function writes_last() returns setof int language sql as $$ insert into written values (1), (2) returning n $$;
--> CREATE FUNCTION

select writes_first(7) limit 3;
--> (7)
--> (7)
--> (7)

select writes_last() limit 1;
--> 1

select n from written order by n;
--> 1
--> 2
--> 7

-- The function's settings apply to each of its rows, and not between them.
create function zones() returns setof text set timezone = 'Asia/Tokyo' language sql as $$
  select current_setting('timezone') from generate_series(1, 5) where nextval('drawn') > 0 $$;
--> CREATE FUNCTION

select z, z = current_setting('timezone') from (select zones() z) s limit 2;
--> Asia/Tokyo|f
--> Asia/Tokyo|f

-- In a select list, the records of an SQL function need no column definitions.
create function pairs() returns setof record language sql as $$ values (1, 'a'), (2, 'b') $$;
--> CREATE FUNCTION

select pairs();
--> (1,a)
--> (2,b)
