-- Rows as values.
create type complex as (r float8, i float8);
--> CREATE TYPE

create type quad as (c1 complex, c2 complex);
--> CREATE TYPE

-- Also run with partitions.
create table quads (id int, q quad);
--> CREATE TABLE

insert into quads values (1, ((3.3, 4.4), (5.5, 6.6))), (2, ((null, 4.4), (5.5, 6.6))), (3, null);
--> INSERT 0 3

select id, (q).c1, (q).c1.i from quads order by id;
--> 1|(3.3,4.4)|4.4
--> 2|(,4.4)|4.4
--> 3|-|-

create function size_of(complex) returns float8 language sql as $$ select sqrt($1.r * $1.r + $1.i * $1.i) $$;
--> CREATE FUNCTION

select size_of(row(3, 4)), size_of(row(3, null));
--> 5|-

select size_of(row(3, 'four'));
--! 22P02 invalid input syntax for type double precision: "four"

select size_of(row(3, 'four')::complex);
--! 22P02 invalid input syntax for type double precision: "four"

-- A column as a function of its row, and the other way round.
create table people (first text, last text);
--> CREATE TABLE

insert into people values ('Joe', 'Blow');
--> INSERT 0 1

create function full_name(people) returns text language sql as $$ select $1.first || ' ' || $1.last $$;
--> CREATE FUNCTION

select people.full_name, last(people), (people).full_name from people;
--> Joe Blow|Blow|Joe Blow

select people.no_name from people;
--! 42703 column people.no_name does not exist

-- A type of rows that are stored grows.
-- Also run with partitions.
create table crowd (who people, since date);
--> CREATE TABLE

insert into crowd values ('(Ann,Lee)', '2020-01-02');
--> INSERT 0 1

alter table people add column suffix text default '';
--! 0A000 cannot alter table "people" because column "crowd.who" uses its row type

alter table people add column suffix text default null;
--> ALTER TABLE

select who, (who).suffix from crowd;
--> (Ann,Lee,)|-

update crowd set who.suffix = 'Jr';
--> UPDATE 1

insert into crowd values (row('Bob', 'Ray', 'III'), '2021-01-02');
--> INSERT 0 1

select * from crowd order by since;
--> (Ann,Lee,Jr)|2020-01-02
--> (Bob,Ray,III)|2021-01-02

-- Elements of an array are values of its domain.
create domain positive as int check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table counts (id int, n positive[]);
--> CREATE TABLE

insert into counts values (1, array[1, 2]), (2, '{3}'), (3, null);
--> INSERT 0 3

insert into counts values (4, array[1, -1]);
--! 23514 value for domain positive violates check constraint "positive_check"

insert into counts values (4, '{0}');
--! 23514 value for domain positive violates check constraint "positive_check"

update counts set n[1] = 0 where id = 1;
--! 23514 value for domain positive violates check constraint "positive_check"

update counts set n[1] = 5 where id = 1 returning n;
--> {5,2}

select array[1, 0]::positive[];
--! 23514 value for domain positive violates check constraint "positive_check"

create table copied as select ('Joe', 'Blow', null)::people as who, array[('Ann', 'Lee', 'x')::people] as others;
--> SELECT 1

select who, (who).full_name, others from copied;
--> (Joe,Blow,)|Joe Blow|{"(Ann,Lee,x)"}
