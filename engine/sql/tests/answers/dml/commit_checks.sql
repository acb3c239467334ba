-- Rows that a held cursor writes at commit are subject to deferred constraints.
-- Also run with partitions.
create table u (k int unique deferrable initially deferred);
--> CREATE TABLE

insert into u values (1);
--> INSERT 0 1

create function duplicate() returns int language sql as 'insert into u values (1) returning 1';
--> CREATE FUNCTION

begin;
--> BEGIN

declare held cursor with hold for select duplicate();
--> DECLARE CURSOR

commit;
--! 23505 duplicate key value violates unique constraint "u_k_key"
--. DETAIL: Key (k)=(1) already exists.

select count(*) from u;
--> 1

-- A table that keeps its rows cannot reference one that loses them at commit.
create temp table emptied (i int primary key) on commit delete rows;
--> CREATE TABLE

create temp table keeps (i int references emptied);
--! 0A000 unsupported ON COMMIT and foreign key combination
--. DETAIL: Table "keeps" references "emptied", but they do not have the same ON COMMIT setting.

create temp table also_emptied (i int references emptied) on commit delete rows;
--> CREATE TABLE
