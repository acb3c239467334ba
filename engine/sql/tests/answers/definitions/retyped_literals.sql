-- Literals keep their types when a column changes its type.
create table defaults (c char(3) default 'b ', m numeric default '1.5', s varchar(9) default 'x');
--> CREATE TABLE

alter table defaults alter c type text, alter m type int, alter s type text;
--> ALTER TABLE

insert into defaults default values returning c || '.', m, s;
--> b.|2|x

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'defaults'::regclass order by adnum;
--> 'b '::bpchar
--> 1.5
--> 'x'::character varying

create table counts (a int check (a > '9'));
--> CREATE TABLE

alter table counts alter a type text;
--! 42883 operator does not exist: text > integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

alter table counts alter a type bigint;
--> ALTER TABLE

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'counts'::regclass;
--> CHECK ((a > 9))

create table ratios (f real check (f <= '0.1'));
--> CREATE TABLE

insert into ratios values ('0.1');
--> INSERT 0 1

alter table ratios alter f type float8;
--> ALTER TABLE

create type state as enum ('x', 'y');
--> CREATE TYPE

create table jobs (s varchar check (s in ('x', 'y')));
--> CREATE TABLE

insert into jobs values ('x');
--> INSERT 0 1

alter table jobs alter s type state using s::state;
--> ALTER TABLE

insert into jobs values ('y');
--> INSERT 0 1
