create table t (id int primary key, a text, constraint long check (length(a) > 1));
--> CREATE TABLE

comment on table t is 'the table';
--> COMMENT

comment on column t.a is 'the column';
--> COMMENT

comment on constraint long on t is 'the condition';
--> COMMENT

comment on index t_pkey is 'the key';
--> COMMENT

select obj_description('t'::regclass), obj_description('t'::regclass, 'pg_class'), col_description('t'::regclass, 2), col_description('t'::regclass, 1);
--> the table|the table|the column|-

select obj_description('t_pkey'::regclass, 'pg_class');
--> the key

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'long';
--> the condition

comment on table t is 'another';
--> COMMENT

select obj_description('t'::regclass, 'pg_class');
--> another

comment on table t is null;
--> COMMENT

select obj_description('t'::regclass, 'pg_class');
--> -

comment on column t.a is '';
--> COMMENT

select col_description('t'::regclass, 2);
--> -

comment on table nowhere is 'x';
--! 42P01 relation "nowhere" does not exist

comment on column t.nothing is 'x';
--! 42703 column "nothing" of relation "t" does not exist

comment on constraint nothing on t is 'x';
--! 42704 constraint "nothing" for table "t" does not exist

comment on view t is 'x';
--! 42809 "t" is not a view

create view v as select a as b from t;
--> CREATE VIEW

comment on view v is 'the view';
--> COMMENT

comment on column v.b is 'its column';
--> COMMENT

create or replace view v as select a as b, id from t;
--> CREATE VIEW

select obj_description('v'::regclass, 'pg_class'), col_description('v'::regclass, 1);
--> the view|its column

create type mood as enum ('ok');
--> CREATE TYPE

comment on type mood is 'how it is';
--> COMMENT

select obj_description(oid, 'pg_type') from pg_type where typname = 'mood';
--> how it is

create sequence s;
--> CREATE SEQUENCE

comment on sequence s is 'numbers';
--> COMMENT

create schema noted;
--> CREATE SCHEMA

comment on schema noted is 'a schema';
--> COMMENT

select obj_description(oid, 'pg_namespace') from pg_namespace where nspname = 'noted';
--> a schema

comment on schema nowhere is 'a schema';
--! 3F000 schema "nowhere" does not exist

select description from pg_description where objoid in ('v'::regclass, 's'::regclass) order by 1;
--> its column
--> numbers
--> the view

drop view v;
--> DROP VIEW

drop sequence s;
--> DROP SEQUENCE

drop schema noted;
--> DROP SCHEMA

select count(*) from pg_description where description in ('the view', 'numbers', 'a schema');
--> 0
