create function inner_key(int) returns int immutable language sql as 'select $1';
--> CREATE FUNCTION

create function key(int) returns int immutable language sql as 'select answers.inner_key($1)';
--> CREATE FUNCTION

create function is_small(a int) returns bool immutable language plpgsql as 'begin return a < 2; end';
--> CREATE FUNCTION

create function filled(int) returns int immutable language sql as 'select coalesce($1, 0)';
--> CREATE FUNCTION

-- Also run with partitions.
create table z (a int);
--> CREATE TABLE

insert into z values (1), (2), (3);
--> INSERT 0 3

create index on z (key(a));
--> CREATE INDEX

create index on z (a) where is_small(a);
--> CREATE INDEX

create table y (a int);
--> CREATE TABLE

create unique index on y (inner_key(a));
--> CREATE INDEX

-- Also run with partitions.
create table s (a int);
--> CREATE TABLE

create index on s (filled(a));
--> CREATE INDEX

create table p (a int) partition by list (key(a));
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table others partition of p default;
--> CREATE TABLE

create or replace function inner_key(int) returns int immutable language sql as 'select $1 % 2';
--> CREATE FUNCTION

create or replace function is_small(a int) returns bool immutable language plpgsql as 'begin return a < 3; end';
--> CREATE FUNCTION

alter function filled strict;
--> ALTER FUNCTION

alter function inner_key set search_path = pg_catalog;
--> ALTER FUNCTION

reindex table z;
--> REINDEX

select * from z where key(a) = 1 order by a;
--> 1
--> 3

select * from z where is_small(a) and a > 0 order by a;
--> 1
--> 2

insert into y values (1), (3);
--! 23505 duplicate key value violates unique constraint "y_inner_key_idx"
--- DETAIL: Key (inner_key(a))=(1) already exists.
--+ DETAIL: Key (answers.inner_key(a))=(1) already exists.

insert into s values (null), (0);
--> INSERT 0 2

select * from s where filled(a) = 0;
--> 0

insert into p values (3) returning tableoid::regclass;
--> p1

select * from p where key(a) = 1;
--> 3

create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create type pair as (a int, m mood);
--> CREATE TYPE

create domain moods as mood[] check (cardinality(value) < 3);
--> CREATE DOMAIN

create domain pairs as pair[];
--> CREATE DOMAIN

-- Also run with partitions.
create table lists (m moods, p pairs);
--> CREATE TABLE

insert into lists values ('{sad,ok}', '{"(1,ok)"}');
--> INSERT 0 1

-- Also run with partitions.
create table another (a int);
--> CREATE TABLE

select m, m[2], p, (p[1]).m from lists;
--> {sad,ok}|ok|{"(1,ok)"}|ok

insert into lists (m) values ('{sad,ok,ok}');
--! 23514 value for domain moods violates check constraint "moods_check"

select typbasetype::regtype from pg_type where typname = 'moods';
--> mood[]
