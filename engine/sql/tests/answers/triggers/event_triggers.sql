-- Functions that are called when the catalog changes.
-- Also run with partitions.
create table log (n serial, line text);
--> CREATE TABLE

create function told() returns event_trigger language plpgsql as $$
begin
  insert into log (line) values (tg_event || ' ' || tg_tag);
end $$;
--> CREATE FUNCTION

create function commands() returns event_trigger language plpgsql as $$
declare one record;
begin
  for one in select * from pg_event_trigger_ddl_commands() loop
    insert into log (line) values (one.command_tag || ' ' || one.object_type || ' ' || one.object_identity);
  end loop;
end $$;
--> CREATE FUNCTION

create function gone() returns event_trigger language plpgsql as $$
declare one record;
begin
  for one in select * from pg_event_trigger_dropped_objects() where object_type in ('table', 'view', 'table column', 'schema') loop
    insert into log (line) values ('gone: ' || one.object_type || ' ' || one.object_identity);
  end loop;
end $$;
--> CREATE FUNCTION

select told();
--! 0A000 trigger functions can only be called as triggers

create event trigger start_of_all on ddl_command_start execute function told();
--> CREATE EVENT TRIGGER

create event trigger end_of_tables on ddl_command_end when tag in ('CREATE TABLE', 'alter table') execute function commands();
--> CREATE EVENT TRIGGER

create event trigger drops on sql_drop execute function gone();
--> CREATE EVENT TRIGGER

create event trigger drops on sql_drop execute function gone();
--! 42710 event trigger "drops" already exists

create event trigger wrong on ddl execute function gone();
--! 42601 unrecognized event name "ddl"

create event trigger wrong on sql_drop when tags in ('DROP TABLE') execute function gone();
--! 42601 unrecognized filter variable "tags"

create event trigger wrong on sql_drop when tag in ('DROP IT') execute function gone();
--! 42601 filter value "DROP IT" not recognized for filter variable "tag"

create event trigger wrong on sql_drop when tag in ('DROP ROLE') execute function gone();
--! 0A000 event triggers are not supported for DROP ROLE

create event trigger wrong on sql_drop execute function nothing();
--! 42883 function nothing() does not exist

create table item (id int primary key, label text);
--> CREATE TABLE

alter table item add column more int;
--> ALTER TABLE

alter table item drop column more;
--> ALTER TABLE

create view items as select id from item;
--> CREATE VIEW

insert into item values (1);
--> INSERT 0 1

drop view items;
--> DROP VIEW

drop table item;
--> DROP TABLE

select line from log order by n;
--> ddl_command_start CREATE TABLE
--> CREATE TABLE table answers.item
--> CREATE INDEX index answers.item_pkey
--> ddl_command_start ALTER TABLE
--> ALTER TABLE table answers.item
--> ddl_command_start ALTER TABLE
--> gone: table column answers.item.more
--> ALTER TABLE table answers.item
--> ddl_command_start CREATE VIEW
--> ddl_command_start DROP VIEW
--> gone: view answers.items
--> ddl_command_start DROP TABLE
--> gone: table answers.item

truncate log;
--> TRUNCATE TABLE

alter event trigger start_of_all disable;
--> ALTER EVENT TRIGGER

alter event trigger drops rename to dropped;
--> ALTER EVENT TRIGGER

select evtname, evtevent, evtenabled, evttags, evtfoid::regproc from pg_event_trigger order by 1;
--> dropped|sql_drop|O|-|gone
--> end_of_tables|ddl_command_end|O|{"CREATE TABLE","ALTER TABLE"}|commands
--> start_of_all|ddl_command_start|D|-|told

create function forbids() returns event_trigger language plpgsql as $$
begin
  raise exception 'no % here', tg_tag;
end $$;
--> CREATE FUNCTION

create event trigger forbid on ddl_command_start when tag in ('CREATE SCHEMA') execute function forbids();
--> CREATE EVENT TRIGGER

create schema other;
--! P0001 no CREATE SCHEMA here

drop function forbids();
--! 2BP01 cannot drop function forbids() because other objects depend on it
--. DETAIL: event trigger forbid depends on function forbids()
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop event trigger forbid;
--> DROP EVENT TRIGGER

select * from pg_event_trigger_ddl_commands();
--! 39P03 pg_event_trigger_ddl_commands() can only be called in an event trigger function

drop event trigger nobody;
--! 42704 event trigger "nobody" does not exist

drop event trigger if exists nobody, start_of_all, end_of_tables, dropped;
--> DROP EVENT TRIGGER
--. NOTICE: event trigger "nobody" does not exist, skipping

select count(*) from pg_event_trigger;
--> 0

create function with_args(a int) returns event_trigger language plpgsql as $$ begin end $$;
--! 42P13 event trigger functions cannot have declared arguments

create function in_sql() returns event_trigger language sql as 'select 1';
--! 42P13 SQL functions cannot return type event_trigger
