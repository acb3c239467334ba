create table t (a int, b text, c int[], d jsonb, r int4range);
--> CREATE TABLE

create index t_hash on t using hash (b);
--> CREATE INDEX

create index t_brin on t using brin (a);
--> CREATE INDEX

create index t_gin on t using gin (c);
--> CREATE INDEX

create index t_gin2 on t using gin (d jsonb_path_ops);
--> CREATE INDEX

create index t_gist on t using gist (r);
--> CREATE INDEX

create index on t using gin (a);
--! 42704 data type integer has no default operator class for access method "gin"
--. HINT: You must specify an operator class for the index or define a default operator class for the data type.

create index on t using hash (a, b);
--! 0A000 access method "hash" does not support multicolumn indexes

create unique index on t using hash (a);
--! 0A000 access method "hash" does not support unique indexes

create index on t using nothing (a);
--! 42704 access method "nothing" does not exist

create index on t using gin (d no_ops);
--! 42704 operator class "no_ops" does not exist for access method "gin"

insert into t select g, 'b' || g, array[g, g + 1], jsonb_build_object('a', g), int4range(g, g + 2) from generate_series(1, 100) g;
--> INSERT 0 100

select count(*) from t where b = 'b7';
--> 1

select count(*) from t where c @> array[7];
--> 2

select count(*) from t where d @> '{"a": 7}';
--> 1

select count(*) from t where r @> 7;
--> 2

select count(*) from t where a between 5 and 9;
--> 5

select indexdef from pg_indexes where tablename = 't' and indexname in ('t_hash', 't_brin', 't_gin', 't_gist') order by 1;
--> CREATE INDEX t_brin ON answers.t USING brin (a)
--> CREATE INDEX t_gin ON answers.t USING gin (c)
--> CREATE INDEX t_gist ON answers.t USING gist (r)
--> CREATE INDEX t_hash ON answers.t USING hash (b)

select c.relname, m.amname, i.indisvalid from pg_class c join pg_am m on m.oid = c.relam join pg_index i on i.indexrelid = c.oid where i.indrelid = 't'::regclass order by 1;
--> t_brin|brin|t
--> t_gin|gin|t
--> t_gin2|gin|t
--> t_gist|gist|t
--> t_hash|hash|t

select count(*) from t where c @> array[8];
--> 2

-- Also run with partitions.
create table n (a int, b int, unique nulls not distinct (a, b));
--> CREATE TABLE

insert into n values (1, null), (null, null), (2, 2);
--> INSERT 0 3

insert into n values (1, null);
--! 23505 duplicate key value violates unique constraint "n_a_b_key"
--. DETAIL: Key (a, b)=(1, null) already exists.

insert into n values (null, null);
--! 23505 duplicate key value violates unique constraint "n_a_b_key"
--. DETAIL: Key (a, b)=(null, null) already exists.

insert into n values (null, 1), (null, 2);
--> INSERT 0 2

insert into n values (1, null) on conflict do nothing;
--> INSERT 0 0

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'n'::regclass;
--> UNIQUE NULLS NOT DISTINCT (a, b)

create unique index n_a on n (a) nulls not distinct;
--! 23505 could not create unique index "n_a"
--. DETAIL: Key (a)=(null) is duplicated.

create table m (a int unique nulls not distinct);
--> CREATE TABLE

insert into m values (null), (null);
--! 23505 duplicate key value violates unique constraint "m_a_key"
--. DETAIL: Key (a)=(null) already exists.

create unique index m_b on m (a) nulls not distinct;
--> CREATE INDEX

select pg_get_indexdef('m_b'::regclass);
--> CREATE UNIQUE INDEX m_b ON answers.m USING btree (a) NULLS NOT DISTINCT
