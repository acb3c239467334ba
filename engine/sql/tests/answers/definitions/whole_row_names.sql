create table t (a int, b int);
--> CREATE TABLE

insert into t values (1, 2);
--> INSERT 0 1

create view v as table t;
--> CREATE VIEW

-- Column aliases do not rename the fields of a named row type.
select to_json(x), pg_typeof(x), (x).q, q(x), (select to_json(x)) from t x (q);
--> {"a":1,"b":2}|t|1|1|{"a":1,"b":2}

select (x).a, to_json(x.*) from t x (b, a);
--> 2|{"a":1,"b":2}

select q from (select (x).* from t x (q)) s;
--> 1

select to_json(x) from v x (q);
--> {"a":1,"b":2}

select to_json(x) from (table t) x (q);
--> {"q":1,"b":2}

select to_json(x), (x).q from unnest(array(select t from t)) x (q);
--> {"a":1,"b":2}|1

select to_json(x), (x).q from t left join t x (q) on true;
--> {"a":1,"b":2}|1

create view w as select to_json(x), (x).q from t x (q);
--> CREATE VIEW

alter table t rename a to c;
--> ALTER TABLE

table w;
--> {"c":1,"b":2}|1

-- Only tables have system columns.
select tableoid from v;
--! 42703 column "tableoid" does not exist

select x.tableoid from (table t) x;
--! 42703 column x.tableoid does not exist

insert into v values (1) returning tableoid;
--! 42703 column "tableoid" does not exist

select ctid from v order by a for update;
--! 42703 column "ctid" does not exist

select ctid from t, t u;
--! 42702 column reference "ctid" is ambiguous

delete from t using t u where xmin is null;
--! 42702 column reference "xmin" is ambiguous

select tableoid::regclass from t, v;
--> t

select (select tableoid::regclass from v) from t;
--> t

-- A CHECK on the whole row cannot be copied.
create table c (a int, constraint whole check (c is not null));
--> CREATE TABLE

create table child (c int) inherits (c);
--! 0A000 cannot convert whole-row table reference
--. DETAIL: Constraint "whole" contains a whole-row reference to table "c".

create table copy (like c including constraints);
--! 0A000 cannot convert whole-row table reference
--. DETAIL: Constraint "whole" contains a whole-row reference to table "c".

create table p (a int, constraint whole check (p is not null)) partition by list (a);
--> CREATE TABLE

create table p1 partition of p default;
--! 0A000 cannot convert whole-row table reference
--. DETAIL: Constraint "whole" contains a whole-row reference to table "p".

-- The columns of USING come first under the alias of a join.
select j.*, j from (t join v using (b)) j;
--> 2|1|1|(2,1,1)

select j.* from (t full join v using (b)) j join t u using (c);
--> 2|1|1

select row(t.*) in (table t) from t;
--> t

create materialized view m as select j.* from (t join v using (b)) j;
--> SELECT 1

select a, b, c from m;
--> 1|2|1

refresh materialized view m;
--> REFRESH MATERIALIZED VIEW

select a, b, c from m;
--> 1|2|1

-- A printed star keeps its order after its columns have exchanged names.
create view starred as select t.* from t;
--> CREATE VIEW

do $$ begin alter table t rename b to z; alter table t rename c to b; alter table t rename z to c; end $$;
--> DO

select regexp_replace(pg_get_viewdef('starred'), '\s+', ' ', 'g');
-->  SELECT t.b AS c, t.c AS b FROM t;
