create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

grant usage, create on schema answers to rights_anna, rights_bert;
--> GRANT

-- Also run with partitions.
create table secret (a int, b int);
--> CREATE TABLE

insert into secret values (1, 2);
--> INSERT 0 1

create view shown as select a from secret;
--> CREATE VIEW

create view invoking with (security_invoker = true) as select a from secret;
--> CREATE VIEW

grant select on shown, invoking to rights_bert;
--> GRANT

set role rights_bert;
--> SET

select * from shown;
--> 1

select * from invoking;
--! 42501 permission denied for table secret

select * from secret;
--! 42501 permission denied for table secret

reset role;
--> RESET

-- The owner of a view must be able to read what it shows.
set role rights_anna;
--> SET

create view peeking as select a from secret;
--> CREATE VIEW

select * from peeking;
--! 42501 permission denied for table secret

reset role;
--> RESET

select * from peeking;
--! 42501 permission denied for table secret

grant select (a) on secret to rights_anna;
--> GRANT

select * from peeking;
--> 1

grant select on peeking to rights_bert;
--> GRANT

set role rights_bert;
--> SET

select * from peeking;
--> 1

insert into peeking values (7);
--! 42501 permission denied for view peeking

reset role;
--> RESET

-- Changes through a view.
grant insert on peeking to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into peeking values (7);
--! 42501 permission denied for table secret

reset role;
--> RESET

grant insert (a) on secret to rights_anna;
--> GRANT

set role rights_bert;
--> SET

insert into peeking values (7);
--> INSERT 0 1

update peeking set a = 8 where a = 7;
--! 42501 permission denied for view peeking

reset role;
--> RESET

grant update on peeking to rights_bert;
--> GRANT

set role rights_bert;
--> SET

update peeking set a = 8 where a = 7;
--! 42501 permission denied for table secret

reset role;
--> RESET

grant update (a) on secret to rights_anna;
--> GRANT

set role rights_bert;
--> SET

update peeking set a = 8 where a = 7;
--> UPDATE 1

delete from peeking;
--! 42501 permission denied for view peeking

reset role;
--> RESET

select * from secret order by a;
--> 1|2
--> 8|-

-- Functions.
create function twice(int) returns int language sql as 'select $1 * 2';
--> CREATE FUNCTION

create function hidden() returns bigint language sql as 'select count(*) from secret';
--> CREATE FUNCTION

create function opened() returns bigint language sql security definer as 'select count(*) from secret';
--> CREATE FUNCTION

create function who() returns text language plpgsql security definer as 'begin return current_user; end';
--> CREATE FUNCTION

alter function who() owner to rights_anna;
--> ALTER FUNCTION

select who(), current_user = session_user;
--> rights_anna|t

set role rights_bert;
--> SET

select twice(4);
--> 8

select hidden();
--! 42501 permission denied for table secret

select opened();
--> 2

select who();
--> rights_anna

reset role;
--> RESET

revoke execute on function twice(int) from public;
--> REVOKE

select proacl from pg_proc where oid = 'twice(int)'::regprocedure;
--> {postgres=X/postgres}

set role rights_bert;
--> SET

select twice(4);
--! 42501 permission denied for function twice

select * from twice(4);
--! 42501 permission denied for function twice

select 1 where twice(1) = 2;
--! 42501 permission denied for function twice

reset role;
--> RESET

grant execute on function twice(int) to rights_bert;
--> GRANT

set role rights_bert;
--> SET

select twice(4);
--> 8

reset role;
--> RESET

-- A view calls with the rights of who reads it.
create view calling as select twice(a) from secret;
--> CREATE VIEW

grant select on calling to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select * from calling;
--! 42501 permission denied for function twice

reset role;
--> RESET

create procedure act() language sql as 'insert into secret values (100, 100)';
--> CREATE PROCEDURE

revoke all on procedure act() from public;
--> REVOKE

set role rights_bert;
--> SET

call act();
--! 42501 permission denied for procedure act

reset role;
--> RESET

grant execute on all procedures in schema answers to rights_bert;
--> GRANT

set role rights_bert;
--> SET

call act();
--! 42501 permission denied for table secret

reset role;
--> RESET

grant execute on function nothing() to rights_bert;
--! 42883 function nothing() does not exist

grant execute on procedure twice(int) to rights_bert;
--! 42809 twice(integer) is not a procedure

grant select on function twice(int) to rights_bert;
--! 0LP01 invalid privilege type SELECT for function

-- A prepared statement is asked again.
create function reading() returns bigint language plpgsql as 'begin return (select count(*) from secret); end';
--> CREATE FUNCTION

select reading() > 0;
--> t

set role rights_bert;
--> SET

select reading() > 0;
--! 42501 permission denied for table secret

reset role;
--> RESET

grant select on secret to rights_bert;
--> GRANT

set role rights_bert;
--> SET

select reading() > 0;
--> t

reset role;
--> RESET

revoke select on secret from rights_bert;
--> REVOKE

set role rights_bert;
--> SET

select reading() > 0;
--! 42501 permission denied for table secret

reset role;
--> RESET

-- Materialized views.
set role rights_anna;
--> SET

create materialized view kept as select a from secret;
--> SELECT 2

create materialized view kept as select b from secret;
--! 42P07 relation "kept" already exists

reset role;
--> RESET

set role rights_bert;
--> SET

select * from kept;
--! 42501 permission denied for materialized view kept

refresh materialized view kept;
--! 42501 must be owner of materialized view kept

reset role;
--> RESET

drop owned by rights_anna, rights_bert cascade;
--> DROP OWNED

drop view shown, invoking, calling;
--> DROP VIEW

drop function twice(int), hidden(), opened(), reading();
--> DROP FUNCTION

drop procedure act();
--> DROP PROCEDURE

drop table secret;
--> DROP TABLE

drop role rights_anna, rights_bert;
--> DROP ROLE
