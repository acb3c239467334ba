-- A definition depends on the columns that it reads through a row type.
create table shapes (a int, b int, c int);
--> CREATE TABLE

create function shape_of(n int) returns shapes immutable language sql as $$select json_populate_record(null::shapes, '{"a": 1, "b": 2, "c": 3}')$$;
--> CREATE FUNCTION

create table users (n int constraint by_shape check (n > (shape_of(n)).b), d int default (shape_of(1)).b);
--> CREATE TABLE

create domain above_shape as int constraint above check (value > (shape_of(value)).b);
--> CREATE DOMAIN

-- Also run with partitions.
create table log (n int);
--> CREATE TABLE

create rule noted as on insert to users do also insert into log values ((shape_of(new.n)).b);
--> CREATE RULE

create function pass() returns trigger language plpgsql as $$begin return new; end$$;
--> CREATE FUNCTION

create trigger passed before insert on users for each row when ((shape_of(new.n)).b = 2) execute function pass();
--> CREATE TRIGGER

select pg_describe_object(classid, objid, objsubid) collate "C" from pg_depend where refobjid = 'shapes'::regclass and refobjsubid = 2 order by 1;
--> constraint above
--> constraint by_shape on table users
--> default value for column d of table users
--> rule noted on table users
--> trigger passed on table users

alter table shapes drop column b;
--! 2BP01 cannot drop column b of table shapes because other objects depend on it
--. DETAIL: default value for column d of table users depends on column b of table shapes
--. DETAIL: constraint by_shape on table users depends on column b of table shapes
--. DETAIL: constraint above depends on column b of table shapes
--. DETAIL: rule noted on table users depends on column b of table shapes
--. DETAIL: trigger passed on table users depends on column b of table shapes
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table shapes drop column a;
--> ALTER TABLE

insert into users values (3) returning *;
--> 3|2

insert into users values (2);
--! 23514 new row for relation "users" violates check constraint "by_shape"
--. DETAIL: Failing row contains (2, 2).

alter table shapes drop column b cascade;
--> ALTER TABLE
--. NOTICE: drop cascades to 5 other objects
--. DETAIL: drop cascades to default value for column d of table users
--. DETAIL: drop cascades to constraint by_shape on table users
--. DETAIL: drop cascades to constraint above
--. DETAIL: drop cascades to rule noted on table users
--. DETAIL: drop cascades to trigger passed on table users

insert into users values (2) returning *, 1::above_shape;
--> 2|-|1

select * from log;
--> 2

-- So does an expression that selects an attribute of a composite type.
create type pair as (x int, y int);
--> CREATE TYPE

-- Also run with partitions.
create table pairs (id int, p pair constraint has_y check ((p).y > 0));
--> CREATE TABLE

alter type pair drop attribute y;
--! 2BP01 cannot drop column y of composite type pair because other objects depend on it
--. DETAIL: constraint has_y on table pairs depends on column y of composite type pair
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter type pair drop attribute y cascade;
--> ALTER TYPE
--. NOTICE: drop cascades to constraint has_y on table pairs

insert into pairs values (1, row(-1));
--> INSERT 0 1

-- Rows that are not written out follow the fields of their type.
create type trio as (a int, b int, c int);
--> CREATE TYPE

-- Also run with partitions.
create table numbers (x int, y int, z int);
--> CREATE TABLE

insert into numbers values (1, 2, 3);
--> INSERT 0 1

create view starred as select (row(numbers.*)::trio)::text as r from numbers;
--> CREATE VIEW

create view whole as select (s::trio)::text as r from (select * from numbers) s;
--> CREATE VIEW

create function of_number(n numbers) returns text return (row(n.*)::trio)::text;
--> CREATE FUNCTION

alter type trio drop attribute a;
--> ALTER TYPE

alter type trio add attribute d int;
--> ALTER TYPE

select starred.r, whole.r, of_number(numbers) from starred, whole, numbers;
--> (2,3,)|(2,3,)|(2,3,)

-- A row that a rule inserts follows the fields of its column.
create type point3 as (a int, b int, c text);
--> CREATE TYPE

-- Also run with partitions.
create table targets (id int, p point3);
--> CREATE TABLE

-- Also run with partitions.
create table events (n int);
--> CREATE TABLE

create rule by_values as on insert to events do also insert into targets values (1, row(new.n, 2, 'x'));
--> CREATE RULE

create rule by_rows as on insert to events do also insert into targets values (2, row(new.n, 2, 'x')), (3, row(4, 5, null));
--> CREATE RULE

create rule by_update as on update to events do also update targets set p = row(new.n, 7, 'y') where id = 1;
--> CREATE RULE

insert into events values (1);
--> INSERT 0 1

select * from targets order by 1;
--> 1|(1,2,x)
--> 2|(1,2,x)
--> 3|(4,5,)

delete from targets;
--> DELETE 3

alter type point3 drop attribute a;
--> ALTER TYPE

alter type point3 add attribute d int;
--> ALTER TYPE

insert into events values (1);
--> INSERT 0 1

select * from targets order by 1;
--> 1|(2,x,)
--> 2|(2,x,)
--> 3|(5,,)

update events set n = 9;
--> UPDATE 2

select * from targets order by 1;
--> 1|(7,y,)
--> 2|(2,x,)
--> 3|(5,,)

-- The row that a body returns.
create type result as (a int, b int);
--> CREATE TYPE

create function make_result() returns result return row(1, 2);
--> CREATE FUNCTION

create function cast_result() returns result return row(1, 2)::result;
--> CREATE FUNCTION

select make_result(), cast_result();
--> (1,2)|(1,2)

alter type result add attribute c int;
--> ALTER TYPE

select cast_result();
--> (1,2,)

alter type result drop attribute a;
--> ALTER TYPE

select cast_result();
--> (2,)

select make_result();
--> (1,2)

-- The rows of a trigger follow their table.
create table watched (a int, b int);
--> CREATE TABLE

create function is_big(watched) returns boolean language sql as $$select $1::text like '%9%'$$;
--> CREATE FUNCTION

create function refuse() returns trigger language plpgsql as $$begin raise 'refused'; end$$;
--> CREATE FUNCTION

create trigger big before insert on watched for each row when (is_big(new)) execute function refuse();
--> CREATE TRIGGER

alter table watched add column c int;
--> ALTER TABLE

alter table watched drop column a;
--> ALTER TABLE

insert into watched values (1, 9);
--! P0001 refused

insert into watched values (1, 1);
--> INSERT 0 1

-- A table gains a column although its row type is nested in another type.
-- Also run with partitions.
create table inner_rows (a int);
--> CREATE TABLE

create type wrapper as (n int, r inner_rows);
--> CREATE TYPE

-- Also run with partitions.
create table middle (m inner_rows);
--> CREATE TABLE

-- Also run with partitions.
create table outer_rows (id int, w wrapper, m middle, ws wrapper[]);
--> CREATE TABLE

insert into outer_rows values (1, row(1, row(2)), row(row(3)), array[row(4, row(5))::wrapper]);
--> INSERT 0 1

alter table inner_rows add column b text;
--> ALTER TABLE

insert into outer_rows values (2, row(1, row(2, 'x')), row(row(3, 'y')), array[row(4, row(5, 'z'))::wrapper]);
--> INSERT 0 1

select *, ((w).r).b, to_json(m) from outer_rows order by id;
--> 1|(1,"(2,)")|("(3,)")|{"(4,\"(5,)\")"}|-|{"m":{"a":3,"b":null}}
--> 2|(1,"(2,x)")|("(3,y)")|{"(4,\"(5,z)\")"}|x|{"m":{"a":3,"b":"y"}}
