-- Keys with WITHOUT OVERLAPS and PERIOD, and constraints that are NOT ENFORCED.
create extension btree_gist;
--> CREATE EXTENSION

create table rates (room int, valid daterange, price int, primary key (room, valid without overlaps));
--> CREATE TABLE

insert into rates values (1, '[2027-01-01,2027-02-01)', 80), (1, '[2027-02-01,2027-03-01)', 90);
--> INSERT 0 2

insert into rates values (1, '[2027-01-31,2027-02-02)', 70);
--! 23P01 conflicting key value violates exclusion constraint "rates_pkey"
--. DETAIL: Key (room, valid)=(1, [2027-01-31,2027-02-02)) conflicts with existing key (room, valid)=(1, [2027-01-01,2027-02-01)).

insert into rates values (2, 'empty', 70);
--! 23514 empty WITHOUT OVERLAPS value found in column "valid" in relation "rates"

-- Also run with partitions.
create table stays (room int, nights daterange, foreign key (room, period nights) references rates (room, period valid));
--> CREATE TABLE

insert into stays values (1, '[2027-01-30,2027-02-03)'), (null, '[2020-01-01,)');
--> INSERT 0 2

insert into stays values (1, '[2027-02-27,2027-03-03)');
--! 23503 insert or update on table "stays" violates foreign key constraint "stays_room_nights_fkey"
--. DETAIL: Key (room, nights)=(1, [2027-02-27,2027-03-03)) is not present in table "rates".

delete from rates where price = 90;
--! 23503 update or delete on table "rates" violates foreign key constraint "stays_room_nights_fkey" on table "stays"
--. DETAIL: Key (room, valid)=(1, [2027-02-01,2027-03-01)) is still referenced from table "stays".

update rates set valid = '[2027-02-01,2027-02-03)' where price = 90;
--> UPDATE 1

update rates set valid = '[2027-02-01,2027-02-02)' where price = 90;
--! 23503 update or delete on table "rates" violates foreign key constraint "stays_room_nights_fkey" on table "stays"
--. DETAIL: Key (room, valid)=(1, [2027-02-01,2027-02-03)) is still referenced from table "stays".

select conname, contype, conperiod, pg_get_constraintdef(oid) from pg_constraint where conrelid in ('rates'::regclass, 'stays'::regclass) order by 1;
--> rates_pkey|p|t|PRIMARY KEY (room, valid WITHOUT OVERLAPS)
--> rates_room_not_null|n|f|NOT NULL room
--> rates_valid_not_null|n|f|NOT NULL valid
--> stays_room_nights_fkey|f|t|FOREIGN KEY (room, PERIOD nights) REFERENCES rates(room, PERIOD valid)

create table guests (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table visits (guest int constraint known references guests not enforced, nights int constraint positive check (nights > 0) not enforced);
--> CREATE TABLE

insert into visits values (7, -1);
--> INSERT 0 1

select * from visits left join guests on id = guest where nights < 0;
--> 7|-1|-

select conname, conenforced, convalidated, pg_get_constraintdef(oid) from pg_constraint where conrelid = 'visits'::regclass order by 1;
--> known|f|f|FOREIGN KEY (guest) REFERENCES guests(id) NOT ENFORCED
--> positive|f|f|CHECK ((nights > 0)) NOT ENFORCED

alter table visits validate constraint positive;
--! 55000 cannot validate NOT ENFORCED constraint

alter table visits alter constraint known enforced;
--! 23503 insert or update on table "visits" violates foreign key constraint "known"
--. DETAIL: Key (guest)=(7) is not present in table "guests".

insert into guests values (7);
--> INSERT 0 1

alter table visits alter constraint known enforced;
--> ALTER TABLE

delete from guests;
--! 23503 update or delete on table "guests" violates foreign key constraint "known" on table "visits"
--. DETAIL: Key (id)=(7) is still referenced from table "visits".

alter table visits alter constraint known not enforced;
--> ALTER TABLE

delete from guests;
--> DELETE 1

create table hosts (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table greetings (host int references hosts not enforced);
--> CREATE TABLE

truncate hosts;
--> TRUNCATE TABLE

create table tariffs (room int, valid int4range, primary key (room, valid without overlaps)) partition by list (room);
--> CREATE TABLE

create table tariffs_1 partition of tariffs for values in (1);
--> CREATE TABLE

create table tariffs_2 partition of tariffs for values in (2);
--> CREATE TABLE

insert into tariffs values (1, '[1,5)'), (1, '[5,9)'), (2, '[1,9)');
--> INSERT 0 3

create table bills (room int, nights int4range) partition by list (nights);
--> CREATE TABLE

create table bills_1 partition of bills for values in ('[2,8)');
--> CREATE TABLE

create table bills_2 partition of bills default;
--> CREATE TABLE

insert into bills values (1, '[2,8)');
--> INSERT 0 1

alter table bills add constraint billed foreign key (room, period nights) references tariffs;
--> ALTER TABLE

insert into bills values (2, '[3,4)');
--> INSERT 0 1

insert into bills values (2, '[3,14)');
--! 23503 insert or update on table "bills_2" violates foreign key constraint "billed"
--. DETAIL: Key (room, nights)=(2, [3,14)) is not present in table "tariffs".

update tariffs set valid = '[5,8)' where valid = '[5,9)';
--> UPDATE 1

-- Sextant words this error differently.
delete from tariffs where valid = '[5,8)';
--! 23503 update or delete on table "tariffs_1" violates foreign key constraint "billed_1" on table "bills"
--. DETAIL: Key (room, valid)=(1, [5,8)) is still referenced from table "bills".

-- Sextant words this error differently.
alter table tariffs detach partition tariffs_2;
--! 23503 removing partition "tariffs_2" violates foreign key constraint "billed_2"
--. DETAIL: Key (room, nights)=(2, [3,4)) is still referenced from table "bills".

create table loose (n int constraint small check (n < 10) not enforced);
--> CREATE TABLE

create table strict (constraint small check (n < 10)) inherits (loose);
--> CREATE TABLE
--. NOTICE: merging constraint "small" with inherited definition

insert into strict values (10);
--! 23514 new row for relation "strict" violates check constraint "small"
--. DETAIL: Failing row contains (10).

-- Sextant words this error differently.
create table lax (constraint small check (n < 10) not enforced) inherits (strict);
--! 42P17 constraint "small" conflicts with NOT ENFORCED constraint on relation "lax"
