-- A partition key keeps its collation and operator class.
create table by_name (name text, n int) partition by range (name collate "C" text_pattern_ops, n);
--> CREATE TABLE

select pg_get_partkeydef('by_name'::regclass);
--> RANGE (name COLLATE "C" text_pattern_ops, n)

-- The clauses of an index survive every change that rewrites its catalog row.
create table items (id int, name text);
--> CREATE TABLE

create index items_name on items (id, name collate "C" text_pattern_ops) with (fillfactor = 70);
--> CREATE INDEX

truncate items;
--> TRUNCATE TABLE

alter index items_name rename to items_by_name;
--> ALTER INDEX

reindex index items_by_name;
--> REINDEX

alter table items alter id type bigint;
--> ALTER TABLE

begin;
--> BEGIN

alter index items_by_name set (fillfactor = 50);
--> ALTER INDEX

rollback;
--> ROLLBACK

select pg_get_indexdef('items_by_name'::regclass);
--> CREATE INDEX items_by_name ON answers.items USING btree (id, name COLLATE "C" text_pattern_ops) WITH (fillfactor='70')

alter index items_by_name reset (fillfactor);
--> ALTER INDEX

create table copied (like items including indexes);
--> CREATE TABLE

select indexdef from pg_indexes where tablename in ('items', 'copied') order by 1;
--> CREATE INDEX copied_id_name_idx ON answers.copied USING btree (id, name COLLATE "C" text_pattern_ops)
--> CREATE INDEX items_by_name ON answers.items USING btree (id, name COLLATE "C" text_pattern_ops)
