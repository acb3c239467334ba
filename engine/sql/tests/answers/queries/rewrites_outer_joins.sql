create table customers (id int);
--> CREATE TABLE

create table orders (id int, customer int);
--> CREATE TABLE

create table payments (of_order int, amount int, note text);
--> CREATE TABLE

insert into customers values (1), (2), (3);
--> INSERT 0 3

insert into orders values (10, 2), (11, 3), (12, 9);
--> INSERT 0 3

insert into payments values (10, null, null), (12, 5, 'x'), (13, 7, 'y');
--> INSERT 0 3

create view paid as select of_order, true as is_paid, coalesce(amount, 0) as amount, note is null as is_silent, case when amount > 1 then 'much' else 'little' end as size, concat(note, '!') as shout, array[amount] as amounts from payments;
--> CREATE VIEW

-- A computed column is NULL where an outer join finds no row.
select c.id, p.* from customers c left join (orders o join paid p on p.of_order = o.id) on o.customer = c.id order by 1;
--> 1|-|-|-|-|-|-|-
--> 2|10|t|0|t|little|!|{NULL}
--> 3|-|-|-|-|-|-|-

select c.id, p.is_paid, p.size from orders o join paid p on p.of_order = o.id right join customers c on o.customer = c.id order by 1;
--> 1|-|-
--> 2|t|little
--> 3|-|-

select c.id, p.is_paid, p.amount from (orders o join paid p on p.of_order = o.id) full join customers c on o.customer = c.id order by 1;
--> 1|-|-
--> 2|t|0
--> 3|-|-
--> -|t|5

select c.id, p.is_paid, p.amount from customers c full join (orders o join paid p on p.of_order = o.id) on o.customer = c.id order by 1;
--> 1|-|-
--> 2|t|0
--> 3|-|-
--> -|t|5

select c.id from customers c left join (orders o join paid p on p.of_order = o.id) on o.customer = c.id where p.is_paid is null order by 1;
--> 1
--> 3

select p.is_paid, count(*), count(p.amount) from customers c left join (orders o join paid p on p.of_order = o.id) on o.customer = c.id group by 1 order by 1;
--> t|1|1
--> -|2|0

select c.id, p.is_paid, d.id from customers c left join ((orders o join paid p on p.of_order = o.id) left join customers d on d.id = p.amount + 1) on o.customer = c.id order by 1;
--> 1|-|-
--> 2|t|1
--> 3|-|-

select c.id, d.id from customers c left join (orders o join paid p on p.of_order = o.id) on o.customer = c.id left join customers d on d.id = p.amount + 1 order by 1;
--> 1|-
--> 2|1
--> 3|-

delete from customers where id in (select c.id from customers c left join (orders o join paid p on p.of_order = o.id) on o.customer = c.id where p.is_paid) returning id;
--> 2

create table t (a int, b int);
--> CREATE TABLE

insert into t values (1, 10), (2, 20), (3, 10);
--> INSERT 0 3

-- A condition of ON reads a column that nothing else reads, above a LIMIT.
select t.a, s.a from t left join (select a, b from t order by a limit 5) s on s.a = t.a and s.b = 10 order by 1;
--> 1|1
--> 2|-
--> 3|3

select t.a from t join (select a, b from t offset 0) s on s.a = t.a and s.b = 10 order by 1;
--> 1
--> 3

select t.a from t join (select a, b from t order by a fetch first 2 rows with ties) s on s.a = t.a and s.b = 20 order by 1;
--> 2

select a from t where exists (select from (select a, b from t limit 5) s where s.a = t.a and s.b = 10) order by 1;
--> 1
--> 3

select t.a, s.a from t left join lateral (select u.a, u.b from t u where u.a >= t.a order by u.a limit 1) s on s.b = 10 order by 1;
--> 1|1
--> 2|-
--> 3|3

-- The right side of a join still sees the query around when ON has a sub-query.
select (select x.a from t y left join (select a from t where a = o.a - 5) x on exists (select from t where a = y.a) where y.a = 2) from (select 6 as a) o;
--> 1

select o.a, count(l.a) from t o, lateral (select x.a from (select o.a) x right join t y on (y.a, 1) not in (select a + 1, 1 from t)) l group by 1 order by 1;
--> 1|1
--> 2|1
--> 3|1

select o.a, (select max(x.s) from t y left join (select sum(a) over (order by a rows o.a - 1 preceding) as s from t) x on exists (select from t where a = y.a)) from t o order by 1;
--> 1|3
--> 2|5
--> 3|6

select o.a, (select max(x.p) from t y left join (select percentile_disc(o.a / 3.0) within group (order by a) as p from t) x on exists (select from t where a = y.a)) from t o order by 1;
--> 1|1
--> 2|2
--> 3|3

select o.a, (with w as (select o.b + a as v from t) select max(w.v) from t y left join w on w.v > (select min(b) from t where a = y.a)) from t o order by 1;
--> 1|13
--> 2|23
--> 3|13

select o.a from t o where exists (select from (select sum(a) over (order by a rows o.a - 1 preceding) as s from t) x where x.s = 5 and x.s > o.a) order by 1;
--> 2

select o.a from t o where 3 = (select min(s) from (select a, sum(a) over (order by a rows o.a - 1 preceding) as s from t) x where x.a = o.a) order by 1;
--> 2

-- The right side of a RIGHT or FULL join may name the query around, but not the left side.
select o.a, (select count(*) + sum(l.c) from t x right join ((select o.a) q (c) join lateral (select q.c) l on true) on x.a = q.c) from t o order by 1;
--> 1|2
--> 2|3
--> 3|4

select o.a, (select count(*) from t x full join generate_series(1, o.a + 2) g on g = x.a) from t o order by 1;
--> 1|3
--> 2|4
--> 3|5

select o.a, (select count(x.a) from t x right join lateral (select o.b / 10 as c) l on l.c = x.a) from t o order by 1;
--> 1|1
--> 2|1
--> 3|1

select o.a, s.* from t o, lateral (select x.a, u from t x right join unnest(array[o.a, o.b]) u on u = x.a) s order by 1, 3;
--> 1|1|1
--> 1|-|10
--> 2|2|2
--> 2|-|20
--> 3|3|3
--> 3|-|10

select (select count(*) from t x right join lateral (select o.a + x.a) l on true) from t o;
--! 42P10 invalid reference to FROM-clause entry for table "x"
--. DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

select count(*) from t x full join generate_series(1, x.a) g on true;
--! 42P10 invalid reference to FROM-clause entry for table "x"
--. DETAIL: The combining JOIN type must be INNER or LEFT for a LATERAL reference.

-- System columns are NULL too where an outer join finds no row.
select c.id, o.tableoid is null, o.xmax is null, c.tableoid is null from customers c left join orders o on o.customer = c.id order by 1;
--> 1|t|t|f
--> 3|f|f|f
