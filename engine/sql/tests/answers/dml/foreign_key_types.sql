-- Validation, checks and actions compare keys of different types alike.
-- Also run with partitions.
create table p0 (k numeric primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c0 (k int unique);
--> CREATE TABLE

insert into p0 values ('1'), ('1.2');
--> INSERT 0 2

insert into c0 values ('1'), ('2'), (null);
--> INSERT 0 3

alter table c0 add foreign key (k) references p0;
--! 23503 insert or update on table "c0" violates foreign key constraint "c0_k_fkey"
--. DETAIL: Key (k)=(2) is not present in table "p0".

delete from c0 where k = '2'::int;
--> DELETE 1

alter table c0 add foreign key (k) references p0 on delete cascade;
--> ALTER TABLE

delete from p0 where k = '1.2'::numeric;
--> DELETE 1

select count(*) from c0;
--> 2

delete from p0;
--> DELETE 1

select count(*) from c0;
--> 1

-- Also run with partitions.
create table p1 (k smallint primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c1 (k bigint unique);
--> CREATE TABLE

insert into p1 values ('1'), ('2');
--> INSERT 0 2

insert into c1 values ('1'), ('70000'), (null);
--> INSERT 0 3

alter table c1 add foreign key (k) references p1;
--! 23503 insert or update on table "c1" violates foreign key constraint "c1_k_fkey"
--. DETAIL: Key (k)=(70000) is not present in table "p1".

delete from c1 where k = '70000'::bigint;
--> DELETE 1

alter table c1 add foreign key (k) references p1 on delete cascade;
--> ALTER TABLE

delete from p1 where k = '2'::smallint;
--> DELETE 1

select count(*) from c1;
--> 2

delete from p1;
--> DELETE 1

select count(*) from c1;
--> 1

-- Also run with partitions.
create table p2 (k bigint primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c2 (k smallint unique);
--> CREATE TABLE

insert into p2 values ('1'), ('65537');
--> INSERT 0 2

insert into c2 values ('1'), ('2'), (null);
--> INSERT 0 3

alter table c2 add foreign key (k) references p2;
--! 23503 insert or update on table "c2" violates foreign key constraint "c2_k_fkey"
--. DETAIL: Key (k)=(2) is not present in table "p2".

delete from c2 where k = '2'::smallint;
--> DELETE 1

alter table c2 add foreign key (k) references p2 on delete cascade;
--> ALTER TABLE

delete from p2 where k = '65537'::bigint;
--> DELETE 1

select count(*) from c2;
--> 2

delete from p2;
--> DELETE 1

select count(*) from c2;
--> 1

-- Also run with partitions.
create table p3 (k timestamp primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c3 (k date unique);
--> CREATE TABLE

insert into p3 values ('2020-01-01'), ('2020-01-01 01:00');
--> INSERT 0 2

insert into c3 values ('2020-01-01'), ('2020-01-02'), (null);
--> INSERT 0 3

alter table c3 add foreign key (k) references p3;
--! 23503 insert or update on table "c3" violates foreign key constraint "c3_k_fkey"
--. DETAIL: Key (k)=(2020-01-02) is not present in table "p3".

delete from c3 where k = '2020-01-02'::date;
--> DELETE 1

alter table c3 add foreign key (k) references p3 on delete cascade;
--> ALTER TABLE

delete from p3 where k = '2020-01-01 01:00'::timestamp;
--> DELETE 1

select count(*) from c3;
--> 2

delete from p3;
--> DELETE 1

select count(*) from c3;
--> 1

-- Also run with partitions.
create table p4 (k timestamptz primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c4 (k date unique);
--> CREATE TABLE

insert into p4 values ('2020-01-01'), ('2020-01-01 01:00');
--> INSERT 0 2

insert into c4 values ('2020-01-01'), ('2020-01-02'), (null);
--> INSERT 0 3

alter table c4 add foreign key (k) references p4;
--! 23503 insert or update on table "c4" violates foreign key constraint "c4_k_fkey"
--. DETAIL: Key (k)=(2020-01-02) is not present in table "p4".

delete from c4 where k = '2020-01-02'::date;
--> DELETE 1

alter table c4 add foreign key (k) references p4 on delete cascade;
--> ALTER TABLE

delete from p4 where k = '2020-01-01 01:00'::timestamptz;
--> DELETE 1

select count(*) from c4;
--> 2

delete from p4;
--> DELETE 1

select count(*) from c4;
--> 1

-- Also run with partitions.
create table p5 (k float8 primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c5 (k numeric unique);
--> CREATE TABLE

insert into p5 values ('1.5'), ('2.5');
--> INSERT 0 2

insert into c5 values ('1.5'), ('3'), (null);
--> INSERT 0 3

alter table c5 add foreign key (k) references p5;
--! 23503 insert or update on table "c5" violates foreign key constraint "c5_k_fkey"
--. DETAIL: Key (k)=(3) is not present in table "p5".

delete from c5 where k = '3'::numeric;
--> DELETE 1

alter table c5 add foreign key (k) references p5 on delete cascade;
--> ALTER TABLE

delete from p5 where k = '2.5'::float8;
--> DELETE 1

select count(*) from c5;
--> 2

delete from p5;
--> DELETE 1

select count(*) from c5;
--> 1

-- Also run with partitions.
create table p6 (k text primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c6 (k char(3) unique);
--> CREATE TABLE

insert into p6 values ('a'), ('a ');
--> INSERT 0 2

insert into c6 values ('a'), ('bcd'), (null);
--> INSERT 0 3

alter table c6 add foreign key (k) references p6;
--! 23503 insert or update on table "c6" violates foreign key constraint "c6_k_fkey"
--. DETAIL: Key (k)=(bcd) is not present in table "p6".

delete from c6 where k = 'bcd'::char(3);
--> DELETE 1

alter table c6 add foreign key (k) references p6 on delete cascade;
--> ALTER TABLE

delete from p6 where k = 'a '::text;
--> DELETE 1

select count(*) from c6;
--> 2

delete from p6;
--> DELETE 1

select count(*) from c6;
--> 1

-- Also run with partitions.
create table p7 (k char(3) primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c7 (k varchar unique);
--> CREATE TABLE

insert into p7 values ('a '), ('b');
--> INSERT 0 2

insert into c7 values ('a '), ('c'), (null);
--> INSERT 0 3

alter table c7 add foreign key (k) references p7;
--! 23503 insert or update on table "c7" violates foreign key constraint "c7_k_fkey"
--. DETAIL: Key (k)=(c) is not present in table "p7".

delete from c7 where k = 'c'::varchar;
--> DELETE 1

alter table c7 add foreign key (k) references p7 on delete cascade;
--> ALTER TABLE

delete from p7 where k = 'b'::char(3);
--> DELETE 1

select count(*) from c7;
--> 2

delete from p7;
--> DELETE 1

select count(*) from c7;
--> 1

-- Also run with partitions.
create table p8 (k varchar(9) primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c8 (k varchar(2) unique);
--> CREATE TABLE

insert into p8 values ('ab'), ('abc');
--> INSERT 0 2

insert into c8 values ('ab'), ('c'), (null);
--> INSERT 0 3

alter table c8 add foreign key (k) references p8;
--! 23503 insert or update on table "c8" violates foreign key constraint "c8_k_fkey"
--. DETAIL: Key (k)=(c) is not present in table "p8".

delete from c8 where k = 'c'::varchar(2);
--> DELETE 1

alter table c8 add foreign key (k) references p8 on delete cascade;
--> ALTER TABLE

delete from p8 where k = 'abc'::varchar(9);
--> DELETE 1

select count(*) from c8;
--> 2

delete from p8;
--> DELETE 1

select count(*) from c8;
--> 1

create type pair as (a int, b int);
--> CREATE TYPE

-- Also run with partitions.
create table p9 (k pair primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c9 (k pair unique);
--> CREATE TABLE

insert into p9 values ('(1,)'), ('(1,2)');
--> INSERT 0 2

insert into c9 values ('(1,)'), ('(2,2)'), (null);
--> INSERT 0 3

alter table c9 add foreign key (k) references p9;
--! 23503 insert or update on table "c9" violates foreign key constraint "c9_k_fkey"
--. DETAIL: Key (k)=((2,2)) is not present in table "p9".

delete from c9 where k = '(2,2)'::pair;
--> DELETE 1

alter table c9 add foreign key (k) references p9 on delete cascade;
--> ALTER TABLE

delete from p9 where k = '(1,2)'::pair;
--> DELETE 1

select count(*) from c9;
--> 2

delete from p9;
--> DELETE 1

select count(*) from c9;
--> 1
