-- A new name in a schema needs CREATE on that schema, also for an object that the role already owns.
create role names_tenant;
--> CREATE ROLE

grant usage on schema answers to names_tenant;
--> GRANT

create schema names_own authorization names_tenant;
--> CREATE SCHEMA

create type mood as enum ('ok');
--> CREATE TYPE

create type pair as (m mood);
--> CREATE TYPE

create table source (m mood);
--> CREATE TABLE

create table t (i int not null, j int constraint t_j unique);
--> CREATE TABLE

create table parts (i int) partition by list (i);
--> CREATE TABLE

alter table parts set schema names_own;
--> ALTER TABLE

create table part partition of names_own.parts default;
--> CREATE TABLE

create view v as select 1;
--> CREATE VIEW

create sequence s;
--> CREATE SEQUENCE

create function f(varchar) returns text language sql return 'captured';
--> CREATE FUNCTION

create collation c from "C";
--> CREATE COLLATION

revoke usage on type mood from public;
--> REVOKE

grant select on source to names_tenant;
--> GRANT

do $$ declare o text; begin
  foreach o in array array['table t', 'table names_own.parts', 'table part', 'table source', 'view v', 'sequence s', 'function f', 'collation c'] loop
    execute format('alter %s owner to names_tenant', o);
  end loop;
end $$;
--> DO

set role names_tenant;
--> SET

alter function f rename to lower;
--! 42501 permission denied for schema answers

alter table t rename to orders;
--! 42501 permission denied for schema answers

alter view v rename to orders;
--! 42501 permission denied for schema answers

alter sequence s rename to orders;
--! 42501 permission denied for schema answers

alter index t_j rename to orders;
--! 42501 permission denied for schema answers

alter collation c rename to d;
--! 42501 permission denied for schema answers

alter table t rename column j to k;
--> ALTER TABLE

alter table t rename constraint t_j to t_k;
--> ALTER TABLE

create index orders on t (i);
--! 42501 permission denied for schema answers

create index concurrently orders on t (i);
--! 42501 permission denied for schema answers

alter table t add unique (i);
--! 42501 permission denied for schema answers

alter table t add l int unique;
--! 42501 permission denied for schema answers

alter table t add l serial;
--! 42501 permission denied for schema answers

alter table t alter i add generated always as identity;
--! 42501 permission denied for schema answers

alter table names_own.parts add unique (i);
--! 42501 permission denied for schema answers

alter table t alter k type bigint;
--> ALTER TABLE

reindex table t;
--> REINDEX

create table names_own.copy (like source);
--! 42501 permission denied for type mood

set client_min_messages = warning;
--> SET

create function names_own.g(source.m%type) returns int return 1;
--! 42501 permission denied for type mood

create table names_own.typed of pair;
--! 42501 permission denied for type mood

create table names_own.child () inherits (source);
--! 42501 permission denied for type mood

reset role;
--> RESET

set client_min_messages = warning;
--> SET

drop owned by names_tenant cascade;
--> DROP OWNED

drop role names_tenant;
--> DROP ROLE
