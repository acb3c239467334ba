-- Frameworks update a few columns of the catalogs instead of running DDL.
create table owner (id int primary key);
--> CREATE TABLE

create table pet (id int, owner int constraint kept_by references owner, legs int constraint has_legs check (legs > 0));
--> CREATE TABLE

set session_replication_role = replica;
--> SET

insert into pet values (1, 7, 4);
--> INSERT 0 1

reset session_replication_role;
--> RESET

update pg_catalog.pg_constraint set convalidated = false where conname = 'kept_by' and connamespace::regnamespace = 'answers'::regnamespace;
--> UPDATE 1

select conname, pg_get_constraintdef(oid) from pg_constraint where conname in ('kept_by', 'has_legs') order by 1;
--> has_legs|CHECK ((legs > 0))
--> kept_by|FOREIGN KEY (owner) REFERENCES owner(id) NOT VALID

alter table pet validate constraint kept_by;
--! 23503 insert or update on table "pet" violates foreign key constraint "kept_by"
--. DETAIL: Key (owner)=(7) is not present in table "owner".

insert into owner values (7);
--> INSERT 0 1

update pg_constraint k set convalidated = 'true' from pg_class c where c.oid = k.conrelid and c.relname = 'pet';
--> UPDATE 2

begin;
--> BEGIN

update pg_constraint set convalidated = not convalidated where conname = 'has_legs';
--> UPDATE 1

select convalidated from pg_constraint where conname = 'has_legs';
--> f

rollback;
--> ROLLBACK

do $$ declare wanted name := 'has_legs'; n int; begin update pg_constraint set convalidated = false where conname = wanted; get diagnostics n = row_count; raise notice '% %', found, n; execute 'update pg_constraint set convalidated = false where conname = ''kept_by''; alter table pet validate constraint kept_by'; end $$;
--> DO
--. NOTICE: t 1

prepare mark (bool, name) as update pg_constraint set convalidated = $1 where conname = $2;
--> PREPARE

execute mark (true, 'has_legs');
--> UPDATE 1

execute mark (true, 'absent');
--> UPDATE 0

select conname, convalidated from pg_constraint where conname in ('kept_by', 'has_legs') order by 1;
--> has_legs|t
--> kept_by|t

create type coat as enum ('short', 'curly');
--> CREATE TYPE

update pg_enum set enumlabel = 'wavy' where enumtypid = 'coat'::regtype and enumlabel = 'curly';
--> UPDATE 1

select enum_range(null::coat);
--> {short,wavy}

update pg_database set datconnlimit = 50 where datname = current_database();
--> UPDATE 1

select datconnlimit from pg_database where datname = current_database();
--> 50

update pg_database set datconnlimit = -1 where datname = current_database();
--> UPDATE 1

create role catalog_visitor;
--> CREATE ROLE

set role catalog_visitor;
--> SET

update pg_constraint set convalidated = false;
--! 42501 permission denied for table pg_constraint

execute mark (false, 'has_legs');
--! 42501 permission denied for table pg_constraint

delete from pg_depend;
--! 42501 permission denied for table pg_depend

reset role;
--> RESET

drop role catalog_visitor;
--> DROP ROLE
