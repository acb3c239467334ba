-- A field of a parameter follows a rename, and a qualified parameter follows the function's.
create type pair as (a int, b int);
--> CREATE TYPE

create function first_of(r pair) returns int return r.a * 100 + first_of.r.b;
--> CREATE FUNCTION

create table items (id int, p int);
--> CREATE TABLE

insert into items values (1, 10), (2, 20);
--> INSERT 0 2

create function above(p int) returns bigint begin atomic select count(*) from items, (select above.p) s where items.p > s.p; end;
--> CREATE FUNCTION

alter type pair rename attribute a to c;
--> ALTER TYPE

alter type pair rename attribute b to a;
--> ALTER TYPE

alter function first_of rename to combined;
--> ALTER FUNCTION

alter function above rename to larger;
--> ALTER FUNCTION

select combined(row(1, 2)), larger(15);
--> 102|1

select pg_get_function_sqlbody('combined'::regproc);
--> RETURN (((r).c * 100) + (r).a)

alter type pair drop attribute c;
--! 2BP01 cannot drop column c of composite type pair because other objects depend on it
--. DETAIL: function combined(pair) depends on column c of composite type pair
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

create function item_id(r items) returns int return r.id;
--> CREATE FUNCTION

alter table items drop column id;
--! 2BP01 cannot drop column id of table items because other objects depend on it
--. DETAIL: function item_id(items) depends on column id of table items
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table items rename id to key;
--> ALTER TABLE

select item_id(items) from items order by 1;
--> 1
--> 2

-- A call that is written as a column stays a call.
create table sizes (w int, h int);
--> CREATE TABLE

create function area(sizes) returns int immutable language sql as 'select $1.w * $1.h';
--> CREATE FUNCTION

alter table sizes add constraint small check (sizes.area < 100);
--> ALTER TABLE

create function refuse() returns trigger language plpgsql as $$begin raise 'refused'; end$$;
--> CREATE FUNCTION

create trigger odd before insert on sizes for each row when (new.area = 9) execute function refuse();
--> CREATE TRIGGER

alter table sizes add column area int default 0;
--> ALTER TABLE

insert into sizes (w, h) values (20, 20);
--! 23514 new row for relation "sizes" violates check constraint "small"
--. DETAIL: Failing row contains (20, 20, 0).

insert into sizes (w, h) values (3, 3);
--! P0001 refused

insert into sizes (w, h, area) values (2, 2, 900), (1, 1, 9);
--> INSERT 0 2

alter function area(sizes) rename to surface;
--> ALTER FUNCTION

insert into sizes (w, h) values (20, 20);
--! 23514 new row for relation "sizes" violates check constraint "small"
--. DETAIL: Failing row contains (20, 20, 0).

select pg_get_constraintdef(oid) from pg_constraint where conname = 'small';
--> CHECK ((surface(sizes.*) < 100))

drop function surface;
--! 2BP01 cannot drop function surface(sizes) because other objects depend on it
--. DETAIL: constraint small on table sizes depends on function surface(sizes)
--. DETAIL: trigger odd on table sizes depends on function surface(sizes)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- The same holds for a call on a composite value, and for a field that is written as a call.
create type point2 as (x int, y int);
--> CREATE TYPE

create function total(point2) returns int immutable return ($1).x + ($1).y;
--> CREATE FUNCTION

create table places (id int, p point2, constraint near check ((p).total < 10), constraint right_side check (x(p) > 0));
--> CREATE TABLE

create view totals as select (p).total, y(p) from places;
--> CREATE VIEW

alter type point2 add attribute total int;
--> ALTER TYPE

alter type point2 rename attribute x to z;
--> ALTER TYPE

insert into places values (1, row(9, 9, 0));
--! 23514 new row for relation "places" violates check constraint "near"
--. DETAIL: Failing row contains (1, (9,9,0)).

insert into places values (1, row(-1, 1, 0));
--! 23514 new row for relation "places" violates check constraint "right_side"
--. DETAIL: Failing row contains (1, (-1,1,0)).

insert into places values (1, row(1, 2, 50));
--> INSERT 0 1

select * from totals;
--> 3|2

select pg_get_constraintdef(oid) from pg_constraint where conname in ('near', 'right_side') order by conname;
--> CHECK ((total(p) < 10))
--> CHECK (((p).z > 0))

-- A field of the table's own row is a column.
-- Also run with partitions.
create table own (a int, b int, constraint positive check ((own).a > 0));
--> CREATE TABLE

create trigger negative before insert on own for each row when ((new).b < 0) execute function refuse();
--> CREATE TRIGGER

alter table own rename a to c;
--> ALTER TABLE

alter table own rename b to a;
--> ALTER TABLE

insert into own values (-1, 1);
--! 23514 new row for relation "own" violates check constraint "positive"
--. DETAIL: Failing row contains (-1, 1).

insert into own values (1, -1);
--! P0001 refused

-- A star in a row constructor does not gain columns.
create table filled (a int, b int, constraint complete check (row(filled.*) is not null));
--> CREATE TABLE

alter table filled add column c int;
--> ALTER TABLE

insert into filled values (1, 2, null);
--> INSERT 0 1

alter table filled drop column a;
--> ALTER TABLE

insert into filled values (null, null);
--> INSERT 0 1

-- The whole row of a view gains its columns.
create view narrow as select 1 as a;
--> CREATE VIEW

create view whole as select to_json(narrow)::text as j, row(narrow.*)::text as r, (narrow).a from narrow;
--> CREATE VIEW

create or replace view narrow as select 1 as a, 2 as b;
--> CREATE VIEW

alter view narrow rename a to c;
--> ALTER VIEW

select * from whole;
--> {"c":1,"b":2}|(1)|1

select pg_typeof(narrow), narrow from narrow;
--> narrow|(1,2)

-- A body assigns the field that it named.
create type ends as (lo int, hi int);
--> CREATE TYPE

-- Also run with partitions.
create table spans (id int, e ends);
--> CREATE TABLE

insert into spans values (1, row(1, 2));
--> INSERT 0 1

create procedure widen() begin atomic update spans set e.hi = 9; end;
--> CREATE PROCEDURE

alter type ends rename attribute hi to top;
--> ALTER TYPE

alter type ends rename attribute lo to hi;
--> ALTER TYPE

call widen();
--> CALL

select e from spans;
--> (1,9)

-- A body writes to the columns of a view with INSTEAD OF triggers that it named.
create view fixed as select 1 as a, 2 as b;
--> CREATE VIEW

create function show_row() returns trigger language plpgsql as $$begin raise notice '% %', old, new; return coalesce(new, old); end$$;
--> CREATE FUNCTION

create trigger shown instead of insert or update or delete on fixed for each row execute function show_row();
--> CREATE TRIGGER

create procedure write_fixed() begin atomic insert into fixed (a) values (5); update fixed set a = b + 10 where fixed.a = 1; delete from fixed where b = 2; end;
--> CREATE PROCEDURE

create or replace view fixed as select 1 as a, 2 as b, 3 as d;
--> CREATE VIEW

alter view fixed rename a to c;
--> ALTER VIEW

alter view fixed rename b to a;
--> ALTER VIEW

alter view fixed rename to constant;
--> ALTER VIEW

call write_fixed();
--> CALL
--. NOTICE: <NULL> (5,,)
--. NOTICE: (1,2,3) (12,2,3)
--. NOTICE: (1,2,3) <NULL>

create table gaps (x int, y int, z int);
--> CREATE TABLE

insert into gaps values (7, 8, 9);
--> INSERT 0 1

alter table gaps drop column x;
--> ALTER TABLE

alter view constant alter d set default 33;
--> ALTER VIEW

update constant set d = default from gaps returning d, y, z;
--> 33|8|9
--. NOTICE: (1,2,3) (1,2,33)

delete from constant using gaps returning d, y, z;
--> 3|8|9
--. NOTICE: (1,2,3) <NULL>

-- A default may name its own table.
create table selfish (a regclass default 'selfish'::regclass, b regclass default 'selfish', check (tableoid = 'selfish'::regclass));
--> CREATE TABLE

alter table selfish rename to renamed;
--> ALTER TABLE

insert into renamed default values returning a, b;
--> renamed|renamed

create table parts (a regclass, t regtype default 'parts'::regtype) partition by list (a);
--> CREATE TABLE

create table part partition of parts (a default 'part'::regclass) default;
--> CREATE TABLE

insert into part default values returning *;
--> part|parts

-- The fields of a parameter are printed.
create function spread(r ends) returns table (a int, b int) begin atomic select row(r.*); values (r.*); select r.*; end;
--> CREATE FUNCTION

select pg_get_function_sqlbody('spread'::regproc);
--> BEGIN ATOMIC
-->  SELECT ROW((r).hi, (r).top) AS "row";
-->  VALUES ((spread.r).hi,(spread.r).top);
-->  SELECT (r).hi AS hi,
-->      (r).top AS top;
--> END

-- The constraint of a domain does not use the names of the view that it is checked in.
create type box1 as (a int);
--> CREATE TYPE

create domain positive_box as box1 check ((value).a > 0);
--> CREATE DOMAIN

create view boxed as select (row(1)::positive_box).a;
--> CREATE VIEW

alter type box1 rename attribute a to b;
--> ALTER TYPE

select * from boxed;
--> 1
