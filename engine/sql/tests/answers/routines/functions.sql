-- Functions in SQL: how they are called, and what they give.
-- Not run in mode dumped: an index calls a function that is made VOLATILE, so PostgreSQL cannot restore its own dump either.
create function add(a int, b int default 10) returns int language sql immutable as 'select a + b';
--> CREATE FUNCTION

select add(1), add(1, 2), add(b => 5, a => 3), add(b := 1, a := 1);
--> 11|3|8|2

create function add(a text, b text) returns text language sql as $$ select $1 || '+' || $2 $$;
--> CREATE FUNCTION

select add('x'::text, 'y'), add(1, 2);
--> x+y|3

select add('x', 'y');
--> x+y

create function strictly(a int, b int) returns int language sql strict as 'select coalesce(a, 0) + coalesce(b, 0)';
--> CREATE FUNCTION

select strictly(1, null), strictly(1, 2);
--> -|3

create function pair(a int, out b int, out c text) language sql as $$ select a + 1, 'c' || a $$;
--> CREATE FUNCTION

select pair(1), (pair(1)).c;
--> (2,c1)|c1

select * from pair(2);
--> 3|c2

create function row_table(n int) returns table (i int, sq bigint) language sql as $$ select g, (g * g)::bigint from generate_series(1, n) g $$;
--> CREATE FUNCTION

select * from row_table(3);
--> 1|1
--> 2|4
--> 3|9

select row_table(2);
--> (1,1)
--> (2,4)

select r.sq from row_table(4) r where r.i > 2;
--> 9
--> 16

create function evens(n int) returns setof int language sql stable as $$ select g from generate_series(1, n) g where g % 2 = 0 $$;
--> CREATE FUNCTION

select evens(6);
--> 2
--> 4
--> 6

select n, evens(n) from generate_series(2, 4) n;
--> 2|2
--> 3|2
--> 4|2
--> 4|4

select * from evens(4) with ordinality;
--> 2|1
--> 4|2

select sum(e) from evens(10) e;
--> 30

create function sum_all(variadic xs int[]) returns bigint language sql as $$ select sum(x) from unnest(xs) x $$;
--> CREATE FUNCTION

select sum_all(1, 2, 3), sum_all(variadic array[4, 5]);
--> 6|9

select sum_all(7);
--> 7

create function first_of(anyarray) returns anyelement language sql as 'select $1[1]';
--> CREATE FUNCTION

select first_of(array[3, 4]), first_of(array['a', 'b']);
--> 3|a

-- Also run with partitions.
create table emp (id int primary key, name text, pay numeric);
--> CREATE TABLE

insert into emp values (1, 'ann', 100), (2, 'bob', 50);
--> INSERT 0 2

create function double_pay(emp) returns numeric language sql as $$ select $1.pay * 2 $$;
--> CREATE FUNCTION

select name, double_pay(emp) from emp order by id;
--> ann|200
--> bob|100

create function get_emp(int) returns emp language sql as 'select * from emp where id = $1';
--> CREATE FUNCTION

select (get_emp(1)).name;
--> ann

select * from get_emp(2);
--> 2|bob|50

select * from get_emp(3);
--> -|-|-

create function all_emps() returns setof emp language sql as 'select * from emp order by id';
--> CREATE FUNCTION

select name from all_emps();
--> ann
--> bob

create function raise_pay(who int, by numeric) returns numeric language sql as $$ update emp set pay = pay + by where id = who returning pay $$;
--> CREATE FUNCTION

select raise_pay(1, 5);
--> 105

select pay from emp where id = 1;
--> 105

create function nothing() returns void language sql as 'select 1';
--> CREATE FUNCTION

select nothing();
--> -

create function body_return(a int) returns int return a * 3;
--> CREATE FUNCTION

select body_return(4);
--> 12

create function atomic_count() returns bigint language sql begin atomic; select count(*) from emp; end;
--> CREATE FUNCTION

select atomic_count();
--> 2

alter table emp rename to staff;
--> ALTER TABLE

select atomic_count();
--> 2

alter table staff rename to emp;
--> ALTER TABLE

create function wrong() returns int language sql as $$ select 'x'::text $$;
--! 42P13 return type mismatch in function declared to return integer
--. DETAIL: Actual return type is text.

create function wrong() returns int language sql as $$ select 1, 2 $$;
--! 42P13 return type mismatch in function declared to return integer
--. DETAIL: Final statement must return exactly one column.

create function wrong() returns int language sql as $$ selekt 1 $$;
--! 42601 syntax error at or near "selekt"

create function wrong() returns int language sql as $$ select no_column from emp $$;
--! 42703 column "no_column" does not exist

create function wrong() returns int language cobol as 'x';
--! 42704 language "cobol" does not exist

create function add(a int, b int) returns int language sql as 'select 1';
--! 42723 function "add" already exists with same argument types

create or replace function add(a int, b int default 10) returns bigint language sql as 'select 1::bigint';
--! 42P13 cannot change return type of existing function
--. HINT: Use DROP FUNCTION add(integer,integer) first.

create or replace function add(x int, b int default 10) returns int language sql as 'select 1';
--! 42P13 cannot change name of input parameter "a"
--. HINT: Use DROP FUNCTION add(integer,integer) first.

create or replace function add(a int, b int default 20) returns int language sql immutable as 'select a + b';
--> CREATE FUNCTION

select add(1);
--> 21

select add(1, 2, 3);
--! 42883 function add(integer, integer, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select no_such(1);
--! 42883 function no_such(integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

drop function add;
--! 42725 function name "add" is not unique
--. HINT: Specify the argument list to select the function unambiguously.

drop function add(bigint, bigint);
--! 42883 function add(bigint, bigint) does not exist

drop function if exists add(bigint);
--> DROP FUNCTION
--- NOTICE: function add(pg_catalog.int8) does not exist, skipping
--+ NOTICE: function add(bigint) does not exist, skipping

drop function add(text, text);
--> DROP FUNCTION

select add('1', '2');
--> 3

-- Also run with partitions.
create table uses (a int default add(1, 1), b int check (add(b, 0) < 100), c int);
--> CREATE TABLE

insert into uses (b) values (5) returning a, b;
--> 2|5

insert into uses (b) values (100);
--! 23514 new row for relation "uses" violates check constraint "uses_b_check"
--. DETAIL: Failing row contains (2, 100, null).

create index on uses (add(c, 1));
--> CREATE INDEX

drop function add(int, int);
--! 2BP01 cannot drop function add(integer,integer) because other objects depend on it
--. DETAIL: default value for column a of table uses depends on function add(integer,integer)
--. DETAIL: constraint uses_b_check on table uses depends on function add(integer,integer)
--. DETAIL: index uses_add_idx depends on function add(integer,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

select proname, pronargs, pronargdefaults, provolatile, prorettype::regtype from pg_proc where proname in ('add', 'pair', 'evens') order by 1;
--> add|2|1|i|integer
--> evens|1|0|s|integer
--> pair|1|0|v|record

select pg_get_function_arguments('add'::regproc), pg_get_function_identity_arguments('add'::regproc), pg_get_function_result('add'::regproc);
--> a integer, b integer DEFAULT 20|a integer, b integer|integer

select pg_get_function_arguments('pair'::regproc), pg_get_function_result('row_table'::regproc), pg_get_function_result('evens'::regproc);
--> a integer, OUT b integer, OUT c text|TABLE(i integer, sq bigint)|SETOF integer

alter function add(int, int) rename to plus;
--> ALTER FUNCTION

select plus(2, 3);
--> 5

insert into uses (b) values (6) returning a;
--> 2

alter function plus volatile strict;
--> ALTER FUNCTION

select provolatile, proisstrict from pg_proc where proname = 'plus';
--> v|t

create view looking as select plus(1, 1) as two;
--> CREATE VIEW

select * from looking;
--> 2

select plus(1, 1) + count(*) from emp;
--> 4

select id from emp where plus(id, 1) = 3;
--> 2

select e.name, (select max(plus(x.id, e.id)) from emp x) from emp e order by plus(e.id, 0) desc;
--> bob|4
--> ann|3

-- A row that has to wait for a routine or a sub-query keeps the chance and time that it has read.
create function same(x float8) returns float8 language plpgsql as $$ begin return x; end $$;
--> CREATE FUNCTION

select same(random()) between 0 and 1, same(extract(epoch from clock_timestamp())) > 0;
--> t|t

select last - first >= interval '0.05 s'
from (select clock_timestamp() as first, pg_sleep(0.05), clock_timestamp() as last) s;
--> t

select (select count(*) from generate_series(1, 3) g where g > x) from (select random() as x) s;
--> 3
