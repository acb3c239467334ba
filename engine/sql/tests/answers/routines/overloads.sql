-- Overloads that differ only in a domain.
create domain d as int check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table t (a d, b int);
--> CREATE TABLE

insert into t values (1, 1);
--> INSERT 0 1

create function o(d) returns text return 'domain';
--> CREATE FUNCTION

create function o(int) returns text return 'base';
--> CREATE FUNCTION

create view v as select o(a) a, o(b) b, o(1::d) c, o(a + 1) d from t;
--> CREATE VIEW

select * from v;
--> domain|base|domain|base

-- The search path decides between overloads that differ only in defaults.
create schema s;
--> CREATE SCHEMA

create function f(a int) returns int return 1;
--> CREATE FUNCTION

create function s.f(a int, b int default 0) returns int return 2;
--> CREATE FUNCTION

set search_path = s, answers;
--> SET

select f(1);
--> 2

set search_path = answers;
--> SET

-- A generated column calls the overload that fits best.
create function round(int, int) returns int immutable return 7;
--> CREATE FUNCTION

-- Also run with partitions.
create table g (a int, b int generated always as (round(a, 1)) stored);
--> CREATE TABLE

insert into g values (1) returning b;
--> 7

-- A function may be the first temporary object, and that of a cast may be volatile.
create function pg_temp.k() returns int return 9;
--> CREATE FUNCTION

select pg_temp.k();
--> 9

drop function pg_temp.k;
--> DROP FUNCTION

create type e as enum ('a');
--> CREATE TYPE

create function number_of(e) returns int return 4;
--> CREATE FUNCTION

create cast (e as int) with function number_of(e);
--> CREATE CAST

select 'a'::e::int;
--> 4
