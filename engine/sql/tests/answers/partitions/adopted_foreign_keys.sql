-- A foreign key that is added to a partitioned table adopts the equal keys of its partitions.

-- Also run with partitions.
create table r (id int primary key);
--> CREATE TABLE

create table p (k int, r int) partition by list (k);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p for values in (2);
--> CREATE TABLE

create table p3 partition of p for values in (3);
--> CREATE TABLE

alter table p1 add constraint equal foreign key (r) references r;
--> ALTER TABLE

alter table p2 add constraint other foreign key (r) references r on delete cascade;
--> ALTER TABLE

insert into p values (3, 7);
--> INSERT 0 1

alter table p add constraint whole foreign key (r) references r;
--! 23503 insert or update on table "p3" violates foreign key constraint "whole"
--. DETAIL: Key (r)=(7) is not present in table "r".

insert into r values (7);
--> INSERT 0 1

alter table p add constraint whole foreign key (r) references r;
--> ALTER TABLE

select conrelid::regclass::text, conname, conparentid <> 0 from pg_constraint where confrelid = 'r'::regclass order by 1, 2;
--> p|whole|f
--> p1|equal|t
--> p2|other|f
--> p2|whole|t
--> p3|whole|t

insert into p values (1, 8);
--! 23503 insert or update on table "p1" violates foreign key constraint "equal"
--. DETAIL: Key (r)=(8) is not present in table "r".

alter table p drop constraint whole;
--> ALTER TABLE

select conname from pg_constraint where confrelid = 'r'::regclass;
--> other
