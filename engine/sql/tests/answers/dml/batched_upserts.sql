-- An upsert of many rows looks their keys up together, and gives the results of single rows.
create table t (id int primary key, k int, n int default 0);
--> CREATE TABLE

create index on t (k);
--> CREATE INDEX

insert into t select i, i % 7 from generate_series(1, 900, 3) i;
--> INSERT 0 300

insert into t select i, i % 7 from generate_series(1, 1200) i on conflict do nothing;
--> INSERT 0 900

insert into t select i * 7919 % 2003, 9 from generate_series(1, 1500) i on conflict (id) do update set n = t.n + 1, k = excluded.k;
--> INSERT 0 1500

select count(*), sum(id), sum(n), (select count(*) from t where k = 9), (select count(*) from t where k = 3) from t;
--> 1803|1686389|897|1500|47

-- RETURNING follows the order of the source.
insert into t values (5000, 1), (2, 1), (4000, 1), (4001, 1), (1, 1), (3999, 1) on conflict (id) do update set n = t.n + 10 returning id, n, xmax = 0;
--> 5000|0|t
--> 2|11|f
--> 4000|0|t
--> 4001|0|t
--> 1|10|f
--> 3999|0|t

insert into t values (5001, 1), (2, 1), (5001, 2), (5002, 1), (1, 1), (5002, 3), (4999, 1) on conflict do nothing returning id, k;
--> 5001|1
--> 5002|1
--> 4999|1

insert into t values (6001, 1), (6002, 1), (6003, 1), (6001, 2) on conflict (id) do update set n = 1;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into t values (1, 1), (2, 1), (3, 1), (1, 2) on conflict (id) do update set n = 1;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into t values (1, 1), (2, 1), (3, 1), (1, 2) on conflict (id) do update set n = 77 where excluded.k = 2 returning id, n;
--> 1|77

-- An earlier row frees the key of a later one, or takes it.
insert into t values (1, 1), (2, 1), (1, 5), (7000, 1), (2, 6) on conflict (id) do update set id = -t.id returning id, k;
--> -1|1
--> -2|9
--> 1|5
--> 7000|1
--> 2|6

insert into t values (3, 1), (7001, 1), (7002, 1), (-3, 1) on conflict (id) do update set id = -t.id;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into t values (4, 1), (7001, 1), (-4, 1), (7002, 1) on conflict (id) do update set id = -t.id where excluded.id > 0 returning id;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

-- Deleted rows still have index entries.
begin;
--> BEGIN

delete from t where id between 100 and 700;
--> DELETE 601

insert into t select i, 20 from generate_series(50, 750) i on conflict (id) do update set k = 21;
--> INSERT 0 701

select (select count(*) from t where k = 20), (select count(*) from t where k = 21), count(*) from t where id between 50 and 750;
--> 601|100|701

rollback;
--> ROLLBACK

insert into t select i, 100 / (8300 - i) from generate_series(8000, 8400) i on conflict do nothing;
--! 22012 division by zero

select count(*) from t where id >= 8000;
--> 0

-- Several unique indexes, NULLs and a partial index.
create table u (id int primary key, code int unique, tag text, n int default 0);
--> CREATE TABLE

create unique index on u (lower(tag)) where id > 0;
--> CREATE INDEX

insert into u select i, nullif(i % 400, 0), 'T' || i % 350 from generate_series(-50, 1000) i on conflict do nothing;
--> INSERT 0 401

select count(*), sum(id), count(code) from u;
--> 401|60150|400

insert into u values (2000, null, 'a'), (2001, null, 'b'), (2002, 7, 'c'), (2003, null, 'd') on conflict (code) do update set n = 1 returning id, code, n;
--> 2000|-|0
--> 2001|-|0
--> 7|7|1
--> 2003|-|0

insert into u values (2010, 900, 'e'), (2011, 901, 'f'), (2010, 902, 'g'), (2012, 903, 'A') on conflict (code) do nothing;
--! 23505 duplicate key value violates unique constraint "u_pkey"
--. DETAIL: Key (id)=(2010) already exists.

insert into u values (2010, 900, 'e'), (2011, 901, 'B'), (-2012, 902, 'b'), (2013, 903, 'g') on conflict (lower(tag)) where id > 0 do update set n = 2 returning id, n;
--> 2010|0
--> 2001|2
--> -2012|0
--> 2013|0

-- Also run with partitions.
create table sparse (code int unique, n int);
--> CREATE TABLE

insert into sparse select nullif(i % 10, 3), i from generate_series(1, 40) i on conflict do nothing;
--> INSERT 0 13

select count(*), sum(n), (select count(*) from sparse where code is null) from sparse;
--> 13|124|4

-- An index expression fails in its row's turn.
create table inverse (a int, b int check (b > 0));
--> CREATE TABLE

create unique index on inverse ((100 / a));
--> CREATE INDEX

insert into inverse values (1, 1), (2, 1), (100, 1), (99, 1), (0, 1) on conflict ((100 / a)) do update set b = 2;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into inverse values (1, 1), (2, 1), (100, 1), (0, 1), (99, 1) on conflict ((100 / a)) do update set b = 2;
--! 22012 division by zero

-- Foreign keys and AFTER triggers see each row once, in order.
-- Also run with partitions.
create table child (id int primary key, parent int references t, n int);
--> CREATE TABLE

-- Also run with partitions.
create table seen (n serial, what text);
--> CREATE TABLE

create function note() returns trigger language plpgsql as $$ begin insert into seen (what) values (left(tg_op, 1) || new.id); return null; end $$;
--> CREATE FUNCTION

create trigger note after insert or update on child for each row execute function note();
--> CREATE TRIGGER

insert into child select i, 10, 0 from generate_series(2, 40, 4) i;
--> INSERT 0 10

insert into child select i, 11, 0 from generate_series(40, 1, -1) i on conflict (id) do update set parent = excluded.parent;
--> INSERT 0 40

select string_agg(what, ' ' order by n) from seen where n > 10;
--> I40 I39 U38 I37 I36 I35 U34 I33 I32 I31 U30 I29 I28 I27 U26 I25 I24 I23 U22 I21 I20 I19 U18 I17 I16 I15 U14 I13 I12 I11 U10 I9 I8 I7 U6 I5 I4 I3 U2 I1

insert into child select i, i * 1000, 0 from generate_series(41, 50) i on conflict do nothing;
--! 23503 insert or update on table "child" violates foreign key constraint "child_parent_fkey"
--. DETAIL: Key (parent)=(41000) is not present in table "t".

-- A function in SET sees only the earlier rows.
create function children() returns int language plpgsql as $$ begin return (select count(*) from child); end $$;
--> CREATE FUNCTION

insert into child values (100, 10), (1, 10), (101, 10), (2, 10), (102, 10) on conflict (id) do update set n = children() returning id, n;
--> 100|-
--> 1|41
--> 101|-
--> 2|42
--> 102|-
