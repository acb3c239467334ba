\set VERBOSITY sqlstate
\connect :far
create table old_sales (id int, year int, shop text, cents int check (cents < 1000));
create table older_sales (like old_sales);
insert into old_sales values (1, 2021, 'north', 10), (2, 2022, 'south', 20);

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for public server far options (user 'postgres', password_required 'false');
create table sales (id int not null, year int, shop text default 'north', cents int) partition by range (year);
create index on sales (shop);
create table new_sales partition of sales for values from (2025) to (maxvalue);
create foreign table old_sales partition of sales for values from (2020) to (2025) server far options (batch_size '3');
-- This one has another order of columns, and lies below a second level.
create table early partition of sales for values from (minvalue) to (2020) partition by list (shop);
create foreign table older (gone int, cents int, shop text, year int, id int not null) server far
    options (table_name 'older_sales');
alter foreign table older drop gone;
alter table early attach partition older default;
select relid, level, isleaf from pg_partition_tree('sales') order by relid::text;
select relname, relkind, relispartition, relhasindex from pg_class where relname in ('old_sales', 'older') order by 1;

insert into sales values (3, 2026, 'north', 30), (4, 2023, 'south', 40), (5, 2001, 'west', 50), (6, 2027, 'west', 60)
returning tableoid::regclass, *;
insert into sales (id, year, cents) select n, 2018 + n % 9, n from generate_series(10, 39) n;
insert into sales values (7, 2024, 'east', 70) on conflict do nothing;
copy sales from stdin with csv;
8,2020,east,80
9,2030,east,90
40,1999,east,1
\.
insert into sales values (41, 2026, 'north', 1), (42, 2021, 'north', 1000);
select tableoid::regclass, count(*), sum(cents), min(year), max(id) from sales group by 1 order by 2, 3;
select * from sales where shop = 'east' order by year desc limit 3;
select count(*) from only sales;
prepare of_year (int) as select count(*), sum(cents) from sales where year = $1;
set plan_cache_mode = force_generic_plan;
execute of_year (2021);
execute of_year (2026);
execute of_year (2001);
select v.year, count(s.id) from (values (2001), (2023), (2030), (2040)) v (year) left join sales s using (year) group by 1 order by 1;

with changed as (update sales set cents = cents + 1 where id < 10 returning tableoid::regclass as part, *)
select * from changed order by id;
with changed as (
    update sales s set shop = v.shop from (values (1, 'far'), (1, 'far'), (3, 'near'), (5, 'farther')) v (id, shop)
    where s.id = v.id returning s.id, s.shop, v.id
) select * from changed order by 1;
update sales set year = 2022 where year = 2030 returning tableoid::regclass, *;
with gone as (delete from sales where id between 10 and 30 returning id) select count(*), sum(id) from gone;
delete from sales using (values (31), (32), (32)) v (id) where sales.id = v.id;
begin;
select s.id from sales s join (values (1), (3)) v (id) using (id) order by 1 for update of s;
delete from sales;
rollback;
select tableoid::regclass, * from sales order by id;

select id from sales order by cents desc, id limit 3 offset 2;
select count(*) from sales tablesample bernoulli (100);
delete from sales where year = 2026 and ctid in (select ctid from sales where year = 2026 and id = 3 and xmin::text <> '' limit 5);

-- Routines and the triggers of other partitions see the rows that the statement has written.
begin;
create function next_id() returns int language sql as 'select max(id) + 1 from sales';
insert into sales select next_id(), 2001 from generate_series(1, 3);
insert into older (id, year) values (next_id(), 2001), (next_id(), 2001);
select id from sales where id > 40 order by id;
create function bump() returns trigger language plpgsql as $$
begin
    update sales set cents = cents + 100 where id = 1 and year = 2021;
    return coalesce(new, old);
end $$;
create trigger bump before update or delete on new_sales for each row execute function bump();
update sales set cents = cents + 1 where id in (1, 6);
select cents from sales where id = 1;
delete from sales where id in (1, 6);
rollback;

-- Pruning leaves an unreachable server alone.
create server lost foreign data wrapper postgres_fdw options (host '127.0.0.1', port '1');
create user mapping for public server lost;
create foreign table lost partition of early for values in ('lost') server lost;
execute of_year (2026);
update sales set cents = 0 where year = 2027;
select count(*) from sales;
drop server lost cascade;

-- The triggers, policies and views of the partitioned table apply.
create table seen (n serial, what text);
create function note() returns trigger language plpgsql as $$
begin
    insert into seen (what) values (concat_ws(' ', tg_table_name, tg_when, tg_op, old.cents, new.cents));
    if tg_op = 'DELETE' then return old; end if;
    new.cents := new.cents + 100;
    return new;
end $$;
create trigger first before insert or update or delete on sales for each row execute function note();
create trigger last after insert or update or delete on sales for each row execute function note();
insert into sales values (50, 2005, 'north', 5) returning cents;
copy sales from stdin with csv;
51,2021,north,6
\.
update sales set shop = 'south' where id = 50 returning cents;
delete from sales where id = 51;
select what from seen order by n;
drop trigger first on sales;
drop trigger last on sales;
create trigger all_new after insert on sales referencing new table as added for each statement execute function note();
insert into sales values (52, 2021, 'north', 1);
drop trigger all_new on sales;
create view small as select * from sales where cents < 100 with check option;
insert into small values (53, 2021, 'north', 100);
update small set cents = 99 where id = 5 returning *;
drop role if exists clerk;
create role clerk;
grant all on sales to clerk;
alter table sales enable row level security;
create policy own on sales using (shop = 'south');
set role clerk;
select id from sales order by id;
update sales set cents = 7;
reset role;
select id from sales where cents = 7 order by id;
drop owned by clerk;
drop role clerk;

-- Nothing can enforce a key across servers.
create unique index on sales (id, year, shop);
create table shops (name text primary key);
create table keyed (shop text references shops) partition by list (shop);
create foreign table keyed_far partition of keyed default server far;
create table unique_years (year int primary key) partition by list (year);
create foreign table unique_far partition of unique_years default server far;
merge into sales using (values (1)) v (id) on sales.id = v.id when matched then delete;

drop view small;
create index by_cents on sales (cents);
reindex table sales;
drop index by_cents;
alter table sales add check (cents >= 0), alter id type bigint;
set client_min_messages = error;
vacuum analyze sales;
alter table sales detach partition old_sales;
select count(*) from sales;
alter table sales attach partition old_sales for values from (2020) to (2025);
truncate sales;
select count(*) from sales;
drop table sales;
select count(*) from pg_foreign_table;
