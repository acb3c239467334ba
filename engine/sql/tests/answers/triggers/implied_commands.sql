-- Event triggers list the commands that a table's definition implies.
-- Also run with partitions.
create table parents (id int primary key);
--> CREATE TABLE

create function lists() returns event_trigger language plpgsql as
    $$ begin raise notice '%',
    (select string_agg(command_tag || ' ' || object_identity, ', ') from pg_event_trigger_ddl_commands()); end $$;
--> CREATE FUNCTION

create event trigger lists on ddl_command_end execute function lists();
--> CREATE EVENT TRIGGER

-- Also run with partitions.
create table children (a serial primary key, b int generated always as identity, c int references parents);
--> CREATE TABLE
--. NOTICE: CREATE SEQUENCE answers.children_a_seq, CREATE SEQUENCE answers.children_b_seq, CREATE TABLE answers.children, CREATE INDEX answers.children_pkey, ALTER TABLE answers.children, ALTER SEQUENCE answers.children_a_seq, ALTER SEQUENCE answers.children_b_seq

alter table parents add d serial;
--> ALTER TABLE
--. NOTICE: CREATE SEQUENCE answers.parents_d_seq, ALTER TABLE answers.parents, ALTER SEQUENCE answers.parents_d_seq

create sequence own owned by parents.id;
--> CREATE SEQUENCE
--. NOTICE: CREATE SEQUENCE answers.own

drop event trigger lists;
--> DROP EVENT TRIGGER
