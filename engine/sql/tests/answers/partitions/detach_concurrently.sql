-- DETACH PARTITION CONCURRENTLY: its refusals, and the CHECK constraint that it adds.
create table r (a int, b date) partition by range (a, b);
--> CREATE TABLE

create table l (s text, n bigint) partition by list (s);
--> CREATE TABLE

create table e (s text) partition by list (lower(s));
--> CREATE TABLE

create table h (a int) partition by hash (a);
--> CREATE TABLE

create table p (a int not null) partition by range (a);
--> CREATE TABLE

create table r1 partition of r for values from (minvalue, minvalue) to (1, '2020-01-01');
--> CREATE TABLE

create table r2 partition of r for values from (1, '2020-01-01') to (1, '2021-01-01');
--> CREATE TABLE

create table r3 partition of r for values from (2, minvalue) to (5, maxvalue);
--> CREATE TABLE

create table r4 partition of r for values from (6, '2020-01-01') to (9, '2020-02-01');
--> CREATE TABLE

create table l1 partition of l for values in ('a', 'it''s', null);
--> CREATE TABLE

create table l2 partition of l for values in ('b') partition by range (n);
--> CREATE TABLE

create table l21 partition of l2 for values from (-5) to (10);
--> CREATE TABLE

create table l22 partition of l2 for values from (10) to (maxvalue);
--> CREATE TABLE

create table e1 partition of e for values in ('x');
--> CREATE TABLE

create table h1 partition of h for values with (modulus 2, remainder 0);
--> CREATE TABLE

create table p1 partition of p for values from (0) to (10);
--> CREATE TABLE

alter table p1 add constraint narrower check (a > 1 and a < 5);
--> ALTER TABLE

select relname, pg_get_partition_constraintdef(oid) from pg_class where relname in ('r1', 'r2', 'r3', 'r4', 'l21') order by 1;
--> l21|((s IS NOT NULL) AND (s = 'b'::text) AND (n IS NOT NULL) AND (n >= '-5'::bigint) AND (n < '10'::bigint))
--> r1|((a IS NOT NULL) AND (b IS NOT NULL) AND ((a < 1) OR ((a = 1) AND (b < '2020-01-01'::date))))
--> r2|((a IS NOT NULL) AND (b IS NOT NULL) AND (a = 1) AND (b >= '2020-01-01'::date) AND (b < '2021-01-01'::date))
--> r3|((a IS NOT NULL) AND (b IS NOT NULL) AND (a >= 2) AND (a <= 5))
--> r4|((a IS NOT NULL) AND (b IS NOT NULL) AND ((a > 6) OR ((a = 6) AND (b >= '2020-01-01'::date))) AND ((a < 9) OR ((a = 9) AND (b < '2020-02-01'::date))))

begin;
--> BEGIN

alter table r detach partition r1 concurrently;
--! 25001 ALTER TABLE ... DETACH CONCURRENTLY cannot run inside a transaction block

rollback;
--> ROLLBACK

do $$ begin alter table r detach partition r1 concurrently; end $$;
--! 25001 ALTER TABLE ... DETACH CONCURRENTLY cannot be executed from a function

alter table r detach partition l1 concurrently;
--! 42P01 relation "l1" is not a partition of relation "r"

alter table if exists missing detach partition r1 concurrently;
--> ALTER TABLE
--. NOTICE: relation "missing" does not exist, skipping

create table others partition of r default;
--> CREATE TABLE

alter table r detach partition r1 concurrently;
--! 55000 cannot detach partitions concurrently when a default partition exists

drop table others;
--> DROP TABLE

alter table l2 detach partition l21 concurrently;
--> ALTER TABLE

alter table r detach partition r1 concurrently;
--> ALTER TABLE

alter table r detach partition r2 concurrently;
--> ALTER TABLE

alter table r detach partition r3 concurrently;
--> ALTER TABLE

alter table r detach partition r4 concurrently;
--> ALTER TABLE

alter table l detach partition l1 concurrently;
--> ALTER TABLE

alter table l detach partition l2 concurrently;
--> ALTER TABLE

alter table e detach partition e1 concurrently;
--> ALTER TABLE

alter table h detach partition h1 concurrently;
--> ALTER TABLE

alter table p detach partition p1 concurrently;
--> ALTER TABLE

select conrelid::regclass::text, conname, convalidated, conislocal, pg_get_constraintdef(oid) from pg_constraint where connamespace = current_schema::regnamespace and conname <> 'l1_s_check' order by 1, 2;
--> e1|e1_s_check|t|t|CHECK (((lower(s) IS NOT NULL) AND (lower(s) = 'x'::text)))
--> l2|l2_s_check|t|t|CHECK (((s IS NOT NULL) AND (s = 'b'::text)))
--> l21|l21_check|t|t|CHECK (((s IS NOT NULL) AND (s = 'b'::text) AND (n IS NOT NULL) AND (n >= '-5'::bigint) AND (n < '10'::bigint)))
--> l22|l2_s_check|t|f|CHECK (((s IS NOT NULL) AND (s = 'b'::text)))
--> p1|narrower|t|t|CHECK (((a > 1) AND (a < 5)))
--> r1|r1_check|t|t|CHECK (((a IS NOT NULL) AND (b IS NOT NULL) AND ((a < 1) OR ((a = 1) AND (b < '2020-01-01'::date)))))
--> r2|r2_check|t|t|CHECK (((a IS NOT NULL) AND (b IS NOT NULL) AND (a = 1) AND (b >= '2020-01-01'::date) AND (b < '2021-01-01'::date)))
--> r3|r3_check|t|t|CHECK (((a IS NOT NULL) AND (b IS NOT NULL) AND (a >= 2) AND (a <= 5)))
--> r4|r4_check|t|t|CHECK (((a IS NOT NULL) AND (b IS NOT NULL) AND ((a > 6) OR ((a = 6) AND (b >= '2020-01-01'::date))) AND ((a < 9) OR ((a = 9) AND (b < '2020-02-01'::date)))))

select inhrelid::regclass, inhdetachpending from pg_inherits where inhparent in ('r'::regclass, 'l'::regclass, 'l2'::regclass);
--> l22|f

insert into l1 values ('a'), ('it''s'), (null);
--> INSERT 0 3

insert into l1 values ('b');
--! 23514 new row for relation "l1" violates check constraint "l1_s_check"
--. DETAIL: Failing row contains (b, null).

insert into l22 values ('c', 11);
--! 23514 new row for relation "l22" violates check constraint "l2_s_check"
--. DETAIL: Failing row contains (c, 11).

insert into r4 values (9, '2020-01-31');
--> INSERT 0 1

insert into r4 values (9, '2020-02-01');
--! 23514 new row for relation "r4" violates check constraint "r4_check"
--. DETAIL: Failing row contains (9, 2020-02-01).

-- A second detach adds no second constraint.
alter table l attach partition l1 for values in ('a', 'it''s', null);
--> ALTER TABLE

alter table l detach partition l1 concurrently;
--> ALTER TABLE

select count(*) from pg_constraint where conrelid = 'l1'::regclass;
--> 1
