create table t (id int primary key, a int, b text, g int generated always as (a + 1) stored);
--> CREATE TABLE

create table loose (a int);
--> CREATE TABLE

create table parts (id int primary key, note text) partition by range (id);
--> CREATE TABLE

create table low partition of parts for values from (0) to (10);
--> CREATE TABLE

create schema other;
--> CREATE SCHEMA

create table other.u (id int primary key);
--> CREATE TABLE

create view v as select 1;
--> CREATE VIEW

create unlogged table scratch (id int primary key);
--> CREATE TABLE

create type mood as enum ('sad');
--> CREATE TYPE

create table moods (m mood primary key);
--> CREATE TABLE

create publication listed for table t (id, a) where (id > 1), loose with (publish = 'insert, update');
--> CREATE PUBLICATION

create publication by_root for table parts where (id < 5) with (publish_via_partition_root);
--> CREATE PUBLICATION

create publication by_schema for tables in schema other, table parts;
--> CREATE PUBLICATION

create publication listed;
--! 42710 publication "listed" already exists

create publication p for table v;
--! 22023 cannot add relation "v" to publication
--. DETAIL: This operation is not supported for views.

create publication p for table scratch;
--! 22023 cannot add relation "scratch" to publication
--. DETAIL: This operation is not supported for unlogged tables.

create publication p for table t (g);
--! 42P10 cannot use generated column "g" in publication column list

create publication p for table t (a, a);
--! 42710 duplicate column "a" in publication column list

create publication p for table t (missing);
--! 42703 column "missing" of relation "t" does not exist

create publication p for table t where (random() > 0.5);
--! 0A000 invalid publication WHERE expression
--. DETAIL: User-defined or built-in mutable functions are not allowed.

create publication p for table moods where (m = 'sad');
--! 0A000 invalid publication WHERE expression
--. DETAIL: User-defined types are not allowed.

create publication p for table t where (id > 1), t;
--! 42710 conflicting or redundant WHERE clauses for table "t"

create publication p for table parts where (id > 1);
--! 22023 cannot use publication WHERE clause for relation "parts"
--. DETAIL: WHERE clause cannot be used for a partitioned table when publish_via_partition_root is false.

create publication p for table t (id), tables in schema other;
--! 22023 cannot use column list for relation "answers.t" in publication "p"
--. DETAIL: Column lists cannot be specified in publications containing FOR TABLES IN SCHEMA elements.

create publication p with (publish = 'select');
--! 42601 unrecognized value for publication option "publish": "select"

select pubname, puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot from pg_publication order by 1;
--> by_root|f|t|t|t|t|t
--> by_schema|f|t|t|t|t|f
--> listed|f|t|t|f|f|f

select * from pg_publication_tables order by 1, 3;
--> by_root|answers|parts|{id,note}|(id < 5)
--> by_schema|answers|low|{id,note}|-
--> by_schema|other|u|{id}|-
--> listed|answers|loose|{a}|-
--> listed|answers|t|{id,a}|(id > 1)

select prrelid::regclass::text, prattrs::text, pg_get_expr(prqual, prrelid) from pg_publication_rel order by 1, 3;
--> loose|-|-
--> parts|-|(id < 5)
--> parts|-|-
--> t|1 2|(id > 1)

update loose set a = 1;
--! 55000 cannot update table "loose" because it does not have a replica identity and publishes updates
--. HINT: To enable updating the table, set REPLICA IDENTITY using ALTER TABLE.

delete from loose;
--> DELETE 0

merge into loose using (select 1) s on false when matched then update set a = 2;
--! 55000 cannot update table "loose" because it does not have a replica identity and publishes updates
--. HINT: To enable updating the table, set REPLICA IDENTITY using ALTER TABLE.

alter table loose replica identity full;
--> ALTER TABLE

update loose set a = 1;
--> UPDATE 0

insert into t values (1, 1, 'x');
--> INSERT 0 1

alter publication listed set table t where (a > 1);
--> ALTER PUBLICATION

update t set b = 'y';
--! 42P10 cannot update table "t"
--. DETAIL: Column used in the publication WHERE expression is not part of the replica identity.

alter publication listed set table t (a);
--> ALTER PUBLICATION

update t set b = 'y';
--! 42P10 cannot update table "t"
--. DETAIL: Column list used by the publication does not cover the replica identity.

alter publication listed set table t (id, a) where (id > 1);
--> ALTER PUBLICATION

update t set b = 'y';
--> UPDATE 1

alter table t rename id to key;
--> ALTER TABLE

alter table t rename to renamed;
--> ALTER TABLE

select * from pg_publication_tables where pubname = 'listed';
--> listed|answers|renamed|{key,a}|(key > 1)

alter table renamed alter key type int8;
--! 0A000 cannot alter type of a column used by a publication WHERE clause
--. DETAIL: publication of table renamed in publication listed depends on column "key"

alter table renamed drop key;
--! 2BP01 cannot drop column key of table renamed because other objects depend on it
--. DETAIL: publication of table renamed in publication listed depends on column key of table renamed
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table renamed set unlogged;
--! 55000 cannot change table "renamed" to unlogged because it is part of a publication
--. DETAIL: Unlogged relations cannot be replicated.

alter publication by_root set (publish_via_partition_root = false);
--! 22023 cannot set parameter "publish_via_partition_root" to false for publication "by_root"
--. DETAIL: The publication contains a WHERE clause for partitioned table "parts", which is not allowed when "publish_via_partition_root" is false.

alter publication listed add table renamed;
--! 42710 relation "renamed" is already member of publication "listed"

alter publication listed drop table loose;
--! 42704 relation "loose" is not part of the publication

alter publication listed rename to named;
--> ALTER PUBLICATION

comment on publication named is 'some rows';
--> COMMENT

select obj_description(oid, 'pg_publication') from pg_publication where pubname = 'named';
--> some rows

drop schema other cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to table other.u

drop table parts;
--> DROP TABLE

select count(*) from pg_publication_namespace;
--> 0

select pubname, tablename from pg_publication_tables;
--> named|renamed

create publication everything for all tables;
--> CREATE PUBLICATION

alter publication everything add table loose;
--! 55000 publication "everything" is defined as FOR ALL TABLES
--. DETAIL: Tables cannot be added to or dropped from FOR ALL TABLES publications.

select tablename from pg_publication_tables where pubname = 'everything' order by 1;
--> loose
--> moods
--> renamed

drop publication by_root, by_schema;
--> DROP PUBLICATION

drop publication if exists missing;
--> DROP PUBLICATION
--. NOTICE: publication "missing" does not exist, skipping

select pubname from pg_publication order by 1;
--> everything
--> named
