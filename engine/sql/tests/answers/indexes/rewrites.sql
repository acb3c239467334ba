-- Which statements give a relation a new file number, and how rewrites treat partitions and invalid indexes.
create table t (a int, b text);
--> CREATE TABLE

insert into t values (1), (1), (0);
--> INSERT 0 3

create index t_b on t (b);
--> CREATE INDEX

create table p (a int) partition by range (a);
--> CREATE TABLE

create table p1 partition of p for values from (0) to (10);
--> CREATE TABLE

create table p2 partition of p default partition by list (a);
--> CREATE TABLE

create table p21 partition of p2 default;
--> CREATE TABLE

create index p_a on p (a);
--> CREATE INDEX

insert into p values (3), (1), (2), (30), (10), (20);
--> INSERT 0 6

create materialized view m as select a from t;
--> SELECT 3

create view files as select oid, relname::text, relfilenode from pg_class where relnamespace = (select relnamespace from pg_class where oid = 't'::regclass);
--> CREATE VIEW

select relname, relfilenode = oid, pg_relation_filenode(oid) = relfilenode from files order by 1;
--> files|f|-
--> m|t|t
--> p|f|-
--> p1|t|t
--> p1_a_idx|t|t
--> p2|f|-
--> p21|t|t
--> p21_a_idx|t|t
--> p2_a_idx|f|-
--> p_a|f|-
--> t|t|t
--> t_b|t|t

create table seen as table files;
--> SELECT 12

create function rewritten() returns text language sql as $$ with changed as (update seen set relfilenode = f.relfilenode from files f where f.relname = seen.relname and pg_relation_filenode(f.oid) <> seen.relfilenode returning f.relname) select string_agg(relname, ' ' order by relname collate "C") from changed $$;
--> CREATE FUNCTION

vacuum t;
--> VACUUM

alter table t add c int default 1;
--> ALTER TABLE

begin;
--> BEGIN

truncate t;
--> TRUNCATE TABLE

rollback;
--> ROLLBACK

select rewritten();
--> -

vacuum full t, p, m;
--> VACUUM

select rewritten();
--> m p1 p1_a_idx p21 p21_a_idx t t_b

reindex index t_b;
--> REINDEX

refresh materialized view m;
--> REFRESH MATERIALIZED VIEW

select rewritten();
--> m t_b

reindex index concurrently t_b;
--> REINDEX

select rewritten();
--> t_b

alter table t alter c type bigint;
--> ALTER TABLE

select rewritten();
--> t t_b

cluster p using p_a;
--> CLUSTER

select rewritten();
--> p1 p1_a_idx p21 p21_a_idx

select a from p1;
--> 1
--> 2
--> 3

select a from p21;
--> 10
--> 20
--> 30

select relname from files join pg_index on indexrelid = oid where indisclustered order by 1;
--> p1_a_idx
--> p21_a_idx

cluster p;
--! 42704 there is no previously clustered index for table "p"

alter table p cluster on p_a;
--! 0A000 cannot mark index clustered in partitioned table

begin;
--> BEGIN

cluster p using p_a;
--! 25001 CLUSTER cannot run inside a transaction block

rollback;
--> ROLLBACK

truncate p;
--> TRUNCATE TABLE

select rewritten();
--> p1 p1_a_idx p21 p21_a_idx

create unique index concurrently t_unique on t (a);
--! 23505 could not create unique index "t_unique"
--. DETAIL: Key (a)=(1) is duplicated.

create index concurrently t_inverse on t ((1 / a));
--! 22012 division by zero

vacuum full t;
--! 22012 division by zero

delete from t where a = 0;
--> DELETE 1

vacuum full t;
--> VACUUM

select rewritten();
--> t t_b

select relname, indisvalid from files join pg_index on indexrelid = oid where indrelid = 't'::regclass order by 1;
--> t_b|t
--> t_inverse|t
--> t_unique|f

select count(*) from t where 1 / a = 1;
--> 2

-- The view shows OIDs, which a dump does not keep.
drop view files;
--> DROP VIEW
