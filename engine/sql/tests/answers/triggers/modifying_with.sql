-- Triggers and volatile functions see a data-modifying WITH advance with the statement that reads it.
-- Also run with partitions.
create table src (n int);
--> CREATE TABLE

create table dst (n int);
--> CREATE TABLE

create function counts() returns text language plpgsql as $$ begin
  return (select count(*) || ' ' || coalesce(sum(n), 0) from src) || ' ' || (select count(*) from dst);
end $$;
--> CREATE FUNCTION

create function report() returns trigger language plpgsql as $$ begin
  raise notice '% % %: %', tg_when, tg_level, tg_op, counts();
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) select n, counts() from d;
--> 1|2 5 0
--> 2|1 3 0
--> 3|0 0 0

create trigger t before insert on dst for each row execute function report();
--> CREATE TRIGGER

with i as (insert into src values (1), (2), (3) returning n) insert into dst select n from i;
--> INSERT 0 3
--. NOTICE: BEFORE ROW INSERT: 1 1 0
--. NOTICE: BEFORE ROW INSERT: 2 3 1
--. NOTICE: BEFORE ROW INSERT: 3 6 2

with u as (update src set n = n * 10 returning n) insert into dst select n from u;
--> INSERT 0 3
--. NOTICE: BEFORE ROW INSERT: 3 15 3
--. NOTICE: BEFORE ROW INSERT: 3 33 4
--. NOTICE: BEFORE ROW INSERT: 3 60 5

with d as (delete from src returning n) insert into dst select n from d;
--> INSERT 0 3
--. NOTICE: BEFORE ROW INSERT: 2 50 6
--. NOTICE: BEFORE ROW INSERT: 1 30 7
--. NOTICE: BEFORE ROW INSERT: 0 0 8

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) insert into dst select n from d order by n desc;
--> INSERT 0 3
--. NOTICE: BEFORE ROW INSERT: 0 0 0
--. NOTICE: BEFORE ROW INSERT: 0 0 1
--. NOTICE: BEFORE ROW INSERT: 0 0 2

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) insert into dst select n from d limit 1;
--> INSERT 0 1
--. NOTICE: BEFORE ROW INSERT: 2 5 0

select counts();
--> 0 0 1

drop trigger t on dst;
--> DROP TRIGGER

create trigger t before delete on src for each row execute function report();
--> CREATE TRIGGER

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) insert into dst select n from d;
--> INSERT 0 3
--. NOTICE: BEFORE ROW DELETE: 3 6 0
--. NOTICE: BEFORE ROW DELETE: 2 5 1
--. NOTICE: BEFORE ROW DELETE: 1 3 2

drop trigger t on src;
--> DROP TRIGGER

create trigger s before insert on dst execute function report();
--> CREATE TRIGGER

create trigger s before delete on src execute function report();
--> CREATE TRIGGER

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) insert into dst select n from d;
--> INSERT 0 3
--. NOTICE: BEFORE STATEMENT INSERT: 3 6 0
--. NOTICE: BEFORE STATEMENT DELETE: 3 6 0

truncate src, dst;
--> TRUNCATE TABLE

insert into src values (1), (2), (3);
--> INSERT 0 3

with d as (delete from src returning n) insert into dst select n from d limit 0;
--> INSERT 0 0
--. NOTICE: BEFORE STATEMENT INSERT: 3 6 0
--. NOTICE: BEFORE STATEMENT DELETE: 3 6 0

with i as (insert into dst values (1) returning n) insert into dst select n from i;
--> INSERT 0 1
--. NOTICE: BEFORE STATEMENT INSERT: 0 0 0

drop trigger s on src;
--> DROP TRIGGER

drop trigger s on dst;
--> DROP TRIGGER

create function remaining() returns trigger language plpgsql as $$ begin
  new.n := (select count(*) from src);
  return new;
end $$;
--> CREATE FUNCTION

create trigger t before insert on dst for each row execute function remaining();
--> CREATE TRIGGER

truncate src, dst;
--> TRUNCATE TABLE

insert into src select generate_series(1, 300);
--> INSERT 0 300

with d as (delete from src returning n) insert into dst select n from d;
--> INSERT 0 300

select count(*), sum(n) from dst;
--> 300|44850
