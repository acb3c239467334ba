\set VERBOSITY default
\setenv PGDATABASE near
create extension tally;
\! sextant extension add files/tally.control --engine "$PGHOST:$PGPORT" --database near --database far
select * from pg_available_extensions where name = 'tally';
select version, installed, relocatable, requires from pg_available_extension_versions where name = 'tally' order by 1;
select * from pg_extension_update_paths('tally') where path is not null order by 1, 2;

create schema tools;
create role visitor;
grant create on database near to visitor;
set role visitor;
create extension tally schema tools cascade;
select sextant_remove_extension('tally');
reset role;
drop owned by visitor;
drop role visitor;

create extension tally schema tools;
create extension tally schema tools version '0.9';
create extension tally schema tools version '1.0' cascade;
select tools.bump('a'), tools.bump('A');
\dx+ tally
drop function tools.old();
alter extension tally set schema public;
alter extension tally update;
alter extension tally update;
alter extension tally update to '2.1';
select extversion, to_regclass('tools.half_done') from pg_extension where extname = 'tally';
create table extra ();
alter extension tally add table extra;
alter extension tally add table extra;
\dx+ tally
alter extension tally drop table extra;
drop extension citext;

-- A dump has the rows that users added, but not the extension's objects.
\! pg_dump near | grep -E '^(CREATE|COPY|a\s|standard)'
\! pg_dump near | psql -Xq -v ON_ERROR_STOP=1 -o /dev/null far
\connect :far
select * from tools.tallies order by name;
\connect :near

-- pg_restore creates databases from template0.
create database fresh template template0;
\! psql -XAt -c "select default_version from pg_available_extensions where name = 'tally'" fresh
drop database fresh with (force);

\! sextant extension list --engine "$PGHOST:$PGPORT"
\! sextant extension remove tally --engine "$PGHOST:$PGPORT"
\! sextant extension remove tally --engine "$PGHOST:$PGPORT"
select * from tools.totals;
alter extension tally update to '2.0';
drop extension tally;
select to_regclass('tools.tallies'), to_regclass('extra');

-- A relocatable extension.
select sextant_add_extension('pair', json_build_object(
    'pair.control', e'default_version = 1\nrelocatable = true',
    'pair--1.sql', $$
        create type pair as (a int, b int);
        create function pair(int, int) returns pair language sql as 'select $1, $2';
        create operator ~> (leftarg = int, rightarg = int, function = pair);
        create table pairs (id serial primary key, p pair);
    $$));
create extension pair;
alter extension pair set schema tools;
select 1 operator(tools.~>) 2, pg_get_serial_sequence('tools.pairs', 'id');
drop extension pair;

-- Files that are refused.
select sextant_add_extension('native', json_build_object('native.control', 'default_version = 1',
    'native--1.sql', $$create function f() returns int language c as 'MODULE_PATHNAME'$$));
select sextant_add_extension('hstore', '{}');
select sextant_add_extension('bad', '{"bad.control": "colour = red", "bad--1.sql": ""}');
select sextant_add_extension('bad', '{"bad.control": "", "other--1.sql": ""}');
select sextant_add_extension('bad', '[]');
select sextant_add_extension('ends', '{"ends.control": "default_version = 1", "ends--1.sql": "commit"}');
create extension ends;
select pg_extension_config_dump('extra', '');

-- A placeholder becomes a quoted name, unless that could end a string.
select sextant_add_extension('quoted', json_build_object('quoted.control', 'default_version = 1',
    'quoted--1.sql', 'create table @extschema@.t (); grant all on t to @extowner@'));
create schema "it's";
create extension quoted schema "it's";
create schema "My Tools";
create extension quoted schema "My Tools";
\dx+ quoted

-- A control file cannot let other roles install its extension.
\set VERBOSITY default
select sextant_add_extension('open', '{"open.control": "default_version = 1\ntrusted = on", "open--1.sql": ""}');
set role pg_monitor;
create extension open;
