-- After a role is renamed, "$user" means the schema of its new name.
create role maple;
--> CREATE ROLE

create schema maple authorization maple;
--> CREATE SCHEMA

create schema birch authorization maple;
--> CREATE SCHEMA

create table maple.tree as select 'maple' as kind;
--> SELECT 1

create table birch.tree as select 'birch' as kind;
--> SELECT 1

grant select on maple.tree, birch.tree to maple;
--> GRANT

set search_path = "$user";
--> SET

set role maple; prepare kind as select kind from tree; execute kind; reset role;
--> SET
--> PREPARE
--> maple
--> RESET

alter role maple rename to birch;
--> ALTER ROLE

set role birch; select kind from tree; execute kind; reset role;
--> SET
--> birch
--> birch
--> RESET

reset search_path;
--> RESET
