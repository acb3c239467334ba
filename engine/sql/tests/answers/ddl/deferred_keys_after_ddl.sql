-- A deferred foreign key is checked against both tables as they are at COMMIT.
create table p (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c (id int references p deferrable initially deferred);
--> CREATE TABLE

insert into p values (1);
--> INSERT 0 1

insert into c values (1);
--> INSERT 0 1

begin;
--> BEGIN

insert into c values (3);
--> INSERT 0 1

alter table p add z int default 1;
--> ALTER TABLE

insert into p values (3);
--> INSERT 0 1

commit;
--> COMMIT

begin;
--> BEGIN

insert into c values (4);
--> INSERT 0 1

alter table p add y float default random();
--> ALTER TABLE

insert into p values (4);
--> INSERT 0 1

commit;
--> COMMIT

begin;
--> BEGIN

insert into c values (5);
--> INSERT 0 1

alter table p drop z;
--> ALTER TABLE

commit;
--! 23503 insert or update on table "c" violates foreign key constraint "c_id_fkey"
--. DETAIL: Key (id)=(5) is not present in table "p".

begin;
--> BEGIN

delete from p where id = 4;
--> DELETE 1

alter table c add note text default 'x';
--> ALTER TABLE

update c set id = 3 where id = 4;
--> UPDATE 1

commit;
--> COMMIT

begin;
--> BEGIN

delete from p where id = 3;
--> DELETE 1

create index on c (id);
--> CREATE INDEX

commit;
--! 23503 update or delete on table "p" violates foreign key constraint "c_id_fkey" on table "c"
--. DETAIL: Key (id)=(3) is still referenced from table "c".

begin;
--> BEGIN

insert into c values (6);
--> INSERT 0 1

reindex table p;
--> REINDEX

insert into p values (6);
--> INSERT 0 1

commit;
--> COMMIT

select * from c order by id;
--> 1|x
--> 3|x
--> 3|x
--> 6|x

begin;
--> BEGIN

delete from p;
--> DELETE 3

truncate c;
--> TRUNCATE TABLE

commit;
--> COMMIT

insert into p values (1);
--> INSERT 0 1

insert into c values (1);
--> INSERT 0 1

begin;
--> BEGIN

insert into c values (2);
--> INSERT 0 1

drop table p cascade;
--> DROP TABLE
--. NOTICE: drop cascades to constraint c_id_fkey on table c

commit;
--> COMMIT

create table q (id int primary key) partition by list (id);
--> CREATE TABLE

create table q1 partition of q for values in (1);
--> CREATE TABLE

-- Also run with partitions.
create table d (id int references q deferrable initially deferred);
--> CREATE TABLE

begin;
--> BEGIN

insert into d values (2);
--> INSERT 0 1

create table q2 partition of q for values in (2);
--> CREATE TABLE

insert into q values (2);
--> INSERT 0 1

commit;
--> COMMIT

select * from d;
--> 2

-- Also run with partitions.
create table r (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table e (id int references r deferrable initially deferred);
--> CREATE TABLE

insert into r values (1);
--> INSERT 0 1

insert into e values (1);
--> INSERT 0 1

begin;
--> BEGIN

delete from r;
--> DELETE 1

drop table e;
--> DROP TABLE

commit;
--> COMMIT

select count(*) from r;
--> 0
