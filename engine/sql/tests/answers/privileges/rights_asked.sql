create role rights_anna;
--> CREATE ROLE

create role rights_bert;
--> CREATE ROLE

create role rights_clara in role rights_anna;
--> CREATE ROLE

create role rights_dora noinherit in role rights_anna;
--> CREATE ROLE

-- Also run with partitions.
create table t (a int, b int);
--> CREATE TABLE

grant select, update on t to rights_anna;
--> GRANT

grant insert (a) on t to rights_bert with grant option;
--> GRANT

select has_table_privilege('rights_anna', 't', 'select'), has_table_privilege('rights_bert', 't', 'select'), has_table_privilege('rights_clara', 't', 'SELECT, DELETE'), has_table_privilege('rights_dora', 't', 'select'), has_table_privilege('public', 't', 'select'), has_table_privilege('t', 'delete');
--> t|f|t|f|f|t

select has_table_privilege('rights_anna', 't', 'select with grant option'), has_table_privilege('rights_anna'::regrole, 't'::regclass, 'update'), has_table_privilege('t'::regclass, 'truncate'), has_table_privilege('rights_anna', 't'::regclass, 'insert'), has_table_privilege('rights_anna'::regrole, 't', 'trigger');
--> f|t|t|f|f

select has_table_privilege('rights_anna', 't', 'usage');
--! 22023 unrecognized privilege type: "usage"

select has_table_privilege('rights_anna', 'nothing', 'select');
--! 42P01 relation "nothing" does not exist

select has_table_privilege('rights_nobody', 't', 'select');
--! 42704 role "rights_nobody" does not exist

select has_table_privilege('rights_anna', 99999999::oid, 'select');
--> -

select has_column_privilege('rights_bert', 't', 'a', 'insert'), has_column_privilege('rights_bert', 't', 'b', 'insert'), has_column_privilege('rights_bert', 't', 1::smallint, 'insert with grant option'), has_column_privilege('rights_anna', 't', 'b', 'select'), has_column_privilege('t', 'a', 'select'), has_column_privilege('rights_anna', 't'::regclass, 9::smallint, 'select');
--> t|f|t|t|t|-

select has_column_privilege('rights_bert', 't', 'x', 'insert');
--! 42703 column "x" of relation "t" does not exist

select has_any_column_privilege('rights_bert', 't', 'insert'), has_any_column_privilege('rights_bert', 't', 'select'), has_any_column_privilege('rights_anna', 't', 'select');
--> t|f|t

create sequence q;
--> CREATE SEQUENCE

select has_sequence_privilege('rights_anna', 'q', 'usage'), has_sequence_privilege('q', 'usage');
--> f|t

select has_sequence_privilege('rights_anna', 't', 'usage');
--! 42809 "t" is not a sequence

create function f(int) returns int language sql as 'select 1';
--> CREATE FUNCTION

select has_function_privilege('rights_anna', 'f(int)', 'execute'), has_function_privilege('rights_anna', 'f(int)', 'execute with grant option'), has_function_privilege('f(int)', 'execute');
--> t|f|t

select has_function_privilege('rights_anna', 'f(text)', 'execute');
--! 42883 function "f(text)" does not exist

revoke all on function f(int) from public;
--> REVOKE

select has_function_privilege('rights_anna', 'f(int)', 'execute'), has_function_privilege('rights_anna', 'upper(text)', 'execute');
--> f|t

select has_schema_privilege('rights_anna', 'public', 'usage'), has_schema_privilege('rights_anna', 'public', 'create'), has_schema_privilege('rights_anna', 'pg_catalog', 'usage'), has_schema_privilege('rights_anna', 'answers', 'usage');
--> t|f|t|f

select has_schema_privilege('rights_anna', 'nothing', 'usage');
--! 3F000 schema "nothing" does not exist

create type e as enum ('a');
--> CREATE TYPE

select has_type_privilege('rights_anna', 'e', 'usage'), has_type_privilege('rights_anna', 'int', 'usage'), has_language_privilege('rights_anna', 'sql', 'usage'), has_language_privilege('rights_anna', 'plpgsql', 'usage with grant option');
--> t|t|t|f

select has_database_privilege('rights_anna', current_database(), 'connect'), has_database_privilege('rights_anna', current_database(), 'temp'), has_database_privilege('rights_anna', current_database(), 'create');
--> t|t|f

select has_database_privilege('rights_anna', 'nothing', 'connect');
--! 3D000 database "nothing" does not exist

select pg_has_role('rights_clara', 'rights_anna', 'usage'), pg_has_role('rights_clara', 'rights_anna', 'member'), pg_has_role('rights_dora', 'rights_anna', 'usage'), pg_has_role('rights_dora', 'rights_anna', 'member'), pg_has_role('rights_bert', 'rights_anna', 'member'), pg_has_role('rights_anna', 'usage');
--> t|t|f|t|f|t

select acldefault('r', 'rights_anna'::regrole), acldefault('s', 'rights_anna'::regrole), acldefault('f', 'rights_anna'::regrole), acldefault('n', 'rights_anna'::regrole), acldefault('d', 'rights_anna'::regrole), acldefault('T', 'rights_anna'::regrole), acldefault('c', 'rights_anna'::regrole);
--> {rights_anna=arwdDxt/rights_anna}|{rights_anna=rwU/rights_anna}|{=X/rights_anna,rights_anna=X/rights_anna}|{rights_anna=UC/rights_anna}|{=Tc/rights_anna,rights_anna=CTc/rights_anna}|{=U/rights_anna,rights_anna=U/rights_anna}|{}

select makeaclitem('rights_anna'::regrole, 'rights_bert'::regrole, 'select', true), makeaclitem(0, 'rights_bert'::regrole, 'insert', false);
--> rights_anna=r*/rights_bert|=a/rights_bert

select grantee::regrole, privilege_type, is_grantable from pg_class, aclexplode(relacl) where oid = 't'::regclass and grantee = 'rights_anna'::regrole order by 1, 2;
--> rights_anna|SELECT|f
--> rights_anna|UPDATE|f

select (aclexplode(acldefault('n', 'rights_anna'::regrole))).privilege_type;
--> USAGE
--> CREATE

select grantee, privilege_type, is_grantable, with_hierarchy from information_schema.table_privileges where table_name = 't' and grantee like 'rights%' order by 1, 2;
--> rights_anna|SELECT|NO|YES
--> rights_anna|UPDATE|NO|NO

select grantee, column_name, privilege_type, is_grantable from information_schema.column_privileges where table_name = 't' and grantee like 'rights%' order by 1, 2, 3;
--> rights_anna|a|SELECT|NO
--> rights_anna|a|UPDATE|NO
--> rights_anna|b|SELECT|NO
--> rights_anna|b|UPDATE|NO
--> rights_bert|a|INSERT|YES

select grantee, table_name, privilege_type from information_schema.role_table_grants where table_name = 't' and grantee like 'rights%' order by 1, 3;
--> rights_anna|t|SELECT
--> rights_anna|t|UPDATE

grant execute on function f(int) to rights_bert;
--> GRANT

select grantee, routine_name, privilege_type, is_grantable from information_schema.routine_privileges where routine_name = 'f' and grantee like 'rights%' order by 1;
--> rights_bert|f|EXECUTE|NO

grant usage on sequence q to rights_bert;
--> GRANT

select grantee, object_name, object_type, is_grantable from information_schema.usage_privileges where object_name = 'q' and grantee like 'rights%' order by 1;
--> rights_bert|q|SEQUENCE|NO

-- The roles that read and write everything.
grant pg_read_all_data to rights_clara;
--> GRANT ROLE

grant pg_write_all_data to rights_dora;
--> GRANT ROLE

select has_table_privilege('rights_clara', 't', 'select'), has_table_privilege('rights_clara', 't', 'insert'), has_schema_privilege('rights_clara', 'answers', 'usage'), has_table_privilege('rights_dora', 't', 'insert');
--> t|f|t|f

set role pg_write_all_data;
--> SET

insert into t values (1, 2);
--> INSERT 0 1

select * from t;
--! 42501 permission denied for table t

reset role;
--> RESET

set role pg_read_all_data;
--> SET

select * from t;
--> 1|2

insert into t values (1, 2);
--! 42501 permission denied for table t

reset role;
--> RESET

drop table t;
--> DROP TABLE

drop sequence q;
--> DROP SEQUENCE

drop function f(int);
--> DROP FUNCTION

drop type e;
--> DROP TYPE

drop role rights_anna, rights_bert, rights_clara, rights_dora;
--> DROP ROLE
