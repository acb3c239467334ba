-- A role cannot make anything depend on a type without USAGE on it.
create role mason;
--> CREATE ROLE

create schema yard authorization mason;
--> CREATE SCHEMA

create schema fenced;
--> CREATE SCHEMA

grant usage on schema answers, fenced to mason;
--> GRANT

create type grade as enum ('low', 'high');
--> CREATE TYPE

create type pair as (a int, b int);
--> CREATE TYPE

revoke usage on type grade, pair from public;
--> REVOKE

set role mason;
--> SET

create table yard.stones (a int, b int);
--> CREATE TABLE

do $$begin create type yard.grades as range (subtype = grade); exception when insufficient_privilege or feature_not_supported then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

alter table yard.stones of pair;
--! 42501 permission denied for type pair

create table yard.typed of pair;
--! 42501 permission denied for type pair

create table yard.checked (a text check (a::grade is not null));
--! 42501 permission denied for type grade

create table yard.defaulted (a text default 'low'::grade::text);
--! 42501 permission denied for type grade

create table yard.generated (a int, b bool generated always as (row(a, a)::pair is null) stored);
--! 42501 permission denied for type pair

create table yard.split (a int) partition by list ((row(a, a)::pair is null));
--! 42501 permission denied for type pair

alter table yard.stones add check ('low'::grade is not null);
--! 42501 permission denied for type grade

alter table yard.stones alter a set default (row(1, 2)::pair).a;
--! 42501 permission denied for type pair

alter table yard.stones add c text default 'low'::grade::text;
--! 42501 permission denied for type grade

create index on yard.stones ((row(a, b)::pair is null));
--! 42501 permission denied for type pair

create index on yard.stones (a) where row(a, b)::pair is null;
--! 42501 permission denied for type pair

create index concurrently on yard.stones ((row(a, b)::pair is null));
--! 42501 permission denied for type pair

create view yard.v as select 'low'::grade::text;
--! 42501 permission denied for type grade

create view yard.v2 as select 1 as one where '{low}'::grade[] is null;
--! 42501 permission denied for type grade

create materialized view yard.m as select 'low'::grade::text;
--! 42501 permission denied for type grade

create domain yard.d as text check (value::grade is not null);
--! 42501 permission denied for type grade

create domain yard.d2 as text default 'low'::grade::text;
--! 42501 permission denied for type grade

create policy p on yard.stones using ('low'::grade is not null);
--! 42501 permission denied for type grade

create rule r as on insert to yard.stones where 'low'::grade is null do instead nothing;
--! 42501 permission denied for type grade

create function yard.f() returns text language sql return 'low'::grade::text;
--! 42501 permission denied for type grade

create function yard.g(a text default 'low'::grade::text) returns text language sql as 'select a';
--! 42501 permission denied for type grade

create function yard.fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger t before insert on yard.stones for each row when (row(new.a, new.b)::pair is null) execute function yard.fired();
--! 42501 permission denied for type pair

create statistics yard.s on (row(a, b)::pair is null) from yard.stones;
--! 42501 permission denied for type pair

-- A query stores nothing, and needs no USAGE.
create table yard.copied as select 'low'::grade::text;
--> SELECT 1

alter table yard.copied alter text type varchar using text::grade::text;
--> ALTER TABLE

select 'low'::grade;
--> low

-- A multirange type needs CREATE on its own schema.
create type yard.span as range (subtype = int, multirange_type_name = fenced.spans);
--! 42501 permission denied for schema fenced

create type yard.span as range (subtype = int, multirange_type_name = yard.spans);
--> CREATE TYPE

reset role;
--> RESET

-- A definition that exists survives the loss of USAGE.
grant usage on type grade to mason;
--> GRANT

set role mason;
--> SET

create table yard.kept (n int, a text default 'low'::grade::text check (n > 0 and a::grade is not null));
--> CREATE TABLE

create view yard.kept_view as select a::grade::text from yard.kept;
--> CREATE VIEW

reset role;
--> RESET

revoke usage on type grade from mason;
--> REVOKE

set role mason;
--> SET

insert into yard.kept values (1);
--> INSERT 0 1

alter table yard.kept rename n to number;
--> ALTER TABLE

alter table yard.kept alter number type bigint;
--> ALTER TABLE

alter table yard.kept add other int;
--> ALTER TABLE

select * from yard.kept_view;
--> low

reset role;
--> RESET
