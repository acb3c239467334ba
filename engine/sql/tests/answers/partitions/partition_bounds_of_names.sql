-- Partition bounds are printed with the names of objects and in the session's time zone, so that a dump can restore them.
create table a ();
--> CREATE TABLE

create table p (r regclass) partition by list (r);
--> CREATE TABLE

create table p1 partition of p for values in ('a');
--> CREATE TABLE

create table q (at timestamptz) partition by range (at);
--> CREATE TABLE

create table q1 partition of q for values from ('2020-01-01 00:00+00') to (maxvalue);
--> CREATE TABLE

set timezone = 'Asia/Tokyo';
--> SET

select pg_get_expr(relpartbound, oid) from pg_class where oid in ('p1'::regclass, 'q1'::regclass) order by relname;
--> FOR VALUES IN ('a')
--> FOR VALUES FROM ('2020-01-01 09:00:00+09') TO (MAXVALUE)
