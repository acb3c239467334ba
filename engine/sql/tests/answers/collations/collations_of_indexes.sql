create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

-- A conflict target's collation and operator class select the arbiter.
create table t (id int, k text, v int);
--> CREATE TABLE

create unique index t_bytes on t (k);
--> CREATE INDEX

create unique index t_ci on t (k collate ci);
--> CREATE INDEX

insert into t values (1, 'a', 0);
--> INSERT 0 1

insert into t values (2, 'A', 1) on conflict (k collate "default") do nothing;
--! 23505 duplicate key value violates unique constraint "t_ci"
--. DETAIL: Key (k)=(A) already exists.

insert into t values (2, 'A', 1) on conflict (k collate ci text_ops) do update set v = 9 returning id, v;
--> 1|9

insert into t values (2, 'A', 1) on conflict (k collate "C") do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

insert into t values (2, 'A', 1) on conflict (k text_pattern_ops) do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

alter table t add constraint t_key unique using index t_ci;
--! 42809 index "t_ci" column number 1 does not have default sorting behavior
--. DETAIL: Cannot create a primary key or unique constraint using such an index.

-- A foreign key compares in the collation of the referenced column, whatever its index has.
create table u (k text);
--> CREATE TABLE

create unique index on u (k collate ci);
--> CREATE INDEX

-- Also run with partitions.
create table refers (k text references u (k));
--> CREATE TABLE

insert into u values ('b');
--> INSERT 0 1

insert into refers values ('B');
--! 23503 insert or update on table "refers" violates foreign key constraint "refers_k_fkey"
--. DETAIL: Key (k)=(B) is not present in table "u".

insert into refers values ('b');
--> INSERT 0 1

update u set k = 'B';
--! 23503 update or delete on table "u" violates foreign key constraint "refers_k_fkey" on table "refers"
--. DETAIL: Key (k)=(b) is still referenced from table "refers".

create table loose (k text collate ci);
--> CREATE TABLE

create unique index on loose (k collate "C");
--> CREATE INDEX

-- Also run with partitions.
create table refers_loosely (k text collate ci references loose (k));
--> CREATE TABLE

insert into loose values ('b');
--> INSERT 0 1

insert into refers_loosely values ('B');
--> INSERT 0 1

-- A GIN index does not hide rows that a nondeterministic collation matches.
-- Also run with partitions.
create table tags (a text[] collate ci);
--> CREATE TABLE

create index on tags using gin (a);
--> CREATE INDEX

insert into tags select array['x' || i] from generate_series(1, 500) i;
--> INSERT 0 500

analyze tags;
--> ANALYZE

select * from tags where a @> '{X1}';
--> {x1}

select * from tags where a = '{X2}';
--> {x2}

select * from tags where a && '{X3}';
--> {x3}

-- An index keeps its own collation when the column's changes, unless the two were equal.
create table kept (a text);
--> CREATE TABLE

create unique index kept_a on kept (a collate "C");
--> CREATE INDEX

alter table kept alter a type text collate ci;
--> ALTER TABLE

insert into kept values ('a'), ('A');
--> INSERT 0 2

create table follows (a text);
--> CREATE TABLE

create unique index follows_a on follows (a collate ci);
--> CREATE INDEX

alter table follows alter a type text collate ci;
--> ALTER TABLE

alter table follows alter a type text;
--> ALTER TABLE

insert into follows values ('a'), ('A');
--> INSERT 0 2

select pg_get_indexdef('kept_a'::regclass), pg_get_indexdef('follows_a'::regclass);
--> CREATE UNIQUE INDEX kept_a ON answers.kept USING btree (a COLLATE "C")|CREATE UNIQUE INDEX follows_a ON answers.follows USING btree (a)

-- A new type must have the index's operator class.
create table docs (j jsonb, name varchar);
--> CREATE TABLE

create index on docs using gin (j);
--> CREATE INDEX

create index on docs (name varchar_pattern_ops);
--> CREATE INDEX

alter table docs alter j type json;
--! 42704 data type json has no default operator class for access method "gin"
--. HINT: You must specify an operator class for the index or define a default operator class for the data type.

alter table docs alter name type uuid using name::uuid;
--! 42804 operator class "varchar_pattern_ops" does not accept data type uuid

alter table docs alter name type text;
--> ALTER TABLE

-- The result of a function has the collation of its arguments.
-- Also run with partitions.
create table words (k text collate "de-x-icu");
--> CREATE TABLE

insert into words values ('B'), ('a');
--> INSERT 0 2

create function same(text) returns text immutable language plpgsql as 'begin return $1; end';
--> CREATE FUNCTION

create function listed(text) returns setof text immutable language sql as 'select $1';
--> CREATE FUNCTION

create function first_of(text, text) returns text immutable strict language sql as 'select $1';
--> CREATE FUNCTION

create aggregate any_of(text) (sfunc = first_of, stype = text);
--> CREATE AGGREGATE

select same(k) from words order by 1;
--> a
--> B

select collation for (same(k collate "C")) from words limit 1;
--> "C"

select x from words, listed(k) x order by x;
--> a
--> B

select listed(k) from words order by 1;
--> a
--> B

select x from words, regexp_split_to_table(k, ',') x order by x;
--> a
--> B

select any_of(k) from words group by k order by 1;
--> a
--> B

select count(*) from jsonb_to_recordset('[{"e":"a"},{"e":"A"}]') x (e text collate ci) where e = 'a';
--> 2
