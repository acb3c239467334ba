-- Run on `sextant dev --base-port 24300`.
create table notes (id int primary key, body text);
insert into notes values (1, 'one'), (2, 'two');
create extension postgres_fdw;
create server loopback foreign data wrapper postgres_fdw options (host '127.0.0.1', port '24300');
create user mapping for postgres server loopback options (user 'postgres');
create foreign table far_notes (id int not null, words text options (column_name 'body'))
    server loopback options (table_name 'notes');
create role reader;
grant usage on foreign server loopback to reader;

select sextant_add_extension('kept', json_build_object(
    'kept.control', 'default_version = 1',
    'kept--1.sql', $$
        create table settings (name text primary key);
        select pg_extension_config_dump('settings', '');
        create function answer() returns int language sql as 'select 1';
    $$,
    'kept--1--2.sql', $$create or replace function @extschema@.answer() returns int language sql as 'select 2'$$));
create schema tools;
create extension kept schema tools;
