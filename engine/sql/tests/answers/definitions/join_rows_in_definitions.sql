-- An aliased join has the columns of USING first, also in a definition.
create type inside as (p int, q int);
--> CREATE TYPE

create type outside as (i inside);
--> CREATE TYPE

-- Also run with partitions.
create table t (a int, b int, c outside);
--> CREATE TABLE

-- Also run with partitions.
create table u (x int, a int, y int);
--> CREATE TABLE

insert into t values (1, 10, row(row(1, 2)));
--> INSERT 0 1

insert into u values (7, 1, 8);
--> INSERT 0 1

create view star as select j.* from (u natural full join t) j(m, n);
--> CREATE VIEW

create view whole as select j::text as line from (u join t using (a)) j;
--> CREATE VIEW

create view merged as select j.*, y from t join u using (a) as j;
--> CREATE VIEW

create function body() returns text return (select j::text from (u join t using (a)) j);
--> CREATE FUNCTION

table star;
--> 1|7|8|10|("(1,2)")

table whole;
--> (1,7,8,10,"(""(1,2)"")")

select body();
--> (1,7,8,10,"(""(1,2)"")")

select pg_get_viewdef('merged');
-->  SELECT t.a,
-->     u.y
-->    FROM (t
-->      JOIN u USING (a) AS j);
