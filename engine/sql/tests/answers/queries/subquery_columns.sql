-- A subquery's columns originate in tables, but have none of their keys and constraints.
create table shops (id int primary key);

create table signs (id int primary key, label text);

create table sales (id int primary key, shop int, cents int, pieces int);

insert into shops values (1), (2);

insert into signs values (1, 'open');

insert into sales values (10, 1, 500, 0), (11, 1, 700, 2);

select id, cents, count(*) from (select signs.id, cents from signs join sales on shop = signs.id) joined group by id;

with joined as (select signs.id, cents from signs join sales on shop = signs.id) select id, cents from joined group by id;

select id, label from (select * from signs) own group by id;

select signs.id, label, sum(cents) from signs join sales on shop = signs.id group by signs.id;

select count(own) from shops left join (select signs.* from shops left join signs using (id)) own on true;

select outside.id, to_json(own) from shops outside left join lateral (select signs.* from shops left join signs using (id) where shops.id = outside.id) own on true order by 1;

select count(own) from shops left join (select id from signs group by rollup (id)) own on true;

-- A grouped column keeps its origin.
create view per_shop as select shop, count(*) from sales group by shop;

select substring(ev_action::text from ':resorigtbl (\d+)')::oid::regclass, substring(ev_action::text from ':resorigcol (\d+)') from pg_rewrite where ev_class = 'per_shop'::regclass;

-- A condition guards a column that can fail.
create view prices as select id, shop, pieces, cents / pieces as price from sales;

select case when pieces <> 0 then price end from prices order by id;

select case when pieces <> 0 then price + price end, pieces = 0 or price > 1 from prices order by id;

select sum(price) filter (where pieces <> 0), max(price) filter (where pieces <> 0), count(*) from prices;

select label, sum(case when pieces <> 0 then price end) from prices join signs on shop = signs.id group by label;

select case when pieces <> 0 then price end, count(*) from prices group by 1 order by 1;

select sum(price) filter (where pieces <> 0), sum(price) from prices;
