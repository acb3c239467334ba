-- Row constructors are compared field by field, and an array constructor has a type of its own.
-- Also run with partitions.
create table t (a int, d date, b bool, r real, c char(4));
--> CREATE TABLE

insert into t values (1, '2024-01-01', true, 7, 'a'), (2, '2025-01-01', false, 8, 'b'), (10, null, null, null, null);
--> INSERT 0 3

select a from t where (d, b) is distinct from ('2024-01-01', 't') order by a;
--> 2
--> 10

select a from t where (a, 1) is not distinct from ('1', 1);
--> 1

select a from t where (r, c) is not distinct from (7, 'a'::text);
--> 1

select a from t where (d, b) is not distinct from (null, null);
--> 10

select a from t where row(t.*) is distinct from (1, '2024-01-01', 't', 7, 'a') order by a;
--> 2
--> 10

select row() is distinct from row(), row() is not distinct from row();
--> f|t

select a from t where (a, r) between ('1', '1') and ('3', '1') order by a;
--> 1
--> 2

select a, (a, r) not between symmetric (10, 1) and (2, 1) from t order by a;
--> 1|t
--> 2|f
--> 10|-

prepare p as select a from t where (a, d) is distinct from ($1, $2) order by a;
--> PREPARE

execute p(1, '2024-01-01');
--> 2
--> 10

create view v as select a from t where (d, b) is distinct from ('2024-01-01', 't') and (a, r) between ('1', '1') and (3, '1');
--> CREATE VIEW

select * from v;
--> 2

select pg_get_viewdef('v');
-->  SELECT t.a
-->    FROM t
-->   WHERE (((t.d IS DISTINCT FROM '2024-01-01'::date) OR (t.b IS DISTINCT FROM true)) AND ((ROW(t.a, t.r) >= ROW(1, '1'::real)) AND (ROW(t.a, t.r) <= ROW(3, '1'::real))));

create extension citext;
--> CREATE EXTENSION

select 'a'::citext = any(array['A', 'B']), 'a'::citext in ('A', 'B'), 'a'::citext <> all(array['A', 'B']);
--> f|t|t

select 'a'::text = any(array['b'::char(4), 'a ']);
--> t

select a from t where c = any(array['a ', 'b']);
--> 2

select ('a'::varchar, 1) is distinct from ('a'::char(3), 1);
--> f

create type pair as (a int, b int);
--> CREATE TYPE

select (1, 2)::pair = (1.5, 2);
--! 42804 cannot compare dissimilar column types integer and numeric at record column 1

select case (1, 2) when ('3'::text, 4) then 1 end;
--! 42804 cannot compare dissimilar column types integer and text at record column 1

-- The field types of these records are known only at run time.
create function as_record(anyelement) returns record language plpgsql as 'begin return row($1); end';
--> CREATE FUNCTION

select as_record(1) = as_record('a'::text);
--! 42804 cannot compare dissimilar column types integer and text at record column 1

select as_record(1) is distinct from as_record(1.5);
--! 42804 cannot compare dissimilar column types integer and numeric at record column 1

select as_record(1) in (as_record(2), as_record(true));
--! 42804 cannot compare dissimilar column types integer and boolean at record column 1

select as_record(1) = as_record(1), as_record(1) < as_record(2);
--> t|t

-- Two output columns with the same expression are separate keys.
select r::text from (select a + 0 as x, a + 0 as y, count(*) from t group by grouping sets (1, 2) offset 0) r order by 1;
--> (,1,1)
--> (,10,1)
--> (,2,1)
--> (1,,1)
--> (10,,1)
--> (2,,1)

select r::text from (select a as x, a as y, count(*) from t group by grouping sets (y, x) offset 0) r order by 1;
--> (,1,1)
--> (,10,1)
--> (,2,1)
--> (1,,1)
--> (10,,1)
--> (2,,1)

select r::text from (select a as x, a as y, count(*) from t group by rollup (1, 2) offset 0) r order by 1;
--> (,,3)
--> (1,,1)
--> (1,1,1)
--> (10,,1)
--> (10,10,1)
--> (2,,1)
--> (2,2,1)

select a as x, a as y, count(*) from t group by 2 order by 1, 2;
--> 1|1|1
--> 2|2|1
--> 10|10|1
