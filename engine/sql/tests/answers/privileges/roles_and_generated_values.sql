-- Also run with partitions.
create table u (id int, s text, g int generated always as (id * 2 + length(s)) stored);
--> CREATE TABLE

-- Also run with partitions.
create table log (n int, who text);
--> CREATE TABLE

create rule ri as on insert to u do also insert into log values (new.g, 'insert');
--> CREATE RULE

create rule ru as on update to u do also insert into log values (old.g, 'old'), (new.g, 'new');
--> CREATE RULE

alter table u rename s to label;
--> ALTER TABLE

insert into u values (1, 'abc');
--> INSERT 0 1

update u set id = id + 4;
--> UPDATE 1

select * from log order by 2;
--> 5|insert
--> 13|new
--> 5|old

create type address as (city text, zip text);
--> CREATE TYPE

-- Also run with partitions.
create table t (id int, a address);
--> CREATE TABLE

create function f() returns int language sql begin atomic insert into t (id, a.city) values (1, 'Paris') returning id; end;
--> CREATE FUNCTION

alter table t rename a to addr;
--> ALTER TABLE

alter type address rename attribute city to town;
--> ALTER TYPE

select pg_get_functiondef('f'::regproc) like '%(id, addr.town)%';
--> t

create role cascade_caller;
--> CREATE ROLE

create role cascade_owner;
--> CREATE ROLE

create schema cascade_caller;
--> CREATE SCHEMA

-- Also run with partitions.
create table parent (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table child (id int references parent on delete cascade);
--> CREATE TABLE

grant all on parent, child, log to public;
--> GRANT

alter table child owner to cascade_owner;
--> ALTER TABLE

insert into parent values (1);
--> INSERT 0 1

insert into child values (1);
--> INSERT 0 1

create function note() returns trigger language plpgsql as $$ begin insert into public.log values (0, tg_when || ' ' || current_user); return old; end $$;
--> CREATE FUNCTION

create trigger a after delete on child for each row execute function note();
--> CREATE TRIGGER

create trigger b before delete on child for each row execute function note();
--> CREATE TRIGGER

set role cascade_caller;
--> SET

select current_schema, current_schemas(false);
--> public|{public}

delete from parent;
--! 42P01 relation "parent" does not exist

reset role;
--> RESET

select who from log where n = 0 order by 1;

drop owned by cascade_owner;
--> DROP OWNED

drop role cascade_owner, cascade_caller;
--> DROP ROLE
