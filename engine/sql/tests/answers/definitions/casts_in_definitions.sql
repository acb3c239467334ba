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

-- A view keeps a dropped cast between built-in types, and the type modifier.
create function day_first(text) returns date language sql immutable as $$select to_date($1, 'DD.MM.YYYY')$$;
--> CREATE FUNCTION

create function fraction(grade) returns numeric language sql immutable as 'select 1.5';
--> CREATE FUNCTION

create cast (text as date) with function day_first(text);
--> CREATE CAST

create cast (grade as numeric) with function fraction(grade);
--> CREATE CAST

create view converted as select '01.02.2020'::text::date as day, '1'::grade::numeric(3, 0) as rounded;
--> CREATE VIEW

drop cast (text as date);
--> DROP CAST

drop cast (grade as numeric);
--> DROP CAST

select * from converted;
--> 2020-02-01|2

-- A conversion through text does not pass through an earlier cast.
-- Also run with partitions.
create table named (g grade check (g::varchar <> '1'));
--> CREATE TABLE

create function grade_name(grade) returns varchar language sql immutable as $$select 'name'$$;
--> CREATE FUNCTION

create cast (grade as varchar) with function grade_name(grade);
--> CREATE CAST

insert into named values ('1');
--! 23514 new row for relation "named" violates check constraint "named_g_check"
--. DETAIL: Failing row contains (1).

drop view converted;
--> DROP VIEW
