-- DROP OWNED leaves a role in the policies of another owner's table, and REASSIGN OWNED needs CREATEDB for a database.
create role intern;
--> CREATE ROLE

create role mentor;
--> CREATE ROLE

grant usage on schema answers to intern;
--> GRANT

-- Also run with partitions.
create table reports (level int);
--> CREATE TABLE

insert into reports values (1), (2);
--> INSERT 0 2

alter table reports enable row level security;
--> ALTER TABLE

create policy everyone on reports using (true);
--> CREATE POLICY

create policy only_low on reports as restrictive to intern using (level = 1);
--> CREATE POLICY

grant select on reports to public;
--> GRANT

grant usage on schema answers to public;
--> GRANT

revoke usage on schema answers from intern;
--> REVOKE

set role intern;
--> SET

drop owned by intern;
--> DROP OWNED
--. WARNING: role "intern" could not be removed from policy "only_low" for table "reports"

select * from reports;
--> 1

reset role;
--> RESET

create database sandbox owner intern;
--> CREATE DATABASE

grant mentor to intern;
--> GRANT ROLE

set role intern;
--> SET

reassign owned by intern to mentor;
--! 42501 permission denied to change owner of database

reset role;
--> RESET

alter role intern createdb;
--> ALTER ROLE

set role intern;
--> SET

reassign owned by intern to mentor;
--> REASSIGN OWNED

reset role;
--> RESET

select datdba::regrole from pg_database where datname = 'sandbox';
--> mentor

drop database sandbox;
--> DROP DATABASE
