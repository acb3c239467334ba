-- A constraint, index or default keeps the function of a cast that is replaced.
create type grade as enum ('1', '2');
--> CREATE TYPE

create function first_way(grade) returns int immutable language sql as 'select 1';
--> CREATE FUNCTION

create function second_way(grade) returns int immutable language sql as 'select 2';
--> CREATE FUNCTION

create cast (grade as int) with function first_way(grade);
--> CREATE CAST

create table marks (g grade check (g::int = 1), n int default '2'::grade::int);
--> CREATE TABLE

create unique index marks_key on marks ((g::int));
--> CREATE INDEX

insert into marks (g) values ('1') returning n;
--> 1

drop cast (grade as int);
--> DROP CAST

create cast (grade as int) with function second_way(grade);
--> CREATE CAST

insert into marks (g) values ('2') on conflict do nothing;
--> INSERT 0 0

delete from marks;
--> DELETE 1

insert into marks (g) values ('2') returning n;
--> 1

-- A new cast does not replace a conversion through text.
-- Also run with partitions.
create table labels (g grade check (g::text = '1'), t text default '2'::grade::text);
--> CREATE TABLE

create function grade_text(grade) returns text immutable language sql as $$select 'other'$$;
--> CREATE FUNCTION

create cast (grade as text) with function grade_text(grade);
--> CREATE CAST

insert into labels (g) values ('1') returning t;
--> 2

-- Also run with partitions.
create table numbers (t text check (t::bigint > 5));
--> CREATE TABLE

create view parsed as select t::bigint as n from numbers;
--> CREATE VIEW

create function text_length(text) returns bigint immutable language sql as 'select length($1)';
--> CREATE FUNCTION

create cast (text as bigint) with function text_length(text);
--> CREATE CAST

insert into numbers values ('7');
--> INSERT 0 1

select n, '7'::text::bigint from parsed;
--> 7|1

drop cast (text as bigint);
--> DROP CAST
