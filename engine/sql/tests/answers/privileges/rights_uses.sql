create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

grant usage, create on schema answers to rights_anna, rights_bert;
--> GRANT

-- Also run with partitions.
create table t (id int primary key, a int, b int);
--> CREATE TABLE

-- Also run with partitions.
create table u (id int primary key, a int, c int);
--> CREATE TABLE

insert into t values (1, 10, 100), (2, 20, 200);
--> INSERT 0 2

insert into u values (1, 11, 101), (3, 31, 301);
--> INSERT 0 2

grant select (id, a) on t to rights_anna;
--> GRANT

grant select (id) on u to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select t.a from t join u using (id);
--> 10

select t.a from t join u on t.id = u.id;
--> 10

select u.a from t join u using (id);
--! 42501 permission denied for table u

select * from t natural join u;
--! 42501 permission denied for table t

select a from t where id in (select id from u);
--> 10

select a from t where id in (select c from u);
--! 42501 permission denied for table u

select a from t where exists (select from u where u.id = t.id and u.c > 0);
--! 42501 permission denied for table u

with x as (select id, a from t) select a from x order by a;
--> 10
--> 20

with x as (select id, b from t) select id from x;
--! 42501 permission denied for table t

select (select c from u limit 1);
--! 42501 permission denied for table u

select count(b) from t;
--! 42501 permission denied for table t

select a from t order by b;
--! 42501 permission denied for table t

select a from t group by a, b;
--! 42501 permission denied for table t

select sum(a) over (order by b) from t;
--! 42501 permission denied for table t

select s.a from (select * from t) s;
--! 42501 permission denied for table t

select x.id from lateral (select id from t) x order by 1;
--> 1
--> 2

table t;
--! 42501 permission denied for table t

select id from t union select id from u order by 1;
--> 1
--> 2
--> 3

select id from t union select c from u;
--! 42501 permission denied for table u

values ((select b from t limit 1));
--! 42501 permission denied for table t

reset role;
--> RESET

-- Changes that look at others.
grant update (a), delete, insert on t to rights_anna;
--> GRANT

set role rights_anna;
--> SET

update t set a = u.id from u where u.id = t.id;
--> UPDATE 1

update t set a = u.c from u where u.id = t.id;
--! 42501 permission denied for table u

update t set (a) = (select c from u where u.id = t.id);
--! 42501 permission denied for table u

delete from t using u where u.id = t.id and u.c = 7;
--! 42501 permission denied for table u

delete from t using u where u.id = t.id and u.id = 7;
--> DELETE 0

delete from t where b = 7;
--! 42501 permission denied for table t

insert into t (id, a) select id + 10, id from u;
--> INSERT 0 2

insert into t (id, a) select id + 20, c from u;
--! 42501 permission denied for table u

with gone as (delete from t where id > 10 returning id) select count(*) from gone;
--> 2

with gone as (delete from t where id > 10 returning b) select count(*) from gone;
--! 42501 permission denied for table t

with made as (insert into u (id) values (9) returning id) select * from made;
--! 42501 permission denied for table u

explain (costs off) select b from t;
--! 42501 permission denied for table t

explain (costs off) select b from t where b = 1;
--! 42501 permission denied for table t

reset role;
--> RESET

select * from t order by id;
--> 1|1|100
--> 2|20|200

-- Views over views.
create view v as select id, b from t;
--> CREATE VIEW

create view w as select b, id from v;
--> CREATE VIEW

grant select on v to rights_anna;
--> GRANT

grant select (id) on w to rights_bert;
--> GRANT

set role rights_bert;
--> SET

select id from w order by id;
--> 1
--> 2

select b from w;
--! 42501 permission denied for view w

select * from w;
--! 42501 permission denied for view w

select id from v;
--! 42501 permission denied for view v

reset role;
--> RESET

alter view w owner to rights_anna;
--> ALTER VIEW

set role rights_bert;
--> SET

select id from w order by id;
--> 1
--> 2

reset role;
--> RESET

revoke select on v from rights_anna;
--> REVOKE

set role rights_bert;
--> SET

select id from w order by id;
--! 42501 permission denied for view v

reset role;
--> RESET

grant select, update (id, b) on v to rights_anna;
--> GRANT

grant update (b), select on w to rights_bert;
--> GRANT

set role rights_bert;
--> SET

update w set b = 5 where id = 1;
--> UPDATE 1

update w set id = 5 where id = 1;
--! 42501 permission denied for view w

reset role;
--> RESET

revoke update (b) on v from rights_anna;
--> REVOKE

set role rights_bert;
--> SET

update w set b = 5 where id = 1;
--! 42501 permission denied for view v

reset role;
--> RESET

-- Partitions are read with their table's rights.
create table p (a int, b int) partition by list (a);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p for values in (2);
--> CREATE TABLE

grant select, insert on p to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into p values (1, 1), (2, 2);
--> INSERT 0 2

select * from p order by a;
--> 1|1
--> 2|2

select * from p1;
--! 42501 permission denied for table p1

insert into p1 values (1, 1);
--! 42501 permission denied for table p1

create table p3 partition of p for values in (3);
--! 42501 must be owner of table p

alter table p detach partition p1;
--! 42501 must be owner of table p

reset role;
--> RESET

-- What tables call is called by who changes them.
create function checked(int) returns bool language plpgsql as 'begin return $1 < 100; end';
--> CREATE FUNCTION

create function given() returns int language plpgsql as 'begin return 7; end';
--> CREATE FUNCTION

-- Also run with partitions.
create table ruled (a int check (checked(a)), b int default given());
--> CREATE TABLE

grant insert on ruled to rights_bert;
--> GRANT

revoke execute on function checked(int), given() from public;
--> REVOKE

set role rights_bert;
--> SET

insert into ruled (b) values (1);
--! 42501 permission denied for function checked

reset role;
--> RESET

grant execute on function checked(int) to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into ruled (a, b) values (1, 1);
--> INSERT 0 1

insert into ruled (a) values (1);
--! 42501 permission denied for function given

reset role;
--> RESET

-- Trigger functions are anybody's, and may have their owner's rights.
-- Also run with partitions.
create table log (a int);
--> CREATE TABLE

create function logging() returns trigger language plpgsql as 'begin insert into log values (new.a); return new; end';
--> CREATE FUNCTION

create trigger logging after insert on u for each row execute function logging();
--> CREATE TRIGGER

revoke execute on function logging() from public;
--> REVOKE

grant insert on u to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into u values (50, 1, 1);
--! 42501 permission denied for table log

reset role;
--> RESET

alter function logging() security definer;
--> ALTER FUNCTION

set role rights_bert;
--> SET

insert into u values (50, 1, 1);
--> INSERT 0 1

reset role;
--> RESET

select * from log;
--> 1

-- The system's own.
set role rights_bert;
--> SET

select count(*) from pg_authid;
--! 42501 permission denied for table pg_authid

select count(*) from pg_shadow;
--! 42501 permission denied for view pg_shadow

select count(*) > 0 from pg_roles;
--> t

select count(*) > 0 from pg_class;
--> t

delete from pg_class;
--! 42501 permission denied for table pg_class

select table_name from information_schema.tables where table_schema = 'answers' order by 1;
--> p
--> ruled
--> u
--> w

select table_name, column_name from information_schema.columns where table_schema = 'answers' and table_name = 't' order by 2;

create table pg_catalog.x (a int);
--! 42501 permission denied for schema pg_catalog

alter table pg_class add a int;
--! 42501 must be owner of table pg_class

reset role;
--> RESET

set role rights_anna;
--> SET

select table_name, column_name from information_schema.columns where table_schema = 'answers' and table_name = 'u' order by 2;
--> u|id

-- Who makes it owns it, also in a routine.
create function making() returns void language plpgsql as 'begin create table made_by (a int); end';
--> CREATE FUNCTION

reset role;
--> RESET

alter function making() security definer;
--> ALTER FUNCTION

set role rights_bert;
--> SET

select making();

reset role;
--> RESET

select relowner::regrole from pg_class where relname = 'made_by';
--> rights_anna

create function asking() returns text language plpgsql security definer as 'begin return current_user || has_table_privilege(''t'', ''select''); end';
--> CREATE FUNCTION

alter function asking() owner to rights_bert;
--> ALTER FUNCTION

select asking();
--> rights_bertfalse

-- whoever borrows rights does not become somebody else by them
create function becoming() returns void language plpgsql security definer as 'begin set role none; end';
--> CREATE FUNCTION

select becoming();
--! 42501 cannot set parameter "role" within security-definer function

drop function becoming();
--> DROP FUNCTION

drop owned by rights_anna, rights_bert cascade;
--> DROP OWNED

drop role rights_anna, rights_bert;
--> DROP ROLE

drop table t, u, p, ruled, log cascade;
--> DROP TABLE
--. NOTICE: drop cascades to view v

drop function checked(int), given(), logging();
--> DROP FUNCTION
