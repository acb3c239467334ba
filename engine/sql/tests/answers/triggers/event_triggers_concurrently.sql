-- Event triggers fire for CREATE and DROP INDEX CONCURRENTLY.
-- Also run with partitions.
create table log (n serial, line text);
--> CREATE TABLE

create table t (a int);
--> CREATE TABLE

-- PostgreSQL refuses DROP INDEX CONCURRENTLY once a trigger has written, so the first trigger only raises a notice.
create function note() returns event_trigger language plpgsql as $$ begin if tg_event = 'ddl_command_start' and tg_tag = 'DROP INDEX' then raise notice 'before DROP INDEX'; return; end if; insert into log (line) values (tg_event || ' ' || tg_tag); if tg_event = 'ddl_command_end' then insert into log (line) select object_type || ' ' || object_identity from pg_event_trigger_ddl_commands(); elsif tg_event = 'sql_drop' then insert into log (line) select object_type || ' ' || object_identity from pg_event_trigger_dropped_objects(); end if; end $$;
--> CREATE FUNCTION

create function refuse() returns event_trigger language plpgsql as $$ begin raise notice 'checking %', tg_tag; raise exception 'no % today', tg_tag; end $$;
--> CREATE FUNCTION

create event trigger on_start on ddl_command_start execute function note();
--> CREATE EVENT TRIGGER

create event trigger on_end on ddl_command_end execute function note();
--> CREATE EVENT TRIGGER

create event trigger on_drop on sql_drop execute function note();
--> CREATE EVENT TRIGGER

create index concurrently t_a on t (a);
--> CREATE INDEX

create index concurrently if not exists t_a on t (a);
--> CREATE INDEX
--. NOTICE: relation "t_a" already exists, skipping

create index concurrently t_b on t (b);
--! 42703 column "b" does not exist

drop index concurrently t_a;
--> DROP INDEX
--. NOTICE: before DROP INDEX

drop index concurrently if exists t_a;
--> DROP INDEX
--. NOTICE: before DROP INDEX
--. NOTICE: index "t_a" does not exist, skipping

select line from log order by n;
--> ddl_command_start CREATE INDEX
--> ddl_command_end CREATE INDEX
--> index answers.t_a
--> ddl_command_start CREATE INDEX
--> ddl_command_end CREATE INDEX
--> sql_drop DROP INDEX
--> index answers.t_a
--> ddl_command_end DROP INDEX
--> ddl_command_end DROP INDEX

create event trigger guard on ddl_command_start execute function refuse();
--> CREATE EVENT TRIGGER

create index concurrently t_a on t (a);
--! P0001 no CREATE INDEX today
--. NOTICE: checking CREATE INDEX

select count(*) from pg_index where indrelid = 't'::regclass;
--> 0

drop event trigger guard;
--> DROP EVENT TRIGGER

-- An error in the last transaction leaves an invalid index.
create event trigger guard on ddl_command_end execute function refuse();
--> CREATE EVENT TRIGGER

create index concurrently t_a on t (a);
--! P0001 no CREATE INDEX today
--. NOTICE: checking CREATE INDEX

drop index concurrently t_a;
--! P0001 no DROP INDEX today
--. NOTICE: before DROP INDEX
--. NOTICE: checking DROP INDEX

select indisvalid from pg_index where indrelid = 't'::regclass;
--> f

drop event trigger guard;
--> DROP EVENT TRIGGER

drop event trigger on_start;
--> DROP EVENT TRIGGER

drop event trigger on_end;
--> DROP EVENT TRIGGER

drop event trigger on_drop;
--> DROP EVENT TRIGGER

drop index t_a;
--> DROP INDEX
