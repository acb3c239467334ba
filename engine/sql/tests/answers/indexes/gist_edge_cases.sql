-- GiST indexes beside exclusion constraints of partitions, and operators at the edges of their domains.
create table p (k int, r int4range) partition by list (k);
--> CREATE TABLE

create table p1 partition of p default;
--> CREATE TABLE

alter table p1 add exclude using gist (r with &&);
--> ALTER TABLE

create index spans on p using gist (r);
--> CREATE INDEX

select indexname from pg_indexes where tablename = 'p1' order by 1;
--> p1_r_excl
--> p1_r_idx

alter table p1 drop constraint p1_r_excl;
--> ALTER TABLE

drop index spans;
--> DROP INDEX

select '((-2,4),(1,2),(-2,-4))'::polygon @> '(1.0000005,2)'::point;
--> t

create extension btree_gist;
--> CREATE EXTENSION

create table f (x float8);
--> CREATE TABLE

insert into f values (1), ('NaN'), ('Infinity'), ('-Infinity');
--> INSERT 0 4

select x, x <-> 'NaN', x <-> 'Infinity', x <-> 2 from f order by x;
--> -Infinity|Infinity|Infinity|Infinity
--> 1|Infinity|Infinity|1
--> Infinity|Infinity|0|Infinity
--> NaN|0|Infinity|Infinity

create index on f using gist (x);
--> CREATE INDEX

set enable_seqscan = off;
--> SET

select x from f order by x <-> '-Infinity' limit 1;
--> -Infinity

select x from f order by x <-> 'NaN' limit 1;
--> NaN
