-- The kept data folder of format 15 holds partition indexes that record their attachment, and the clauses of a partition key.
create table parts (name text, n int) partition by list (name collate "C");
create table parts_a partition of parts for values in ('a');
create unique index own_key on parts_a (name, n);
alter table parts add constraint parts_key unique (name, n);
insert into parts values ('a', 1);
