-- In a foreign key action, the WHEN of an AFTER STATEMENT trigger runs as the table's owner, and its function as the caller.
create role cascade_owner;
--> CREATE ROLE

grant usage on schema answers to cascade_owner;
--> GRANT

-- Also run with partitions.
create table p (i int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c (i int references p on delete cascade);
--> CREATE TABLE

alter table c owner to cascade_owner;
--> ALTER TABLE

insert into p values (1);
--> INSERT 0 1

insert into c values (1);
--> INSERT 0 1

create function w() returns bool language plpgsql as $$begin raise notice 'when: %', current_user = 'cascade_owner'; return true; end$$;
--> CREATE FUNCTION

create function b() returns trigger language plpgsql as $$begin raise notice 'body: %', current_user = 'cascade_owner'; return null; end$$;
--> CREATE FUNCTION

create trigger t after delete on c for each statement when (w()) execute function b();
--> CREATE TRIGGER

delete from p;
--> DELETE 1
--. NOTICE: when: t
--. NOTICE: body: f

drop owned by cascade_owner;
--> DROP OWNED

drop role cascade_owner;
--> DROP ROLE
