-- Not run in mode partitioned: CLUSTER of a partitioned table is not supported.
create role readers;
--> CREATE ROLE

create role anna;
--> CREATE ROLE

create role bert noinherit;
--> CREATE ROLE

-- Also run with partitions.
create table notes (id int primary key);
--> CREATE TABLE

create materialized view totals as select count(*) from notes;
--> SELECT 1

grant usage on schema answers to public;
--> GRANT

grant select on notes to readers;
--> GRANT

grant readers to anna with inherit false;
--> GRANT ROLE

grant readers to bert with inherit true, set false, admin option;
--> GRANT ROLE

set sextant.postgres_version = 17;
--> SET

select member::regrole, admin_option, inherit_option, set_option from pg_auth_members m where roleid = 'readers'::regrole order by member::regrole::text;
--> anna|f|f|t
--> bert|t|t|f

reset sextant.postgres_version;
--> RESET

select r, has_table_privilege(r, 'notes', 'select'), pg_has_role(r, 'readers', 'member'), pg_has_role(r, 'readers', 'set') from unnest('{anna,bert}'::name[]) r;
--> anna|f|t|t
--> bert|t|t|f

set session authorization bert;
--> SET

set role readers;
--! 42501 permission denied to set role "readers"

reset session authorization;
--> RESET

revoke inherit option for readers from bert;
--> REVOKE ROLE

select has_table_privilege('bert', 'notes', 'select'), has_table_privilege('anna', 'notes', 'maintain'), has_table_privilege('notes', 'maintain');
--> f|f|t

grant maintain on notes, totals to anna;
--> GRANT

set role anna;
--> SET

analyze notes;
--> ANALYZE

reindex table notes;
--> REINDEX

reindex index notes_pkey;
--> REINDEX

cluster notes using notes_pkey;
--> CLUSTER

refresh materialized view totals;
--> REFRESH MATERIALIZED VIEW

select * from notes;
--! 42501 permission denied for table notes

reset role;
--> RESET

select privilege_type from pg_class, aclexplode(relacl) where oid = 'notes'::regclass and grantee = 'anna'::regrole;
--> MAINTAIN

revoke all on notes from anna;
--> REVOKE

select has_table_privilege('anna', 'notes', 'maintain');
--> f

set client_min_messages = warning;
--> SET

-- Also run with partitions.
create table boxes (side int, area int generated always as (side * side) virtual, edge int generated always as (4 * side));
--> CREATE TABLE

insert into boxes values (3);
--> INSERT 0 1

update boxes set side = side + 1 returning *;
--> 4|16|16
