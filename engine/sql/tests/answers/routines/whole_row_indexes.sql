-- Indexes that pass the whole row to a function.
create domain word as text check (value <> '');
--> CREATE DOMAIN

create table people (id int, unused int, first word, last varchar(20));
--> CREATE TABLE

alter table people drop unused;
--> ALTER TABLE

insert into people select g, 'a' || g, 'b' from generate_series(1, 50) g;
--> INSERT 0 50

create function full_name(p people) returns text immutable language plpgsql as $$ begin return p.first || ' ' || p.last; end $$;
--> CREATE FUNCTION

create function is_even(people) returns boolean immutable language sql as 'select $1.id % 2 = 0';
--> CREATE FUNCTION

create unique index by_name on people (full_name(people));
--> CREATE INDEX

create index even on people (id) where is_even(people.*);
--> CREATE INDEX

select pg_get_indexdef('by_name'::regclass), pg_get_indexdef('even'::regclass);
--> CREATE UNIQUE INDEX by_name ON answers.people USING btree (full_name(people.*))|CREATE INDEX even ON answers.people USING btree (id) WHERE is_even(people.*)

insert into people values (51, 'a7', 'b');
--! 23505 duplicate key value violates unique constraint "by_name"
--- DETAIL: Key (full_name(people.*))=(a7 b) already exists.
--+ DETAIL: Key (answers.full_name(people.*))=(a7 b) already exists.

update people set last = 'c' where id = 7;
--> UPDATE 1

insert into people values (52, 'a7', 'b');
--> INSERT 0 1

set enable_seqscan = off;
--> SET

select id from people p where full_name(p) in ('a7 b', 'a7 c') order by id;
--> 7
--> 52

alter table people rename to persons;
--> ALTER TABLE

select id from persons p where p.is_even and id > 47 order by id;
--> 48
--> 50
--> 52
