-- The names in a definition and the type of a variable may not be qualified with another database.
-- Also run with partitions.
create table orders (id int primary key, words text);
--> CREATE TABLE

create type mood as enum ('fine');
--> CREATE TYPE

create function same(int, int) returns bool language sql immutable as 'select true';
--> CREATE FUNCTION

create collation bytewise from "C";
--> CREATE COLLATION

create statistics both_columns on id, words from orders;
--> CREATE STATISTICS

create text search configuration plain (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

-- Each statement is rolled back.
create function outcome(statement text, db text) returns text language plpgsql as $$
begin
    execute replace(statement, '@', quote_ident(db));
    raise 'done';
exception
    when raise_exception then return sqlerrm;
    when others then return sqlstate;
end $$;
--> CREATE FUNCTION

select n, outcome(statement, 'elsewhere'), outcome(statement, current_database()::text) from unnest(array[
    'create index on orders (words @.pg_catalog.text_pattern_ops)',
    'create index on orders (words collate @.answers.bytewise)',
    'create table parts (n int) partition by range (n @.pg_catalog.int4_ops)',
    'create table apart (n int, exclude (n with operator(@.pg_catalog.=)))',
    'create table copied (like @.answers.orders)',
    'create temp table @.pg_temp.scratch ()',
    'create sequence counter as @.pg_catalog.int4',
    'create sequence counter owned by @.answers.orders.id',
    'create type span as range (subtype = int, subtype_opclass = @.pg_catalog.int4_ops)',
    'create type span as range (subtype = float8, subtype_diff = @.pg_catalog.float8mi)',
    'create operator === (function = same, leftarg = int, rightarg = int, commutator = operator(@.answers.===))',
    'create trigger quiet before update on orders for each row execute function @.pg_catalog.suppress_redundant_updates_trigger()',
    'create function id_of(@.answers.orders.id%type) returns int language sql return 1',
    'create collation other from @.answers.bytewise',
    'alter statistics @.answers.both_columns set statistics 1',
    'alter text search configuration @.answers.plain drop mapping for word',
    'comment on column @.answers.orders.id is ''key''',
    'grant usage on type @.answers.mood to public',
    'do ''declare m @.answers.mood; begin end''',
    'select to_tsvector(''@.answers.plain'', ''word'')'
]) with ordinality as tried (statement, n) order by n;
--> 1|0A000|done
--> 2|0A000|done
--> 3|0A000|done
--> 4|0A000|done
--> 5|0A000|done
--> 6|0A000|done
--> 7|0A000|done
--> 8|0A000|done
--> 9|0A000|done
--> 10|0A000|done
--> 11|0A000|done
--> 12|0A000|done
--> 13|0A000|done
--> 14|0A000|done
--> 15|0A000|done
--> 16|0A000|done
--> 17|0A000|done
--> 18|0A000|done
--> 19|0A000|done
--> 20|0A000|done
--- NOTICE: type reference postgres.answers.orders.id%TYPE converted to integer

-- The first of three parts is a schema where the name is a column's or a parameter's.
comment on column answers.orders.id is 'key';
--> COMMENT

create sequence counter owned by answers.orders.id;
--> CREATE SEQUENCE

create function id_of(answers.orders.id%type) returns int language sql return 1;
--> CREATE FUNCTION
--- NOTICE: type reference answers.orders.id%TYPE converted to integer

create view ids as select answers.orders.id from answers.orders;
--> CREATE VIEW

alter function id_of set shop.orders.page = 20;
--> ALTER FUNCTION

do 'declare id answers.orders.id%type; begin end';
--> DO

create table labels (label text collate "C" primary key);
--> CREATE TABLE

-- Names that only a query, a declaration, an OID alias or a setting has. Each statement is rolled back.
select n, outcome(statement, 'elsewhere'), outcome(statement, current_database()::text) from unnest(array[
    'do ''declare w text collate @.answers.bytewise; begin end''',
    'select from orders tablesample @.pg_catalog.system (50)',
    'insert into orders values (1) on conflict (id @.pg_catalog.int4_ops) do nothing',
    'insert into labels values (''a'') on conflict (label collate @.pg_catalog."C") do nothing',
    'select from @.pg_catalog.pg_show_all_settings()',
    'select from @.pg_catalog.generate_series(1, 2)',
    'select @.pg_catalog.mode() within group (order by id) from orders',
    'select 1 operator(@.pg_catalog.+) 1',
    'select operator(@.pg_catalog.-) id from orders',
    'select 1 operator(@.pg_catalog.=) any (array[1])',
    'select ''same(@.pg_catalog.int4, int)''::regprocedure',
    'select ''=(@.pg_catalog.int4, int)''::regoperator',
    'select ''@.pg_catalog.=(int, int)''::regoperator',
    'select to_regprocedure(''same(int, @.pg_catalog.int4)'')',
    'select to_regoperator(''=(int, @.pg_catalog.int4)'')',
    'select to_regtype(''@.answers.mood[]'')',
    'select has_function_privilege(''same(@.pg_catalog.int4, int)'', ''execute'')',
    'set default_text_search_config = ''@.answers.plain''',
    'select set_config(''default_text_search_config'', ''@.answers.plain'', true)',
    'alter function same set default_text_search_config = ''@.answers.plain'''
]) with ordinality as tried (statement, n) order by n;
--> 1|0A000|done
--> 2|0A000|done
--> 3|0A000|done
--> 4|0A000|done
--> 5|0A000|done
--> 6|0A000|done
--> 7|0A000|done
--> 8|0A000|done
--> 9|0A000|done
--> 10|0A000|done
--> 11|0A000|done
--> 12|0A000|done
--> 13|0A000|done
--> 14|0A000|done
--> 15|0A000|done
--> 16|0A000|done
--> 17|0A000|done
--> 18|0A000|done
--> 19|0A000|done
--> 20|0A000|done

select n, outcome(statement, current_database()::text) from unnest(array[
    'select more.@.answers.same(1, 1)',
    'select ''fine''::more.@.answers.mood',
    'select ''a'' collate more.@.answers.bytewise',
    'select 1 operator(more.@.pg_catalog.+) 1',
    'select ''more.@.answers.orders''::regclass',
    'select to_regproc(''more.@.answers.same'')',
    'drop type more.@.answers.mood'
]) with ordinality as tried (statement, n) order by n;
--> 1|42601
--> 2|42601
--> 3|42601
--> 4|42601
--> 5|42601
--> 6|42601
--> 7|42601

select more.elsewhere.answers.same(1, 1);
--! 42601 improper qualified name (too many dotted names): more.elsewhere.answers.same

select elsewhere.answers.same(1, 1);
--! 0A000 cross-database references are not implemented: elsewhere.answers.same
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

update elsewhere.pg_catalog.pg_class set relname = relname where false;
--! 0A000 cross-database references are not implemented: "elsewhere.pg_catalog.pg_class"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

set default_text_search_config = 'elsewhere.answers.plain';
--! 0A000 cross-database references are not implemented: elsewhere.answers.plain
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

select set_config('default_text_search_config', 'plain', true);
--> answers.plain

select set_config('default_text_search_config', 'missing', true);
--! 22023 invalid value for parameter "default_text_search_config": "missing"

select to_regtype('pg_catalog.missing') is null;
--> t

prepare typed (other.pg_catalog.int4) as select $1;
--! 0A000 cross-database references are not implemented: other.pg_catalog.int4
--+ HINT: Connect to that database, or read its tables with postgres_fdw.
