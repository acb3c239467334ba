-- Dumped in the ci tier.
-- Also run with partitions.
create table seats (id int, seen bigint);
--> CREATE TABLE

create function taken() returns bigint language sql volatile as 'select count(*) from seats';
--> CREATE FUNCTION

create function total() returns bigint language plpgsql volatile as $$ begin return (select sum(id) from seats); end $$;
--> CREATE FUNCTION

-- A volatile function sees what its statement has done to earlier rows: in a CHECK,
alter table seats add constraint few check (taken() < 3);
--> ALTER TABLE

insert into seats select generate_series(1, 5);
--! 23514 new row for relation "seats" violates check constraint "few"
--. DETAIL: Failing row contains (4, null).

insert into seats values (1), (2), (3), (4);
--! 23514 new row for relation "seats" violates check constraint "few"
--. DETAIL: Failing row contains (4, null).

insert into seats select generate_series(1, 5) on conflict do nothing;
--! 23514 new row for relation "seats" violates check constraint "few"
--. DETAIL: Failing row contains (4, null).

insert into seats values (1), (2), (3);
--> INSERT 0 3

alter table seats drop constraint few;
--> ALTER TABLE

-- in WHERE,
delete from seats where taken() > 1;
--> DELETE 2

insert into seats select n from generate_series(4, 9) n where taken() < 4;
--> INSERT 0 3

update seats set id = id + 100 where total() < 200;
--> UPDATE 2

select id from seats order by 1;
--> 5
--> 6
--> 103
--> 104

delete from seats where (select taken() + 0 * id) > 3;
--> DELETE 1

delete from seats using (values (1)) v (one) where taken() > one + 0 * id;
--> DELETE 2

select count(*) from seats;
--> 1

-- in RETURNING,
insert into seats values (1), (2), (3) returning taken();
--> 2
--> 3
--> 4

delete from seats returning taken();
--> 3
--> 2
--> 1
--> 0

-- in the check option of a view,
create view front as select * from seats where taken() + 0 * id < 3 with check option;
--> CREATE VIEW

insert into front values (1), (2), (3), (4);
--! 44000 new row violates check option for view "front"
--. DETAIL: Failing row contains (3, null).

insert into front values (1), (2);
--> INSERT 0 2

-- and in the CHECK of a domain or of a partition.
create table tickets (n int) partition by range (n);
--> CREATE TABLE

create table low partition of tickets for values from (0) to (100);
--> CREATE TABLE

-- The name is qualified, because a restore checks the rows with an empty search path, in PostgreSQL too.
create function sold() returns bigint language sql volatile as 'select count(*) from answers.tickets';
--> CREATE FUNCTION

alter table low add check (sold() < 2);
--> ALTER TABLE

insert into tickets values (1), (2), (3);
--! 23514 new row for relation "low" violates check constraint "low_check"
--. DETAIL: Failing row contains (3).

insert into tickets values (1), (2);
--> INSERT 0 2

delete from tickets where sold() > 1;
--> DELETE 1

create domain limited as int check (taken() < 4);
--> CREATE DOMAIN

insert into seats select n::limited from generate_series(1, 5) n;
--! 23514 value for domain limited violates check constraint "limited_check"

select count(*) from seats;
--> 2

-- A stable function sees the statement's snapshot.
create function taken_before() returns bigint language sql stable as 'select count(*) from seats';
--> CREATE FUNCTION

insert into seats select n from generate_series(1, 5) n where taken_before() + 0 * n < 3;
--> INSERT 0 5
