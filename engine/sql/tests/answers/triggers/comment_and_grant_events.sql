-- Event triggers list the object of a COMMENT, and the type of object whose privileges change.
-- Also run with partitions.
create table items (id int constraint positive check (id > 0));
--> CREATE TABLE

create view shown as select id from items;
--> CREATE VIEW

create policy own on items using (true);
--> CREATE POLICY

create domain amount as int;
--> CREATE DOMAIN

create function lists() returns event_trigger language plpgsql as $$
begin
    raise notice '%', (select array_agg((classid, objid > 0, objsubid, command_tag, object_type, schema_name, object_identity))
        from pg_event_trigger_ddl_commands());
end $$;
--> CREATE FUNCTION

create event trigger lists on ddl_command_end execute function lists();
--> CREATE EVENT TRIGGER

comment on table items is 'text';
--> COMMENT
--. NOTICE: {"(1259,t,0,COMMENT,table,answers,answers.items)"}

comment on column items.id is 'text';
--> COMMENT
--. NOTICE: {"(1259,t,1,COMMENT,\"table column\",answers,answers.items.id)"}

comment on column shown.id is 'text';
--> COMMENT
--. NOTICE: {"(1259,t,1,COMMENT,\"view column\",answers,answers.shown.id)"}

comment on constraint positive on items is 'text';
--> COMMENT
--. NOTICE: {"(2606,t,0,COMMENT,\"table constraint\",answers,\"positive on answers.items\")"}

comment on policy own on items is 'text';
--> COMMENT
--. NOTICE: {"(3256,t,0,COMMENT,policy,,\"own on answers.items\")"}

comment on domain amount is 'text';
--> COMMENT
--. NOTICE: {"(1247,t,0,COMMENT,type,answers,answers.amount)"}

comment on function lists() is 'text';
--> COMMENT
--. NOTICE: {"(1255,t,0,COMMENT,function,answers,\"answers.lists()\")"}

comment on schema answers is 'text';
--> COMMENT
--. NOTICE: {"(2615,t,0,COMMENT,schema,,answers)"}

comment on view shown is null;
--> COMMENT
--. NOTICE: {"(1259,t,0,COMMENT,view,answers,answers.shown)"}

grant select on items, shown to public;
--> GRANT
--. NOTICE: {"(,,,GRANT,TABLE,,)"}

revoke execute on all functions in schema answers from public;
--> REVOKE
--. NOTICE: {"(,,,REVOKE,FUNCTION,,)"}

alter default privileges in schema answers revoke select on tables from public;
--> ALTER DEFAULT PRIVILEGES
--. NOTICE: {"(,,,\"ALTER DEFAULT PRIVILEGES\",TABLES,,)"}

-- No event trigger fires for an object that all databases share.
comment on role postgres is null;
--> COMMENT

drop event trigger lists;
--> DROP EVENT TRIGGER
