-- The types of joined columns and of NULLIF, and whole rows behind outer joins.
-- Also run with partitions.
create table small (id int, note text);
--> CREATE TABLE

-- Also run with partitions.
create table wide (id numeric, n bigint);
--> CREATE TABLE

insert into small values (1, 'one'), (3, 'three'), (null, null);
--> INSERT 0 3

insert into wide values (1, 10), (2, 20);
--> INSERT 0 2

select id / 2, pg_typeof(id) from small join wide using (id);
--> 0.50000000000000000000|numeric

select id / 2, pg_typeof(id), small.id / 2 from small left join wide using (id) order by 1;
--> 0.50000000000000000000|numeric|0
--> 1.5000000000000000|numeric|1
--> -|numeric|-

select * from wide right join small using (id) where id > 0 order by id;
--> 1|10|one
--> 3|-|three

select pg_typeof(n) from (select 1 as n) a natural left join (select 1::bigint as n) b;
--> bigint

create view joined as select id, note from small left join wide using (id);
--> CREATE VIEW

select pg_typeof(id), id / 2 from joined where note = 'three';
--> numeric|1.5000000000000000

select nullif('2020-01-01'::date, '2020-01-02'::timestamp), nullif('2020-01-01'::date, '2020-01-01'::timestamptz), pg_typeof(nullif(now()::timestamp, now()));
--> 2020-01-01|-|timestamp without time zone

select pg_typeof(nullif(1.5::real, 2.5::float8)), pg_typeof(nullif(1, 2.5)), pg_typeof(nullif(1::smallint, 2));
--> real|numeric|smallint

select nullif('2020-01-01'::date + (random() * 0)::int, '2020-01-02'::timestamp), nullif((random() * 0)::int + 1, 2::bigint);
--> 2020-01-01|1

select n, s, to_json(s.*) from wide left join small s on n = 10 and s.id is null order by n;
--> 10|(,)|{"id":null,"note":null}
--> 20|-|-

select count(s), count(*) from small s right join wide on n = 10;
--> 3|4

select w, q from wide w full join (select null::int as a) q on n = 10 and coalesce(a, 10) = n order by n;
--> (1,10)|()
--> (2,20)|-

select n, q from wide left join (small s left join (select null::int as a) q on s.id = 1) on n = 10 order by n, s.id;
--> 10|()
--> 10|-
--> 10|-
--> 20|-
