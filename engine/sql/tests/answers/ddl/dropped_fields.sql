-- Dropping a field of a stored row type rewrites no table, and the other fields keep their values.
create type mood as enum ('sad', 'glad');
--> CREATE TYPE

create type item as (a text, m mood, b int, c text);
--> CREATE TYPE

create domain checked as item check ((value).b > 0);
--> CREATE DOMAIN

create domain items as item[];
--> CREATE DOMAIN

create type parcel as (n int, one item, many item[]);
--> CREATE TYPE

create table t (id int primary key, p item default ('d', 'sad', 9, 'e'), ps item[], d checked, ds items, o parcel, check ((p).b < 100));
--> CREATE TABLE

create unique index by_b on t (((p).b)) where (p).c <> '';
--> CREATE INDEX

create index by_a on t (((p).a));
--> CREATE INDEX

create index covering on t (id) include (p);
--> CREATE INDEX

insert into t select g, v, array[v, null], v, array[v], (g, v, array[v])::parcel from generate_series(1, 2) g, lateral (select ('a' || g, 'glad', g, 'c' || g)::item v) s;
--> INSERT 0 2

alter table t add late item default ('x', 'sad', 7, 'y'), add later parcel default (1, ('x', 'sad', 8, 'z'), null);
--> ALTER TABLE

create view v as select id, (p).c, ('k', 'sad', 5, 'l')::item as constant from t;
--> CREATE VIEW

create materialized view copied as select id, p from t;
--> SELECT 2

-- Also run with partitions.
create table big (id int, p item);
--> CREATE TABLE

insert into big select 1, (s, 'sad', 1, s || 'c')::item from (select string_agg(md5(g::text), '') s from generate_series(1, 3000) g) long;
--> INSERT 0 1

create table parts (id int, p item) partition by list (id);
--> CREATE TABLE

create table part partition of parts default;
--> CREATE TABLE

insert into parts select id, p from t;
--> INSERT 0 2

create table files as select relname::text, relfilenode from pg_class where relname in ('t', 'by_b', 'covering', 'big', 'part', 'copied');
--> SELECT 6

vacuum analyze t;
--> VACUUM

begin;
--> BEGIN

alter type item drop attribute m;
--> ALTER TYPE

update t set p.c = 'lost';
--> UPDATE 2

rollback;
--> ROLLBACK

select * from t order by id;
--> 1|(a1,glad,1,c1)|{"(a1,glad,1,c1)",NULL}|(a1,glad,1,c1)|{"(a1,glad,1,c1)"}|(1,"(a1,glad,1,c1)","{""(a1,glad,1,c1)""}")|(x,sad,7,y)|(1,"(x,sad,8,z)",)
--> 2|(a2,glad,2,c2)|{"(a2,glad,2,c2)",NULL}|(a2,glad,2,c2)|{"(a2,glad,2,c2)"}|(2,"(a2,glad,2,c2)","{""(a2,glad,2,c2)""}")|(x,sad,7,y)|(1,"(x,sad,8,z)",)

alter type item drop attribute a cascade;
--> ALTER TYPE
--. NOTICE: drop cascades to index by_a

select * from t order by id;
--> 1|(glad,1,c1)|{"(glad,1,c1)",NULL}|(glad,1,c1)|{"(glad,1,c1)"}|(1,"(glad,1,c1)","{""(glad,1,c1)""}")|(sad,7,y)|(1,"(sad,8,z)",)
--> 2|(glad,2,c2)|{"(glad,2,c2)",NULL}|(glad,2,c2)|{"(glad,2,c2)"}|(2,"(glad,2,c2)","{""(glad,2,c2)""}")|(sad,7,y)|(1,"(sad,8,z)",)

insert into t (id, ps, d, ds, o) values (3, '{"(sad,3,c3)"}', ('sad', 3, 'c3'), array[('sad', 3, 'c3')::item], (3, ('sad', 3, 'c3'), '{"(sad,3,c3)"}'));
--> INSERT 0 1

alter type item drop attribute m, add attribute a bigint;
--> ALTER TYPE

alter type parcel drop attribute n;
--> ALTER TYPE

update t set p.a = 10, ps[1].a = 11, o.one.a = 12 where id = 2;
--> UPDATE 1

select * from t order by id;
--> 1|(1,c1,)|{"(1,c1,)",NULL}|(1,c1,)|{"(1,c1,)"}|("(1,c1,)","{""(1,c1,)""}")|(7,y,)|("(8,z,)",)
--> 2|(2,c2,10)|{"(2,c2,11)",NULL}|(2,c2,)|{"(2,c2,)"}|("(2,c2,12)","{""(2,c2,)""}")|(7,y,)|("(8,z,)",)
--> 3|(9,e,)|{"(3,c3,)"}|(3,c3,)|{"(3,c3,)"}|("(3,c3,)","{""(3,c3,)""}")|(7,y,)|("(8,z,)",)

select * from v order by id;
--> 1|c1|(5,l,)
--> 2|c2|(5,l,)
--> 3|e|(5,l,)

select * from copied union all select * from parts order by id;
--> 1|(1,c1,)
--> 1|(1,c1,)
--> 2|(2,c2,)
--> 2|(2,c2,)

select (p).b, md5((p).c), (p).a from big;
--> 1|f880d6095dde97bfa976c2696f976547|-

update big set p.a = 4;
--> UPDATE 1

select (p).b, md5((p).c), (p).a from big;
--> 1|f880d6095dde97bfa976c2696f976547|4

select count(*) from files f join pg_class c on (c.relname, c.relfilenode) = (f.relname, f.relfilenode);
--> 6

select attnum, attname, attisdropped from pg_attribute where attrelid = (select typrelid from pg_type where typname = 'item') order by 1;
--> 1|........pg.dropped.1........|t
--> 2|........pg.dropped.2........|t
--> 3|b|f
--> 4|c|f
--> 5|a|f

select attribute_name, ordinal_position from information_schema.attributes where udt_name = 'item' order by 2;
--> b|3
--> c|4
--> a|5

set enable_seqscan = off;
--> SET

select id from t where (p).b = 2 and (p).c <> '';
--> 2

select p, to_jsonb(p), p = (1, 'c1', null)::item from t where id = 1;
--> (1,c1,)|{"a": null, "b": 1, "c": "c1"}|t

reset enable_seqscan;
--> RESET

insert into t (id, p) values (4, (1, 'again', 0)) on conflict do nothing;
--> INSERT 0 0

select (0, 'c', 0)::item::checked;
--! 23514 value for domain checked violates check constraint "checked_check"

-- An attribute of the same name and type does not get the values of the dropped one.
alter type item drop attribute a, add attribute a bigint;
--> ALTER TYPE

select id, p, late from t order by id;
--> 1|(1,c1,)|(7,y,)
--> 2|(2,c2,)|(7,y,)
--> 3|(9,e,)|(7,y,)

alter type item drop attribute c;
--! 2BP01 cannot drop column c of composite type item because other objects depend on it
--. DETAIL: index by_b depends on column c of composite type item
--. DETAIL: view v depends on column c of composite type item
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter type item rename attribute "........pg.dropped.1........" to z;
--! 42703 column "........pg.dropped.1........" does not exist

-- Tables that are filled or rewritten later use the same slots.
create table filled as select id, p, ps, o, p::text as words from t;
--> SELECT 3

alter table filled alter words type item using words::item, add extra item default ((random() * 0)::int, 'r', 1);
--> ALTER TABLE

vacuum full filled;
--> VACUUM

select * from filled order by id;
--> 1|(1,c1,)|{"(1,c1,)",NULL}|("(1,c1,)","{""(1,c1,)""}")|(1,c1,)|(0,r,1)
--> 2|(2,c2,)|{"(2,c2,)",NULL}|("(2,c2,)","{""(2,c2,)""}")|(2,c2,)|(0,r,1)
--> 3|(9,e,)|{"(3,c3,)"}|("(3,c3,)","{""(3,c3,)""}")|(9,e,)|(0,r,1)

refresh materialized view copied;
--> REFRESH MATERIALIZED VIEW

select * from copied order by id;
--> 1|(1,c1,)
--> 2|(2,c2,)
--> 3|(9,e,)

create table typed of item;
--> CREATE TABLE

insert into typed select (p).* from t order by id returning *;
--> 1|c1|-
--> 2|c2|-
--> 9|e|-

-- A dropped column does not hold on to the former attributes of its type.
create type pair as (a int, b int);
--> CREATE TYPE

create table two (gone pair, p pair);
--> CREATE TABLE

insert into two values ((1, 2), (3, 4));
--> INSERT 0 1

alter table two drop gone;
--> ALTER TABLE

alter type pair drop attribute a, add attribute c int;
--> ALTER TYPE

update two set p.c = 5;
--> UPDATE 1

select * from two;
--> (4,5)

-- A cursor that was opened before the drop feeds a routine.
begin;
--> BEGIN

declare early cursor for select p from two;
--> DECLARE CURSOR

alter type pair drop attribute b;
--> ALTER TYPE

do $$ declare c refcursor := 'early'; r record; begin fetch c into r; raise notice '%', (r.p).c; end $$;
--> DO
--. NOTICE: 5

commit;
--> COMMIT

-- Keys may hold a type that has lost attributes.
create table keyed (p pair primary key) partition by list (p);
--> CREATE TABLE

create table keyed_five partition of keyed for values in ('(5)');
--> CREATE TABLE

insert into keyed select p from two;
--> INSERT 0 1

select * from keyed where p = '(5)'::pair;
--> (5)

-- The row type of a table loses columns before and after it is stored.
create table source (a int, b text, c int, d text);
--> CREATE TABLE

alter table source drop a;
--> ALTER TABLE

create type wrapper as (r source);
--> CREATE TYPE

-- Also run with partitions.
create table history (id int, r source default ('b', 0, 'd'), rs source[], w wrapper);
--> CREATE TABLE

insert into source values ('b', 1, 'd');
--> INSERT 0 1

insert into history select 1, s, array[s], row(s)::wrapper from source s;
--> INSERT 0 1

alter table source drop b;
--> ALTER TABLE

insert into history select 2, s, array[s], row(s)::wrapper from source s;
--> INSERT 0 1

alter table source add e int;
--> ALTER TABLE

insert into history values (3, (3, 'd', 3));
--> INSERT 0 1

alter table source drop d;
--> ALTER TABLE

insert into history (id) values (4);
--> INSERT 0 1

select * from history order by id;
--> 1|(1,)|{"(1,)"}|("(1,)")
--> 2|(1,)|{"(1,)"}|("(1,)")
--> 3|(3,3)|-|-
--> 4|(0,)|-|-

create table snapshots as select s, array[s] as many, row(s)::wrapper as w, s::text as words from source s;
--> SELECT 1

create materialized view latest as select s from source s;
--> SELECT 1

alter table snapshots alter words type source using words::source, add extra source default ((random() * 0)::int, 1), add late source default (5, 6);
--> ALTER TABLE

select * from snapshots, latest;
--> (1,)|{"(1,)"}|("(1,)")|(1,)|(0,1)|(5,6)|(1,)

-- The comment on an attribute lasts as long as the attribute.
create type noted as (a int, b int);
--> CREATE TYPE

comment on column noted.a is 'note a';
--> COMMENT

comment on column noted.b is 'note b';
--> COMMENT

comment on column item.c is 'note c';
--> COMMENT

alter type noted drop attribute a;
--> ALTER TYPE

select objsubid, description from pg_description where description like 'note _' order by 2;
--> 2|note b
--> 4|note c

drop type noted;
--> DROP TYPE

select description from pg_description where description like 'note _';
--> note c
