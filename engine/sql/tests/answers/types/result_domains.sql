-- CREATE TABLE AS keeps the domains of polymorphic and aggregate results.
create domain d int check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table t (a d, b d[]);
--> CREATE TABLE

create function same(anyelement) returns anyelement language sql as 'select $1';
--> CREATE FUNCTION

create function wrap(anyelement) returns anyarray language sql as 'select array[$1]';
--> CREATE FUNCTION

create function step(d, int) returns d return $1;
--> CREATE FUNCTION

create aggregate g(int) (sfunc = step, stype = d);
--> CREATE AGGREGATE

create table x as select b || '{1}' as b, array_append(b, '1') as c, same(a) as d, wrap(a) as e, g(a) over () as f, (select g(1)) as g, same(a + 1) as h from t;
--> SELECT 0

select attname, atttypid::regtype from pg_attribute where attrelid = 'x'::regclass and attnum > 0 order by 1;
--> b|d[]
--> c|d[]
--> d|d
--> e|d[]
--> f|d
--> g|d
--> h|integer
