\connect :far
create type mood as enum ('sad', 'fine');
create table items (id int primary key, name text, price numeric(8, 2), tags text[], seen timestamptz, doc jsonb);
insert into items select n, 'item ' || n, n / 4.0, array['t' || n % 3, null], '2020-01-01'::timestamptz + n * interval '1 h',
    jsonb_build_object('n', n) from generate_series(1, 250) n;
insert into items (id, name) values (0, e'it''s a \\ "name"\n'), (-1, null);
create table "Odd Name" ("Odd ""Column""" float8, span interval, bytes bytea, m mood, day date);
insert into "Odd Name" values (0.1, '-1 day +02:03', '\x00ff', 'fine', '2020-03-04'), ('NaN', null, '', 'sad', 'infinity');
create view costly as select id, price from items where price > 60;

\connect :near
create extension postgres_fdw;
create type mood as enum ('sad', 'fine');
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for current_user server far options (user 'postgres');
import foreign schema public from server far into public;
select relname, relkind from pg_class where relnamespace = 'public'::regnamespace order by relname collate "C";
select attname, format_type(atttypid, atttypmod), attnotnull, attfdwoptions from pg_attribute
    where attrelid = 'items'::regclass and attnum > 0 order by attnum;

-- More rows than one fetch returns.
select count(*), sum(id), sum(price), max(seen), count(doc) from items;
select * from items where id in (0, -1, 7) order by id;
select id from items where name = e'it''s a \\ "name"\n';
select id from items where name like 'item 1_' and price > 4 order by id;
select id from items where name is null or id between 249 and 300 order by 1;
select id from items where doc @> '{"n": 3}' or 't9' = any (tags);
select id from items where seen < '2020-01-01 03:00+00' order by id desc;
select id from items order by id desc limit 3 offset 2;
select id from items where id % 2 = 0 and random() < 2 order by id limit 2;
select 1 from items limit 0;
select count(*) from costly;
select tableoid::regclass, i from costly i order by id limit 1;

-- Settings of this session do not change what is sent or read.
set datestyle = 'SQL, DMY';
set intervalstyle = sql_standard;
set extra_float_digits = -10;
select * from "Odd Name" where day = '04/03/2020' and span < '0' and "Odd ""Column""" = 0.1;
reset all;
select * from "Odd Name" where m < 'fine';

-- Joins, subqueries, parameters and cursors.
create table wanted (id int);
insert into wanted values (3), (5), (999);
select w.id, i.name from wanted w left join items i using (id) order by 1;
select id, (select name from items i where i.id = w.id) from wanted w order by 1;
select a.id, b.id from items a join items b on b.id = a.id + 248 order by 1;
select id from wanted where id not in (select id from items);
prepare one (int) as select name from items where id = $1;
execute one (8);
execute one (null);
create function name_of(int) returns text language plpgsql as 'begin return (select name from items where id = $1); end';
select name_of(id) from wanted order by id;
begin;
declare a cursor for select id from items where id > 0 order by id;
declare b cursor with hold for select id from items order by id desc;
fetch 2 from a;
move 150 in a;
fetch 2 from b;
fetch 1 from a;
commit;
fetch 1 from b;
close b;
create materialized view copied as select id from items where id < 3;
refresh materialized view copied;
select count(*) from copied;
copy (select id, name from items where id = 9) to stdout;

-- Definitions that do not match the server.
create foreign table renamed (n bigint options (column_name 'id'), gone int, name int) server far options (table_name 'items');
select n from renamed where n = 4;
\set VERBOSITY sqlstate
select gone from renamed;
select name from renamed where n = 4;
alter foreign table renamed options (set table_name 'missing');
select n from renamed;
select count(*) from items;

-- A foreign table has no storage.
select pg_total_relation_size('items'), (select count(*) from pg_stat_user_tables where relname = 'items');
reindex table items;

-- A rollback removes only the remote cursors that were declared after its savepoint.
begin;
declare outside cursor for select id from items where id > 0 order by id;
fetch 1 from outside;
savepoint a;
declare inside cursor for select id from items;
move 1 in inside;
close inside;
rollback to a;
move 200 in outside;
fetch 1 from outside;
commit;

-- A time without a zone on the server is in the session's zone.
\connect :far
create table clocks (id int, shown timestamp);
insert into clocks values (1, '2020-02-01 00:00');
\connect :near
create foreign table clocks (id int, shown timestamptz) server far;
set timezone = 'Asia/Kolkata';
insert into clocks values (2, '2020-02-01 12:00');
select * from clocks order by id;
\connect :far
select * from clocks order by id;

-- The values that are fetched must satisfy the domains of their columns.
create table amounts (id int, amount int);
insert into amounts values (1, 5), (2, -5), (3, null);
\connect :near
create domain positive as int not null check (value > 0);
create foreign table amounts (id int, amount positive) server far;
select id from amounts order by id;
select amount from amounts where id = 1;
select amount from amounts where id = 2;
select amount from amounts where id = 3;
delete from amounts where id = 2 returning amount;
select count(*) from amounts;
