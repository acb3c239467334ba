create table events (id int, note text) partition by range (id);
--> CREATE TABLE

create table early partition of events for values from (0) to (10);
--> CREATE TABLE

-- Also run with partitions.
create table late (note text, id int);
--> CREATE TABLE

alter table events attach partition late for values from (10) to (20);
--> ALTER TABLE

insert into events values (1, 'a'), (11, 'b'), (12, 'c');
--> INSERT 0 3

begin;
--> BEGIN

declare c cursor for select * from events for update;
--> DECLARE CURSOR

fetch c;
--> 1|a

update events set note = 'changed' where current of c returning *, tableoid::regclass;
--> 1|changed|early

fetch c;
--> 11|b

update early set note = 'elsewhere' where current of c;
--> UPDATE 0

update events set id = 2 where current of c returning *;
--> 2|b

fetch c;
--> 12|c

delete from late where current of c returning *;
--> c|12

commit;
--> COMMIT

select tableoid::regclass, * from events order by id;
--> early|1|changed
--> early|2|b

create table animals (name text);
--> CREATE TABLE

create table dogs (breed text) inherits (animals);
--> CREATE TABLE

insert into animals values ('cat');
--> INSERT 0 1

insert into dogs values ('rex', 'pug');
--> INSERT 0 1

do $$ declare c cursor for select * from animals for update; begin for r in c loop update animals set name = upper(name) where current of c; end loop; end $$;
--> DO

select * from animals order by 1;
--> CAT
--> REX
