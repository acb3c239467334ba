create table u (a int, b int, constraint uq unique (a, b) deferrable initially deferred) partition by list (a);
--> CREATE TABLE

create table u1 partition of u for values in (1) partition by list (b);
--> CREATE TABLE

create table u11 partition of u1 default;
--> CREATE TABLE

insert into u values (1, 1);
--> INSERT 0 1

begin;
--> BEGIN

insert into u values (1, 1);
--> INSERT 0 1

set constraints uq immediate;
--! 23505 duplicate key value violates unique constraint "u11_a_b_key"
--. DETAIL: Key (a, b)=(1, 1) already exists.

rollback;
--> ROLLBACK

create table p (a int constraint pk primary key deferrable) partition by list (a);
--> CREATE TABLE

create table p1 partition of p default;
--> CREATE TABLE

insert into p values (1);
--> INSERT 0 1

begin;
--> BEGIN

set constraints pk deferred;
--> SET CONSTRAINTS

insert into p values (1);
--> INSERT 0 1

select count(*) from p;
--> 2

set constraints pk immediate;
--! 23505 duplicate key value violates unique constraint "p1_pkey"
--. DETAIL: Key (a)=(1) already exists.

rollback;
--> ROLLBACK

-- Also run with partitions.
create table r (id int primary key);
--> CREATE TABLE

create table f (a int constraint fk references r deferrable) partition by list (a);
--> CREATE TABLE

-- Also run with partitions.
create table f1 (a int constraint other references r deferrable);
--> CREATE TABLE

alter table f attach partition f1 default;
--> ALTER TABLE

begin;
--> BEGIN

set constraints fk deferred;
--> SET CONSTRAINTS

insert into f values (1);
--> INSERT 0 1

set constraints fk immediate;
--! 23503 insert or update on table "f1" violates foreign key constraint "other"
--. DETAIL: Key (a)=(1) is not present in table "r".

rollback;
--> ROLLBACK

create function refuse() returns trigger language plpgsql as $$begin raise 'refused'; end$$;
--> CREATE FUNCTION

create table g (a int) partition by list (a);
--> CREATE TABLE

create table g1 partition of g default;
--> CREATE TABLE

create constraint trigger ct after insert on g deferrable for each row execute function refuse();
--> CREATE TRIGGER

begin;
--> BEGIN

set constraints ct deferred;
--> SET CONSTRAINTS

insert into g values (1);
--> INSERT 0 1

set constraints ct immediate;
--! P0001 refused

rollback;
--> ROLLBACK

create table c (a int, b int, primary key (a, b)) partition by list (a);
--> CREATE TABLE

create table c1 partition of c for values in (1) partition by list (b);
--> CREATE TABLE

create table c11 partition of c1 for values in (1);
--> CREATE TABLE

insert into c values (1, 1);
--> INSERT 0 1

insert into c1 values (1, 1) on conflict (a, b) do update set a = 2;
--! 0A000 invalid ON UPDATE specification
--. DETAIL: The result tuple would appear in a different partition than the original tuple.

insert into c11 values (1, 1) on conflict (a, b) do update set b = 2;
--! 0A000 invalid ON UPDATE specification
--. DETAIL: The result tuple would appear in a different partition than the original tuple.

insert into c values (1, 1) on conflict (a, b) do update set b = 2;
--! 0A000 invalid ON UPDATE specification
--. DETAIL: The result tuple would appear in a different partition than the original tuple.

create table n (a text) partition by list (a);
--> CREATE TABLE

-- Also run with partitions.
create table n1 (a text collate "C");
--> CREATE TABLE

alter table n attach partition n1 default;
--! 42P21 child table "n1" has different collation for column "a"
