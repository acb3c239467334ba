-- Also run with partitions.
create table t (id int primary key, k int, s text);
--> CREATE TABLE

-- Also run with partitions.
create table u (id int primary key, t int, v int);
--> CREATE TABLE

insert into t values (1, 10, 'a'), (2, 20, 'b'), (3, null, 'c'), (4, 10, null);
--> INSERT 0 4

insert into u values (1, 1, 5), (2, 1, 7), (3, 2, null), (4, 9, 1), (5, null, 3);
--> INSERT 0 5

select id, (select count(*) from u where u.t = t.id) from t order by id;
--> 1|2
--> 2|1
--> 3|0
--> 4|0

select id, (select max(v) from u where t = t.id) from t order by id;
--> 1|7
--> 2|-
--> 3|-
--> 4|-

select id, (select v from u where u.t = t.id order by v desc limit 1) as v from t order by 2 nulls first, 1;
--> 2|-
--> 3|-
--> 4|-
--> 1|7

select id, (select v from u where u.t = t.id) from t order by id;
--! 21000 more than one row returned by a subquery used as an expression

select id from t where exists (select 1 from u where u.t = t.id) order by id;
--> 1
--> 2

select id from t where not exists (select from u where u.t = t.id) order by id;
--> 3
--> 4

select id from t where exists (select 1 from u where u.t = t.id and u.v > t.k - 5) order by id;
--> 1

select id from t where exists (select * from u where u.id = t.id and v = 1);
--> 4

select id from t where exists (select 1 from u where u.t = t.id) or k is null order by id;
--> 1
--> 2
--> 3

select id from t where id in (select u.t from u where u.v < t.k) order by id;
--> 1

select id from t where id not in (select u.t from u where u.v < t.k) order by id;
--> 3

select id from t where k in (select k from t x where x.id <> t.id);
--> 1
--> 4

select id, id in (select t from u) from t order by id;
--> 1|t
--> 2|t
--> 3|-
--> 4|-

select id, 5 < any (select v from u where u.t = t.id), 5 <= all (select v from u where u.t = t.id) from t order by id;
--> 1|t|t
--> 2|-|-
--> 3|f|t
--> 4|f|t

select id from u where v > all (select v from u x where x.t = 2 and v is not null) order by id;
--> 1
--> 2
--> 3
--> 4
--> 5

select id from t where (id, k) in (select u.t, v + 5 from u) order by id;
--> 1

select id from t where (id, k) not in (select u.t, v from u where v is not null and t is not null) order by id;
--> 1
--> 2
--> 3
--> 4

select id from t where (id, k) = (select 2, 20);
--> 2

select id, (select array_agg(v) from (select v from u where u.t = t.id order by v) x) is null from t order by id;
--> 1|f
--> 2|f
--> 3|t
--> 4|t

select id, array(select v from u where u.t = t.id order by v) from t order by id;
--> 1|{5,7}
--> 2|{NULL}
--> 3|{}
--> 4|{}

select array(select id from t order by id desc), array(select s from t where false), array(select array[id, k] from t where k = 10 order by id);
--> {4,3,2,1}|{}|{{1,10},{4,10}}

-- Queries in queries that look out over several levels.
select id, (select sum(v) from u where u.t = t.id and exists (select 1 from t y where y.k = t.k and y.id <> u.t)) from t order by id;
--> 1|12
--> 2|-
--> 3|-
--> 4|-

select id, (select (select t.k + u.v) from u where u.t = t.id limit 1) from t order by id;
--> 1|15
--> 2|-
--> 3|-
--> 4|-

select s.id, s.n from (select id, (select count(*) from u where u.t = t.id) as n from t) s where n > 0 order by 1;
--> 1|2
--> 2|1

select k, (select count(*) from u where u.v < t.k) from t group by k order by k;
--> 10|4
--> 20|4
--> -|0

select k, (select count(*) from u where u.v < t.id) from t group by k;
--! 42803 subquery uses ungrouped column "t.id" from outer query

select sum((select count(*) from u where u.t = t.id)) from t;
--> 3

select count(*) from t group by (select count(*) from u where u.t = t.id) order by 1;
--> 1
--> 1
--> 2

select id from t order by (select count(*) from u where u.t = t.id) desc, id;
--> 1
--> 2
--> 3
--> 4

select t.id, u.id from t left join u on u.t = t.id and exists (select 1 from t y where y.id = u.v - 3) order by 1, 2;
--> 1|1
--> 1|2
--> 2|-
--> 3|-
--> 4|-

select t.id, u.id from t join u on u.t = t.id and u.v = (select max(v) from u x where x.t = t.id) order by 1, 2;
--> 1|2

select case when id = 1 then (select min(v) from u where u.t = t.id) end from t order by id;
--> 5
--> -
--> -
--> -

select id, (select t.s || 'x') from t where id < 3 order by id;
--> 1|ax
--> 2|bx

select id, (values (t.k)) from t order by id;
--> 1|10
--> 2|20
--> 3|-
--> 4|10

with w as (select t, v from u where v > 1) select id, (select count(*) from w where w.t = t.id) from t order by id;
--> 1|2
--> 2|0
--> 3|0
--> 4|0

select id, (with w as (select v from u where u.t = t.id) select count(*) + (select count(*) from w) from w) from t order by id;
--> 1|4
--> 2|2
--> 3|0
--> 4|0

select (select nothing from t x where x.id = t.id) from t;
--! 42703 column "nothing" does not exist

select (select t.nothing) from t;
--! 42703 column t.nothing does not exist

select id, (select id, k) from t;
--! 42601 subquery must return only one column

-- Comparisons of rows.
select (1, 2) = (1, 2), (1, 2) <> (1, 3), (1, 2) < (1, 3), (2, 1) <= (1, 9), (1, 2) >= (1, 2), row(1, null) = row(2, 3), row(1, null) < row(1, 2);
--> t|t|t|f|t|f|-

select id from t where (k, id) > (10, 1) order by id;
--> 2
--> 4

select id from t where (id, s) in ((1, 'a'), (2, 'x'), (4, null)) order by id;
--> 1

select (1, 2) = (1, 2, 3);
--! 42601 unequal number of entries in row expressions

select row(1, 2) is distinct from row(1, 2), row(1, null) is null, row(null, null) is null;
--> f|f|t
