-- Reports over a star schema. As is usual, its calendar has far more days than its facts. lines.rs describes the format.

-- group
create table days (id int primary key, date date, year int, month int, week int, weekday int);
insert into days
select g, day, extract(year from day), extract(month from day), g / 7, g % 7
from generate_series(0, 21914) g, lateral (select date '1990-01-01' + g) d (day);
create table countries (id int primary key, name text, continent int);
insert into countries select g, 'Country ' || g, g % 5 from generate_series(0, 9) g;
create table shops (id int primary key, region int, name text);
insert into shops select g, g % 6, 'Shop ' || g from generate_series(0, 29) g;
create table goods (id int primary key, category int, brand int, maker int, colour text, price numeric(7, 2));
insert into goods select g, g % 10, g % 200, g / 3 % 97, 'colour ' || g % 40, 1 + g * 7 % 100 from generate_series(0, {rows} / 2 - 1) g;
create table buyers (id int primary key, country int, city int, band int, name text);
insert into buyers select g, g % 10, g % 100, g / 7 % 10, md5(g::text) from generate_series(0, {rows} - 1) g;
create table sales (ticket int, good int, day int, shop int, buyer int, quantity int, amount numeric(7, 2), primary key (ticket, good));
insert into sales
select g / 5, g * 7919::bigint % ({rows} / 2), 11688 + g / 5 * 1461::bigint / ({rows} * 5), g / 5 * 13 % 30,
       g / 5 * 104729::bigint % {rows}, 1 + g % 9, 1 + g * 31 % 1999 / 10.0
from generate_series(0, {rows} * 25 - 1) g;
create table refunds (ticket int, good int, day int, shop int, buyer int, amount numeric(7, 2), primary key (ticket, good));
insert into refunds select ticket, good, day + ticket % 30, shop, buyer, amount / 2 from sales where (ticket + good) % 11 = 0;
analyze days, countries, shops, goods, buyers, sales, refunds;
-- line: month_by_brand
select p.brand, sum(s.amount) from sales s, days d, goods p where s.day = d.id and s.good = p.id and d.month = 11
    and p.maker = 7 group by 1 order by 2 desc, 1 limit 20;
-- line: selective_dimension_last
select d.year, count(*), sum(s.amount) from sales s, days d, shops h, buyers b, goods p
where s.day = d.id and s.shop = h.id and s.buyer = b.id and s.good = p.id and d.year = 2024 and h.region < 4 and b.band < 8
    and p.colour = 'colour 3' and p.maker < 10 group by 1;
-- line: correlated_dimension_filters
select p.category, avg(s.quantity) from sales s join goods p on s.good = p.id join buyers b on s.buyer = b.id
where p.category = 3 and p.brand % 10 = 3 and b.city = 12 and b.country = 2 group by 1;
-- line: empty_dimension
select b.city, sum(s.amount) from sales s, goods p, buyers b where s.good = p.id and s.buyer = b.id
    and p.colour = 'colour 1' and p.id % 40 = 2 group by 1;
-- line: empty_side_of_facts
select count(*) from (select s.ticket from sales s join days d on s.day = d.id where d.year = 1995) old
left join sales again on again.ticket = old.ticket + 1;
-- line: outer_join_before_dimensions
select p.category, sum(s.amount - coalesce(r.amount, 0)) from sales s left join refunds r on r.ticket = s.ticket and r.good = s.good,
    days d, goods p where s.day = d.id and s.good = p.id and d.year = 2024 and d.month = 3 and p.price > 90 group by 1;
-- line: dimension_before_outer_join
select h.region, count(r.ticket) from days d, shops h, sales s left join refunds r on r.ticket = s.ticket and r.good = s.good
where s.day = d.id and s.shop = h.id and d.date between '2023-05-01' and '2023-05-14' group by 1;
-- line: two_facts
select p.brand, sum(r.amount), sum(s.amount) from sales s, refunds r, days sold, days back, goods p
where s.ticket = r.ticket and s.good = r.good and s.day = sold.id and r.day = back.id and s.good = p.id
    and sold.year = 2023 and sold.month = 9 and back.year = 2023 group by 1 order by 1 limit 50;
-- line: snowflake
select c.name, sum(s.amount) from sales s join buyers b on s.buyer = b.id join countries c on b.country = c.id
    join days d on s.day = d.id where c.continent = 1 and d.year = 2022 group by 1;
-- line: rollup
select p.category, p.brand, h.region, sum(s.amount) from sales s, goods p, shops h, days d
where s.good = p.id and s.shop = h.id and s.day = d.id and d.year = 2025 group by rollup (1, 2, 3) order by 1, 2, 3 limit 100;
-- line: share_of_category
select p.id, sum(s.amount) / sum(sum(s.amount)) over (partition by p.category) from sales s, goods p, days d
where s.good = p.id and s.day = d.id and p.category in (1, 4) and d.date between '2024-02-01' and '2024-03-01'
group by p.id, p.category order by 2 desc, 1 limit 100;
-- line: year_over_year
with totals as (select s.buyer, d.year, sum(s.amount) as total from sales s join days d on s.day = d.id group by 1, 2)
select count(*) from totals a join totals b on a.buyer = b.buyer where a.year = 2023 and b.year = 2024 and b.total > a.total;
-- line: above_shop_average
with totals as (select r.buyer, r.shop, sum(r.amount) as total from refunds r join days d on r.day = d.id where d.year = 2024 group by 1, 2)
select count(*) from totals t where t.total > (select avg(total) * 1.2 from totals o where o.shop = t.shop);
-- line: buyers_without_refunds
select b.band, count(*) from buyers b where b.country = 3
    and exists (select from sales s, days d where s.buyer = b.id and s.day = d.id and d.year = 2024 and d.month < 4)
    and not exists (select from refunds r, days d where r.buyer = b.id and r.day = d.id and d.year = 2024) group by 1;
-- line: union_of_facts
select h.region, sum(f.amount) from (select shop, day, amount from sales union all select shop, day, -amount from refunds) f,
    shops h, days d where f.shop = h.id and f.day = d.id and d.year = 2022 and d.month = 8 group by 1;
-- line: intersection
select count(*) from (select s.buyer from sales s, days d where s.day = d.id and d.year = 2023 and d.month = 1
    intersect select r.buyer from refunds r, days d where r.day = d.id and d.year = 2023) both_kinds;
-- line: alternatives
select sum(s.quantity) from sales s, buyers b, goods p where s.buyer = b.id and s.good = p.id
    and (b.band = 1 and p.category = 2 and s.amount between 10 and 60 or b.band = 5 and p.category = 7 and s.amount > 100);
-- line: weekday_pivot
select h.id, sum(s.amount) filter (where d.weekday = 0), sum(case when d.weekday = 6 then s.amount end)
from sales s, days d, shops h where s.day = d.id and s.shop = h.id and d.year = 2025 group by 1;
-- line: large_tickets
select b.id, t.items from (select s.ticket, s.buyer, sum(s.quantity) as items from sales s, days d, shops h
    where s.day = d.id and s.shop = h.id and d.weekday = 5 and h.region = 2 group by 1, 2) t, buyers b
where t.buyer = b.id and t.items > 25 order by 2 desc, 1 limit 100;
-- line: dates_from_subquery
select count(distinct s.buyer) from sales s where s.day in (select id from days where week = (select week from days where date = '2024-07-04'));
