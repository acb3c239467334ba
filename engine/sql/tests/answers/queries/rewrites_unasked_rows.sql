-- Not run in mode literal: only the rewrites keep these queries away from the rows on which they would fail.
-- Also run with partitions.
create table a (k int);
--> CREATE TABLE

-- Also run with partitions.
create table b (k int, v int, f float8, s text, n numeric);
--> CREATE TABLE

insert into a values (1), (2);
--> INSERT 0 2

insert into b values (1, 5, 1, '1', 4), (1, 4, 2, '2', 9), (9, -1, 1e308, 'x', -1), (9, 0, 1e308, '', 0), (9, 2000000000, 0, '?', 0);
--> INSERT 0 5

create function positive(int) returns int language plpgsql immutable as $$ begin if $1 <= 0 then raise 'not positive'; end if; return $1; end $$;
--> CREATE FUNCTION

create domain positive_int as int check (value > 0);
--> CREATE DOMAIN

-- A correlated aggregate does not fail on groups that the query never asks for.
select k from a where 1 < (select sum(ln(v)) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(sqrt(n)) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(v * 2) from b where b.k = a.k);
--> 1

select k from a where 1 < (select sum(f) from b where b.k = a.k);
--> 1

select k from a where 1 < (select avg(f) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(v::smallint) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(v::positive_int) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(positive(v)) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(to_number(s, '9')) from b where b.k = a.k);
--> 1

select k from a where 1 < (select count(*) filter (where ln(v) > 0) from b where b.k = a.k);
--> 1

select k from a where 1 < (select count(*) from b where b.k = a.k and ln(v) > 0);
--> 1

select k from a where 1 < (select ln(min(v)) from b where b.k = a.k);
--> 1

select k from a where 1 < (select max(l) from (select k, ln(v) as l from b) x where x.k = a.k);
--> 1

with x as (select k, ln(v) as l from b) select k from a where 1 < (select max(l) from x where x.k = a.k);
--> 1

select k from a where case when k <> 2 then 1 < (select sum(v) from b where b.k = 1 / (2 - a.k)) end;
--> 1

select k from a where 1 < (select sum(n * v) from b where b.k = a.k);
--> 1

select k from a where 0 = (select count(*) from b where b.k = a.k);
--> 2

-- It fails for a group that is asked for.
select k from (values (9)) a (k) where 1 < (select sum(ln(v)) from b where b.k = a.k and v < 0);
--! 2201E cannot take logarithm of a negative number

create view logs as select k, round(sum(ln(v))::numeric, 2) as total, count(*) as n from b group by k;
--> CREATE VIEW

-- A condition on the key of a grouped view chooses the rows before they are grouped.
select * from logs where k = 1;
--> 1|3.00|2

select * from logs where k in (1, 2);
--> 1|3.00|2

select k, round(sum(ln(v))::numeric, 2) from b group by k having k < 5;
--> 1|3.00

select l.* from a join logs l on l.k = a.k where a.k = 1;
--> 1|3.00|2

select l.* from a left join logs l on l.k = a.k where a.k = 1;
--> 1|3.00|2

select k, (select total from logs l where l.k = a.k) from a order by 1;
--> 1|3.00
--> 2|-

select * from (select distinct on (k) k, ceil(ln(v)) from b order by k, v) x where k = 1;
--> 1|2

-- A column that nobody reads is not computed.
select k, n from logs order by 1;
--> 1|2
--> 9|3

select count(*) from (select sum(ln(v)) from b) x;
--> 1

select count(*) from (select 1 / coalesce(k, 0) from a) x;
--> 2

select k from (select k, 1 / v from b) x order by 1;
--> 1
--> 1
--> 9
--> 9
--> 9

select k from (select k, 1 / v from b union all select k, 1 / (k - 1) from a) x order by 1;
--> 1
--> 1
--> 1
--> 2
--> 9
--> 9
--> 9

select k from a where exists (select 1 / (v - 5) from b where b.k = a.k) or k = 7;
--> 1

-- A group that exists without rows stays subject to the condition.
select * from (select k, count(*) from b group by rollup (k)) x where k = 1;
--> 1|2

select * from (select k, count(*) from b group by rollup (k)) x where k is null;
--> -|5

select * from (select k, v, count(*) from b group by grouping sets ((k), (v))) x where k is null order by 2;
--> -|-1|1
--> -|0|1
--> -|4|1
--> -|5|1
--> -|2000000000|1

-- A volatile column is computed for each row, also where only the rows are counted.
create sequence drawn;
--> CREATE SEQUENCE

create table many as select g from generate_series(1, 1000) g;
--> SELECT 1000

select count(*) from (select nextval('drawn') from many) x;
--> 1000

select currval('drawn');
--> 1000

-- A volatile condition is evaluated once for each row of its own query.
select count(*) from (select g from many where nextval('drawn') % 2 = 0) x, a;
--> 1000

select currval('drawn');
--> 2000

select count(*) from (select distinct g % 4 as r from many) x where nextval('drawn') + r > 0;
--> 4

select currval('drawn');
--> 2004

-- The key of a grouped view is a constant of another relation, or the merged column of a FULL JOIN.
-- Also run with partitions.
create table texts (k int, t text);
--> CREATE TABLE

insert into texts values (1, '1'), (2, 'bad'), (3, '3');
--> INSERT 0 3

create view sums as select k, sum(t::int) as s from texts group by k;
--> CREATE VIEW

with y as (select 1 as k) select * from sums join y using (k);
--> 1|1

select * from sums join (values (1)) y (k) using (k);
--> 1|1

select * from (select 3::bigint as k) y left join sums using (k);
--> 3|3

select * from (select 4 as k) y left join sums using (k);
--> 4|-

select * from (select null::int as k) y left join sums using (k);
--> -|-

select * from sums full join sums other using (k) where k = 1;
--> 1|1|1

select * from sums full join a using (k) where k = 3;
--> 3|3

select * from (values (1), (5)) y (k) full join sums using (k) where 5 = k;
--> 5|-
