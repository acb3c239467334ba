-- has_column_privilege accepts every column that pg_attribute lists.
-- Also run with partitions.
create table lamp (watts int, gone int, label text);
--> CREATE TABLE

alter table lamp drop column gone;
--> ALTER TABLE

create index lamp_label on lamp (lower(label)) include (watts);
--> CREATE INDEX

create type size as (wide int, high int);
--> CREATE TYPE

create sequence serials;
--> CREATE SEQUENCE

select attrelid::regclass::text, attname, has_column_privilege(attrelid, attname, 'select'), has_column_privilege(attrelid, attnum, 'update') from pg_attribute where attrelid in ('lamp_label'::regclass, 'size'::regclass, 'serials'::regclass) and attnum > 0 order by 1, 2;
--> lamp_label|lower|t|t
--> lamp_label|watts|t|t
--> serials|is_called|t|t
--> serials|last_value|t|t
--> serials|log_cnt|t|t
--> size|high|t|t
--> size|wide|t|t

select bool_and(has_column_privilege(attrelid, attname, 'select')) from pg_attribute where not attisdropped;
--> t

select has_column_privilege('lamp', 'ctid', 'select'), has_column_privilege('lamp', -2::int2, 'select'), has_column_privilege('lamp', 2::int2, 'select'), has_column_privilege('lamp', 0::int2, 'select'), has_column_privilege('lamp', -9::int2, 'select');
--> t|t|-|-|-

select has_table_privilege('size', 'select'), has_any_column_privilege('size', 'select');
--> t|t

select has_column_privilege('size', 'deep', 'select');
--! 42703 column "deep" of relation "size" does not exist

select has_column_privilege('lamp_label', 'ctid', 'select');
--! 42703 column "ctid" of relation "lamp_label" does not exist

create role lamp_reader;
--> CREATE ROLE

grant select (watts) on lamp to lamp_reader;
--> GRANT

select has_column_privilege('lamp_reader', 'lamp', 'watts', 'select'), has_column_privilege('lamp_reader', 'lamp', 'xmin', 'select'), has_column_privilege('lamp_reader', 'size', 'wide', 'select'), has_column_privilege('lamp_reader', 'pg_class', 'xmin', 'select');
--> t|f|f|t

drop owned by lamp_reader;
--> DROP OWNED

drop role lamp_reader;
--> DROP ROLE
