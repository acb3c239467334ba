-- Errors name the declaring table, and the constraint that PostgreSQL derives for a referenced partition.
create table pk (a int, b int, primary key (a, b)) partition by list (a);

create table pk2 partition of pk for values in (2) partition by hash (a);

create table pk21 partition of pk2 for values with (modulus 1, remainder 0);

create table pk1 (b int not null, a int not null);

alter table pk attach partition pk1 for values in (1);

create table fk (x bigint, y int, z int, constraint named foreign key (x, y) references pk deferrable) partition by range (x, z);

create table fk1 partition of fk for values from (0, 0) to (1, 5);

create table fk2 partition of fk for values from (1, 5) to (2, 5);

create table fk3 partition of fk default;

create table pk0 partition of pk for values in (0);

insert into pk values (0, 1), (1, 1), (1, 2), (1, 3), (1, 4), (2, 1);

insert into fk values (0, 1, 1), (1, 1, 1), (1, 2, 9), (1, 3, null), (2, 1, 9);

insert into fk values (5000000000, 1, 1);

delete from pk where a = 0;

delete from pk where (a, b) = (1, 1);

delete from pk where (a, b) = (1, 2);

delete from pk where (a, b) = (1, 3);

delete from pk where (a, b) = (1, 4);

delete from pk21;

update pk set a = 0, b = 7 where a = 2;

alter table pk detach partition pk2;

alter table pk2 detach partition pk21;

-- A detached partition keeps the key as its own.
alter table fk detach partition fk3;

do $$ begin delete from pk21; exception when foreign_key_violation then raise notice 'still referenced'; end $$;

-- Validation names the partition with the violating row.
create table many (x int, y int) partition by list (y);

create table many1 partition of many for values in (1);

create table many2 (y int, x int);

alter table many attach partition many2 default;

insert into many values (1, 1), (null, 1), (null, null), (2, 8);

alter table many add foreign key (x, y) references pk;

delete from many where y = 8;

alter table many add foreign key (x, y) references pk match full;

alter table many add foreign key (x, y) references pk on update cascade;

alter table many add w int, add foreign key (x, w) references pk match full;

alter table many add w int default 9, add foreign key (x, w) references pk;

alter table many add w int, add foreign key (x, w) references pk;

alter table pk alter b type numeric;

truncate fk, fk3;

update pk set b = 6 where (a, b) = (1, 1);

select tableoid::regclass, * from many where x = 1;

truncate pk cascade;
