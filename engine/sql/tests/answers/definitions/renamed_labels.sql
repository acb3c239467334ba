create type mood as enum ('sad', 'it''s ok', 'happy');
--> CREATE TYPE

create type entry as (m mood, note text);
--> CREATE TYPE

create domain good as mood default 'happy' check (value <> 'sad');
--> CREATE DOMAIN

-- Also run with partitions.
create table t (id int, m mood default 'sad', note text default 'sad', all_of mood[] default '{sad,"it''s ok"}', e entry default '(sad,sad)', g good, is_sad bool generated always as (m = 'sad') stored, check (m in ('sad', 'happy') or note = 'sad'));
--> CREATE TABLE

create unique index one_sad on t (id) where m = 'sad';
--> CREATE INDEX

create view v as select id, 'sad' as word, 'sad'::mood as label from t where m = any ('{sad}');
--> CREATE VIEW

create materialized view mv as select id from t where m = 'sad';
--> SELECT 0

create table parts (m mood) partition by list ((m = 'sad'));
--> CREATE TABLE

create table sad_parts partition of parts for values in (true);
--> CREATE TABLE

-- Also run with partitions.
create table log (m mood);
--> CREATE TABLE

create rule logged as on delete to t where old.m = 'sad' do also insert into log values ('sad');
--> CREATE RULE

create policy only_sad on t using (m = 'sad' and note = 'sad');
--> CREATE POLICY

create function is_sad(m mood default 'sad') returns bool return m = 'sad';
--> CREATE FUNCTION

alter type mood rename value 'sad' to 'blue';
--> ALTER TYPE

alter type mood rename value 'happy' to 'sad';
--> ALTER TYPE

alter type mood rename value 'it''s ok' to 'a, b';
--> ALTER TYPE

insert into t (id) values (1) returning *;
--> 1|blue|sad|{blue,"a, b"}|(blue,sad)|sad|t

insert into t (id) values (1);
--! 23505 duplicate key value violates unique constraint "one_sad"
--. DETAIL: Key (id)=(1) already exists.

insert into t (id, g) values (2, 'blue');
--! 23514 value for domain good violates check constraint "good_check"

insert into t (id, m, note) values (2, 'sad', 'x') returning is_sad;
--> f

select * from v;
--> 1|sad|blue

refresh materialized view mv;
--> REFRESH MATERIALIZED VIEW

select * from mv;
--> 1

insert into parts values ('blue');
--> INSERT 0 1

insert into parts values ('sad');
--! 23514 no partition of relation "parts" found for row
--- DETAIL: Partition key of the failing row contains ((m = 'blue'::mood)) = (f).
--+ DETAIL: Partition key of the failing row contains ((m = 'blue'::answers.mood)) = (f).

select is_sad(), is_sad('sad');
--> t|f

select qual from pg_policies where policyname = 'only_sad';
--> ((m = 'blue'::mood) AND (note = 'sad'::text))

delete from t;
--> DELETE 2

select * from log;
--> blue

create type spot as (x int, y text, z int);
--> CREATE TYPE

-- Also run with partitions.
create table pin (id int primary key, at spot);
--> CREATE TABLE

insert into pin values (1, (1, 'b', 3)), (2, null), (3, (null, null, null));
--> INSERT 0 3

alter type spot drop attribute x, add attribute w int;
--> ALTER TYPE

select * from pin order by id;
--> 1|(b,3,)
--> 2|-
--> 3|(,,)

alter type spot drop attribute z;
--> ALTER TYPE

update pin set at.w = 7 where id = 1 returning at, (at).y;
--> (b,7)|b
