-- Not run in mode migrated: the extensions need a later format.
-- The functions exist only while the extension is installed.
select * from normal_rand(1, 0, 1);
--! 42883 function normal_rand(integer, integer, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create extension tablefunc;
--> CREATE EXTENSION

create table sales (region text, note text, quarter text, amount int);
--> CREATE TABLE

insert into sales values ('east', 'a', 'q1', 1), ('east', 'b', 'q3', 3), ('east', 'c', 'q4', 4), ('west', 'd', 'q2', null), ('west', 'e', 'q3', 30), (null, 'f', 'q1', 7), (null, 'g', null, 8);
--> INSERT 0 7

select * from crosstab('select region, quarter, amount from sales order by 1, 2') as t (region text, a int, b int);
--> east|1|3
--> west|-|30
--> -|7|8

select * from answers.crosstab('select region, quarter, amount from sales order by 1, 2;', 9) as t (region text, a int, b int, c int, d int);
--> east|1|3|4|-
--> west|-|30|-|-
--> -|7|8|-|-

select * from crosstab2('select region, quarter, note from sales order by 1, 2');
--> east|a|b
--> west|d|e
--> -|f|g

select crosstab3('select region, quarter, note from sales order by 1, 2');
--> (east,a,b,c)
--> (west,d,e,)
--> (,f,g,)

select category_3, category_4 from crosstab4('select region, quarter, note from sales order by 1, 2');
--> c|-
--> -|-
--> -|-

select * from crosstab('select 1 where false') as t (region text, a int);

select * from crosstab(null) as t (region text, a int);

select * from crosstab('select region, amount from sales') as t (region text, a int);
--! 22023 invalid source data SQL statement
--. DETAIL: The provided SQL must return 3 columns: rowid, category, and values.

select * from crosstab('select region, quarter, amount from sales') as t (region int, a int);
--! 42804 invalid return type
--. DETAIL: SQL rowid datatype does not match return rowid datatype.

select * from crosstab('select region, quarter, amount from sales') as t (region text, a text);
--! 42601 return and sql tuple descriptions are incompatible

select * from crosstab('select region, quarter, amount from sales') as t (region text);
--! 42601 return and sql tuple descriptions are incompatible

select * from crosstab('delete from sales returning region, quarter, amount') as t (region text, a int);
--! 0A000 DELETE is not allowed in a non-volatile function

select * from crosstab('select region, quarter, $1::int from sales') as t (region text, a int);
--! 42P02 there is no parameter $1

select * from crosstab('select * from missing') as t (region text, a int);
--! 42P01 relation "missing" does not exist

-- With categories, values go to their own columns and are converted through text.
select * from crosstab('select region, note, quarter, amount from sales order by 1, 2', $$values ('q3'), ('q1'), ('q2')$$)
  as t (region text, note text, q3 numeric(5, 1), q1 text, q2 int);
--> east|a|3.0|1|-
--> west|d|30.0|-|-
--> -|f|-|7|-

select * from crosstab('select region, quarter, note from sales', $$values ('q1')$$) as t (region text, q1 int);
--! 22P02 invalid input syntax for type integer: "a"

select * from crosstab('select region, quarter, note from sales', $$values ('q1')$$) as t (region varchar(2), q1 text);
--! 22001 value too long for type character varying(2)

select * from crosstab('select region, quarter, amount from sales', $$values ('q1'), ('q1')$$) as t (region text, a int, b int);
--! 42710 duplicate category name

select * from crosstab('select region, quarter, amount from sales', $$values ('q1'), (null)$$) as t (region text, a int, b int);
--! 42601 provided "categories" SQL must not return NULL values

select * from crosstab('select region, quarter, amount from sales', $$values ('q1', 1)$$) as t (region text, a int);
--! 42601 provided "categories" SQL must return 1 column of at least one row

select * from crosstab('select region, quarter, amount from sales', 'select 1 where false') as t (region text, a int);
--! 42601 provided "categories" SQL must return 1 column of at least one row

select * from crosstab('select region, quarter, amount from sales', $$values ('q1')$$) as t (region text, a int, b int);
--! 42601 invalid return type
--. DETAIL: Query-specified return tuple has 3 columns but crosstab returns 2.

select * from crosstab('select region, amount from sales', $$values ('q1')$$) as t (region text, a int);
--! 22023 invalid source data SQL statement
--. DETAIL: The provided SQL must return 3  columns; rowid, category, and values.

select count(*), sum(b) from crosstab('select n / 2, n % 2, n from generate_series(0, 9999) n order by n') as t (r int, a int, b int);
--> 5000|25000000

create table tree (id text, parent text, place int);
--> CREATE TABLE

insert into tree values ('root', null, 0), ('it''s', 'root', 2), ('b\', 'root', 1), ('c', 'it''s', 0), ('d', 'b\', 0), ('e', 'd', 0), ('e', 'e', 0);
--> INSERT 0 7

select * from connectby('tree', 'id', 'parent', 'root', 0, '/') as t (id text, parent text, depth int, branch text) order by branch collate "C";
--> root|-|0|root
--> b\|root|1|root/b\
--> d|b\|2|root/b\/d
--> e|d|3|root/b\/d/e
--> it's|root|1|root/it's
--> c|it's|2|root/it's/c

select * from connectby('answers.tree', 'id', 'parent', 'root', 1) as t (id text, parent text, depth int) order by id collate "C";
--> b\|root|1
--> it's|root|1
--> root|-|0

select * from connectby('tree', 'id', 'parent', 'place', 'root', 0, '~') as t (id text, parent text, depth int, branch text, n int);
--> root|-|0|root|1
--> b\|root|1|root~b\|2
--> d|b\|2|root~b\~d|3
--> e|d|3|root~b\~d~e|4
--> it's|root|1|root~it's|5
--> c|it's|2|root~it's~c|6

select * from connectby('tree', 'id', 'parent', 'place desc', 'root', 2) as t (id text, parent text, depth int, n int);
--> root|-|0|1
--> it's|root|1|2
--> c|it's|2|3
--> b\|root|1|4
--> d|b\|2|5

select * from connectby('tree', 'id', 'parent', 'nobody', 0) as t (id text, parent text, depth int);
--> nobody|-|0

select * from connectby('tree', 'id', 'parent', 'root', 0, '~') as t (id text, parent text, depth int);
--! 42804 invalid return type
--. DETAIL: Query-specified return tuple has wrong number of columns.

select * from connectby('tree', 'id', 'parent', 'root', 0) as t (id text, parent int, depth int);
--! 42804 invalid return type
--. DETAIL: First two columns must be the same type.

select * from connectby('tree', 'id', 'parent', 'root', 0) as t (id text, parent text, depth bigint);
--! 42804 invalid return type
--. DETAIL: Third column must be type integer.

-- PostgreSQL 15 swaps the two types in the detail.
select * from connectby('tree', 'id', 'parent', 'root', 0) as t (id varchar, parent varchar, depth int);
--! 42804 invalid return type
--- DETAIL: SQL key field type character varying does not match return key field type text.
--+ DETAIL: SQL key field type text does not match return key field type character varying.

select * from connectby('tree', 'id', 'parent', 'place', 'root', 0) as t (id text, parent text, depth int, n text);
--! 42804 query-specified return tuple not valid for Connectby: fourth column must be type integer

insert into tree values ('root', 'e', 0);
--> INSERT 0 1

select * from connectby('tree', 'id', 'parent', 'root', 0) as t (id text, parent text, depth int);
--! 42P19 infinite recursion detected

select count(*) from connectby('tree', 'id', 'parent', 'root', 3) as t (id text, parent text, depth int);
--> 6

select count(*), abs(avg(x) - 10) < 0.2, abs(stddev(x) - 2) < 0.2 from normal_rand(10000, 10, 2) as x;
--> 10000|t|t

select normal_rand(2, 5, 0);
--> 5
--> 5

select * from normal_rand(-1, 0, 1);
--! 22023 number of rows cannot be negative

-- The queries run as the caller.
create role tablefunc_reader;
--> CREATE ROLE

grant usage on schema answers to tablefunc_reader;
--> GRANT

set role tablefunc_reader;
--> SET

select * from crosstab2('select region, quarter, note from sales');
--! 42501 permission denied for table sales

reset role;
--> RESET

drop owned by tablefunc_reader;
--> DROP OWNED

drop role tablefunc_reader;
--> DROP ROLE

create view pivot as select * from crosstab('select region, quarter, amount from answers.sales order by 1, 2') as t (region text, a int);
--> CREATE VIEW

drop extension tablefunc;
--! 2BP01 cannot drop extension tablefunc because other objects depend on it
--. DETAIL: view pivot depends on function crosstab(text)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function crosstab2(text);
--! 2BP01 cannot drop function crosstab2(text) because extension tablefunc requires it
--. HINT: You can drop extension tablefunc instead.

drop type tablefunc_crosstab_2;
--! 2BP01 cannot drop type tablefunc_crosstab_2 because extension tablefunc requires it
--. HINT: You can drop extension tablefunc instead.

create schema tools;
--> CREATE SCHEMA

alter extension tablefunc set schema tools;
--> ALTER EXTENSION

table pivot;
--> east|1
--> west|-
--> -|7

-- A user's function of the same name is not hidden.
create function crosstab(text) returns text language sql return 'mine';
--> CREATE FUNCTION

select crosstab('x');
--> mine

select * from tools.crosstab2($$select 'a'::text, 'b', 'c'::text$$);
--> a|c|-

select count(*) from pg_depend d join pg_extension e on e.oid = refobjid where extname = 'tablefunc' and classid = 'pg_proc'::regclass and deptype = 'e';
--> 11

begin;
--> BEGIN

drop extension tablefunc cascade;
--> DROP EXTENSION
--. NOTICE: drop cascades to view pivot

select count(*) from pg_proc where pronamespace = 'tools'::regnamespace;
--> 0

rollback;
--> ROLLBACK

create extension moddatetime schema tools;
--> CREATE EXTENSION

create table notes (id int primary key, gone int, body text, changed timestamptz, local timestamp);
--> CREATE TABLE

alter table notes drop gone;
--> ALTER TABLE

create trigger stamp before update on notes for each row execute function tools.moddatetime(changed);
--> CREATE TRIGGER

create trigger stamp_local before update of body on notes for each row execute function tools.moddatetime('local');
--> CREATE TRIGGER

select pg_get_triggerdef(oid) from pg_trigger where tgname = 'stamp';
--> CREATE TRIGGER stamp BEFORE UPDATE ON answers.notes FOR EACH ROW EXECUTE FUNCTION tools.moddatetime('changed')

insert into notes values (1, 'a') returning changed;
--> -

update notes set id = 2, changed = '2000-01-01' returning changed = now(), local;
--> t|-

update notes set body = 'b' returning local = localtimestamp;
--> t

create trigger wrong before insert on notes for each row execute function tools.moddatetime(changed);
--> CREATE TRIGGER

insert into notes values (3);
--! XX000 moddatetime: cannot process INSERT events

create or replace trigger wrong before update on notes for each row execute function tools.moddatetime(body);
--> CREATE TRIGGER

update notes set id = 4;
--! 09000 attribute "body" of "notes" must be type TIMESTAMP or TIMESTAMPTZ

create or replace trigger wrong before update on notes for each row execute function tools.moddatetime(missing);
--> CREATE TRIGGER

update notes set id = 4;
--! 09000 "notes" has no attribute "missing"

create or replace trigger wrong before update on notes for each row execute function tools.moddatetime();
--> CREATE TRIGGER

update notes set id = 4;
--! XX000 moddatetime (notes): A single argument was expected

create or replace trigger wrong after update on notes for each row execute function tools.moddatetime(changed);
--> CREATE TRIGGER

update notes set id = 4;
--! XX000 moddatetime: must be fired before event

create or replace trigger wrong before update on notes execute function tools.moddatetime(changed);
--> CREATE TRIGGER

update notes set id = 4;
--! XX000 moddatetime: must be fired for row

drop trigger wrong on notes;
--> DROP TRIGGER

drop extension moddatetime;
--! 2BP01 cannot drop extension moddatetime because other objects depend on it
--. DETAIL: trigger stamp on table notes depends on function tools.moddatetime()
--. DETAIL: trigger stamp_local on table notes depends on function tools.moddatetime()
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

delete from notes;
--> DELETE 1
