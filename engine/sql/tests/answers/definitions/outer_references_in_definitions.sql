-- Also run with partitions.
create table t (a int, b int);
--> CREATE TABLE

-- Also run with partitions.
create table o (b int);
--> CREATE TABLE

insert into t values (1, 2);
--> INSERT 0 1

insert into o values (7);
--> INSERT 0 1

create view v as select (select to_jsonb(z) from (select a, b) z) as sub, (select sum(g + o.b) from generate_series(1, b) g, o) as function,
    (with w as (select b) select w.b + o.b from w, o) as cte, (select max(x) from (values (a), (b)) z (x), o) as list,
    (select sum(y) from o, lateral (select b * 2 as y) l) as lateral_item,
    (select count(*) from generate_series(1, 2) m, generate_series(1, m) n) as chained from t;
--> CREATE VIEW

select pg_get_viewdef('v');
-->  SELECT ( SELECT to_jsonb(z.*) AS to_jsonb
-->            FROM ( SELECT t.a,
-->                     t.b) z) AS sub,
-->     ( SELECT sum((g.g + o.b)) AS sum
-->            FROM generate_series(1, t.b) g(g),
-->             o) AS function,
-->     ( WITH w AS (
-->                  SELECT t.b
-->                 )
-->          SELECT (w.b + o.b)
-->            FROM w,
-->             o) AS cte,
-->     ( SELECT max(z.x) AS max
-->            FROM ( VALUES (t.a), (t.b)) z(x),
-->             o) AS list,
-->     ( SELECT sum(l.y) AS sum
-->            FROM o,
-->             LATERAL ( SELECT (o.b * 2) AS y) l) AS lateral_item,
-->     ( SELECT count(*) AS count
-->            FROM generate_series(1, 2) m(m),
-->             LATERAL generate_series(1, m.m) n(n)) AS chained
-->    FROM t;

select * from v;
--> {"a": 1, "b": 2}|17|9|2|14|3

-- Also run with partitions.
create table log (k text);
--> CREATE TABLE

create rule outer_star as on update to t do instead insert into log select to_jsonb(z) from t, lateral (select t.*) z;
--> CREATE RULE

create rule old_star as on update to t do instead insert into log select (select to_jsonb(z) || to_jsonb(z.a) from (select old.*) z);
--> CREATE RULE

alter table t rename a to y;
--> ALTER TABLE

alter table t add c int default 9;
--> ALTER TABLE

update t set b = b;
--> UPDATE 0

select * from log order by 1;
--> [{"a": 1, "b": 2}, 1]
--> {"a": 1, "b": 2}

-- Also run with partitions.
create table bytes (b bytea check (b like 'a!%'::bytea escape '!'::bytea));
--> CREATE TABLE

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'bytes'::regclass;
--> CHECK ((b ~~ like_escape('\x612125'::bytea, '\x21'::bytea)))

select like_escape('a!%\\'::bytea, '!');
--> \x615c255c5c
