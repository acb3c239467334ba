\connect :far
create table old_sales (id int, year int, shop text);
insert into old_sales values (1, 2021, 'north'), (2, 2022, 'south');

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for postgres server far options (user 'postgres');
create table sales (id int, year int, shop text) partition by range (year);
create table new_sales partition of sales for values from (2025) to (maxvalue);
create foreign table old_sales partition of sales for values from (minvalue) to (2025) server far;
insert into sales values (3, 2026, 'north');
explain (costs off) select id from sales where shop = 'north';
explain (costs off) select id from sales where year = 2026;

-- A row moves into a foreign partition once, even if the statement reads that partition later. It cannot move out.
update sales set year = year - 2;
select tableoid::regclass, * from sales order by id;
update sales set year = 2026 where id = 1;

-- A view changes the rows with its owner's user mapping, and a policy checks them.
drop role if exists clerk;
create role clerk;
create view all_sales as select * from sales;
grant all on all_sales, sales to clerk;
set role clerk;
insert into all_sales values (4, 2020, 'west');
update all_sales set shop = 'east' where id = 4 returning *;
insert into sales values (5, 2020, 'west');
reset role;
create user mapping for clerk server far options (user 'postgres', password_required 'false');
alter table sales enable row level security;
create policy own on sales using (shop = 'east');
set role clerk;
insert into sales values (5, 2020, 'west');
update sales set shop = 'west';
reset role;
drop owned by clerk;
drop user mapping if exists for clerk server far;
drop role clerk;
drop view all_sales;

select ctid from sales;
insert into sales values (6, 2020) returning ctid;
begin;
declare c cursor for select * from sales;
move c;
delete from sales where current of c;
rollback;
delete from sales returning old.id;
alter table sales alter shop type int using length(shop);
merge into sales using (values (6, 2020)) v (id, year) on false when not matched then insert values (v.id, v.year);

insert into sales select n, 2026 from generate_series(100, 20000) n;
create index by_shop on sales (shop, id);
create index on new_sales (id);
analyze sales;
select reltuples from pg_class where relname = 'old_sales';
explain (costs off) select id from sales order by id limit 2;
select id from sales order by id limit 2;
explain (costs off) select max(id) from sales;
select min(id), max(id) from sales;
select * from sextant_check_definitions();
\! pg_dump -d near -t '*sales' | grep -E '^(CREATE|ALTER (TABLE ONLY|INDEX)|COPY)'
