create table t (id serial primary key, tags text[]);
--> CREATE TABLE

create index tagged on t using gin (tags);
--> CREATE INDEX

create view v as select 1;
--> CREATE VIEW

create function f(int, text[], timestamptz) returns int language sql as 'select 1';
--> CREATE FUNCTION

select relname, age(relfrozenxid) between 0 and 1000, mxid_age(relminmxid) = 0 from pg_class where oid in ('t'::regclass, 'v'::regclass) order by 1;
--> t|t|t
--> v|f|f

select age(datfrozenxid) < 200000000, pg_typeof(datfrozenxid) from pg_database where datname = current_database();
--> t|xid

select age('0'::xid), mxid_age('0'::xid), age(timestamp '2001-04-10', '1957-06-13');
--> 2147483647|2147483647|43 years 9 mons 27 days

select abbrev, utc_offset, is_dst from pg_timezone_abbrevs where abbrev in ('CEST', 'CET', 'MSK', 'UTC', 'NZDT') order by 1;
--> CEST|02:00:00|t
--> CET|01:00:00|f
--> MSK|03:00:00|f
--> NZDT|13:00:00|t
--> UTC|00:00:00|f

select name, version, installed, relocatable, schema from pg_available_extension_versions where name = 'plpgsql';
--> plpgsql|1.0|t|f|pg_catalog

select relname from pg_statio_user_sequences where schemaname = 'answers';
--> t_id_seq

select relname from pg_stat_xact_user_tables where schemaname = 'answers';
--> t

select (select count(*) from pg_user_mappings), (select count(*) from pg_stat_subscription), (select count(*) from pg_stat_replication_slots), (select count(*) from pg_stat_progress_copy);
--> 0|0|0|0

select amname, array(select p from unnest('{can_order,can_unique,can_multi_col,can_exclude,can_include,index_scan}'::text[]) p where pg_indexam_has_property(oid, p)) from pg_am where amtype = 'i' order by 1;
--> brin|{can_multi_col}
--> btree|{can_order,can_unique,can_multi_col,can_exclude,can_include}
--> gin|{can_multi_col}
--> gist|{can_multi_col,can_exclude,can_include}
--> hash|{can_exclude}
--> spgist|{can_exclude,can_include}

select p, pg_index_has_property('t_pkey', p), pg_index_has_property('tagged', p), pg_index_has_property('t', p) from unnest('{clusterable,index_scan,bitmap_scan,backward_scan,can_order}'::text[]) p;
--> clusterable|t|f|-
--> index_scan|t|f|-
--> bitmap_scan|t|t|-
--> backward_scan|t|f|-
--> can_order|-|-|-

select oidvectortypes(proargtypes) from pg_proc where pronamespace = 'answers'::regnamespace;
--> integer, text[], timestamp with time zone

select has_tablespace_privilege('pg_default', 'create'), has_tablespace_privilege('pg_monitor', 'pg_default', 'create'), has_tablespace_privilege('pg_monitor', 1::oid, 'create');
--> t|f|-

select has_tablespace_privilege('elsewhere', 'create');
--! 42704 tablespace "elsewhere" does not exist

select hashint2(5::int2), hashint4(-5), hashint8(-5), hashint8(5000000000), hashint8(-5000000000);
--> -1330264708|1412886042|1412886042|-694934712|954517114

select pg_encoding_max_length(6), pg_encoding_max_length(99), pg_stat_get_live_tuples('t'::regclass), pg_stat_clear_snapshot();
--> 4|-|0|

select pg_is_wal_replay_paused();
--! 55000 recovery is not in progress
--. HINT: Recovery control functions can only be executed during recovery.
