-- Definitions that could not be restored from a dump are rejected.
-- Also run with partitions.
create table k (id int primary key);
--> CREATE TABLE

create table x (a record);
--! 42P16 column "a" has pseudo-type record

alter table k add a void;
--! 42P16 column "a" has pseudo-type void

create type c as (a unknown);
--! 42P16 column "a" has pseudo-type unknown

create domain d as record;
--! 42804 "record" is not a valid base type for a domain

create type c as (a int);
--> CREATE TYPE

alter type c add attribute b c[];
--! 42P16 composite type c cannot be made a member of itself

create materialized view m as select 1 as a;
--> SELECT 1

create view v as select 1 as a;
--> CREATE VIEW

create function tf() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create policy x on m using (true);
--! 42809 "m" is not a table

create trigger x before insert on m execute function tf();
--! 42809 relation "m" cannot have triggers
--. DETAIL: This operation is not supported for materialized views.

create rule x as on insert to m do nothing;
--! 0A000 rules on materialized views are not supported

create table x () inherits (m);
--! 42809 inherited relation "m" is not a table or foreign table

create trigger x after insert on v referencing new table n execute function tf();
--! 42809 "v" is a view
--. DETAIL: Triggers on views cannot have transition tables.

create table plain (a int);
--> CREATE TABLE

create table computed (a int generated always as (1) stored);
--> CREATE TABLE

create table x () inherits (plain, computed);
--! 42804 inherited column "a" has a generation conflict
--. NOTICE: merging multiple inherited definitions of column "a"

create table child () inherits (plain);
--> CREATE TABLE

alter table child of c;
--! 42809 typed tables cannot inherit
