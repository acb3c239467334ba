-- Each USING sees the old row.
create table t (a int, b int, c text default 'x' check (c <> ''), d int);
--> CREATE TABLE

insert into t values (1, 2, '3', 4);
--> INSERT 0 1

alter table t alter a type bigint using b, alter b type text using a || '!';
--> ALTER TABLE

select * from t;
--> 2|1!|3|4

alter table t alter a type text using length(b), alter b type int using a * 10;
--> ALTER TABLE

select * from t;
--> 2|20|3|4

-- What is dropped goes first, what is added or set comes last.
alter table t alter c set default 7, alter c type int using c::int + d, alter d type text, drop constraint t_c_check, alter c drop default;
--> ALTER TABLE

insert into t (a) values ('new');
--> INSERT 0 1

select * from t order by 1;
--> 2|20|7|4
--> new|-|7|-

alter table t drop d, alter a type text using a || d;
--> ALTER TABLE

select * from t order by 1;
--> 24|20|7
--> -|-|7

alter table t alter b type bigint, alter b type text;
--! 0A000 cannot alter type of column "b" twice

alter table t alter b type text, alter c type int using 1 / (c - 7);
--! 22012 division by zero

select pg_typeof(b) from t limit 1;
--> integer

-- Constraints see all new values at once.
create table span (low int, high int, check (low < high), unique (low, high));
--> CREATE TABLE

insert into span values (1, 2);
--> INSERT 0 1

alter table span alter low type bigint using low * 100, alter high type bigint using high * 100;
--> ALTER TABLE

select * from span;
--> 100|200

alter table span alter low type text, alter high type text;
--> ALTER TABLE

create table tree (id int primary key, up int references tree);
--> CREATE TABLE

insert into tree values (1, 1);
--> INSERT 0 1

alter table tree alter id type text using 'n' || id, alter up type text using 'n' || up;
--> ALTER TABLE

select * from tree;
--> n1|n1

-- Below, each table once.
create table top (a int, b int);
--> CREATE TABLE

create table one () inherits (top);
--> CREATE TABLE

create table two () inherits (top);
--> CREATE TABLE

create table bottom () inherits (one, two);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "a"
--. NOTICE: merging multiple inherited definitions of column "b"

insert into bottom values (1, 2);
--> INSERT 0 1

alter table top alter a type bigint using b * 10, alter b type bigint using a * 10;
--> ALTER TABLE

select * from top;
--> 20|10

alter table bottom alter a type int, alter b type int;
--! 42P16 cannot alter inherited column "a"

create table parts (k int, a int, b int) partition by list (k);
--> CREATE TABLE

create table part (b int, a int, k int);
--> CREATE TABLE

alter table parts attach partition part default;
--> ALTER TABLE

insert into parts values (0, 1, 2);
--> INSERT 0 1

alter table parts alter a type text using b, alter b type text using a;
--> ALTER TABLE

select * from parts;
--> 0|2|1
