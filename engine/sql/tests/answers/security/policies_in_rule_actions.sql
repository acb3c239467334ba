-- The subqueries of policies and barrier views apply to the actions of rules.
create role steward;
--> CREATE ROLE

create schema estate authorization steward;
--> CREATE SCHEMA

create table estate.allowed (id int);
--> CREATE TABLE

insert into estate.allowed values (1);
--> INSERT 0 1

create table estate.gates (id int, is_open bool);
--> CREATE TABLE

insert into estate.gates values (1, false), (2, false);
--> INSERT 0 2

alter table estate.gates enable row level security;
--> ALTER TABLE

create policy listed on estate.gates using (id in (select id from estate.allowed));
--> CREATE POLICY

create view estate.listed_gates with (security_barrier) as select * from estate.gates where exists (select from estate.allowed a where a.id = gates.id);
--> CREATE VIEW

grant all on all tables in schema estate to steward;
--> GRANT

set role steward;
--> SET

create table estate.requests (id int);
--> CREATE TABLE

create table estate.log (id int);
--> CREATE TABLE

create rule opens as on insert to estate.requests do also update estate.gates set is_open = true where id = new.id;
--> CREATE RULE

insert into estate.requests values (1), (2);
--> INSERT 0 2

reset role;
--> RESET

create rule logs as on update to estate.listed_gates do also insert into estate.log values (old.id);
--> CREATE RULE

set role steward;
--> SET

update estate.listed_gates set is_open = is_open;
--> UPDATE 1

reset role;
--> RESET

select * from estate.gates order by id;
--> 1|t
--> 2|f

select * from estate.log;
--> 1
