-- Also run with partitions.
create table t (id int primary key, a int[], k int);
--> CREATE TABLE

-- Also run with partitions.
create table u (id int primary key, t int, v int);
--> CREATE TABLE

insert into t values (1, '{3,4}', 2), (2, '{}', 1), (3, null, 0), (4, '{5}', 3);
--> INSERT 0 4

insert into u values (1, 1, 5), (2, 1, 7), (3, 2, null), (4, 9, 1), (5, 1, 6);
--> INSERT 0 5

select id, x from t, unnest(a) x order by 1, 2;
--> 1|3
--> 1|4
--> 4|5

select t.id, x.* from t, unnest(t.a) with ordinality as x(v, n) order by 1, 3;
--> 1|3|1
--> 1|4|2
--> 4|5|1

select id, x from t left join unnest(a) x on true order by 1, 2;
--> 1|3
--> 1|4
--> 2|-
--> 3|-
--> 4|5

select id, x from t left join unnest(a) x on x > 3 order by 1, 2;
--> 1|4
--> 2|-
--> 3|-
--> 4|5

select id, g from t cross join generate_series(1, k) g where g > 1 order by 1, 2;
--> 1|2
--> 4|2
--> 4|3

select t.id, x.v from t, lateral (select v from u where u.t = t.id order by v desc limit 2) x order by 1, 2;
--> 1|6
--> 1|7
--> 2|-

select t.id, x.v from t left join lateral (select v from u where u.t = t.id order by v desc limit 1) x on true order by 1;
--> 1|7
--> 2|-
--> 3|-
--> 4|-

select t.id, x.n, y.m from t, lateral (select count(*) as n from u where u.t = t.id) x, lateral (select x.n + t.k as m) y order by 1;
--> 1|3|5
--> 2|1|2
--> 3|0|0
--> 4|0|3

select t.id, x.v from t, lateral (select * from u) x where x.t = t.id and x.v > 5 order by 1, 2;
--> 1|6
--> 1|7

select t.id, x.v from t, (select v from u where u.t = t.id) x;
--! 42P01 invalid reference to FROM-clause entry for table "t"
--. HINT: There is an entry for table "t", but it cannot be referenced from this part of the query.

select t.id, x.v from t right join lateral (select v from u where u.t = t.id) x on true;
--! 42P10 invalid reference to FROM-clause entry for table "t"
--. DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

select t.id, j.g, j.id from t, (generate_series(1, t.k) g join u on u.id = g) j order by 1, 2;
--> 1|1|1
--> 1|2|2
--> 2|1|1
--> 4|1|1
--> 4|2|2
--> 4|3|3

select id, (select sum(x) from unnest(a) x) from t order by id;
--> 1|7
--> 2|-
--> 3|-
--> 4|5

select id, (select string_agg(x::text, ',') from unnest(a) with ordinality as x(v, n)) from t order by id;
--> 1|(3,1),(4,2)
--> 2|-
--> 3|-
--> 4|(5,1)

select id from t where exists (select 1 from unnest(a) x where x = 4);
--> 1

select * from t, lateral (select 1 from t) x(t) where id = 1;
--> 1|{3,4}|2|1
--> 1|{3,4}|2|1
--> 1|{3,4}|2|1
--> 1|{3,4}|2|1
