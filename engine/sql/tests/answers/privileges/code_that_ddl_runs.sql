-- A rewrite evaluates only the CHECK constraints of the columns that it changes.
create function noted(what text) returns bool language plpgsql as $$ begin raise notice '%', what; return true; end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table t (i int check (noted('i') and i > 0), w int check (w < 2));
--> CREATE TABLE

insert into t values (1, 1);
--> INSERT 0 1
--. NOTICE: i

alter table t alter w type bigint;
--> ALTER TABLE

alter table t add z serial;
--> ALTER TABLE

alter table t alter w type int using w + 1;
--! 23514 check constraint "t_w_check" of relation "t" is violated by some row

-- An exclusion constraint cannot use an operator that it could not evaluate.
create function equal(a int, b int) returns bool language plpgsql as 'begin return a = b; end';
--> CREATE FUNCTION

create operator public.=== (leftarg = int, rightarg = int, function = equal, commutator = ===);
--> CREATE OPERATOR

do $$ begin create table e (i int, exclude (i with ===)); exception when wrong_object_type then raise notice 'refused'; end $$;
--> DO
--. NOTICE: refused

drop operator public.=== (int, int);
--> DROP OPERATOR

-- An ordinary role cannot call a function through an exclusion constraint, because writes do not check EXECUTE there.
create function hidden(a int, b int) returns bool immutable return a = b;
--> CREATE FUNCTION

create operator public.=== (leftarg = int, rightarg = int, function = hidden, commutator = ===);
--> CREATE OPERATOR

revoke execute on function hidden from public;
--> REVOKE

create role excluding_role;
--> CREATE ROLE

grant all on schema answers to excluding_role;
--> GRANT

set role excluding_role;
--> SET

do $$ begin create table e (i int, exclude (i with ===)); exception when wrong_object_type then raise notice 'refused'; end $$;
--> DO
--. NOTICE: refused

create table e (i int, exclude (i with =));
--> CREATE TABLE

reset role;
--> RESET

drop operator public.=== (int, int);
--> DROP OPERATOR

drop owned by excluding_role;
--> DROP OWNED

drop role excluding_role;
--> DROP ROLE

-- An action that changes nothing still needs its table.
alter table missing set tablespace pg_default;
--! 42P01 relation "missing" does not exist

alter table missing set without oids;
--! 42P01 relation "missing" does not exist

alter table missing set access method heap;
--! 42P01 relation "missing" does not exist

-- Only a superuser may store an application's own setting in a routine.
create role setting_role;
--> CREATE ROLE

grant all on schema answers to setting_role;
--> GRANT

set role setting_role;
--> SET

create function tenant() returns text set app.tenant = '2' return current_setting('app.tenant');
--! 42501 permission denied to set parameter "app.tenant"

create function tenant() returns text set work_mem = '2MB' return current_setting('app.tenant');
--> CREATE FUNCTION

alter function tenant set app.tenant = '2';
--! 42501 permission denied to set parameter "app.tenant"

alter function tenant reset app.tenant;
--! 42501 permission denied to set parameter "app.tenant"

alter function tenant reset all;
--> ALTER FUNCTION

reset role;
--> RESET

drop owned by setting_role;
--> DROP OWNED

drop role setting_role;
--> DROP ROLE
