-- IN, CASE and similar constructs use a user-defined operator. Earlier definitions keep the built-in one.
-- Also run with partitions.
create table t (id int, a varchar, b varchar);
--> CREATE TABLE

insert into t values (1, 'a', 'A'), (2, 'b', null), (3, null, null), (4, 'c', 'd');
--> INSERT 0 4

create view earlier as select count(*) from t where a in (b);
--> CREATE VIEW

-- Also run with partitions.
create table log (same bool);
--> CREATE TABLE

create rule r as on insert to t do instead insert into log values (new.a in (new.b));
--> CREATE RULE

create function same(varchar, varchar) returns bool return lower($1) = lower($2);
--> CREATE FUNCTION

create operator = (function = same, leftarg = varchar, rightarg = varchar);
--> CREATE OPERATOR

create operator >= (function = same, leftarg = varchar, rightarg = varchar);
--> CREATE OPERATOR

select a in (b), a in ('A', 'x'), a not in (b), a = 'A', nullif(a, b), a is distinct from b, a is not distinct from null, case a when b then 1 end from t order by id;
--> t|t|t|t|-|f|f|1
--> -|f|-|f|b|t|f|-
--> -|-|-|-|-|f|t|-
--> f|f|t|f|c|t|f|-

select a in (select b from t), a not in (select b), a <> all (select b), a = any (array[b]), a = any ('{A}'::varchar[]) from t order by id;
--> t|f|t|t|t
--> -|-|-|-|f
--> -|-|-|-|-
--> -|t|t|f|f

select id from t where a in (select b from t) order by id;
--> 1

select count(*) from t join (select b a from t) u using (a);
--> 1

select b between a and a, a between b and a from t order by id;
--> t|t
--> -|-
--> -|-
--> f|f

table earlier;
--> 0

insert into t values (5, 'a', 'A');
--> INSERT 0 1

table log;
--> f

create table copied as select id from t where a in (b);
--> SELECT 1

create function inside(varchar) returns bool language sql as $$ select $1 in ('A') $$;
--> CREATE FUNCTION

select inside('a');
--> t

create or replace function same(varchar, varchar) returns bool language plpgsql as $$ begin perform 1 from log; return lower($1) = lower($2); end $$;
--> CREATE FUNCTION

select a in (b), a in ('A', 'x'), a not in (b), a = 'A', nullif(a, b), a is distinct from b, a is not distinct from null, case a when b then 1 end from t order by id;
--> t|t|t|t|-|f|f|1
--> -|f|-|f|b|t|f|-
--> -|-|-|-|-|f|t|-
--> f|f|t|f|c|t|f|-

select a in (select b from t), a not in (select b), a <> all (select b), a = any (array[b]), a = any ('{A}'::varchar[]) from t order by id;
--> t|f|t|t|t
--> -|-|-|-|f
--> -|-|-|-|-
--> -|t|t|f|f

select id from t where a in (select b from t) order by id;
--> 1

select count(*) from t join (select b a from t) u using (a);
--> 1
