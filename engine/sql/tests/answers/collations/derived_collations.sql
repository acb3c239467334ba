-- The result of a function in an index or partition key has the collation of its arguments.
create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

create function same(text) returns text immutable language sql as 'select $1';
--> CREATE FUNCTION

create table names (id int, n text collate loose, plain text);
--> CREATE TABLE

create unique index names_key on names (same(n));
--> CREATE INDEX

create unique index names_part on names (id) where same(n) = 'x';
--> CREATE INDEX

create unique index names_plain on names (same(plain));
--> CREATE INDEX

select pg_get_indexdef(indexrelid) from pg_index where indrelid = 'names'::regclass order by indexrelid;
--> CREATE UNIQUE INDEX names_key ON answers.names USING btree (same(n))
--> CREATE UNIQUE INDEX names_part ON answers.names USING btree (id) WHERE (same(n) = 'x'::text)
--> CREATE UNIQUE INDEX names_plain ON answers.names USING btree (same(plain))

insert into names values (1, 'a', 'a'), (2, 'X', 'b');
--> INSERT 0 2

insert into names values (3, 'A', 'c');
--! 23505 duplicate key value violates unique constraint "names_key"
--- DETAIL: Key (same(n))=(A) already exists.
--+ DETAIL: Key (answers.same(n))=(A) already exists.

select id from names where same(n) = 'A';
--> 1

drop index names_key;
--> DROP INDEX

insert into names values (2, 'x', 'c');
--! 23505 duplicate key value violates unique constraint "names_part"
--. DETAIL: Key (id)=(2) already exists.

alter table names alter plain type text collate loose;
--> ALTER TABLE

insert into names values (4, 'q', 'A');
--! 23505 duplicate key value violates unique constraint "names_plain"
--- DETAIL: Key (same(plain))=(A) already exists.
--+ DETAIL: Key (answers.same(plain))=(A) already exists.

create table copied (like names including indexes);
--> CREATE TABLE

insert into copied values (1, 'a', 'a'), (2, 'b', 'A');
--! 23505 duplicate key value violates unique constraint "copied_same_idx"
--- DETAIL: Key (same(plain))=(A) already exists.
--+ DETAIL: Key (answers.same(plain))=(A) already exists.

create table parts (n text collate "und-x-icu") partition by range (same(n));
--> CREATE TABLE

create table parts_low partition of parts for values from (minvalue) to ('c');
--> CREATE TABLE

create table parts_high partition of parts for values from ('c') to (maxvalue);
--> CREATE TABLE

insert into parts values ('a'), ('D') returning tableoid::regclass, n;
--> parts_low|a
--> parts_high|D

select pg_get_partkeydef('parts'::regclass);
--> RANGE (same(n))

-- An untyped literal under COLLATE takes its type from the context.
select 'a'::char(3) = 'a ' collate "C", 1 = '1' collate "C", pg_typeof('a' collate "C"), collation for ('a' collate "C");
--> t|t|unknown|"C"

select 'a' collate loose = 'A', 'a' collate "C" < 'B',  'a' collate loose in ('A', 'b'), coalesce(null, 'a' collate loose) = 'A';
--> t|f|t|t

select x = 'A' from (select 'a' collate loose as x) s;
--> t

select x = 'A' from (values ('a' collate loose)) s(x);
--> t

select count(*) from (select 'a' collate loose union select 'A') s;
--> 1

select array['a' collate loose] = array['A'], row('a' collate loose) = row('A'), 'A' = any (array['a' collate loose]), ('a' collate loose || 'b') = 'AB';
--> t|t|t|t

select 'a' collate "C" = 'a' collate "POSIX";
--! 42P21 collation mismatch between explicit collations "C" and "POSIX"

create table padded (id int, c char(3) constraint not_a check (c <> 'a ' collate "C"));
--> CREATE TABLE

create unique index padded_key on padded (id) where c = 'b ' collate "C";
--> CREATE INDEX

insert into padded values (1, 'a');
--! 23514 new row for relation "padded" violates check constraint "not_a"
--. DETAIL: Failing row contains (1, a  ).

insert into padded values (1, 'b'), (1, 'b');
--! 23505 duplicate key value violates unique constraint "padded_key"
--. DETAIL: Key (id)=(1) already exists.

select pg_get_constraintdef(oid) from pg_constraint where conname = 'not_a';
--> CHECK ((c <> ('a '::bpchar COLLATE "C")))

select pg_get_indexdef('padded_key'::regclass);
--> CREATE UNIQUE INDEX padded_key ON answers.padded USING btree (id) WHERE (c = ('b '::bpchar COLLATE "C"))

-- A parameter of EXECUTE has the default collation.
create function by_execute() returns boolean language plpgsql as $$declare v text collate loose := 'a'; b boolean; begin execute 'select $1 = ''A''' into b using v; return b; end$$;
--> CREATE FUNCTION

select by_execute();
--> f
