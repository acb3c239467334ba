-- Not run in mode literal: only the rewrites evaluate a condition before the FROM item that it guards.
-- Also run with partitions.
create table t (id int primary key, balance int);
--> CREATE TABLE

insert into t values (1, 100), (2, 100);
--> INSERT 0 2

create table u as select id from t;
--> SELECT 2

create table paid as select 2 as id;
--> SELECT 1

-- Also run with partitions.
create table d (id int, j jsonb);
--> CREATE TABLE

insert into d values (2, '[1,2]'), (1, '{"a":1}');
--> INSERT 0 2

create function charge(i int) returns int language sql as 'update t set balance = balance - 10 where id = i returning balance';
--> CREATE FUNCTION

create function due(i int) returns bool language plpgsql as 'begin return i = 1; end';
--> CREATE FUNCTION

select * from charge(1) where not exists (select from t);

select * from (values (1), (2)) v (i), lateral (select * from charge(i) where i = 1) q;
--> 1|90

select * from u, charge(u.id) where not exists (select from paid where paid.id = u.id);
--> 1|80

select * from u, charge(u.id) where due(id);
--> 1|70

select * from (select id, charge(id) from u) q where due(id);
--> 1|60

select * from t order by id;
--> 1|60
--> 2|100

select id, (select count(*) from jsonb_array_elements(j) where jsonb_typeof(j) = 'array') from d order by id;
--> 1|0
--> 2|2

with recursive w (v) as (select '{"a":[1]}'::jsonb union all select x from w, lateral (select value x from jsonb_each(v) where jsonb_typeof(v) = 'object' union all select e from jsonb_array_elements(v) e where jsonb_typeof(v) = 'array') q) select * from w;
--> {"a": [1]}
--> [1]
--> 1
