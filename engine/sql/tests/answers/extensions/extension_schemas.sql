-- The objects of an extension are in its schema, and definitions follow them when it moves.
select count(*) from pg_type where typname in ('hstore', 'citext', '_citext');
--> 0

select count(*) from pg_proc where proname in ('digest', 'uuid_generate_v4', 'akeys');
--> 0

select count(*) from pg_opclass where opcname in ('gin_trgm_ops', 'citext_ops');
--> 0

create schema addons;
--> CREATE SCHEMA

create extension citext schema addons;
--> CREATE EXTENSION

create extension hstore schema addons;
--> CREATE EXTENSION

create extension pg_trgm schema addons;
--> CREATE EXTENSION

create extension pgcrypto schema addons;
--> CREATE EXTENSION

create extension unaccent schema addons;
--> CREATE EXTENSION

select typname, typnamespace::regnamespace, pg_type_is_visible(oid) from pg_type where typname in ('hstore', 'citext', '_citext') order by 1;
--> _citext|addons|f
--> citext|addons|f
--> hstore|addons|f

select oid::regprocedure, pronamespace::regnamespace, pg_function_is_visible(oid), pg_get_function_arguments(oid), pg_get_function_result(oid) from pg_proc where proname = 'digest' order by 4;
--> addons.digest(bytea,text)|addons|f|bytea, text|bytea
--> addons.digest(text,text)|addons|f|text, text|bytea

select oid::regoperator, oprnamespace::regnamespace, pg_operator_is_visible(oid) from pg_operator where oprname = '<%';
--> addons.<%(text,text)|addons|f

select opcname, opcnamespace::regnamespace, pg_opclass_is_visible(oid) from pg_opclass where opcname like '%trgm%' order by 1;
--> gin_trgm_ops|addons|f
--> gist_trgm_ops|addons|f

select 'addons.citext'::regtype, to_regtype('addons.hstore[]'), to_regtype('public.citext'), 'addons.digest(text,text)'::regprocedure, 'addons.show_trgm'::regproc;
--> addons.citext|addons.hstore[]|-|addons.digest(text,text)|addons.show_trgm

select e.extname, d.classid::regclass, count(*) > 0 from pg_depend d join pg_extension e on e.oid = d.refobjid where d.deptype = 'e' and e.extname = 'pg_trgm' and d.classid in ('pg_proc'::regclass, 'pg_operator'::regclass, 'pg_opclass'::regclass) group by 1, 2 order by 2;
--> pg_trgm|pg_proc|t
--> pg_trgm|pg_opclass|t
--> pg_trgm|pg_operator|t

select 'A'::addons.citext operator(addons.=) 'a', 'word' operator(addons.%) 'words', operator(addons.%%) 'a=>1'::addons.hstore;
--> t|t|{a,1}

select 'A'::addons.citext operator(addons.=) any (array['a', 'b']::addons.citext[]);
--> t

select 'a'::public.citext;
--! 42704 type "public.citext" does not exist

select public.digest('a', 'md5');
--! 42883 function public.digest(unknown, unknown) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create table person (name addons.citext check (name operator(addons.<>) ''::addons.citext), tags addons.hstore default ''::addons.hstore, about text, names addons.citext[], check (name operator(addons.~) '^[a-z]+$'));
--> CREATE TABLE

create unique index person_name on person (name);
--> CREATE INDEX

create index person_about on person using gin (about addons.gin_trgm_ops);
--> CREATE INDEX

create index person_near on person using gist (about addons.gist_trgm_ops (siglen = 32));
--> CREATE INDEX

create index person_tags on person using gin (tags);
--> CREATE INDEX

create index person_hash on person (addons.digest(about, 'md5')) where tags operator(addons.?) 'k';
--> CREATE INDEX

create index on person using gin (about public.gin_trgm_ops);
--! 42704 operator class "public.gin_trgm_ops" does not exist for access method "gin"

create view found as select addons.max(name) as last, addons.strpos(min(about)::addons.citext, 'X'::addons.citext) as place, addons.unaccent('addons.unaccent', 'é') as plain from person where tags operator(addons.->) 'k' = 'v' and name operator(addons.=) any (names);
--> CREATE VIEW

create function is_bob(who addons.citext default 'x') returns boolean return who operator(addons.=) 'BOB';
--> CREATE FUNCTION

insert into person values ('Bob', 'k=>v', 'axe', '{BOB}');
--> INSERT 0 1

select * from found;
--> Bob|2|e

select pg_get_viewdef('found');
-->  SELECT addons.max(person.name) AS last,
-->     addons.strpos((min(person.about))::addons.citext, 'X'::addons.citext) AS place,
-->     addons.unaccent('addons.unaccent'::regdictionary, 'é'::text) AS plain
-->    FROM person
-->   WHERE (((person.tags OPERATOR(addons.->) 'k'::text) = 'v'::text) AND (person.name OPERATOR(addons.=) ANY (person.names)));

select indexdef from pg_indexes where tablename = 'person' order by indexname;
--> CREATE INDEX person_about ON answers.person USING gin (about addons.gin_trgm_ops)
--> CREATE INDEX person_hash ON answers.person USING btree (addons.digest(about, 'md5'::text)) WHERE (tags OPERATOR(addons.?) 'k'::text)
--> CREATE UNIQUE INDEX person_name ON answers.person USING btree (name)
--> CREATE INDEX person_near ON answers.person USING gist (about addons.gist_trgm_ops (siglen='32'))
--> CREATE INDEX person_tags ON answers.person USING gin (tags)

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'person'::regclass order by conname;
--> CHECK ((name OPERATOR(addons.<>) ''::addons.citext))
--> CHECK ((name OPERATOR(addons.~) '^[a-z]+$'::addons.citext))

comment on extension citext is 'mine';
--> COMMENT

comment on extension hstore is null;
--> COMMENT

alter extension citext set schema public;
--> ALTER EXTENSION

alter extension hstore set schema public;
--> ALTER EXTENSION

alter extension pg_trgm set schema public;
--> ALTER EXTENSION

alter extension plpgsql set schema public;
--! 0A000 extension "plpgsql" does not support SET SCHEMA

alter extension citext set schema nowhere;
--! 3F000 schema "nowhere" does not exist

alter schema addons rename to extras;
--> ALTER SCHEMA

select extname, extnamespace::regnamespace, obj_description(oid, 'pg_extension') = comment from pg_extension join pg_available_extensions on name = extname order by 1;
--> citext|public|f
--> hstore|public|-
--> pg_trgm|public|t
--> pgcrypto|extras|t
--> plpgsql|pg_catalog|t
--> unaccent|extras|t

select indexdef from pg_indexes where tablename = 'person' order by indexname;
--> CREATE INDEX person_about ON answers.person USING gin (about gin_trgm_ops)
--> CREATE INDEX person_hash ON answers.person USING btree (extras.digest(about, 'md5'::text)) WHERE (tags ? 'k'::text)
--> CREATE UNIQUE INDEX person_name ON answers.person USING btree (name)
--> CREATE INDEX person_near ON answers.person USING gist (about gist_trgm_ops (siglen='32'))
--> CREATE INDEX person_tags ON answers.person USING gin (tags)

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'person'::regclass order by conname;
--> CHECK ((name <> ''::citext))
--> CHECK ((name ~ '^[a-z]+$'::citext))

select pg_get_functiondef('is_bob'::regproc);
--> CREATE OR REPLACE FUNCTION answers.is_bob(who citext DEFAULT 'x'::citext)
-->  RETURNS boolean
-->  LANGUAGE sql
--> RETURN (who = 'BOB'::citext)

insert into person values ('Ann', 'k=>w', 'a');
--> INSERT 0 1

select last, place, is_bob('bob') from found;
--> Bob|2|t

comment on extension hstore is 'pairs';
--> COMMENT
