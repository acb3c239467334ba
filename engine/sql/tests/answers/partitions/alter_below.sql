-- Indexes and keys of partitions go with their table's.
create table p (a int not null, b int) partition by range (a);
--> CREATE TABLE

create table p1 partition of p for values from (0) to (10);
--> CREATE TABLE

create table p2 partition of p for values from (10) to (20) partition by range (a);
--> CREATE TABLE

create table p21 partition of p2 default;
--> CREATE TABLE

create unique index pu on p (a, b);
--> CREATE INDEX

alter table p add constraint pk primary key (a);
--> ALTER TABLE

create index own on p1 (b desc, a);
--> CREATE INDEX

drop index p1_a_b_idx;
--! 2BP01 cannot drop index p1_a_b_idx because index pu requires it
--. HINT: You can drop index pu instead.

alter table p1 drop constraint p1_pkey;
--! 42P16 cannot drop inherited constraint "p1_pkey" of relation "p1"

drop index concurrently pu;
--! 0A000 cannot drop partitioned index "pu" concurrently

drop index pu;
--> DROP INDEX

alter table p drop constraint pk;
--> ALTER TABLE

select indexname from pg_indexes where schemaname = 'answers';
--> own

insert into p values (1, 1), (1, 1), (11, 1), (11, 1);
--> INSERT 0 4

-- Indexes that differ in their condition alone are two.
create unique index two on p (a) where b = 2;
--> CREATE INDEX

create unique index three on p (a) where p.b = 3;
--> CREATE INDEX

insert into p values (12, 3), (12, 3);
--! 23505 duplicate key value violates unique constraint "p21_a_idx1"
--. DETAIL: Key (a)=(12) already exists.

drop index two;
--> DROP INDEX

insert into p values (12, 2), (12, 2);
--> INSERT 0 2

insert into p values (2, 3), (2, 3);
--! 23505 duplicate key value violates unique constraint "p1_a_idx1"
--. DETAIL: Key (a)=(2) already exists.

drop index three;
--> DROP INDEX

select indexname from pg_indexes where schemaname = 'answers';
--> own

-- Constraints are validated, altered and renamed below, too.
alter table p add constraint ck check (b > 0) not valid;
--> ALTER TABLE

alter table p validate constraint ck;
--> ALTER TABLE

alter table p rename constraint ck to positive;
--> ALTER TABLE

select conrelid::regclass::text, convalidated from pg_constraint where conname = 'positive' order by 1;
--> p|t
--> p1|t
--> p2|t
--> p21|t

alter table p1 rename constraint positive to other;
--! 42P16 cannot rename inherited constraint "positive"

alter table p drop constraint positive;
--> ALTER TABLE

insert into p values (3, -1);
--> INSERT 0 1

-- Also run with partitions.
create table r (id int primary key);
--> CREATE TABLE

insert into r values (1), (2), (-1);
--> INSERT 0 3

alter table p add constraint fk foreign key (b) references r;
--> ALTER TABLE

alter table p alter constraint fk deferrable initially deferred;
--> ALTER TABLE

begin;
--> BEGIN

insert into p values (15, 7);
--> INSERT 0 1

insert into r values (7);
--> INSERT 0 1

commit;
--> COMMIT

create table h (a int, b int, g int generated always as (b * 2) stored);
--> CREATE TABLE

create table h1 () inherits (h);
--> CREATE TABLE

insert into h1 values (null, 1), (-1, 1);
--> INSERT 0 2

alter table h add primary key (a);
--! 23502 column "a" of relation "h1" contains null values

alter table h add constraint nv check (a > 0) not valid;
--> ALTER TABLE

alter table h validate constraint nv;
--! 23514 check constraint "nv" of relation "h1" is violated by some row

-- The row of an heir is one of its parent, too.
create function b_of(h) returns int language sql as 'select $1.b';
--> CREATE FUNCTION

create table h2 (own int) inherits (h);
--> CREATE TABLE

insert into h2 (a, b, own) values (1, 2, 3);
--> INSERT 0 1

select h2::h, (null::h2)::h is null, b_of(h2::h), h2.to_json from h2;
--> (1,2,4)|t|2|{"a":1,"b":2,"g":4,"own":3}

-- A default of its own settles those of several parents.
create table d1 (a int default 1);
--> CREATE TABLE

create table d2 (a int default 2);
--> CREATE TABLE

create table d () inherits (d1, d2);
--! 42611 column "a" inherits conflicting default values
--. NOTICE: merging multiple inherited definitions of column "a"
--. HINT: To resolve the conflict, specify a default explicitly.

create table d (a int) inherits (d1, d2);
--! 42611 column "a" inherits conflicting default values
--. NOTICE: merging multiple inherited definitions of column "a"
--. NOTICE: merging column "a" with inherited definition
--. HINT: To resolve the conflict, specify a default explicitly.

create table d (a int default 3) inherits (d1, d2);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "a"
--. NOTICE: merging column "a" with inherited definition

insert into d default values returning a;
--> 3

-- The order of actions.
create table t (a int);
--> CREATE TABLE

alter table t add constraint uq unique (e), add e int, add constraint t_pkey primary key (a), drop constraint if exists t_pkey;
--> ALTER TABLE
--. NOTICE: constraint "t_pkey" of relation "t" does not exist, skipping

select conname from pg_constraint where conrelid = 't'::regclass order by 1;
--> t_pkey
--> uq

-- Keys that say the same are one.
create table z (a int unique primary key, b int unique, unique (a), constraint named unique (b), unique (b) deferrable);
--> CREATE TABLE

select conname from pg_constraint where conrelid = 'z'::regclass order by 1;
--> named
--> z_b_key
--> z_pkey

-- How it is stored.
create table stored (a text compression pglz);
--> CREATE TABLE

alter table stored set tablespace pg_default, set access method heap, alter a set compression default;
--> ALTER TABLE

alter index z_pkey set tablespace pg_default;
--> ALTER INDEX

alter table stored set tablespace nowhere;
--! 42704 tablespace "nowhere" does not exist

alter table stored alter a set compression zip;
--! 22023 invalid compression method "zip"
