-- Run on `sextant dev --base-port 24500`.
create table archived (year int, cents int);
create extension postgres_fdw;
create server loopback foreign data wrapper postgres_fdw options (host '127.0.0.1', port '24500');
create user mapping for postgres server loopback options (user 'postgres');
create table sales (year int, cents int) partition by range (year);
create index on sales (cents);
create table new_sales partition of sales for values from (2025) to (maxvalue);
create foreign table old_sales partition of sales for values from (minvalue) to (2025) server loopback options (table_name 'archived');
insert into sales values (2023, 10), (2026, 20);
