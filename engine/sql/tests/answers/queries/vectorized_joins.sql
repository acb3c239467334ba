-- Joins whose keys, columns, conditions and consumers have no vectorized form of their own.
create type mood as enum ('low', 'high');
--> CREATE TYPE

create type pair as (a int, b text);
--> CREATE TYPE

create domain positive as int check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table facts (id int, u uuid, n numeric, f float8, k int, m mood, c char(3), s text);
--> CREATE TABLE

insert into facts select i, md5((i % 40)::text)::uuid, (i % 9)::numeric(4, 1), i % 4 - 1.5, nullif(i % 13, 0),
  (array['low', 'high']::mood[])[i % 2 + 1], (i % 6)::text, 'row ' || i from generate_series(1, 3000) i;
--> INSERT 0 3000

-- Also run with partitions.
create table dims (k int, u uuid, n numeric, f float8, m mood, c char(5), doc jsonb, tags int[], p pair, span interval);
--> CREATE TABLE

insert into dims select i, md5(i::text)::uuid, i, i - 1.5, (array['low', 'high']::mood[])[i % 2 + 1], i::text,
  jsonb_build_object('g', i % 3), case when i % 4 > 0 then array[i, i + 1] end,
  case i % 3 when 0 then row(null, null)::pair when 1 then row(i, 'x')::pair end, i * interval '1 hour' from generate_series(0, 9) i;
--> INSERT 0 10

create function twice(int) returns int language sql immutable as 'select $1 * 2';
--> CREATE FUNCTION

create function slow_twice(int) returns int language plpgsql immutable as 'begin return $1 * 2; end';
--> CREATE FUNCTION

select count(*), sum(id) from facts join dims using (u);
--> 750|1116375

select count(*), sum(id) from facts join dims using (n);
--> 3000|4501500

select count(*), sum(id) from facts join dims using (f, m);
--> 3000|4501500

select count(*), sum(id) from facts join dims using (c);
--> 3000|4501500

select doc, count(*), max(span), count(tags) from facts join dims using (k) group by 1 order by 1;
--> {"g": 0}|693|09:00:00|693
--> {"g": 1}|693|07:00:00|462
--> {"g": 2}|693|08:00:00|462

select doc ->> 'g', tags[2], count(*) from facts left join dims using (k) group by 1, 2 order by 1, 2;
--> 0|4|231
--> 0|7|231
--> 0|10|231
--> 1|2|231
--> 1|8|231
--> 1|-|231
--> 2|3|231
--> 2|6|231
--> 2|-|231
--> -|-|921

-- The right side's types are not known from a table.
select count(*) filter (where p is null), count(*) filter (where p is not null), count(p), sum(x), max(t)
from facts left join (select k, p, k * 1.5 as x, c || '!' as t from dims order by k limit 8) d using (k);
--> 2307|693|1155|9702.0|7!

select v, count(*) from facts join (values (1, 'one'), (2, null), (2, 'two')) x (k, v) using (k) group by 1 order by 1;
--> one|231
--> two|231
--> -|231

with w as materialized (select k, c, f::float4 from dims) select w.c, sum(w.f) from facts join w using (k) group by 1 order by 1;
--> 1    |-115.5
--> 2    |115.5
--> 3    |346.5
--> 4    |577.5
--> 5    |808.5
--> 6    |1039.5
--> 7    |1270.5
--> 8    |1501.5
--> 9    |1732.5

-- The residual condition decides which rows have a match.
select count(*), count(d.k), sum(d.k) from facts a left join dims d on a.m = d.m and d.k < a.k - 8;
--> 3345|1151|1150

select count(*), sum(id) from facts a where exists (select from dims d where a.m = d.m and d.k > a.k + 5);
--> 578|865151

select count(*), sum(id) from facts a where not exists (select from dims d where a.m = d.m and d.k > a.k + 5);
--> 2422|3636349

select count(*), sum(e.k) from facts a join dims e on e.k = a.k where exists (select from dims d where a.n = d.n and d.k <> a.k);
--> 1871|9459

-- Filters above a join.
select count(*), sum(id) from facts a left join dims d using (k) where coalesce(d.n, 100) > a.n + 4;
--> 1309|1965864

select count(*), sum(id) from facts a left join dims d using (k) where slow_twice(coalesce(d.k, 0)) < 3;
--> 1152|1728576

-- Consumers that run in the row executor.
select doc, md5(string_agg(s, ',' order by id)), percentile_disc(0.5) within group (order by id) from facts join dims using (k) group by 1 order by 1;
--> {"g": 0}|6b6486df88cf04d6cf51bf1a2d324720|1501
--> {"g": 1}|9dc53b98978d0a645cbf2d9ead1edd56|1499
--> {"g": 2}|c485fec82b35d8e339171b992d18bdb4|1500

select s, span, tags, a.c, a.n from facts a join dims d using (k) order by id desc limit 4;
--> row 2999|09:00:00|{9,10}|5  |2.0
--> row 2998|08:00:00|-|4  |1.0
--> row 2997|07:00:00|{7,8}|3  |0.0
--> row 2996|06:00:00|{6,7}|2  |8.0

select md5(string_agg(x::text, ',' order by id)) from (
  select id, sum(d.n) over (partition by a.m order by id rows 2 preceding), lag(doc) over (order by id) from facts a join dims d using (k)) x;
--> 75dc0b95f29b9681e657881abcb28cfd

-- More rows than fit in memory at once.
set work_mem = '600kB';
--> SET

select count(*), sum(x), md5(string_agg(s, '' order by s, x)) from (select s, d.k as x, doc from facts a join dims d using (m) order by 1, 2 offset 0) y;
--> 15000|67500|10e930d4b5a455abf348bdec8b7836d6

reset work_mem;
--> RESET

select sum(100 / (id - 2999)), array_length(array_agg(doc), 1) from facts join dims using (k);
--! 22012 division by zero

-- Functions, domains and subqueries inside other expressions.
select sum(twice(id + 1) + 1), sum(twice(twice(k))), count(distinct hashtext(s) % 5), sum(id::positive) from facts;
--> 9012000|71980|9|4501500

select sum((id - 2999)::positive) from facts where id > 2990;
--! 23514 value for domain positive violates check constraint "positive_check"

select count(*) filter (where k in (select k from dims where k > 4)), count(*) filter (where k not in (select k from dims where k > 4)),
  count(*) filter (where k not in (select nullif(k, 5) from dims)), count(*) filter (where k not in (select k from dims where k > 99)) from facts;
--> 1155|1615|0|3000

select count(*) from facts where k in (select k from dims where k > 4) or id < 10;
--> 1159

-- Only the first conditions of the filter are vectorized.
select id from facts where k = 3 and reverse(s) like '11%' order by 1;
--> 211
--> 1511
--> 2811

select id from facts where id > 2000 and 100 / (id - 1000) >= 0 and md5(s) < '01' order by 1;
--> 2500
--> 2555
