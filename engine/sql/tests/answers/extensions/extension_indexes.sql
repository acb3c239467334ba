-- An index depends on the extension that provides its default operator class.
create extension btree_gist;
--> CREATE EXTENSION

create table booked (room int, during int4range, exclude using gist (room with =, during with &&));
--> CREATE TABLE

drop extension btree_gist;
--! 2BP01 cannot drop extension btree_gist because other objects depend on it
--. DETAIL: constraint booked_room_during_excl on table booked depends on operator class gist_int4_ops for access method gist
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- A trigram index does not hide the rows that a threshold of 0 admits.
create extension pg_trgm;
--> CREATE EXTENSION

-- Also run with partitions.
create table names (s text);
--> CREATE TABLE

create index on names using gin (s gin_trgm_ops);
--> CREATE INDEX

insert into names select 'name ' || i from generate_series(1, 600) i;
--> INSERT 0 600

analyze names;
--> ANALYZE

set pg_trgm.similarity_threshold = 0;
--> SET

select count(*) from names where s % 'zzz';
--> 600
