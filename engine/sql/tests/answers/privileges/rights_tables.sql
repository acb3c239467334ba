create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

create role rights_clara in role rights_anna;
--> CREATE ROLE

grant usage on schema answers to public;
--> GRANT

-- Also run with partitions.
create table t (a int, b int, c text);
--> CREATE TABLE

insert into t values (1, 2, 'x');
--> INSERT 0 1

-- Also run with partitions.
create table others (a int);
--> CREATE TABLE

set role rights_anna;
--> SET

select * from t;
--! 42501 permission denied for table t

select count(*) from t;
--! 42501 permission denied for table t

insert into t values (1, 1, 'y');
--! 42501 permission denied for table t

update t set a = 2;
--! 42501 permission denied for table t

delete from t;
--! 42501 permission denied for table t

truncate t;
--! 42501 permission denied for table t

alter table t add column d int;
--! 42501 must be owner of table t

drop table t;
--! 42501 must be owner of table t

create table answers.mine (a int);
--! 42501 permission denied for schema answers

comment on table t is 'x';
--! 42501 must be owner of table t

create index on t (a);
--! 42501 must be owner of table t

reset role;
--> RESET

grant select, insert on t to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select * from t;
--> 1|2|x

insert into t values (3, 4, 'z');
--> INSERT 0 1

insert into t values (5, 6, 'z') returning a;
--> 5

update t set a = 2 where b = 4;
--! 42501 permission denied for table t

delete from t where a = 1;
--! 42501 permission denied for table t

select a from t for update;
--! 42501 permission denied for table t

grant select on t to rights_bert;
--> GRANT
--. WARNING: no privileges were granted for "t"

reset role;
--> RESET

-- Members have what their role was given.
set role rights_clara;
--> SET

select count(*) from t;
--> 3

reset role;
--> RESET

revoke insert on t from rights_anna;
--> REVOKE

set role rights_clara;
--> SET

insert into t values (3, 4, 'z');
--! 42501 permission denied for table t

reset role;
--> RESET

-- Columns.
revoke all on t from rights_anna;
--> REVOKE

grant select (a), update (b), insert (a, c) on t to rights_anna;
--> GRANT

set role rights_anna;
--> SET

select a from t order by a;
--> 1
--> 3
--> 5

select a, b from t;
--! 42501 permission denied for table t

select * from t;
--! 42501 permission denied for table t

select count(*) from t;
--> 3

select t from t;
--! 42501 permission denied for table t

select 1 from t where b = 2;
--! 42501 permission denied for table t

update t set b = 7;
--> UPDATE 3

update t set b = a;
--> UPDATE 3

update t set b = b + 1;
--! 42501 permission denied for table t

update t set c = 'x';
--! 42501 permission denied for table t

insert into t (a, c) values (9, 'n');
--> INSERT 0 1

insert into t (a, b) values (9, 1);
--! 42501 permission denied for table t

insert into t values (9);
--> INSERT 0 1

insert into t (a) values (9) returning b;
--! 42501 permission denied for table t

insert into t (a) select a from t limit 1;
--> INSERT 0 1

delete from t where a = 1;
--! 42501 permission denied for table t

reset role;
--> RESET

select attname, attacl from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum;
--> a|{rights_anna=ar/postgres}
--> b|{rights_anna=w/postgres}
--> c|{rights_anna=a/postgres}

-- What is taken on the table is taken on its columns.
revoke select on t from rights_anna;
--> REVOKE

select attname, attacl from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum;
--> a|{rights_anna=a/postgres}
--> b|{rights_anna=w/postgres}
--> c|{rights_anna=a/postgres}

revoke all on t from rights_anna;
--> REVOKE

select relacl from pg_class where oid = 't'::regclass;
--> {postgres=arwdDxt/postgres}

-- Giving on.
grant select on t to rights_anna with grant option;
--> GRANT

set role rights_anna;
--> SET

grant select on t to rights_bert;
--> GRANT

grant select, update on t to rights_bert;
--> GRANT
--. WARNING: not all privileges were granted for "t"

grant update on t to rights_bert;
--> GRANT
--. WARNING: no privileges were granted for "t"

grant select on t to rights_bert with grant option;
--> GRANT

reset role;
--> RESET

select relacl from pg_class where oid = 't'::regclass;
--> {postgres=arwdDxt/postgres,rights_anna=r*/postgres,rights_bert=r*/rights_anna}

set role rights_bert;
--> SET

grant select on t to rights_anna with grant option;
--! 0LP01 grant options cannot be granted back to your own grantor

select count(*) from t;
--> 6

reset role;
--> RESET

revoke select on t from rights_anna;
--! 2BP01 dependent privileges exist
--. HINT: Use CASCADE to revoke them too.

revoke grant option for select on t from rights_anna cascade;
--> REVOKE

select relacl from pg_class where oid = 't'::regclass;
--> {postgres=arwdDxt/postgres,rights_anna=r/postgres}

set role rights_bert;
--> SET

select count(*) from t;
--! 42501 permission denied for table t

reset role;
--> RESET

grant select on t to public with grant option;
--! 0LP01 grant options can only be granted to roles

grant usage on t to rights_anna;
--! 0LP01 invalid privilege type USAGE for table

grant execute on t to rights_anna;
--! 0LP01 invalid privilege type EXECUTE for relation

grant nonsense on t to rights_anna;
--! 42601 unrecognized privilege type "nonsense"

grant select on t to rights_nobody;
--! 42704 role "rights_nobody" does not exist

grant select on nothing to rights_anna;
--! 42P01 relation "nothing" does not exist

grant select (nothing) on t to rights_anna;
--! 42703 column "nothing" of relation "t" does not exist

grant delete (a) on t to rights_anna;
--! 0LP01 invalid privilege type DELETE for column

grant select on t to rights_anna granted by rights_bert;
--! 0A000 grantor must be current user

grant select on t to rights_bert granted by current_user;
--> GRANT

grant all on t, others to rights_anna, rights_bert;
--> GRANT

select relname, relacl from pg_class where oid in ('t'::regclass, 'others'::regclass) order by 1;
--> others|{postgres=arwdDxt/postgres,rights_anna=arwdDxt/postgres,rights_bert=arwdDxt/postgres}
--> t|{postgres=arwdDxt/postgres,rights_anna=arwdDxt/postgres,rights_bert=arwdDxt/postgres}

-- What an owner takes from itself.
alter table t owner to rights_anna;
--> ALTER TABLE

select relacl from pg_class where oid = 't'::regclass;
--> {rights_anna=arwdDxt/rights_anna,rights_bert=arwdDxt/rights_anna}

set role rights_anna;
--> SET

revoke insert on t from rights_anna;
--> REVOKE

insert into t values (1, 2, 'x');
--! 42501 permission denied for table t

grant insert on t to rights_anna;
--> GRANT

insert into t values (1, 2, 'x');
--> INSERT 0 1

alter table t owner to rights_bert;
--! 42501 must be member of role "rights_bert"

reset role;
--> RESET

revoke all on all tables in schema answers from rights_anna, rights_bert;
--> REVOKE

select relname, relacl from pg_class where oid in ('t'::regclass, 'others'::regclass) order by 1;
--> others|{postgres=arwdDxt/postgres}
--> t|{}

grant select on all tables in schema answers to public;
--> GRANT

grant select on all tables in schema nothing to public;
--! 3F000 schema "nothing" does not exist

set role rights_bert;
--> SET

select count(*) from others;
--> 0

reset role;
--> RESET

-- MERGE and ON CONFLICT.
-- Also run with partitions.
create table keyed (id int primary key, n int, m int);
--> CREATE TABLE

insert into keyed values (1, 1, 1);
--> INSERT 0 1

grant insert, select (id) on keyed to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into keyed values (1, 2, 2) on conflict do nothing;
--> INSERT 0 0

insert into keyed values (1, 2, 2) on conflict (id) do nothing;
--> INSERT 0 0

insert into keyed values (1, 2, 2) on conflict (id) do update set n = 3;
--! 42501 permission denied for table keyed

reset role;
--> RESET

grant update (n) on keyed to rights_bert;
--> GRANT

set role rights_bert;
--> SET

insert into keyed values (1, 2, 2) on conflict (id) do update set n = excluded.m;
--! 42501 permission denied for table keyed

insert into keyed values (1, 2, 2) on conflict (id) do update set n = keyed.m;
--! 42501 permission denied for table keyed

insert into keyed values (1, 2, 2) on conflict (id) do update set m = 3;
--! 42501 permission denied for table keyed

merge into keyed k using (values (1), (2)) v(i) on k.id = v.i when matched then update set n = 9;
--> MERGE 1

merge into keyed k using (values (1), (2)) v(i) on k.id = v.i when matched then delete;
--! 42501 permission denied for table keyed

merge into keyed k using (values (1), (2)) v(i) on k.id = v.i when not matched then insert values (v.i, 0, 0);
--> MERGE 1

reset role;
--> RESET

select * from keyed order by id;
--> 1|9|1
--> 2|0|0

drop table t, others, keyed;
--> DROP TABLE

revoke usage on schema answers from public;
--> REVOKE

drop role rights_anna, rights_bert, rights_clara;
--> DROP ROLE
