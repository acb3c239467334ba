-- A foreign key that is added to a partitioned table adopts the equal keys of its partitions.

create table r (id int primary key);

create table p (k int, r int) partition by list (k);

create table p1 partition of p for values in (1);

create table p2 partition of p for values in (2);

create table p3 partition of p for values in (3);

alter table p1 add constraint equal foreign key (r) references r;

alter table p2 add constraint other foreign key (r) references r on delete cascade;

insert into p values (3, 7);

alter table p add constraint whole foreign key (r) references r;

insert into r values (7);

alter table p add constraint whole foreign key (r) references r;

select conrelid::regclass::text, conname, conparentid <> 0 from pg_constraint where confrelid = 'r'::regclass order by 1, 2;

insert into p values (1, 8);

alter table p drop constraint whole;

select conname from pg_constraint where confrelid = 'r'::regclass;
