-- Not run in mode literal: only the rewrites keep values from being computed for rows that a condition or a join removes.
-- Also run with partitions.
create table job (id int primary key, done bool default false, qty int);
--> CREATE TABLE

insert into job select g, false, g - 1 from generate_series(1, 5) g;
--> INSERT 0 5

create function finish(i int) returns int language sql as 'update job set done = true where id = i returning id';
--> CREATE FUNCTION

select * from (select id, finish(id) from job) q where id = 2;
--> 2|2

select id from job where done;
--> 2

create sequence s;
--> CREATE SEQUENCE

select * from (select id, nextval('s') from job) q where id = 2;
--> 2|1

-- A limit keeps the condition above the function.
select * from (select id, nextval('s') from job order by id limit 4) q where id = 2;
--> 2|3

select currval('s');
--> 5

-- Also run with partitions.
create table o (id int primary key, pid int);
--> CREATE TABLE

-- Also run with partitions.
create table p (id int primary key, total int, qty int, j jsonb);
--> CREATE TABLE

insert into o values (1, 1), (5, 7);
--> INSERT 0 2

insert into p values (1, 10, 2, '{"n": "1"}'), (2, 10, 0, '{"n": "x"}'), (3, 1, 1, '[1]');
--> INSERT 0 3

create view pv as select id, qty, total / qty as unit, (j->>'n')::int as n from p;
--> CREATE VIEW

select o.id, unit, n from o left join pv on pv.id = o.pid order by 1;
--> 1|5|1
--> 5|-|-

select o.id, unit from o left join (select * from pv) v on v.id = o.pid where v.qty > 0;
--> 1|5

select o.id, m.* from o left join (select id, total / qty as unit, coalesce(qty, 9) as qty, 1 as one from p) m on m.id = o.pid order by 1;
--> 1|1|5|2|1
--> 5|-|-|-|-

select z from o left join (select id, sum(total) / sum(qty) as z from p group by 1) q on q.id = o.pid where q.id = 1;
--> 5

select id, value from p join lateral jsonb_array_elements(j) e on jsonb_typeof(j) = 'array';
--> 3|1

select * from (select id, 10 / qty from p intersect select 1, 5) q where id = 1;
--> 1|5

select count(*) from o where o.id in (select total / qty from p where p.id = o.pid);
--> 0

select count(*) from (select id, sum(total / qty) over (partition by id) from p) q;
--> 3
