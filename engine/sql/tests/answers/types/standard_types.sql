create type mood as enum ('sad', 'fine');
--> CREATE TYPE

create domain code as varchar(7) collate "C" default 'x' constraint filled check (value <> '');
--> CREATE DOMAIN

create domain price as numeric(8, 2) not null;
--> CREATE DOMAIN

create domain list as int[];
--> CREATE DOMAIN

create type pair as (a char(3), b numeric(5, 1), c mood, d text[], e timestamp(2), f text collate "POSIX");
--> CREATE TYPE

-- Also run with partitions.
create table t (id int, c code, p price, m mood, tags varchar(9)[], b bit(3), i interval day to second(3), j interval(2), k interval year, x text collate "C", d date, r real, z timetz(1), ms mood[]);
--> CREATE TABLE

create function f(a int, b varchar[], m mood, out o pair, inout n numeric default 1.5) language sql as 'select null::pair, n';
--> CREATE FUNCTION

create function g(variadic x text[]) returns bigint[] language sql immutable strict as 'select array[1::bigint]';
--> CREATE FUNCTION

create procedure p(a date) language plpgsql as 'begin end';
--> CREATE PROCEDURE

create function fired() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger watch before update of id, x on t for each row execute function fired();
--> CREATE TRIGGER

select column_name, data_type, character_maximum_length, character_octet_length, numeric_precision, numeric_precision_radix, numeric_scale, datetime_precision, interval_type, collation_schema, collation_name, domain_name, udt_name, is_nullable from information_schema.columns where table_schema = 'answers' order by ordinal_position;
--> id|integer|-|-|32|2|0|-|-|-|-|-|int4|YES
--> c|character varying|7|28|-|-|-|-|-|pg_catalog|C|code|varchar|YES
--> p|numeric|-|-|8|10|2|-|-|-|-|price|numeric|NO
--> m|USER-DEFINED|-|-|-|-|-|-|-|-|-|-|mood|YES
--> tags|ARRAY|-|-|-|-|-|-|-|-|-|-|_varchar|YES
--> b|bit|3|-|-|-|-|-|-|-|-|-|bit|YES
--> i|interval|-|-|-|-|-|3|DAY TO SECOND(3)|-|-|-|interval|YES
--> j|interval|-|-|-|-|-|2|-|-|-|-|interval|YES
--> k|interval|-|-|-|-|-|6|YEAR|-|-|-|interval|YES
--> x|text|-|1073741824|-|-|-|-|-|pg_catalog|C|-|text|YES
--> d|date|-|-|-|-|-|0|-|-|-|-|date|YES
--> r|real|-|-|24|2|-|-|-|-|-|-|float4|YES
--> z|time with time zone|-|-|-|-|-|1|-|-|-|-|timetz|YES
--> ms|ARRAY|-|-|-|-|-|-|-|-|-|-|_mood|YES

select domain_name, data_type, character_maximum_length, character_octet_length, collation_name, numeric_precision, numeric_scale, udt_name, dtd_identifier from information_schema.domains where domain_schema = 'answers' order by 1;
--> code|character varying|7|28|C|-|-|varchar|1
--> list|integer[]|-|-|-|-|-|_int4|1
--> price|numeric|-|-|-|8|2|numeric|1

select udt_name, attribute_name, ordinal_position, is_nullable, data_type, character_maximum_length, collation_name, numeric_precision, numeric_scale, datetime_precision, attribute_udt_schema, attribute_udt_name from information_schema.attributes where udt_schema = 'answers' order by 3;
--> pair|a|1|YES|character|3|-|-|-|-|pg_catalog|bpchar
--> pair|b|2|YES|numeric|-|-|5|1|-|pg_catalog|numeric
--> pair|c|3|YES|USER-DEFINED|-|-|-|-|-|answers|mood
--> pair|d|4|YES|ARRAY|-|-|-|-|-|pg_catalog|_text
--> pair|e|5|YES|timestamp without time zone|-|-|-|-|2|pg_catalog|timestamp
--> pair|f|6|YES|text|-|POSIX|-|-|-|pg_catalog|text

select user_defined_type_name, user_defined_type_category, is_instantiable, data_type from information_schema.user_defined_types where user_defined_type_schema = 'answers';
--> pair|STRUCTURED|YES|-

select routine_name, routine_type, data_type, type_udt_catalog is null, type_udt_name, dtd_identifier, numeric_precision, is_deterministic, is_null_call, schema_level_routine, created from information_schema.routines where routine_schema = 'answers' order by 1;
--> f|FUNCTION|record|f|record|0|-|NO|NO|YES|-
--> fired|FUNCTION|trigger|f|trigger|0|-|NO|NO|YES|-
--> g|FUNCTION|ARRAY|f|_int8|0|-|YES|YES|YES|-
--> p|PROCEDURE|-|t|-|-|-|NO|-|YES|-

select r.routine_name, p.ordinal_position, p.parameter_mode, p.parameter_name, p.data_type, p.udt_schema, p.udt_name, p.dtd_identifier, p.parameter_default from information_schema.parameters p join information_schema.routines r using (specific_schema, specific_name) where specific_schema = 'answers' order by 1, 2;
--> f|1|IN|a|integer|pg_catalog|int4|1|-
--> f|2|IN|b|ARRAY|pg_catalog|_varchar|2|-
--> f|3|IN|m|USER-DEFINED|answers|mood|3|-
--> f|4|OUT|o|USER-DEFINED|answers|pair|4|-
--> f|5|INOUT|n|numeric|pg_catalog|numeric|5|1.5
--> g|1|IN|x|ARRAY|pg_catalog|_text|1|-
--> p|1|IN|a|date|pg_catalog|date|1|-

select regexp_replace(object_name, '_\d+$', ''), object_type, collection_type_identifier, data_type, udt_name, dtd_identifier from information_schema.element_types where object_schema = 'answers' order by 1, 3;
--> f|ROUTINE|2|character varying|varchar|a2
--> g|ROUTINE|0|bigint|int8|a0
--> g|ROUTINE|1|text|text|a1
--> list|DOMAIN|1|integer|int4|a1
--> pair|USER-DEFINED TYPE|4|text|text|a4
--> t|TABLE|14|USER-DEFINED|mood|a14
--> t|TABLE|5|character varying|varchar|a5

select c.column_name, e.data_type from information_schema.columns c join information_schema.element_types e on (c.table_catalog, c.table_schema, c.table_name, 'TABLE', c.dtd_identifier) = (e.object_catalog, e.object_schema, e.object_name, e.object_type, e.collection_type_identifier) where c.table_schema = 'answers' order by 1;
--> ms|USER-DEFINED
--> tags|character varying

select object_type, count(*) from information_schema.data_type_privileges where object_schema = 'answers' group by 1 order by 1;
--> DOMAIN|3
--> ROUTINE|11
--> TABLE|14
--> USER-DEFINED TYPE|6

select constraint_name, domain_name, is_deferrable from information_schema.domain_constraints where domain_schema = 'answers';
--> filled|code|NO

select domain_name, udt_name from information_schema.domain_udt_usage where domain_schema = 'answers' order by 1;
--> code|varchar
--> list|_int4
--> price|numeric

select trigger_name, event_object_column from information_schema.triggered_update_columns where trigger_schema = 'answers' order by 2;
--> watch|id
--> watch|x

select collation_name, pad_attribute, character_set_name from information_schema.collations join information_schema.collation_character_set_applicability using (collation_catalog, collation_schema, collation_name) where collation_name in ('C', 'POSIX') order by 1;
--> C|NO PAD|UTF8
--> POSIX|NO PAD|UTF8

select count(*) from information_schema.foreign_tables full join information_schema.foreign_servers using (foreign_server_name);
--> 0

select a.attname, information_schema._pg_truetypid(a.*, t.*)::regtype, information_schema._pg_char_max_length(information_schema._pg_truetypid(a, t), information_schema._pg_truetypmod(a, t)) from pg_attribute a join pg_type t on t.oid = a.atttypid where attrelid = 't'::regclass and attnum between 1 and 3 order by attnum;
--> id|integer|-
--> c|character varying|7
--> p|numeric|-

select information_schema._pg_numeric_precision(23, -1), information_schema._pg_numeric_scale(1700, -1), information_schema._pg_datetime_precision(1186, -1), information_schema._pg_interval_type(25, 3), information_schema._pg_char_octet_length(25, -1);
--> 32|-|6|-|1073741824
