create table t (id int, name varchar(20), note text default upper('a'), check (length(name) < 5));
--> CREATE TABLE

create unique index t_lower on t (lower(name));
--> CREATE INDEX

create view v as select lower(name), count(*) over (), id + 0.5::float8 as sum from t;
--> CREATE VIEW

create view series as select * from generate_series(1::int2, 2);
--> CREATE VIEW

create function shout() returns text return upper('a');
--> CREATE FUNCTION

-- Also run with partitions.
create table log (what text);
--> CREATE TABLE

create rule logged as on delete to t do also insert into log values (lower(old.name));
--> CREATE RULE

insert into t values (1, 'Abc');
--> INSERT 0 1

create function upper(text) returns text language sql as $$select 'shadow'$$;
--> CREATE FUNCTION

create function lower(varchar) returns text language sql immutable as $$select 'x' || $1::text$$;
--> CREATE FUNCTION

create function length(varchar) returns int language sql immutable as $$select 99$$;
--> CREATE FUNCTION

create function generate_series(int2, int) returns setof int language sql as $$select 7$$;
--> CREATE FUNCTION

create function minus(int, float8) returns float8 language sql immutable as $$select $1::float8 - $2$$;
--> CREATE FUNCTION

create operator + (leftarg = int, rightarg = float8, function = minus);
--> CREATE OPERATOR

select upper('a'), lower('A'::varchar), lower('A'), 1 + 0.5::float8, shout();
--> A|xA|a|0.5|A

select * from v;
--> abc|1|1.5

select * from series;
--> 1
--> 2

insert into t values (2, 'ABC') on conflict do nothing;
--> INSERT 0 0

insert into t values (2, 'De') returning note;
--> A

delete from t where id = 2;
--> DELETE 1

select * from log;
--> de

-- Also run with partitions.
create table later (a int, b float8 default 1 + 0.25::float8 + 1, c text default lower('A'::varchar));
--> CREATE TABLE

create schema bound_names_other;
--> CREATE SCHEMA

alter operator + (int, float8) set schema bound_names_other;
--> ALTER OPERATOR

create function times(int, float8) returns float8 language sql immutable as $$select $1::float8 * $2$$;
--> CREATE FUNCTION

create operator + (leftarg = int, rightarg = float8, function = times);
--> CREATE OPERATOR

insert into later (a) values (1) returning *;
--> 1|1.75|xA

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'later'::regclass order by adnum;
--> ((1 OPERATOR(bound_names_other.+) (0.25)::double precision) + (1)::double precision)
--> lower('A'::character varying)

drop table later;
--> DROP TABLE

drop operator bound_names_other.+ (int, float8);
--> DROP OPERATOR

drop schema bound_names_other;
--> DROP SCHEMA

-- Also run with partitions.
create table items (id int, label text);
--> CREATE TABLE

insert into items values (1, 'a'), (2, 'b'), (3, 'c');
--> INSERT 0 3

create procedure remove(k int) begin atomic delete from items where id = k; end;
--> CREATE PROCEDURE

create procedure add(k int) begin atomic insert into items values (k, 'new'); update items set label = 'newer' where items.id = k; end;
--> CREATE PROCEDURE

create function top() returns int return (select max(id) from items);
--> CREATE FUNCTION

create function whole() returns table (a int, b text) begin atomic select * from (with items as (select * from items) select * from items) s order by 1; end;
--> CREATE FUNCTION

create view rows_of_items as select to_json(items)::text as doc from items where id = 3;
--> CREATE VIEW

create function unknown_table() returns int return (select 1 from nowhere);
--! 42P01 relation "nowhere" does not exist

alter table items add k int;
--> ALTER TABLE

update items set k = id;
--> UPDATE 3

alter table items rename id to key;
--> ALTER TABLE

alter table items rename label to id;
--> ALTER TABLE

alter table items rename to things;
--> ALTER TABLE

create table items (id int, label text);
--> CREATE TABLE

call remove(1);
--> CALL

call add(4);
--> CALL

select top(), * from whole();
--> 4|2|b
--> 4|3|c
--> 4|4|newer

select * from rows_of_items;
--> {"key":3,"id":"c","k":3}

select pg_get_function_sqlbody('top'::regproc);
--> RETURN (SELECT max(things.key) AS max FROM things)

-- Also run with partitions.
create table counted (a int);
--> CREATE TABLE

create function count_of() returns bigint return (select count(*) from counted);
--> CREATE FUNCTION

create temp table counted as select 1 as a;
--> SELECT 1

select count_of();
--> 0

create function same(int) returns int language sql immutable as 'select $1';
--> CREATE FUNCTION

create index on things (same(key));
--> CREATE INDEX

alter function same set search_path = pg_catalog;
--> ALTER FUNCTION

insert into things values (5) returning key;
--> 5
