-- Nondeterministic collations inside rows and arrays, in foreign keys, and in unique keys of partitioned tables.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

create type pair as (n numeric, t text collate ci);
--> CREATE TYPE

-- Also run with partitions.
create table pairs (id int, p pair, t text collate ci, a text[] collate ci);
--> CREATE TABLE

insert into pairs
select i, (array['(1.0,a)', '(1.00,A)', '(,)', null, '(2,b)']::pair[])[i % 5 + 1], (array['a', 'A', 'b'])[i % 3 + 1], array[(array['a', 'A', 'b'])[i % 3 + 1]]
from generate_series(1, 90) i;
--> INSERT 0 90

select count(*) from pairs a join pairs b using (p);
--> 1944

select r, count(*) from (select rank() over (order by p desc) r from pairs) q group by r order by r;
--> 1|18
--> 19|18
--> 37|18
--> 55|36

select count(*) from (select row(t, 1) v from pairs offset 0) q group by v order by 1;
--> 30
--> 60

select count(*) from (select array[row(t, 1)] v from pairs offset 0) q group by v order by 1;
--> 30
--> 60

select count(*) from (select p from pairs order by 1 offset 0) q where p = row(1, 'A')::pair;
--> 36

with kept as materialized (select p from pairs) select count(*) from kept where p = row(1, 'A')::pair;
--> 36

select count(*) filter (where a @> array['A']), count(*) filter (where array['A'] <@ a), count(*) filter (where array['A'] && a) from pairs;
--> 60|60|60

-- Also run with partitions.
create table parent (t text collate ci primary key);
--> CREATE TABLE

-- Also run with partitions.
create table child (t text references parent on delete cascade on update cascade);
--> CREATE TABLE

create index on child (t);
--> CREATE INDEX

insert into parent values ('a'), ('b');
--> INSERT 0 2

insert into child values ('a'), ('A'), ('b'), ('B');
--> INSERT 0 4

delete from parent where t = 'a';
--> DELETE 1

select t from child order by t;
--> B
--> b

create table listed (t text) partition by list (t);
--> CREATE TABLE

create unique index on listed (t collate ci);
--! 0A000 unique constraint on partitioned table must include all partitioning columns
--. DETAIL: UNIQUE constraint on table "listed" lacks column "t" which is part of the partition key.

create table of_rows as select row('x'::text, 1) r;
--! 42P16 column "r" has pseudo-type record

create materialized view of_arrays as select array[row(1, 2)] r;
--! 42P16 column "r" has pseudo-type record[]
