-- A subquery's columns originate in tables, but have none of their keys and constraints.
-- Also run with partitions.
create table shops (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table signs (id int primary key, label text);
--> CREATE TABLE

-- Also run with partitions.
create table sales (id int primary key, shop int, cents int, pieces int);
--> CREATE TABLE

insert into shops values (1), (2);
--> INSERT 0 2

insert into signs values (1, 'open');
--> INSERT 0 1

insert into sales values (10, 1, 500, 0), (11, 1, 700, 2);
--> INSERT 0 2

select id, cents, count(*) from (select signs.id, cents from signs join sales on shop = signs.id) joined group by id;
--! 42803 column "joined.cents" must appear in the GROUP BY clause or be used in an aggregate function

with joined as (select signs.id, cents from signs join sales on shop = signs.id) select id, cents from joined group by id;
--! 42803 column "joined.cents" must appear in the GROUP BY clause or be used in an aggregate function

select id, label from (select * from signs) own group by id;
--! 42803 column "own.label" must appear in the GROUP BY clause or be used in an aggregate function

select signs.id, label, sum(cents) from signs join sales on shop = signs.id group by signs.id;
--> 1|open|1200

select count(own) from shops left join (select signs.* from shops left join signs using (id)) own on true;
--> 4

select outside.id, to_json(own) from shops outside left join lateral (select signs.* from shops left join signs using (id) where shops.id = outside.id) own on true order by 1;
--> 1|{"id":1,"label":"open"}
--> 2|{"id":null,"label":null}

select count(own) from shops left join (select id from signs group by rollup (id)) own on true;
--> 4

-- A grouped column keeps its origin.
create view per_shop as select shop, count(*) from sales group by shop;
--> CREATE VIEW

select substring(ev_action::text from ':resorigtbl (\d+)')::oid::regclass, substring(ev_action::text from ':resorigcol (\d+)') from pg_rewrite where ev_class = 'per_shop'::regclass;
--> sales|2

-- A condition guards a column that can fail.
create view prices as select id, shop, pieces, cents / pieces as price from sales;
--> CREATE VIEW

select case when pieces <> 0 then price end from prices order by id;
--> -
--> 350

select case when pieces <> 0 then price + price end, pieces = 0 or price > 1 from prices order by id;
--> -|t
--> 700|t

select sum(price) filter (where pieces <> 0), max(price) filter (where pieces <> 0), count(*) from prices;
--> 350|350|2

select label, sum(case when pieces <> 0 then price end) from prices join signs on shop = signs.id group by label;
--> open|350

select case when pieces <> 0 then price end, count(*) from prices group by 1 order by 1;
--> 350|1
--> -|1

select sum(price) filter (where pieces <> 0), sum(price) from prices;
--! 22012 division by zero
