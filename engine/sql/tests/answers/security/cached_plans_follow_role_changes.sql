-- A prepared statement sees each change of the memberships and attributes that decide which policies apply.
create role clerk;
--> CREATE ROLE

create role auditors;
--> CREATE ROLE

create role keeper;
--> CREATE ROLE

grant usage on schema answers to clerk;
--> GRANT

-- Also run with partitions.
create table files (id int);
--> CREATE TABLE

insert into files values (1), (2), (4), (8);
--> INSERT 0 4

alter table files owner to keeper;
--> ALTER TABLE

alter table files enable row level security;
--> ALTER TABLE

create policy first_file on files using (id = 1);
--> CREATE POLICY

create policy audited on files to auditors using (id = 2);
--> CREATE POLICY

create policy of_database_owner on files to pg_database_owner using (id = 4);
--> CREATE POLICY

grant select on files to clerk;
--> GRANT

create function total() returns bigint language plpgsql as 'begin return (select sum(id) from files); end';
--> CREATE FUNCTION

prepare seen as select sum(id), total() from files;
--> PREPARE

grant auditors to clerk;
--> GRANT ROLE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

revoke auditors from clerk;
--> REVOKE ROLE

set role clerk; execute seen; reset role;
--> SET
--> 1|1
--> RESET

grant auditors to clerk;
--> GRANT ROLE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

alter role clerk noinherit;
--> ALTER ROLE

set role clerk; execute seen; reset role;
--> SET
--> 1|1
--> RESET

alter role clerk inherit bypassrls;
--> ALTER ROLE

set role clerk; execute seen; reset role;
--> SET
--> 15|15
--> RESET

alter role clerk nobypassrls;
--> ALTER ROLE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

alter role clerk superuser;
--> ALTER ROLE

set role clerk; execute seen; reset role;
--> SET
--> 15|15
--> RESET

alter role clerk nosuperuser;
--> ALTER ROLE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

grant keeper to clerk;
--> GRANT ROLE

set role clerk; execute seen; reset role;
--> SET
--> 15|15
--> RESET

revoke keeper from clerk;
--> REVOKE ROLE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

alter database postgres owner to clerk;
--> ALTER DATABASE

set role clerk; execute seen; reset role;
--> SET
--> 7|7
--> RESET

alter database postgres owner to postgres;
--> ALTER DATABASE

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET

-- A change that is rolled back leaves no plan behind.
begin; alter role clerk bypassrls; set role clerk; execute seen; rollback;
--> BEGIN
--> ALTER ROLE
--> SET
--> 15|15
--> ROLLBACK

set role clerk; execute seen; reset role;
--> SET
--> 3|3
--> RESET
