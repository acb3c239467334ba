-- Tables of a type, and rows of tables as types.
create type person as (id int, name text);
--> CREATE TYPE

create table staff of person (id with options primary key, unique (name));
--> CREATE TABLE

insert into staff values (1, 'ann') returning *;
--> 1|ann

insert into staff values (2, 'ann');
--! 23505 duplicate key value violates unique constraint "staff_name_key"
--. DETAIL: Key (name)=(ann) already exists.

alter table staff add column more int;
--! 42809 cannot add column to typed table

alter table staff drop column name;
--! 42809 cannot drop column from typed table

alter table staff rename column name to called;
--! 42809 cannot rename column of typed table

alter type person add attribute age int;
--! 2BP01 cannot alter type "person" because it is the type of a typed table
--. HINT: Use ALTER ... CASCADE to alter the typed tables too.

alter type person add attribute age int cascade;
--> ALTER TYPE

select * from staff;
--> 1|ann|-

alter type person rename attribute age to years cascade;
--> ALTER TYPE

select years, name from staff;
--> -|ann

-- Also run with partitions.
create table others (id int, name text, years int, more int);
--> CREATE TABLE

alter table others of person;
--! 42804 table has extra column "more"

alter table others drop column more;
--> ALTER TABLE

alter table others of person;
--> ALTER TABLE

select relname, reloftype::regtype from pg_class where relname in ('others', 'staff') order by relname;
--> others|person
--> staff|person

alter table others not of;
--> ALTER TABLE

alter table others not of;
--! 42809 "others" is not a typed table

create table wrong of nothing;
--! 42704 type "nothing" does not exist

create table wrong of others;
--! 42809 type others is not a composite type

drop type person;
--! 2BP01 cannot drop type person because other objects depend on it
--. DETAIL: table staff depends on type person
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop type person cascade;
--> DROP TYPE
--. NOTICE: drop cascades to table staff

select count(*) from pg_class where relname in ('staff', 'others');
--> 1

create table points (x int, y int);
--> CREATE TABLE

-- Also run with partitions.
create table lines (name text, a points, b points, all_of points[]);
--> CREATE TABLE

insert into lines values ('short', (1, 2), row(3, 4), array[(5, 6)::points]);
--> INSERT 0 1

select (a).x, (b).y, all_of[1], a = b as same, pg_typeof(a), pg_typeof(all_of) from lines;
--> 1|4|(5,6)|f|points|points[]

update lines set a.x = 10;
--> UPDATE 1

select a, (lines.a).x * 2 as twice from lines;
--> (10,2)|20

select row(1, 2)::points, '(3,4)'::points, null::points;
--> (1,2)|(3,4)|-

create type pair as (first points, second points);
--> CREATE TYPE

select ((row(1, 2)::points, row(3, 4)::points)::pair).second;
--> (3,4)

drop type pair;
--> DROP TYPE

alter table points add column z int default random();
--! 0A000 cannot alter table "points" because column "lines.all_of" uses its row type

alter table points alter column x type text;
--! 0A000 cannot alter table "points" because column "lines.all_of" uses its row type

alter table points rename column x to xx;
--> ALTER TABLE

select (a).xx from lines;
--> 10

drop table points;
--! 2BP01 cannot drop table points because other objects depend on it
--. DETAIL: column all_of of table lines depends on type points[]
--. DETAIL: column b of table lines depends on type points
--. DETAIL: column a of table lines depends on type points
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table points cascade;
--> DROP TABLE
--. NOTICE: drop cascades to 3 other objects
--. DETAIL: drop cascades to column all_of of table lines
--. DETAIL: drop cascades to column b of table lines
--- DETAIL: drop cascades to column a of table lines
--+ DETAIL: drop cascades to column a of table lines

select * from lines;
--> short

select 'lines[]'::regtype, '_lines'::regtype;
--> lines[]|lines[]

create table parts (a int, b text) partition by list (a);
--> CREATE TABLE

create table part_1 partition of parts (b unique not null) for values in (1);
--> CREATE TABLE

insert into parts values (1, 'x');
--> INSERT 0 1

insert into parts values (1, 'x');
--! 23505 duplicate key value violates unique constraint "part_1_b_key"
--. DETAIL: Key (b)=(x) already exists.
