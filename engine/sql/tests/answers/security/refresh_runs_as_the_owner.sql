-- All code of a materialized view runs as its owner, also when a superuser refreshes it concurrently.
create role grower;
--> CREATE ROLE

create schema farm authorization grower;
--> CREATE SCHEMA

set role grower;
--> SET

create function farm.only_owner(n int) returns bool language plpgsql as $$begin if current_user <> 'grower' then raise exception 'runs as %', current_user; end if; return true; end$$;
--> CREATE FUNCTION

create domain farm.weight as int check (farm.only_owner(value));
--> CREATE DOMAIN

create table farm.crops (id int, kilos int);
--> CREATE TABLE

insert into farm.crops values (1, 10), (2, 20);
--> INSERT 0 2

create materialized view farm.harvest as select id, kilos::farm.weight from farm.crops;
--> SELECT 2

create unique index on farm.harvest (id);
--> CREATE INDEX

update farm.crops set kilos = 30 where id = 2;
--> UPDATE 1

reset role;
--> RESET

refresh materialized view concurrently farm.harvest;
--> REFRESH MATERIALIZED VIEW

select * from farm.harvest order by id;
--> 1|10
--> 2|30

set role grower;
--> SET

drop materialized view farm.harvest;
--> DROP MATERIALIZED VIEW

-- That code can leave no object in the session's temporary schema, where it would hide a permanent one.
create table farm.orders (command text);
--> CREATE TABLE

insert into farm.orders values ('select 1');
--> INSERT 0 1

create function farm.obey() returns int language plpgsql as $$begin execute (select command from farm.orders); return 1; end$$;
--> CREATE FUNCTION

create materialized view farm.obeyed as select farm.obey();
--> SELECT 1

reset role;
--> RESET

create temp table scratch (n int);
--> CREATE TABLE

update farm.orders set command = 'create table pg_temp.shadow (n int)';
--> UPDATE 1

refresh materialized view farm.obeyed;
--! 42501 cannot create temporary table within security-restricted operation

update farm.orders set command = 'create view pg_temp.shadow as select 1';
--> UPDATE 1

refresh materialized view farm.obeyed;
--! 42501 cannot create temporary table within security-restricted operation

update farm.orders set command = 'create sequence pg_temp.shadow';
--> UPDATE 1

refresh materialized view farm.obeyed;
--! 42501 cannot create temporary table within security-restricted operation

update farm.orders set command = 'create domain pg_temp.shadow as int';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create a type in a temporary schema within security-restricted operation

update farm.orders set command = 'create type pg_temp.shadow as enum ()';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create a type in a temporary schema within security-restricted operation

update farm.orders set command = 'create type pg_temp.shadow as (n int)';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create temporary table within security-restricted operation

update farm.orders set command = 'create type pg_temp.shadow as range (subtype = int)';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create a type in a temporary schema within security-restricted operation

update farm.orders set command = 'create type farm.span as range (subtype = int, multirange_type_name = pg_temp.shadow)';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create a type in a temporary schema within security-restricted operation

update farm.orders set command = 'set local search_path = pg_temp; create domain shadow as int';
--> UPDATE 1

-- Sextant words this error differently.
refresh materialized view farm.obeyed;
--! 42501 cannot create a type in a temporary schema within security-restricted operation

update farm.orders set command = 'create domain farm.shadow as int; alter domain farm.shadow set schema pg_temp';
--> UPDATE 1

do $$begin refresh materialized view farm.obeyed; exception when insufficient_privilege or feature_not_supported then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

select count(*) from pg_type where typname = 'shadow';
--> 0

update farm.orders set command = 'select 1';
--> UPDATE 1
