-- Also run with partitions.
create table t (a int, d date);
--> CREATE TABLE

insert into t values (null, '300000-01-01'), (1, '2000-01-01'), (2, 'infinity');
--> INSERT 0 3

select a, d > timestamp '2020-01-01', d > now(), timestamp 'infinity' > d, d = timestamp '294276-12-31', d between timestamp '2001-01-01' and 'infinity' from t order by a;
--> 1|f|f|t|f|f
--> 2|t|t|f|f|t
--> -|t|t|t|f|t

select count(*) from t where d > timestamp '2020-01-01';
--> 2

select d::timestamp from t;
--! 22008 date out of range for timestamp

create view before as select count(*) filter (where a = null) n from t;
--> CREATE VIEW

set transform_null_equals = on;
--> SET

select a = null, null = a, a + 1 = null, a <> null, a = null::int from t order by a;
--> f|f|f|-|-
--> f|f|f|-|-
--> t|t|t|-|-

select * from before;
--> 0

create view during as select count(*) filter (where a = null) n from t;
--> CREATE VIEW

reset transform_null_equals;
--> RESET

select * from during;
--> 1

select count(*) from t where a = null;
--> 0

set seed = 0.5;
--> SET

select random();
--> 0.9851677175347999

create view above as select * from during;
--> CREATE VIEW

set restrict_nonsystem_relation_kind = 'view, foreign-table';
--> SET

select * from above;
--! 55000 access to non-system view "above" is restricted

select pg_get_viewdef('above') is not null;
--> t

reset restrict_nonsystem_relation_kind;
--> RESET
