drop function if exists nofunction(int, text);
--> DROP FUNCTION
--- NOTICE: function nofunction(pg_catalog.int4,text) does not exist, skipping
--+ NOTICE: function nofunction(integer, text) does not exist, skipping

drop function nofunction(int, text);
--! 42883 function nofunction(integer, text) does not exist

drop function nofunction();
--! 42883 function nofunction() does not exist

drop aggregate if exists noaggregate(int);
--> DROP AGGREGATE
--- NOTICE: aggregate noaggregate(pg_catalog.int4) does not exist, skipping
--+ NOTICE: aggregate noaggregate(integer) does not exist, skipping

drop extension if exists noextension;
--> DROP EXTENSION
--. NOTICE: extension "noextension" does not exist, skipping

drop extension noextension;
--! 42704 extension "noextension" does not exist

drop materialized view if exists noview;
--> DROP MATERIALIZED VIEW
--. NOTICE: materialized view "noview" does not exist, skipping

drop materialized view noview;
--! 42P01 materialized view "noview" does not exist

-- Also run with partitions.
create table t (id serial, a int);
--> CREATE TABLE

drop trigger if exists notrigger on t;
--> DROP TRIGGER
--. NOTICE: trigger "notrigger" for relation "t" does not exist, skipping

drop trigger notrigger on t;
--! 42704 trigger "notrigger" for table "t" does not exist

drop rule notrule on t;
--! 42704 rule "notrule" for relation "t" does not exist

drop policy if exists nopolicy on t;
--> DROP POLICY
--. NOTICE: policy "nopolicy" for relation "t" does not exist, skipping

drop trigger if exists notrigger on nowhere;
--> DROP TRIGGER
--. NOTICE: relation "nowhere" does not exist, skipping

drop operator class if exists noclass using btree;
--> DROP OPERATOR CLASS
--. NOTICE: operator class "noclass" does not exist for access method "btree", skipping

drop sequence t_id_seq;
--! 2BP01 cannot drop sequence t_id_seq because other objects depend on it
--. DETAIL: default value for column id of table t depends on sequence t_id_seq
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table t alter id drop default;
--> ALTER TABLE

drop sequence t_id_seq;
--> DROP SEQUENCE

create sequence s;
--> CREATE SEQUENCE

-- Also run with partitions.
create table u (a int default nextval('s'), b int default nextval('s') + 1);
--> CREATE TABLE

drop sequence s;
--! 2BP01 cannot drop sequence s because other objects depend on it
--. DETAIL: default value for column a of table u depends on sequence s
--. DETAIL: default value for column b of table u depends on sequence s
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop sequence s cascade;
--> DROP SEQUENCE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to default value for column a of table u
--. DETAIL: drop cascades to default value for column b of table u

insert into u default values returning *;
--> -|-

-- Also run with partitions.
create table p (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c (id int references p);
--> CREATE TABLE

drop table p;
--! 2BP01 cannot drop table p because other objects depend on it
--. DETAIL: constraint c_id_fkey on table c depends on table p
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table p, c;
--> DROP TABLE

drop table t, nowhere;
--! 42P01 table "nowhere" does not exist

select * from t;

drop table if exists t, nowhere;
--> DROP TABLE
--. NOTICE: table "nowhere" does not exist, skipping
