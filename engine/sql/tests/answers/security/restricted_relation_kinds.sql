-- Not run in mode migrated: the format of release 0.2.0 has no foreign tables.
-- With this setting, which pg_dump uses, a statement runs no view's query and reaches no foreign server.
-- Also run with partitions.
create table plain (n int);
--> CREATE TABLE

create view seen as select n from plain;
--> CREATE VIEW

create extension postgres_fdw;
--> CREATE EXTENSION

create server nowhere foreign data wrapper postgres_fdw options (host '127.0.0.1', port '1');
--> CREATE SERVER

create foreign table far (n int) server nowhere;
--> CREATE FOREIGN TABLE

create function through() returns bigint language plpgsql as 'begin return (select count(*) from seen); end';
--> CREATE FUNCTION

prepare early as select * from seen;
--> PREPARE

execute early;

select through();
--> 0

set restrict_nonsystem_relation_kind = 'view, foreign-table';
--> SET

select * from seen;
--! 55000 access to non-system view "seen" is restricted

execute early;

select through();
--> 0

insert into seen values (1);
--! 55000 access to non-system view "seen" is restricted

update seen set n = 1;
--! 55000 access to non-system view "seen" is restricted

delete from seen;
--! 55000 access to non-system view "seen" is restricted

copy (select * from seen) to stdout;
--! 55000 access to non-system view "seen" is restricted

select * from far;
--! 55000 access to non-system foreign table is restricted

insert into far values (1);
--! 55000 access to non-system foreign table is restricted

truncate far;
--! 55000 access to non-system foreign table is restricted

select count(*) from pg_tables where tablename = 'plain';
--> 1

set restrict_nonsystem_relation_kind = 'table';
--! 22023 invalid value for parameter "restrict_nonsystem_relation_kind": "table"
--. DETAIL: Unrecognized key word: "table".

set restrict_nonsystem_relation_kind = 'view, tables';
--! 22023 invalid value for parameter "restrict_nonsystem_relation_kind": "view, tables"
--. DETAIL: Unrecognized key word: "tables".

reset restrict_nonsystem_relation_kind;
--> RESET
