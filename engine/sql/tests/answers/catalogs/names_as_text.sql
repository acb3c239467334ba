-- A name that is given as text means what it means in SQL.
create temp table draft (id serial, note text);
--> CREATE TABLE

create type pg_temp.stage as enum ('new');
--> CREATE TYPE

create type span as (low int, high int);
--> CREATE TYPE

create table a23456789_123456789_123456789_123456789_123456789_123456789_123456789 (n int);
--> CREATE TABLE
--- NOTICE: identifier "a23456789_123456789_123456789_123456789_123456789_123456789_123456789" will be truncated to "a23456789_123456789_123456789_123456789_123456789_123456789_123"

create function "odd(name"(int) returns int language sql as 'select $1';
--> CREATE FUNCTION

select to_regclass('pg_temp.draft'), to_regtype('pg_temp.draft'), to_regtype('PG_TEMP.stage[]'), to_regtype('pg_temp._stage');
--> draft|draft|stage[]|stage[]

select to_regclass('pg_temp.absent') is null, to_regclass('absent.draft') is null, to_regtype('absent.draft') is null;
--> t|t|t

select has_table_privilege('pg_temp.draft', 'insert'), has_column_privilege('pg_temp.draft', 'note', 'update'), has_sequence_privilege('pg_temp.draft_id_seq', 'usage'), has_type_privilege('pg_temp.stage', 'usage');
--> t|t|t|t

select nextval(pg_get_serial_sequence('pg_temp.draft', 'id')), nextval('pg_temp.draft_id_seq'::text);
--> 1|2

drop table draft;
--> DROP TABLE

drop type pg_temp.stage;
--> DROP TYPE

-- A long name is truncated.
select to_regclass('a23456789_123456789_123456789_123456789_123456789_123456789_123456789');
--> a23456789_123456789_123456789_123456789_123456789_123456789_123

-- A composite type is a relation too.
select 'span'::regclass, to_regclass('answers.span'), (select count(*) from pg_attribute where attrelid = 'span'::regclass);
--> span|span|2

-- A signature may spell names and types in any way.
select to_regprocedure('LOWER ( text )'), to_regprocedure('pg_catalog."substr"(text, int4, int)'), to_regprocedure('round(decimal, int)'), to_regprocedure('lower(int)') is null;
--> lower(text)|substr(text,integer,integer)|round(numeric,integer)|t

select to_regprocedure('"odd(name"(integer)'), to_regproc('"odd(name"'), to_regproc('PG_CATALOG.Now');
--> "odd(name"(integer)|"odd(name"|now

select '"pg_catalog".+(int4, int4)'::regoperator;
--> +(integer,integer)

select 'absent.t'::regclass;
--! 3F000 schema "absent" does not exist

select 'absent.t'::text::regtype;
--! 3F000 schema "absent" does not exist

select '"Absent"'::text::regclass;
--! 42P01 relation "Absent" does not exist

select 'a.b'::regnamespace;
--! 42602 invalid name syntax

select 'ABSENT'::regrole;
--! 42704 role "absent" does not exist

select to_regoper('||/'), to_regoper('+') is null, to_regoperator('-(none, int8)'), to_regoperator('+(int, bool)') is null;
--> ||/|t|-(NONE,bigint)|t
