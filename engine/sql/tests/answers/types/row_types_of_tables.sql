-- The value of an added column in older rows follows its type, also after a reload.
-- Also run with partitions.
create table point2 (a int, b int);
--> CREATE TABLE

create type tone as enum ('low', 'high');
--> CREATE TYPE

-- Also run with partitions.
create table older (i int);
--> CREATE TABLE

insert into older values (1);
--> INSERT 0 1

alter table older add p point2 default '(1,2)', add ps point2[] not null default '{"(3,4)"}', add ts tone[] default '{low,high}';
--> ALTER TABLE

select * from older;
--> 1|(1,2)|{"(3,4)"}|{low,high}

alter table point2 add z int;
--> ALTER TABLE

alter type tone rename value 'low' to 'deep';
--> ALTER TYPE

select * from older;
--> 1|(1,2,)|{"(3,4,)"}|{deep,high}

create table by_row (p point2) partition by list (p);
--> CREATE TABLE

create table by_row1 partition of by_row for values in ('(1,2,3)');
--> CREATE TABLE

insert into by_row values ('(1,2,3)') returning tableoid::regclass;
--> by_row1

-- Other definitions follow the renamed column of a row type.
-- Also run with partitions.
create table two (a int, b int);
--> CREATE TABLE

-- Also run with partitions.
create table holds (c two check ((c).a > 0), g int generated always as ((c).a) stored);
--> CREATE TABLE

alter table two rename a to t;
--> ALTER TABLE

alter table two rename b to a;
--> ALTER TABLE

insert into holds values ('(-1,2)');
--! 23514 new row for relation "holds" violates check constraint "holds_c_check"
--. DETAIL: Failing row contains ((-1,2), -1).

insert into holds values ('(1,-2)') returning g;
--> 1

-- A trigger condition that passes NEW to a function does not prevent DROP COLUMN.
create table watched (o int, n int);
--> CREATE TABLE

create function watched_n(r watched) returns int language sql immutable as 'select r.n';
--> CREATE FUNCTION

create function skip() returns trigger language plpgsql as 'begin return null; end';
--> CREATE FUNCTION

create trigger skip_six before insert on watched for each row when (watched_n(new) = 6) execute function skip();
--> CREATE TRIGGER

alter table watched drop o;
--> ALTER TABLE

insert into watched values (6), (7) returning n;
--> 7

-- A unique index on a row type is enforced after a reload, and after the type has changed.
create table keyed (c two primary key, cs two[] unique);
--> CREATE TABLE

insert into keyed values ('(1,2)', '{"(3,4)"}');
--> INSERT 0 1

insert into keyed values ('(1,2)', null);
--! 23505 duplicate key value violates unique constraint "keyed_pkey"
--. DETAIL: Key (c)=((1,2)) already exists.

insert into keyed values ('(2,2)', '{"(3,4)"}');
--! 23505 duplicate key value violates unique constraint "keyed_cs_key"
--. DETAIL: Key (cs)=({"(3,4)"}) already exists.

insert into keyed values ('(1,2)', null) on conflict do nothing;
--> INSERT 0 0
