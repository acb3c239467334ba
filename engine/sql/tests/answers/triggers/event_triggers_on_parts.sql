-- sql_drop also fires for defaults, constraints, policies, statistics objects and collations.
-- Also run with partitions.
create table t (a int default 1, b int constraint positive check (b > 0), c int default 2);
--> CREATE TABLE

create policy own on t;
--> CREATE POLICY

create statistics both_columns on a, b from t;
--> CREATE STATISTICS

create collation plain from "C";
--> CREATE COLLATION

create domain small int constraint below check (value < 10);
--> CREATE DOMAIN

create function report() returns event_trigger language plpgsql as $$
declare one record;
begin
    for one in select * from pg_event_trigger_dropped_objects() where object_type <> 'type' order by object_type loop
        raise notice '% % % % %', one.object_type, one.object_identity, one.schema_name, one.object_name, one.original;
    end loop;
end $$;
--> CREATE FUNCTION

create event trigger dropped on sql_drop execute function report();
--> CREATE EVENT TRIGGER

drop policy own on t;
--> DROP POLICY
--. NOTICE: policy own on answers.t answers <NULL> t

drop statistics both_columns;
--> DROP STATISTICS
--. NOTICE: statistics object answers.both_columns answers both_columns t

drop collation plain;
--> DROP COLLATION
--. NOTICE: collation answers.plain answers plain t

alter table t alter a drop default;
--> ALTER TABLE
--. NOTICE: default value for answers.t.a answers <NULL> t

alter table t alter c set default 3;
--> ALTER TABLE

alter table t drop constraint positive;
--> ALTER TABLE
--. NOTICE: table constraint positive on answers.t answers <NULL> t

alter domain small drop constraint below;
--> ALTER DOMAIN
--. NOTICE: domain constraint below on answers.small answers <NULL> t

drop table t;
--> DROP TABLE
--. NOTICE: default value for answers.t.c answers <NULL> f
--. NOTICE: table answers.t answers t t

drop event trigger dropped;
--> DROP EVENT TRIGGER

create type pair as (x int, y int);
--> CREATE TYPE

create role default_grantor;
--> CREATE ROLE

alter default privileges for role default_grantor grant select on tables to public;
--> ALTER DEFAULT PRIVILEGES

create function report_kinds() returns event_trigger language plpgsql as $$
begin
    raise notice '%', (select string_agg(object_type, ', ') from pg_event_trigger_dropped_objects());
end $$;
--> CREATE FUNCTION

create event trigger dropped on sql_drop execute function report_kinds();
--> CREATE EVENT TRIGGER

alter type pair rename attribute x to z;
--> ALTER TYPE

alter type pair drop attribute y;
--> ALTER TYPE
--. NOTICE: composite type column

alter default privileges for role default_grantor revoke select on tables from public;
--> ALTER DEFAULT PRIVILEGES
--. NOTICE: default acl

drop event trigger dropped;
--> DROP EVENT TRIGGER

drop role default_grantor;
--> DROP ROLE

-- ddl_command_end lists them when they are created, and SELECT INTO has its own tag.
create function report_created() returns event_trigger language plpgsql as $$
begin
    raise notice '%: %', tg_tag, (select string_agg(command_tag || ' ' || object_identity, ', ') from pg_event_trigger_ddl_commands());
end $$;
--> CREATE FUNCTION

create event trigger created on ddl_command_end execute function report_created();
--> CREATE EVENT TRIGGER

select 1 as a, 2 as b into selected;
--> SELECT 1
--. NOTICE: SELECT INTO: SELECT INTO answers.selected

prepare one as select 1 as a;
--> PREPARE

create table executed as execute one;
--> SELECT 1
--. NOTICE: CREATE TABLE AS: CREATE TABLE AS answers.executed

create policy own on selected;
--> CREATE POLICY
--. NOTICE: CREATE POLICY: CREATE POLICY own on answers.selected

create statistics both_columns on a, b from selected;
--> CREATE STATISTICS
--. NOTICE: CREATE STATISTICS: CREATE STATISTICS answers.both_columns

create collation plain from "C";
--> CREATE COLLATION
--. NOTICE: CREATE COLLATION: CREATE COLLATION answers.plain

create extension citext;
--> CREATE EXTENSION
--. NOTICE: CREATE EXTENSION: CREATE EXTENSION citext

drop event trigger created;
--> DROP EVENT TRIGGER
