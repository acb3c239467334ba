-- Not run in mode migrated: the catalog of release 0.2.0 cannot store arrays of a domain over an array.
-- Columns that are arrays of a domain over an array.
-- Dumped in the ci tier.
create domain list as int[] check (cardinality(value) < 4);
--> CREATE DOMAIN

create table t (id int, lists list[] unique);
--> CREATE TABLE

insert into t values (1, '{"{1,2}","{3}",NULL}'), (2, array['{4}'::list]);
--> INSERT 0 2

insert into t values (3, '{"{1,2,3,4}"}');
--! 23514 value for domain list violates check constraint "list_check"

insert into t values (3, '{"{4}"}');
--! 23505 duplicate key value violates unique constraint "t_lists_key"
--. DETAIL: Key (lists)=({"{4}"}) already exists.

update t set lists[2] = '{5,6}' where id = 2;
--> UPDATE 1

update t set lists[2] = '{5,6,7,8}' where id = 2;
--! 23514 value for domain list violates check constraint "list_check"

create view v as select id, lists, array[lists[2], '{}'::list] as others from t;
--> CREATE VIEW

create materialized view m as select * from v;
--> SELECT 2

select *, others[1], pg_typeof(others) from v order by id;
--> 1|{"{1,2}","{3}",NULL}|{"{3}","{}"}|{3}|list[]
--> 2|{"{4}","{5,6}"}|{"{5,6}","{}"}|{5,6}|list[]

select *, (others[1])[1] from m order by id;
--> 1|{"{1,2}","{3}",NULL}|{"{3}","{}"}|3
--> 2|{"{4}","{5,6}"}|{"{5,6}","{}"}|5

select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid in ('v'::regclass, 'm'::regclass) and attnum > 1 order by 1;
--> lists|list[]
--> lists|list[]
--> others|list[]
--> others|list[]

alter table t add more list[] default '{"{7}","{8,9}"}';
--> ALTER TABLE

select id, more[2] from t where lists = '{"{4}","{5,6}"}';
--> 2|{8,9}

create type mood as enum ('sad', 'glad');
--> CREATE TYPE

create domain moods as mood[];
--> CREATE DOMAIN

create type diary as (days moods[]);
--> CREATE TYPE

create table diaries as select array['{sad}'::moods, '{sad,glad}'::moods] as days, row(array['{glad}'::moods])::diary as diary;
--> SELECT 1

alter type mood rename value 'glad' to 'happy';
--> ALTER TYPE

select * from diaries;
--> {"{sad}","{sad,happy}"}|("{""{happy}""}")

create table padded as select lists from t where id = 2 union all select null;
--> SELECT 2

select lists[2], pg_typeof(lists) from padded order by 1;
--> {5,6}|list[]
--> -|list[]

-- Untyped literals in every kind of definition keep their meaning through a dump.
create type shelf as (lists list[]);
--> CREATE TYPE

-- Also run with partitions.
create table literals (
    id int,
    plain list[] default '{"{7}"}' check (plain <> '{"{0}"}'),
    packed shelf default row('{"{1}"}'),
    fixed list[] generated always as ('{"{2}"}') stored
);
--> CREATE TABLE

create index on literals (id) where plain = '{"{4}"}';
--> CREATE INDEX

create view chosen as
select case when id = 1 then plain end as first, coalesce(plain, '{"{2}"}') as known, array_cat(plain, '{"{3}"}') as longer
from literals where plain <> '{"{4}","{5,6}"}'
union all select null, '{"{3}"}', null;
--> CREATE VIEW

alter view chosen alter first set default '{"{9}"}';
--> ALTER VIEW

create rule copied as on update to padded do also insert into literals (id, plain) values (3, '{"{1}"}');
--> CREATE RULE

create function first_of(lists list[] default '{"{5}"}', one shelf default row('{"{6}"}')) returns int[] language sql return lists[1];
--> CREATE FUNCTION

create view called as select first_of() as implied, first_of('{"{8}"}') as given;
--> CREATE VIEW

insert into literals (id) values (1), (2);
--> INSERT 0 2

table literals;
--> 1|{"{7}"}|("{""{1}""}")|{"{2}"}
--> 2|{"{7}"}|("{""{1}""}")|{"{2}"}

select * from chosen order by 1, 2;
--> {"{7}"}|{"{7}"}|{"{7}","{3}"}
--> -|{"{3}"}|-
--> -|{"{7}"}|{"{7}","{3}"}

table called;
--> {5}|{8}

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid in ('literals'::regclass, 'chosen'::regclass) order by 1;
--> '{"{2}"}'::list[]
--> '{"{7}"}'::list[]
--> '{"{9}"}'::list[]
--> ROW('{"{1}"}'::list[])
