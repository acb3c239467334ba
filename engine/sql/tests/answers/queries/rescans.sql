-- Plans that run many times in one statement: what they keep between runs must not change their rows.
-- Also run with partitions.
create table nodes (id int primary key, parent int, label text, u uuid);
--> CREATE TABLE

insert into nodes select n, nullif(n / 2, 0), 'n' || n % 7, md5(n::text)::uuid from generate_series(1, 700) n;
--> INSERT 0 700

-- Also run with partitions.
create table chain (id int, next int, weight numeric);
--> CREATE TABLE

insert into chain select n, nullif(n + 1, 601), n % 5 from generate_series(1, 600) n;
--> INSERT 0 600

-- Also run with partitions.
create table small (k int, v text);
--> CREATE TABLE

insert into small values (1, 'a'), (2, 'b'), (2, 'c'), (3, null), (null, 'd');
--> INSERT 0 5

analyze nodes;
--> ANALYZE

analyze chain;
--> ANALYZE

-- The table has no index on the join column.
with recursive r (id, depth) as (select 1, 0 union all select n.id, depth + 1 from nodes n join r on n.parent = r.id)
select count(*), sum(id), max(depth) from r;
--> 700|245350|9

with recursive r (id, total) as (select 1, 0::numeric union all select c.next, total + weight from r join chain c on c.id = r.id)
select count(*), max(id), max(total) from r;
--> 601|600|1200

-- Many iterations use the index, and then a hash table.
with recursive r (id, steps) as (select 700, 0 union all select n.id - 1, steps + 1 from r join nodes n on n.id = r.id)
select count(*), min(id), max(steps) from r;
--> 701|0|700

-- A cycle, which UNION ends.
with recursive r (id) as (select 1 union select c.id * 7 % 599 + 1 from r join chain c on c.next = r.id + 1)
select count(*), sum(id) from r;
--> 598|179201

with recursive r (id) as (select 1 union all select c.next from chain c where exists (select from r where r.id = c.id) and c.id < 40)
select count(*) from r;
--! 42P19 recursive reference to query "r" must not appear within a subquery

with recursive r (id, v) as (select 1, null::text union all select distinct r.id + 1, s.v from r left join small s on s.k = r.id where r.id < 6)
select * from r order by 1, 2;
--> 1|-
--> 2|a
--> 3|b
--> 3|c
--> 4|-
--> 5|-
--> 6|-

-- The table's side depends on the outer row, but not on the iteration.
select k, (with recursive r (id) as (select 1 union all select c.next from r join chain c on c.id = r.id and c.id < s.k * 10) select count(*) from r)
from small s order by 1;
--> 1|10
--> 2|20
--> 2|20
--> 3|30
--> -|1

select k, x.* from small s, lateral (
  with recursive r (id) as (select 1 union all select c.id + 1 from (select id from chain where weight <> s.k + 1 offset 0) c join r using (id))
  select count(*), max(id) from r) x
order by 1;
--> 1|2|2
--> 2|3|3
--> 2|3|3
--> 3|4|4
--> -|1|1

-- An inner recursion starts again in each iteration of the outer one.
with recursive a (n, total) as (
  select 1, 0::int8 union all
  select n + 1, (with recursive b (id) as (select 1 union all select c.next from b join chain c using (id) where c.id < a.n * 3) select sum(id) from b)
  from a where n < 9)
select * from a order by 1;
--> 1|0
--> 2|6
--> 3|21
--> 4|45
--> 5|78
--> 6|120
--> 7|171
--> 8|231
--> 9|300

-- Rows come before the error of a later iteration.
with recursive r (n, q) as (select 1, 0 union all select n + 1, 100 / (40 - n) from r) select max(q) from (select * from r limit 40) x;
--> 100

with recursive r (n, q) as (select 1, 0 union all select n + 1, 100 / (40 - n) from r) select max(q) from r;
--! 22012 division by zero

begin;
--> BEGIN

declare early cursor for with recursive r (n, q) as (select 1, 0 union all select n + 1, 100 / (40 - n) from r) select * from r;
--> DECLARE CURSOR

move 39 in early;
--> MOVE 39

fetch early;
--> 40|100

fetch early;
--! 22012 division by zero

rollback;
--> ROLLBACK

-- Each kind of join, with either side depending on the outer row.
select g, x.* from generate_series(0, 7) g, lateral (
  select count(*), count(s.k), count(t.n) from small s full join (select generate_series(1, g) as n) t on s.k = t.n) x
order by 1;
--> 0|5|4|0
--> 1|5|4|1
--> 2|5|4|3
--> 3|5|4|4
--> 4|6|4|5
--> 5|7|4|6
--> 6|8|4|7
--> 7|9|4|8

select g, x.* from generate_series(0, 7) g, lateral (
  select count(*), count(s.k), count(t.n) from generate_series(1, g) t (n) full join small s on s.k = t.n) x
order by 1;
--> 0|5|4|0
--> 1|5|4|1
--> 2|5|4|3
--> 3|5|4|4
--> 4|6|4|5
--> 5|7|4|6
--> 6|8|4|7
--> 7|9|4|8

select g, (select string_agg(c.id::text, ',' order by c.id) from chain c join generate_series(g, g * 2) t (n) on c.next = t.n)
from generate_series(0, 9) g order by 1;
--> 0|-
--> 1|1
--> 2|1,2,3
--> 3|2,3,4,5
--> 4|3,4,5,6,7
--> 5|4,5,6,7,8,9
--> 6|5,6,7,8,9,10,11
--> 7|6,7,8,9,10,11,12,13
--> 8|7,8,9,10,11,12,13,14,15
--> 9|8,9,10,11,12,13,14,15,16,17

select g, (select count(*) from chain c join small s on c.id = s.k + g) from generate_series(594, 601) g order by 1;
--> 594|4
--> 595|4
--> 596|4
--> 597|4
--> 598|3
--> 599|1
--> 600|0
--> 601|0

select g, (select count(*) from small s join chain c on c.id + g = s.k) from generate_series(-3, 4) g order by 1;
--> -3|4
--> -2|4
--> -1|4
--> 0|4
--> 1|3
--> 2|1
--> 3|0
--> 4|0

select g, (select count(*) from small a join small b on a.k = b.k and a.k < g) from generate_series(0, 8) g order by 1;
--> 0|0
--> 1|0
--> 2|1
--> 3|5
--> 4|6
--> 5|6
--> 6|6
--> 7|6
--> 8|6

select g, (select count(*) from generate_series(1, g) t (n) where not exists (select from small s where s.k = t.n)) from generate_series(0, 8) g order by 1;
--> 0|0
--> 1|0
--> 2|0
--> 3|0
--> 4|1
--> 5|2
--> 6|3
--> 7|4
--> 8|5

select g, exists (select from generate_series(g, 5) t (n) join small s on s.k = t.n offset 0) from generate_series(0, 8) g order by 1;
--> 0|t
--> 1|t
--> 2|t
--> 3|t
--> 4|f
--> 5|f
--> 6|f
--> 7|f
--> 8|f

-- Limits, sorts, windows, DISTINCT ON and one-time filters start again.
select g, x.* from generate_series(0, 4) g, lateral (
  select id, row_number() over (order by id desc) from nodes where parent between g and g + 1 order by id limit g offset g % 2) x
order by 1, 2;
--> 1|3|3
--> 2|4|4
--> 2|5|3
--> 3|7|3
--> 3|8|2
--> 3|9|1
--> 4|8|4
--> 4|9|3
--> 4|10|2
--> 4|11|1

select g, x.* from generate_series(0, 4) g left join lateral (
  select distinct on (k) k, v from small where g % 2 = 0 and k <= g order by k, v desc) x on true
order by 1, 2;
--> 0|-|-
--> 1|-|-
--> 2|1|a
--> 2|2|c
--> 3|-|-
--> 4|1|a
--> 4|2|c
--> 4|3|-

select g, (with m as materialized (select id from nodes where parent = g) select sum(a.id * b.id) from m a, m b) from generate_series(0, 5) g order by 1;
--> 0|-
--> 1|25
--> 2|81
--> 3|169
--> 4|289
--> 5|441

select g, array(select unnest(array[g, k]) from small where k = g union all select -g order by 1) from generate_series(1, 4) g order by 1;
--> 1|{-1,1,1}
--> 2|{-2,2,2,2,2}
--> 3|{-3,3,3}
--> 4|{-4}

select g, (select id from nodes where parent = g) from generate_series(349, 352) g order by 1 desc limit 3;
--> 352|-
--> 351|-
--> 350|700

select g, (select id from nodes where parent = g) from generate_series(352, 349, -1) g;
--! 21000 more than one row returned by a subquery used as an expression
