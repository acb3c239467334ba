-- The options and column lists of VACUUM and ANALYZE, and the row counts that they store.
create table counted (a int, b int) with (autovacuum_enabled = off);
--> CREATE TABLE

create index on counted (a);
--> CREATE INDEX

create view shown as select 1;
--> CREATE VIEW

insert into counted select g % 2, g % 3 from generate_series(1, 100) g;
--> INSERT 0 100

analyze counted (b);
--> ANALYZE

select attname, n_distinct from pg_stats where tablename = 'counted' order by 1;
--> b|3

update counted set b = 0;
--> UPDATE 100

vacuum analyze counted (a);
--> VACUUM

select attname, n_distinct from pg_stats where tablename = 'counted' order by 1;
--> a|2
--> b|3

delete from counted where a = 0;
--> DELETE 50

vacuum (index_cleanup off, process_toast off, truncate off, freeze, parallel 0) counted;
--> VACUUM

select reltuples from pg_class where oid = 'counted'::regclass;
--> 50

insert into counted values (0, 0);
--> INSERT 0 1

vacuum (index_cleanup auto, disable_page_skipping, analyze, analyze off) counted;
--> VACUUM

select reltuples from pg_class where oid = 'counted'::regclass;
--> 51

select attname, n_distinct from pg_stats where tablename = 'counted' order by 1;
--> a|2
--> b|3

select count(*) from counted where a = 0;
--> 1

select pg_stat_get_vacuum_count('counted'::regclass), pg_stat_get_analyze_count('counted'::regclass);
--> 3|2

analyze counted (c);
--! 42703 column "c" of relation "counted" does not exist

analyze counted (a, a);
--! 42701 column "a" of relation "counted" appears more than once

vacuum counted (a);
--! 0A000 ANALYZE option must be specified when a column list is provided

vacuum shown;
--> VACUUM
--. WARNING: skipping "shown" --- cannot vacuum non-tables or special system tables

analyze shown;
--> ANALYZE
--. WARNING: skipping "shown" --- cannot analyze non-tables or special system tables

vacuum answers.missing;
--! 42P01 relation "answers.missing" does not exist

vacuum (index_cleanup sometimes) counted;
--! 42601 index_cleanup requires a Boolean value

vacuum (freeze 2) counted;
--! 42601 freeze requires a Boolean value

vacuum (parallel) counted;
--! 42601 parallel option requires a value between 0 and 1024

vacuum (parallel -1) counted;
--! 42601 parallel workers for vacuum must be between 0 and 1024

vacuum (parallel many) counted;
--! 42601 parallel requires an integer value

vacuum (full, parallel 2) counted;
--! 0A000 VACUUM FULL cannot be performed in parallel

vacuum (full, disable_page_skipping) counted;
--! 0A000 VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL

vacuum (full, process_toast off) counted;
--! 0A000 PROCESS_TOAST required with VACUUM FULL

analyze (full) counted;
--! 42601 unrecognized ANALYZE option "full"

cluster (fast) counted using counted_a_idx;
--! 42601 unrecognized CLUSTER option "fast"

create table whole (a int) partition by hash (a);
--> CREATE TABLE

create table part partition of whole for values with (modulus 1, remainder 0);
--> CREATE TABLE

insert into whole values (1), (2);
--> INSERT 0 2

analyze whole;
--> ANALYZE

select relpages, reltuples from pg_class where oid = 'whole'::regclass;
--> -1|2
