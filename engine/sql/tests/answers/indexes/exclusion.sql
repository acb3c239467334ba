-- EXCLUDE constraints.
create extension btree_gist;
--> CREATE EXTENSION

create table booked (room int, during int4range, gone bool default false, exclude using gist (room with =, during with &&) where (not gone));
--> CREATE TABLE

insert into booked values (1, '[1,5)'), (1, '[5,9)'), (2, '[1,9)');
--> INSERT 0 3

insert into booked values (1, '[4,6)');
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(1, [4,6)) conflicts with existing key (room, during)=(1, [1,5)).

insert into booked values (1, '[0,100)');
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(1, [0,100)) conflicts with existing key (room, during)=(1, [1,5)).

insert into booked values (1, '[6,7)');
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(1, [6,7)) conflicts with existing key (room, during)=(1, [5,9)).

insert into booked values (3, '[1,5)'), (3, '[2,3)');
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(3, [2,3)) conflicts with existing key (room, during)=(3, [1,5)).

insert into booked values (1, '[4,6)', true), (1, 'empty', false), (1, 'empty', false), (null, '[1,5)', false), (null, '[1,5)', false), (1, null, false);
--> INSERT 0 6

update booked set during = '[1,6)' where room = 1 and during = '[1,5)';
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(1, [1,6)) conflicts with existing key (room, during)=(1, [5,9)).

update booked set gone = false where gone;
--! 23P01 conflicting key value violates exclusion constraint "booked_room_during_excl"
--. DETAIL: Key (room, during)=(1, [4,6)) conflicts with existing key (room, during)=(1, [1,5)).

update booked set room = 7, during = '[2,3)' where room = 1 and during = '[1,5)';
--> UPDATE 1

insert into booked values (1, '[1,5)');
--> INSERT 0 1

select room, during from booked order by room, during, gone;
--> 1|empty
--> 1|empty
--> 1|[1,5)
--> 1|[4,6)
--> 1|[5,9)
--> 1|-
--> 2|[1,9)
--> 7|[2,3)
--> -|[1,5)
--> -|[1,5)

select conname, contype, pg_get_constraintdef(oid) from pg_constraint where conrelid = 'booked'::regclass;
--> booked_room_during_excl|x|EXCLUDE USING gist (room WITH =, during WITH &&) WHERE ((NOT gone))

select pg_get_indexdef(indexrelid), indisunique, indisexclusion from pg_index where indrelid = 'booked'::regclass;
--> CREATE INDEX booked_room_during_excl ON answers.booked USING gist (room, during) WHERE (NOT gone)|f|t

select amname from pg_class c join pg_am a on a.oid = relam where relname = 'booked_room_during_excl';
--> gist

-- In any order, deferred, and as part of a transaction.
create table lent (during tsrange, thing text, constraint lent_once exclude using gist (during with &&, thing with =) deferrable initially deferred);
--> CREATE TABLE

begin;
--> BEGIN

insert into lent values ('[2024-01-01,2024-01-05)', 'bike'), ('[2024-01-03,2024-01-04)', 'bike'), ('[2024-01-03,2024-01-04)', 'car');
--> INSERT 0 3

delete from lent where during = '[2024-01-03,2024-01-04)' and thing = 'bike';
--> DELETE 1

commit;
--> COMMIT

begin;
--> BEGIN

insert into lent values ('[2024-01-04,2024-01-06)', 'bike');
--> INSERT 0 1

set constraints lent_once immediate;
--! 23P01 conflicting key value violates exclusion constraint "lent_once"
--. DETAIL: Key (during, thing)=(["2024-01-04 00:00:00","2024-01-06 00:00:00"), bike) conflicts with existing key (during, thing)=(["2024-01-01 00:00:00","2024-01-05 00:00:00"), bike).

rollback;
--> ROLLBACK

insert into lent values ('[2024-01-04,2024-01-06)', 'bike');
--! 23P01 conflicting key value violates exclusion constraint "lent_once"
--. DETAIL: Key (during, thing)=(["2024-01-04 00:00:00","2024-01-06 00:00:00"), bike) conflicts with existing key (during, thing)=(["2024-01-01 00:00:00","2024-01-05 00:00:00"), bike).

select pg_get_constraintdef(oid) from pg_constraint where conname = 'lent_once';
--> EXCLUDE USING gist (during WITH &&, thing WITH =) DEFERRABLE INITIALLY DEFERRED

-- What has no order, and other operators.
create table rounds (c circle, exclude using gist (c with &&));
--> CREATE TABLE

insert into rounds values ('<(0,0),1>'), ('<(5,5),1>');
--> INSERT 0 2

insert into rounds values ('<(1,1),1>');
--! 23P01 conflicting key value violates exclusion constraint "rounds_c_excl"
--. DETAIL: Key (c)=(<(1,1),1>) conflicts with existing key (c)=(<(0,0),1>).

create table zoo (cage int, animal text, exclude using gist (cage with =, animal with <>));
--> CREATE TABLE

insert into zoo values (1, 'zebra'), (1, 'zebra'), (2, 'lion');
--> INSERT 0 3

insert into zoo values (1, 'lion');
--! 23P01 conflicting key value violates exclusion constraint "zoo_cage_animal_excl"
--. DETAIL: Key (cage, animal)=(1, lion) conflicts with existing key (cage, animal)=(1, zebra).

create table once (a int, exclude (a with =));
--> CREATE TABLE

insert into once values (1), (2);
--> INSERT 0 2

insert into once values (2);
--! 23P01 conflicting key value violates exclusion constraint "once_a_excl"
--. DETAIL: Key (a)=(2) conflicts with existing key (a)=(2).

-- Over rows that there are.
alter table zoo add constraint one_each exclude using gist (animal with =);
--! 23P01 could not create exclusion constraint "one_each"
--. DETAIL: Key (animal)=(zebra) conflicts with key (animal)=(zebra).

delete from zoo where ctid = (select min(ctid) from zoo where animal = 'zebra');
--> DELETE 1

alter table zoo add constraint one_each exclude using gist (animal with =);
--> ALTER TABLE

insert into zoo values (3, 'zebra');
--! 23P01 conflicting key value violates exclusion constraint "one_each"
--. DETAIL: Key (animal)=(zebra) conflicts with existing key (animal)=(zebra).

alter table zoo drop constraint one_each;
--> ALTER TABLE

insert into zoo values (3, 'zebra');
--> INSERT 0 1

create table parts (a int, r int4range, exclude using gist (r with &&)) partition by range (a);
--! 0A000 exclusion constraints are not supported on partitioned tables

create table wrong (a int4range, exclude using gin (a with &&));
--! 0A000 access method "gin" does not support exclusion constraints

-- ON CONFLICT heeds them, too.
create table reserved (room int, during int4range, who text, exclude using gist (during with &&));
--> CREATE TABLE

insert into reserved values (1, '[1,5)', 'ann') on conflict do nothing;
--> INSERT 0 1

insert into reserved values (2, '[4,9)', 'bob'), (2, '[5,9)', 'bob'), (2, '[8,12)', 'eve') on conflict do nothing;
--> INSERT 0 1

insert into reserved values (3, '[2,3)', 'kim') on conflict on constraint reserved_during_excl do nothing;
--> INSERT 0 0

insert into reserved values (3, '[2,3)', 'kim') on conflict on constraint reserved_during_excl do update set who = 'kim';
--! 42809 ON CONFLICT DO UPDATE not supported with exclusion constraints

insert into reserved values (3, '[2,3)', 'kim') on conflict (during) do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

select * from reserved order by during;
--> 1|[1,5)|ann
--> 2|[5,9)|bob
