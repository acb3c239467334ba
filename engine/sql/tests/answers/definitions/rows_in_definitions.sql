-- Fields that a type gains are NULL in the rows of stored definitions.
create type pair as (x text, y text);
--> CREATE TYPE

create view pairs as select row('p', 'q')::pair as built, '(r,s)'::pair as written;
--> CREATE VIEW

-- Also run with partitions.
create table kept (id int, p pair default row('a', 'b')::pair);
--> CREATE TABLE

alter type pair add attribute z text;
--> ALTER TYPE

select built::text, written::text from pairs;
--> (p,q,)|(r,s,)

insert into kept (id) values (1) returning p;
--> (a,b,)

select row('p', 'q')::pair;
--! 42846 cannot cast type record to pair
--. DETAIL: Input has too few columns.
