-- A value keeps its domain for overloads and for CREATE TABLE AS.
create domain d as text;
--> CREATE DOMAIN

-- Also run with partitions.
create table t (id int, a d, b text);
--> CREATE TABLE

insert into t values (1, 'a', 'b');
--> INSERT 0 1

create view v as select * from t;
--> CREATE VIEW

create function f(text) returns text return 'text';
--> CREATE FUNCTION

create function f(d) returns text return 'd';
--> CREATE FUNCTION

create function made() returns d return 'x';
--> CREATE FUNCTION

select f(a), f(b), f(lower(a)), f(made()), f((select a)), f(coalesce(a, a)), f(coalesce(a, b)), f(case when true then a end) from v;
--> d|text|text|d|d|d|text|text

select f((t).a), f((t).b) from t;
--> d|text

with c as (select a, a b from t union select a, b from t) select distinct f(a), f(b) from c;
--> d|text

create function in_sql(x d, y text) returns text language sql as 'select f(x) || f(y)';
--> CREATE FUNCTION

create function in_block(x d, y text) returns text language plpgsql as 'declare z d; r t; begin return f(x) || f(y) || f(z) || f(r.a); end';
--> CREATE FUNCTION

select in_sql('a', 'b'), in_block('a', 'b');
--> dtext|dtextdd

create table copied as select a, max(a), made(), a::text plain, (select a from t) sub from v group by a union all select a, a, a, a, a from t;
--> SELECT 2

select attname, atttypid::regtype from pg_attribute where attrelid = 'copied'::regclass and attnum > 0 order by attnum;
--> a|d
--> max|text
--> made|d
--> plain|text
--> sub|d

-- A domain over an array does not inherit the default of its elements.
create domain one as int default 1;
--> CREATE DOMAIN

create domain many as one[];
--> CREATE DOMAIN

-- Also run with partitions.
create table lists (id int, a many, b one[]);
--> CREATE TABLE

insert into lists values (1) returning *;
--> 1|-|-
