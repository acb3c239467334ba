-- Not run in mode migrated: the functions of extensions have privileges from catalog format 16 on.
create extension pgcrypto schema public;
--> CREATE EXTENSION

create extension fuzzystrmatch schema public;
--> CREATE EXTENSION

create role extension_user;
--> CREATE ROLE

-- Also run with partitions.
create table t (id int, a text default soundex('a'));
--> CREATE TABLE

grant usage on schema answers to public;
--> GRANT

grant all on t to extension_user;
--> GRANT

revoke execute on all functions in schema public from public;
--> REVOKE

grant execute on function digest(text, text) to extension_user;
--> GRANT

grant execute on function digest to extension_user;
--! 42725 function name "digest" is not unique
--. HINT: Specify the argument list to select the function unambiguously.

create extension hstore schema public;
--> CREATE EXTENSION

revoke all on function skeys from public;
--> REVOKE

select has_function_privilege('extension_user', 'digest(text,text)', 'execute'), has_function_privilege('extension_user', 'digest(bytea,text)', 'execute');
--> t|f

set role extension_user;
--> SET

select digest('a', 'md5');
--> \x0cc175b9c0f1b6a831c399e269772661

select digest('a'::bytea, 'md5');
--! 42501 permission denied for function digest

select * from skeys('a=>1');
--! 42501 permission denied for function skeys

insert into t values (1);
--! 42501 permission denied for function soundex

insert into t values (1, 'a');
--> INSERT 0 1

select gen_random_uuid() is null;
--> f

reset role;
--> RESET

drop table t;
--> DROP TABLE

drop role extension_user;
--! 2BP01 role "extension_user" cannot be dropped because some objects depend on it
--. DETAIL: privileges for function digest(text,text)

drop extension pgcrypto;
--> DROP EXTENSION

drop role extension_user;
--> DROP ROLE

create extension pgcrypto schema public;
--> CREATE EXTENSION

select proname, proacl is null from pg_proc where proname in ('digest', 'soundex') order by 1;
--> digest|t
--> digest|t
--> soundex|f

-- Only the qualified name means the extension's copy of gen_random_uuid.
-- Also run with partitions.
create table ids (id int, a uuid default public.gen_random_uuid(), b uuid default gen_random_uuid());
--> CREATE TABLE

create view fresh as select public.gen_random_uuid() is null as missing;
--> CREATE VIEW

alter extension pgcrypto set schema answers;
--> ALTER EXTENSION

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'ids'::regclass order by adnum;
--> answers.gen_random_uuid()
--> gen_random_uuid()

table fresh;
--> f

insert into ids values (1) returning a is null, b is null;
--> f|f

set client_min_messages = warning;
--> SET

drop extension pgcrypto cascade;
--> DROP EXTENSION

insert into ids values (2) returning a is null, b is null;
--> t|f

select to_regclass('fresh');
--> -

-- Checks, indexes and rules depend on the operators that they use, and not on others with the same symbol.
create extension pg_trgm;
--> CREATE EXTENSION

-- Also run with partitions.
create table words (id int constraint odd check (id % 2 = 1), w text constraint near check (w % 'word'));
--> CREATE TABLE

create index distance on words ((w <-> 'a'));
--> CREATE INDEX

create index parity on words ((id % 2));
--> CREATE INDEX

create rule keep as on delete to words where old.w % 'word' do instead nothing;
--> CREATE RULE

drop extension pg_trgm cascade;
--> DROP EXTENSION

insert into words values (1, 'x');
--> INSERT 0 1

select conname from pg_constraint where conrelid = 'words'::regclass;
--> odd

select to_regclass('distance'), to_regclass('parity');
--> -|parity

delete from words;
--> DELETE 1
