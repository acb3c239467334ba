-- VACUUM FULL rewrites tables, and keeps their rows, indexes and constraints.
create table kept (id serial primary key, body text);
--> CREATE TABLE

insert into kept (body) select repeat(md5(n::text), case when n = 50 then 9000 else 10 end) from generate_series(1, 3000) n;
--> INSERT 0 3000

create table child () inherits (kept);
--> CREATE TABLE

insert into child values (-1, 'child');
--> INSERT 0 1

create table parts (id int) partition by list (id);
--> CREATE TABLE

create table part partition of parts (foreign key (id) references kept) default;
--> CREATE TABLE

insert into parts values (100);
--> INSERT 0 1

alter table kept add extra int default 7;
--> ALTER TABLE

delete from only kept where id % 10 <> 0;
--> DELETE 2700

create materialized view summary as select count(*) as n, pg_relation_size('kept') as bytes from kept;
--> SELECT 1

vacuum (full, analyze) kept, parts, summary;
--> VACUUM

select n, pg_relation_size('kept') < bytes / 2 as has_shrunk from summary;
--> 301|t

create materialized view unfilled as select 1 with no data;
--> CREATE MATERIALIZED VIEW

vacuum full;
--> VACUUM

select count(*), sum(extra), md5(string_agg(body, '' order by id)) from kept;
--> 301|2107|3b32669a7076eca2f372d7ebfbecf2e4

select length(body) from kept where id = 50;
--> 288000

insert into kept values (10);
--! 23505 duplicate key value violates unique constraint "kept_pkey"
--. DETAIL: Key (id)=(10) already exists.

delete from kept where id = 100;
--! 23503 update or delete on table "kept" violates foreign key constraint "part_id_fkey" on table "part"
--. DETAIL: Key (id)=(100) is still referenced from table "part".

insert into kept default values returning id;
--> 3001

vacuum (full maybe) kept;
--! 42601 full requires a Boolean value
