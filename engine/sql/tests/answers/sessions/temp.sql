-- Also run with partitions.
create table place (a int);
--> CREATE TABLE

insert into place values (1);
--> INSERT 0 1

create temp table place (a int, b text);
--> CREATE TABLE

select * from place;

insert into place values (2, 'temporary');
--> INSERT 0 1

select * from place;
--> 2|temporary

drop table place;
--> DROP TABLE

select * from place;
--> 1

create temporary table gone (id serial primary key, a int unique) on commit preserve rows;
--> CREATE TABLE

insert into gone (a) values (5), (6) returning id;
--> 1
--> 2

insert into gone (a) values (5);
--! 23505 duplicate key value violates unique constraint "gone_a_key"
--. DETAIL: Key (a)=(5) already exists.

create table never (a int) on commit drop;
--! 42P16 ON COMMIT can only be used on temporary tables

create temp table public.wrong (a int);
--! 42P16 cannot create temporary relation in non-temporary schema

create table pg_temp.short (a int);
--> CREATE TABLE

insert into pg_temp.short values (1);
--> INSERT 0 1

select * from short;
--> 1

create temp view seen as select a + 1 as b from gone;
--> CREATE VIEW

select * from seen order by b;
--> 6
--> 7

create temp table copied as select * from gone where a > 5;
--> SELECT 1

select a from copied;
--> 6

create temp sequence counter start 7;
--> CREATE SEQUENCE

select nextval('counter');
--> 7

select a into temp picked from gone;
--> SELECT 2

select count(*) from picked;
--> 2

create temp table emptied (a int) on commit delete rows;
--> CREATE TABLE

insert into emptied values (1);
--> INSERT 0 1

select * from emptied;

create temp table brief (a int) on commit drop;
--> CREATE TABLE

select * from brief;
--! 42P01 relation "brief" does not exist

select relname, relpersistence from pg_class where relname in ('gone', 'emptied') order by 1;
--> emptied|t
--> gone|t

discard temp;
--> DISCARD TEMP

select * from gone;
--! 42P01 relation "gone" does not exist

select * from short;
--! 42P01 relation "short" does not exist

-- A view of what is temporary is temporary.
create temp table passing (a int);
--> CREATE TABLE

create view of_passing as select * from passing;
--> CREATE VIEW
--. NOTICE: view "of_passing" will be a temporary view

create view of_that as select a + 1 as b from of_passing;
--> CREATE VIEW
--. NOTICE: view "of_that" will be a temporary view

create view stays as select 1 as a;
--> CREATE VIEW

select relname, relpersistence from pg_class where relname in ('of_passing', 'of_that', 'stays') order by relname;
--> of_passing|t
--> of_that|t
--> stays|p

create view answers.of_passing as select * from passing;
--! 42P16 cannot create temporary relation in non-temporary schema
--. NOTICE: view "of_passing" will be a temporary view

create function pg_temp.hidden() returns int language sql as 'select 1';
--> CREATE FUNCTION

select hidden();
--! 42883 function hidden() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select pg_temp.hidden();
--> 1

-- A read-only transaction may change what nobody else sees.
create temp table own (a int);
--> CREATE TABLE

begin read only;
--> BEGIN

insert into own values (1), (2);
--> INSERT 0 2

update own set a = a + 1 returning a;
--> 2
--> 3

delete from own where a = 2;
--> DELETE 1

select * from own;
--> 3

rollback;
--> ROLLBACK
