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
