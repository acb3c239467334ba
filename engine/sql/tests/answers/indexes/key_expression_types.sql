create schema kinds;
--> CREATE SCHEMA

create domain kinds.d as int;
--> CREATE DOMAIN

-- Also run with partitions.
create table ix (a int);
--> CREATE TABLE

create index on ix (a) where a::kinds.d > 0;
--> CREATE INDEX

alter domain kinds.d add constraint negative check (value < 0);
--> ALTER DOMAIN

insert into ix values (5);
--! 23514 value for domain kinds.d violates check constraint "negative"

alter domain kinds.d drop constraint negative;
--> ALTER DOMAIN

insert into ix values (5);
--> INSERT 0 1

begin;
--> BEGIN

alter domain kinds.d set not null;
--> ALTER DOMAIN

insert into ix values (null);
--! 23502 domain kinds.d does not allow null values

rollback;
--> ROLLBACK

insert into ix values (null);
--> INSERT 0 1

create domain kinds.pos as int check (value > 0);
--> CREATE DOMAIN

create domain kinds.over as kinds.pos;
--> CREATE DOMAIN

-- Also run with partitions.
create table g (a int, b int generated always as (a::kinds.pos) stored);
--> CREATE TABLE

insert into g values (1);
--> INSERT 0 1

insert into g values (0);
--! 23514 value for domain kinds.pos violates check constraint "pos_check"

-- Also run with partitions.
create table e (a int);
--> CREATE TABLE

create index on e ((a::kinds.over));
--> CREATE INDEX

insert into e values (0);
--! 23514 value for domain kinds.over violates check constraint "pos_check"

alter domain kinds.pos add check (value < 9);
--> ALTER DOMAIN

insert into e values (9);
--! 23514 value for domain kinds.over violates check constraint "pos_check1"

insert into e values (8);
--> INSERT 0 1

create table k (a int) partition by list ((a::kinds.d + 1));
--> CREATE TABLE

create table k1 partition of k default;
--> CREATE TABLE

alter domain kinds.d add check (value <> 7);
--> ALTER DOMAIN

insert into k values (7);
--! 23514 value for domain kinds.d violates check constraint "d_check"

create domain kinds.inner_d as int;
--> CREATE DOMAIN

create function via(int) returns int immutable language sql as 'select $1::kinds.inner_d::int';
--> CREATE FUNCTION

-- Also run with partitions.
create table v (a int);
--> CREATE TABLE

create index on v (via(a));
--> CREATE INDEX

alter domain kinds.inner_d add check (value > 0);
--> ALTER DOMAIN

insert into v values (0);
--! 23514 value for domain kinds.inner_d violates check constraint "inner_d_check"

create type mood as enum ('a', 'c');
--> CREATE TYPE

create table m (x mood, n int);
--> CREATE TABLE

create unique index on m (n) where x > 'a';
--> CREATE INDEX

alter type mood add value 'b' before 'c';
--> ALTER TYPE

insert into m values ('b', 1), ('c', 1);
--! 23505 duplicate key value violates unique constraint "m_n_idx"
--. DETAIL: Key (n)=(1) already exists.

alter type mood rename value 'a' to 'z';
--> ALTER TYPE

insert into m values ('z', 1), ('z', 1);
--> INSERT 0 2

insert into m values ('b', 1), ('c', 1);
--! 23505 duplicate key value violates unique constraint "m_n_idx"
--. DETAIL: Key (n)=(1) already exists.
