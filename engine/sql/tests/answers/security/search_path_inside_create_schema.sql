-- A function keeps its own search path while CREATE SCHEMA runs it, so the new schema cannot capture its names.
create role builder;
--> CREATE ROLE

grant create on database postgres to builder;
--> GRANT

create schema vault;
--> CREATE SCHEMA

grant usage on schema vault to builder;
--> GRANT

create table vault.rates (percent int);
--> CREATE TABLE

insert into vault.rates values (19);
--> INSERT 0 1

create function vault.rate() returns int language plpgsql immutable security definer set search_path = vault, pg_temp as $$begin raise notice 'rate % in %', (select percent from rates), current_schemas(false); return 1; end$$;
--> CREATE FUNCTION

set role builder;
--> SET

create schema annex create table rates (percent int) create table ledger (n int) partition by list (n) create table ledger_one partition of ledger for values in (vault.rate());
--> CREATE SCHEMA
--. NOTICE: rate 19 in {vault}

select current_schemas(false);
--> {public}

-- The path is the session's again after a failure.
create schema broken create table rates (percent int) create view v as select nothing from rates;
--! 42703 column "nothing" does not exist

select current_schemas(false);
--> {public}

create schema authorization builder create table own (n int);
--> CREATE SCHEMA

select count(*) from builder.own;
--> 0

reset role;
--> RESET

revoke create on database postgres from builder;
--> REVOKE
