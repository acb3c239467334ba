-- A user-defined cast converts the elements of an array, and the operands of ||.
create type grade as enum ('1', '2');
--> CREATE TYPE

create function grade_number(grade) returns int immutable language sql as $$select case when $1 = '1' then 10 when $1 = '2' then 20 else 0 end$$;
--> CREATE FUNCTION

create function grade_text(grade) returns text immutable language plpgsql as $$declare n int := grade_number($1); begin return 'g' || n; end$$;
--> CREATE FUNCTION

create view before_casts as select '{1}'::grade[]::text[] as a, '1'::grade || 'x'::text as b;
--> CREATE VIEW

-- Also run with partitions.
create table early (id int, g grade, t text default '1'::grade, a text[] default '{2}'::grade[], c text default '2'::grade || 'x'::text);
--> CREATE TABLE

-- Also run with partitions.
create table events (g grade);
--> CREATE TABLE

create rule copied as on insert to events do also (insert into early (id, t) values (2, new.g); insert into early (id, t) select 3, new.g);
--> CREATE RULE

create cast (grade as int) with function grade_number(grade);
--> CREATE CAST

create cast (grade as text) with function grade_text(grade) as assignment;
--> CREATE CAST

select '[0:1][1:2]={{1,2},{null,1}}'::grade[]::int[], '{2,1}'::grade[]::text[], null::grade[]::int[], '{}'::grade[]::int[];
--> [0:1][1:2]={{10,20},{0,10}}|{g20,g10}|-|{}

select '1'::grade || 'x'::text, 'x'::text || '2'::grade;
--> g10x|xg20

select * from before_casts;
--> {1}|g10x

insert into early (id) values (1);
--> INSERT 0 1

insert into events values ('2');
--> INSERT 0 1

select id, t, a, c from early order by id;
--> 1|1|{2}|g20x
--> 2|2|{2}|g20x
--> 3|2|{2}|g20x

create view after_casts as select '{1}'::grade[]::int[] as a;
--> CREATE VIEW

drop cast (grade as int);
--> DROP CAST

select * from after_casts;
--> {10}

-- An implicit conversion keeps its function when the cast is dropped or replaced.
create type level as enum ('low', 'high');
--> CREATE TYPE

create function level_number(level) returns int immutable language sql as $$select case when $1::text = 'low' then 1 else 2 end$$;
--> CREATE FUNCTION

create function other_number(level) returns int immutable language sql as 'select 7';
--> CREATE FUNCTION

create cast (level as int) with function level_number(level) as implicit;
--> CREATE CAST

create type boxed as (n int);
--> CREATE TYPE

-- Also run with partitions.
create table levels (id int, l level constraint is_low check (l = 1), n int default 'high'::level, g int generated always as (l) stored, b boxed default row('high'::level));
--> CREATE TABLE

create domain leveled as int default 'high'::level;
--> CREATE DOMAIN

create function with_default(n int default 'high'::level) returns int language sql as 'select $1';
--> CREATE FUNCTION

-- Also run with partitions.
create table raised (l level);
--> CREATE TABLE

create rule noted as on insert to raised do also insert into levels (id, l, n) values (2, 'low', new.l);
--> CREATE RULE

drop cast (level as int);
--> DROP CAST

create cast (level as int) with function other_number(level) as implicit;
--> CREATE CAST

insert into levels (id, l) values (1, 'low');
--> INSERT 0 1

insert into levels (id, l) values (1, 'high');
--! 23514 new row for relation "levels" violates check constraint "is_low"
--. DETAIL: Failing row contains (1, high, 2, 2, (2)).

insert into raised values ('high');
--> INSERT 0 1

select *, with_default() from levels order by id;
--> 1|low|2|1|(2)|2
--> 2|low|2|1|(2)|2

-- Whatever uses a cast is dropped with its function.
create table cascaded (l level constraint is_seven check (l::int = 7), n int default 'low'::level);
--> CREATE TABLE

create unique index cascaded_key on cascaded ((l::int));
--> CREATE INDEX

drop function other_number cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to 4 other objects
--. DETAIL: drop cascades to cast from level to integer
--. DETAIL: drop cascades to default value for column n of table cascaded
--. DETAIL: drop cascades to constraint is_seven on table cascaded
--. DETAIL: drop cascades to index cascaded_key

insert into cascaded (l) values ('low'), ('low') returning *;
--> low|-
--> low|-

-- A cast through text keeps working.
create cast (grade as bigint) with inout as assignment;
--> CREATE CAST

-- Also run with partitions.
create table parsed (id int, n bigint default '2'::grade);
--> CREATE TABLE

select '{1,2}'::grade[]::bigint[];
--> {1,2}

drop cast (grade as bigint);
--> DROP CAST

insert into parsed (id) values (1) returning n;
--> 2

-- A cast between built-in types changes neither subscripts nor stored definitions.
-- Also run with partitions.
create table counted (id int, n int, t text default 1 + 2, u text generated always as (n + 1) stored);
--> CREATE TABLE

create function number_text(int) returns text immutable language sql as $$select 'n'$$;
--> CREATE FUNCTION

create cast (int as text) with function number_text(int) as assignment;
--> CREATE CAST

insert into counted (id, n) values (1, 1) returning t, u, ('[5]'::jsonb)[0], n + 1 || 'x';
--> 3|2|5|nx

drop cast (int as text);
--> DROP CAST

-- No dump restores a view that was created under other casts.
drop view before_casts, after_casts;
--> DROP VIEW
