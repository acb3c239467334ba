-- The system columns of new rows lead back to them.
create table t (id int primary key, n int);
--> CREATE TABLE

-- Also run with partitions.
create table places (id int, place tid, of oid);
--> CREATE TABLE

with new as (insert into t values (1, 0) returning id, ctid, tableoid) insert into places select * from new;
--> INSERT 0 1

with new as (insert into t select i, 0 from generate_series(2, 600) i returning id, (select t.ctid), tableoid) insert into places select * from new;
--> INSERT 0 599

select count(*) from t join places p on t.ctid = p.place and t.id = p.id;
--> 600

truncate places;
--> TRUNCATE TABLE

with new as (insert into t select i, 0 from generate_series(500, 900) i on conflict (id) do update set n = 1 returning id, ctid, tableoid) insert into places select * from new;
--> INSERT 0 401

with new as (insert into t values (1, 0) on conflict (id) do update set n = 1 returning id, ctid, tableoid) insert into places select * from new;
--> INSERT 0 1

with new as (insert into t values (0, 0) on conflict do nothing returning id, ctid, tableoid) insert into places select * from new;
--> INSERT 0 1

select count(*) from t join places p on t.ctid = p.place and t.id = p.id;
--> 403

create function is_found(new_id int) returns bool language plpgsql as $$ declare place tid; low cid; high cid; begin insert into t values (new_id) returning ctid, cmin, cmax into place, low, high; return (select id = new_id and cmin = low and cmax = high from t where ctid = place); end $$;
--> CREATE FUNCTION

select is_found(1000), is_found(1001);
--> t|t

create view placed as select id, ctid as place from t;
--> CREATE VIEW

with new as (insert into placed (id) values (2000), (2001) returning id, place) insert into places select * from new;
--> INSERT 0 2

select count(*) from t join places p on t.ctid = p.place and t.id = p.id where t.id >= 2000;
--> 2

create table p (id int primary key, n int) partition by list (id);
--> CREATE TABLE

create table p1 partition of p for values in (1, 3, 5, 50);
--> CREATE TABLE

create table p2 (n int, id int not null);
--> CREATE TABLE

alter table p attach partition p2 default;
--> ALTER TABLE

create function keep() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger keep before insert on p2 for each row execute function keep();
--> CREATE TRIGGER

truncate places;
--> TRUNCATE TABLE

with new as (insert into p select i, 0 from generate_series(1, 60) i returning id, ctid, tableoid) insert into places select * from new;
--> INSERT 0 60

select count(*) from p join places q on p.ctid = q.place and p.tableoid = q.of and p.id = q.id;
--> 60

-- A restore gives the rows other places.
drop view placed;
--> DROP VIEW
