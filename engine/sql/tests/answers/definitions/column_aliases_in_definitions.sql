-- The names of an alias list stay with their columns.
create table wide (a int, b int, c int, d int);
--> CREATE TABLE

create table other (e int, f int);
--> CREATE TABLE

-- Also run with partitions.
create table events (n int);
--> CREATE TABLE

-- Also run with partitions.
create table log (what text, n int);
--> CREATE TABLE

insert into wide values (1, 2, 3, 4);
--> INSERT 0 1

insert into other values (5, 6);
--> INSERT 0 1

create function wide_rows() returns setof wide language sql as 'select * from wide';
--> CREATE FUNCTION

create rule of_table as on insert to events do also insert into log select 'table', w.r from wide w(p, q, r);
--> CREATE RULE

create rule of_join as on insert to events do also insert into log select 'join', j.t from (wide cross join other) j(p, q, r, s, t);
--> CREATE RULE

create rule of_function as on insert to events do also insert into log select 'function', w.r from wide_rows() w(p, q, r);
--> CREATE RULE

create view joined as select j.r, j.t from (wide cross join other) j(p, q, r, s, t);
--> CREATE VIEW

create view called as select w.r from wide_rows() w(p, q, r);
--> CREATE VIEW

create view both_ways as select j.r, j.t from (wide_rows() w cross join other) j(p, q, r, s, t);
--> CREATE VIEW

create view updatable as select r from wide w(p, q, r);
--> CREATE VIEW

create function from_join() returns int begin atomic select j.t from (wide cross join other) j(p, q, r, s, t); end;
--> CREATE FUNCTION

alter table wide drop column a;
--> ALTER TABLE

insert into events values (1);
--> INSERT 0 1

select * from log order by 1;
--> function|3
--> join|5
--> table|3

select *, from_join() from joined, called, both_ways;
--> 3|5|3|3|5|5

update updatable set r = 30;
--> UPDATE 1

select * from updatable for update;
--> 30

select * from wide;
--> 2|30|4

alter table wide add column g int;
--> ALTER TABLE

delete from log;
--> DELETE 3

insert into events values (1);
--> INSERT 0 1

select * from log order by 1;
--> function|30
--> join|5
--> table|30

select *, from_join() from joined, called, both_ways;
--> 30|5|30|30|5|5

alter table wide drop column c;
--! 2BP01 cannot drop column c of table wide because other objects depend on it
--. DETAIL: rule of_table on table events depends on column c of table wide
--. DETAIL: rule of_function on table events depends on column c of table wide
--. DETAIL: view joined depends on column c of table wide
--. DETAIL: view called depends on column c of table wide
--. DETAIL: view both_ways depends on column c of table wide
--. DETAIL: view updatable depends on column c of table wide
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table other drop column e;
--! 2BP01 cannot drop column e of table other because other objects depend on it
--. DETAIL: rule of_join on table events depends on column e of table other
--. DETAIL: view joined depends on column e of table other
--. DETAIL: view both_ways depends on column e of table other
--. DETAIL: function from_join() depends on column e of table other
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table wide drop column b, drop column d;
--> ALTER TABLE

delete from log;
--> DELETE 3

insert into events values (1);
--> INSERT 0 1

select * from log order by 1;
--> function|30
--> join|5
--> table|30

select *, from_join() from joined, called, both_ways;
--> 30|5|30|30|5|5

-- The same holds for the attributes of a composite type.
create type triple as (a int, b int, c int);
--> CREATE TYPE

create function triples() returns setof triple language sql as $$select * from json_populate_record(null::triple, '{"a": 1, "b": 2, "c": 3, "d": 4}')$$;
--> CREATE FUNCTION

create view third as select t.z, u.c, (triples()).c as again from triples() t(x, y, z), triples() u;
--> CREATE VIEW

create function third_field(t triple) returns int return (t).c;
--> CREATE FUNCTION

alter type triple drop attribute a;
--> ALTER TYPE

alter type triple add attribute d int;
--> ALTER TYPE

select *, third_field(row(2, 3, 4)) from third;
--> 3|3|3|3

alter type triple drop attribute c;
--! 2BP01 cannot drop column c of composite type triple because other objects depend on it
--. DETAIL: view third depends on column c of composite type triple
--. DETAIL: function third_field(triple) depends on column c of composite type triple
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- The subqueries and natural joins of a rule keep their columns.
-- Also run with partitions.
create table l (id int, x int);
--> CREATE TABLE

-- Also run with partitions.
create table r (id int, y int);
--> CREATE TABLE

-- Also run with partitions.
create table ticks (n int);
--> CREATE TABLE

-- Also run with partitions.
create table seen (what text, n bigint);
--> CREATE TABLE

insert into l values (1, 1), (1, 1);
--> INSERT 0 2

insert into r values (1, 2);
--> INSERT 0 1

create rule joins as on insert to ticks do also insert into seen select 'natural', count(*) from l natural join r;
--> CREATE RULE

create rule nested as on insert to ticks do also insert into seen select 'star', count(*) from (select * from l union select 1, 1) s;
--> CREATE RULE

create rule guarded as on insert to ticks where exists (select from l, r where x = 1) do also insert into seen values ('condition', new.n);
--> CREATE RULE

alter table r add column x int;
--> ALTER TABLE

alter table l add column z serial;
--> ALTER TABLE

insert into ticks values (1);
--> INSERT 0 1

select * from seen order by 1;
--> condition|1
--> natural|2
--> star|1

-- The whole rows of a rule have the columns of the table.
-- Also run with partitions.
create table source (a int, b text);
--> CREATE TABLE

-- Also run with partitions.
create table copies (j text);
--> CREATE TABLE

create function describe_row(source) returns text language sql as 'select $1::text';
--> CREATE FUNCTION

create rule copied as on insert to source do also insert into copies values (to_json(new)::text), (describe_row(new)), ((new).b);
--> CREATE RULE

create rule unchanged as on update to source where old is not distinct from new do instead insert into copies values ('same');
--> CREATE RULE

alter table source add column c int default 3;
--> ALTER TABLE

alter table source rename b to d;
--> ALTER TABLE

insert into source values (1, 'x');
--> INSERT 0 1

update source set a = 1;
--> UPDATE 0

update source set c = 4;
--> UPDATE 1

select * from copies order by j collate "C";
--> (1,x,3)
--> same
--> x
--> {"a":1,"d":"x","c":3}

select pg_get_viewdef('joined'), pg_get_viewdef('called');
-->  SELECT j.r,
-->     j.t
-->    FROM (wide
-->      CROSS JOIN other) j(r, g, t, f);| SELECT w.r
-->    FROM wide_rows() w(r);

-- Neither server prints the fields that a function's result has gained, so a dump would shift the names.
drop view called, both_ways, third;
--> DROP VIEW

drop rule of_function on events;
--> DROP RULE
