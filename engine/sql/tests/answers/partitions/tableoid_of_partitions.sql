create table p (k int primary key, o regclass) partition by list (k);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p default;
--> CREATE TABLE

insert into p values (1), (2);
--> INSERT 0 2

-- Also run with partitions.
create table t (o regclass);
--> CREATE TABLE

create view v as select k, tableoid::regclass as o from p;
--> CREATE VIEW

-- Every kind of statement sees the partition that stores a row.
insert into p values (1), (2) on conflict (k) do update set o = p.tableoid returning *;
--> 1|p1
--> 2|p2

merge into p using (values ('p2'::regclass)) s (o) on p.tableoid = s.o when matched then update set k = 3;
--> MERGE 1

table p order by k;
--> 1|p1
--> 3|p2

merge into t using p on false when not matched then insert values (p.tableoid);
--> MERGE 2

table t order by o;
--> p1
--> p2

select * from v where k = 1 for update;
--> 1|p1

select * from v order by k for update;
--> 1|p1
--> 3|p2

select * from (select k, xmin is null from p1 where ctid is not null) s for update;
--> 1|f

create function keep() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger i instead of update on v for each row execute function keep();
--> CREATE TRIGGER

update v set o = p.tableoid from p where v.k = 1 and p.k = 3 returning *;
--> 1|p2|3|p2

alter table p enable row level security;
--> ALTER TABLE

create policy hides on p using (tableoid <> 'p1'::regclass);
--> CREATE POLICY

set role pg_read_all_data;
--> SET

table p;
--> 3|p2

reset role;
--> RESET
