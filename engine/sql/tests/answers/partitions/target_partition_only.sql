-- A partitioned table has no rows of its own.
create table p (id int, k int) partition by list (k);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p default;
--> CREATE TABLE

insert into p values (1, 1), (2, 2);
--> INSERT 0 2

create view own_rows as select * from only p;
--> CREATE VIEW

select * from only p;

select tableoid, ctid, * from only p order by id for update;

select count(*) from only p tablesample system (100);
--> 0

select * from p a left join only p b using (id) order by 1;
--> 1|1|-
--> 2|2|-

delete from p1 using only p;
--> DELETE 0

select * from own_rows for update;
