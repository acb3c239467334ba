-- Options that have no effect are still shown by the catalogs, so that dumps keep them.
create unlogged table scratch (id serial primary key, n int not null, note text compression lz4, amount numeric);
--> CREATE TABLE

create unlogged sequence loose;
--> CREATE SEQUENCE

create unlogged table copied as select 1 as n;
--> SELECT 1

select relname, relpersistence from pg_class where relnamespace = 'answers'::regnamespace order by 1;
--> copied|u
--> loose|u
--> scratch|u
--> scratch_id_seq|u
--> scratch_pkey|u

alter table scratch set logged;
--> ALTER TABLE

alter sequence loose set logged;
--> ALTER SEQUENCE

select relname, relpersistence from pg_class where relnamespace = 'answers'::regnamespace order by 1;
--> copied|u
--> loose|p
--> scratch|p
--> scratch_id_seq|p
--> scratch_pkey|p

alter table scratch alter n set statistics 500, alter note set storage external, alter amount set (n_distinct = -0.5, n_distinct_inherited = 7), alter n set (pg_attver = 24117248), alter amount set compression pglz;
--> ALTER TABLE

alter table scratch alter amount reset (n_distinct_inherited), alter id set statistics 20000;
--> ALTER TABLE
--. WARNING: lowering statistics target to 10000

alter table scratch alter n set statistics -2;
--! 22023 statistics target -2 is too low

alter table scratch alter n set storage main;
--! 0A000 column data type integer can only have storage PLAIN

alter table scratch alter n set compression lz4;
--! 0A000 column data type integer does not support compression

alter table scratch alter note set storage other;
--! 22023 invalid storage type "other"

alter table scratch alter note set (other = 1);
--! 22023 unrecognized parameter "other"

create table heir () inherits (scratch);
--> CREATE TABLE

create table alike (like scratch including all excluding compression);
--> CREATE TABLE

alter table scratch alter note set statistics 7;
--> ALTER TABLE

alter table alike alter note type varchar(9);
--> ALTER TABLE

select attrelid::regclass::text, attname, attstattarget, attstorage, attcompression, attoptions from pg_attribute where attrelid in ('scratch'::regclass, 'heir'::regclass, 'alike'::regclass) and attnum > 0 order by 1, attnum;
--> alike|id|-1|p||-
--> alike|n|-1|p||-
--> alike|note|-1|x||-
--> alike|amount|-1|m||-
--> heir|id|-1|p||-
--> heir|n|-1|p||-
--> heir|note|7|e|l|-
--> heir|amount|-1|m|p|-
--> scratch|id|10000|p||-
--> scratch|n|500|p||-
--> scratch|note|7|e|l|-
--> scratch|amount|-1|m|p|{n_distinct=-0.5}

create unique index by_n on scratch (n) with (fillfactor = 80);
--> CREATE INDEX

create unique index by_note on scratch (note text_pattern_ops);
--> CREATE INDEX

create index by_sum on scratch (note collate "C" desc, (n + id), n int4_ops) include (amount);
--> CREATE INDEX

alter table scratch replica identity using index by_note;
--! 42809 index "by_note" cannot be used as replica identity because column "note" is nullable

alter table scratch replica identity using index by_sum;
--! 42809 cannot use non-unique index "by_sum" as replica identity

alter table scratch replica identity using index by_n;
--> ALTER TABLE

alter table scratch alter n drop not null;
--! 42P16 column "n" is in index used as replica identity

alter table heir replica identity full;
--> ALTER TABLE

alter table alike replica identity nothing;
--> ALTER TABLE

select relname, relreplident from pg_class where relname in ('scratch', 'heir', 'alike', 'copied') order by 1;
--> alike|n
--> copied|d
--> heir|f
--> scratch|i

select indexrelid::regclass from pg_index where indisreplident;
--> by_n

alter index by_n set (deduplicate_items = off, fillfactor = 60);
--> ALTER INDEX

alter index by_n reset (deduplicate_items);
--> ALTER INDEX

alter index by_n set (fastupdate = off);
--! 22023 unrecognized parameter "fastupdate"

alter index by_n set (deduplicate_items = perhaps);
--! 22023 invalid value for boolean option "deduplicate_items": perhaps

alter index by_sum alter 2 set statistics 40;
--> ALTER INDEX

alter index by_sum alter 1 set statistics 40;
--! 0A000 cannot alter statistics on non-expression column "note" of index "by_sum"
--. HINT: Alter statistics on table column instead.

alter index by_sum alter 9 set statistics 40;
--! 42703 column number 9 of relation "by_sum" does not exist

select attname, attstattarget from pg_attribute where attrelid = 'by_sum'::regclass order by attnum;
--> note|-1
--> expr|40
--> n|-1
--> amount|-1

select n, pg_get_indexdef('by_sum'::regclass, n, true) from generate_series(1, 5) n;
--> 1|note
--> 2|(n + id)
--> 3|n
--> 4|amount
--> 5|

reindex index concurrently by_n;
--> REINDEX

truncate scratch;
--> TRUNCATE TABLE

alter table scratch alter note type varchar(20);
--> ALTER TABLE

create table again (like scratch including indexes);
--> CREATE TABLE

select indexdef from pg_indexes where tablename in ('scratch', 'again') order by indexname;
--> CREATE UNIQUE INDEX again_n_idx ON answers.again USING btree (n) WITH (fillfactor='60')
--> CREATE INDEX again_note_expr_n_amount_idx ON answers.again USING btree (note COLLATE "C" DESC, ((n + id)), n) INCLUDE (amount)
--> CREATE UNIQUE INDEX again_note_idx ON answers.again USING btree (note text_pattern_ops)
--> CREATE UNIQUE INDEX again_pkey ON answers.again USING btree (id)
--> CREATE UNIQUE INDEX by_n ON answers.scratch USING btree (n) WITH (fillfactor='60')
--> CREATE UNIQUE INDEX by_note ON answers.scratch USING btree (note text_pattern_ops)
--> CREATE INDEX by_sum ON answers.scratch USING btree (note COLLATE "C" DESC, ((n + id)), n) INCLUDE (amount)
--> CREATE UNIQUE INDEX scratch_pkey ON answers.scratch USING btree (id)

create table booked (id int, during int4range, primary key (id) with (fillfactor = 70), exclude using gist (during with &&) with (buffering = on));
--> CREATE TABLE

select pg_get_constraintdef(oid), pg_get_indexdef(conindid) from pg_constraint where conrelid = 'booked'::regclass order by conname;
--> EXCLUDE USING gist (during WITH &&) WITH (buffering='on')|CREATE INDEX booked_during_excl ON answers.booked USING gist (during) WITH (buffering='on')
--> PRIMARY KEY (id)|CREATE UNIQUE INDEX booked_pkey ON answers.booked USING btree (id) WITH (fillfactor='70')

create index on booked using brin (id int4_bloom_ops (false_positive_rate = 0.05));
--> CREATE INDEX

create index on booked using brin (id) with (pages_per_range = 0);
--! 22023 value 0 out of bounds for option "pages_per_range"
--. DETAIL: Valid values are between "1" and "131072".

create index on booked using gist (id range_ops);
--! 42804 operator class "range_ops" does not accept data type integer

create index on booked (id text_ops);
--! 42804 operator class "text_ops" does not accept data type integer

alter table booked set (autovacuum_vacuum_scale_factor = 200);
--! 22023 value 200 out of bounds for option "autovacuum_vacuum_scale_factor"
--. DETAIL: Valid values are between "0.000000" and "100.000000".

select c.opcname from pg_index i join pg_opclass c on c.oid = i.indclass[0] where indrelid = 'booked'::regclass order by 1;
--> int4_bloom_ops
--> int4_ops
--> range_ops

create table logged (at int, path text) partition by range (at);
--> CREATE TABLE

create index logged_plain on logged (path);
--> CREATE INDEX

create index logged_like on logged (path text_pattern_ops) with (fillfactor = 50);
--> CREATE INDEX

create table logged_1 partition of logged default;
--> CREATE TABLE

select pg_get_indexdef(inhrelid), inhparent::regclass from pg_inherits where inhparent in ('logged_plain'::regclass, 'logged_like'::regclass) order by 1;
--> CREATE INDEX logged_1_path_idx ON answers.logged_1 USING btree (path)|logged_plain
--> CREATE INDEX logged_1_path_idx1 ON answers.logged_1 USING btree (path text_pattern_ops) WITH (fillfactor='50')|logged_like

create statistics both_columns on n, (id + 1), lower(note) from scratch;
--> CREATE STATISTICS

alter statistics both_columns set statistics 30;
--> ALTER STATISTICS

select stxstattarget, pg_get_statisticsobjdef(oid), pg_get_expr(stxexprs, stxrelid) from pg_statistic_ext;
--> 30|CREATE STATISTICS answers.both_columns ON n, (id + 1), lower(note::text) FROM scratch|(id + 1), lower((note)::text)

select count(*) from pg_description where objoid in ('scratch'::regclass, 'by_sum'::regclass);
--> 0
