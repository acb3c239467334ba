-- The row-level triggers that partitions inherit.
-- Also run with partitions.
create table log (line text);
--> CREATE TABLE

create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_name || ' ' || tg_table_name); return new; end $$;
--> CREATE FUNCTION

create table p (k int, gone int, a text, b text) partition by list (k);
--> CREATE TABLE

alter table p drop gone;
--> ALTER TABLE

create table p1 (b text, a text, k int);
--> CREATE TABLE

alter table p attach partition p1 for values in (1);
--> ALTER TABLE

-- WHEN sees a whole row in the column order of the trigger's own table.
create trigger whole before insert on p for each row when (new::text = '(1,a,b)') execute function note();
--> CREATE TRIGGER

create function is_wanted(p) returns bool language sql as $$ select $1.a = 'a' $$;
--> CREATE FUNCTION

create trigger typed after update on p for each row when (is_wanted(old) and old.b <> new.b) execute function note();
--> CREATE TRIGGER

insert into p values (1, 'a', 'b'), (1, 'b', 'a');
--> INSERT 0 2

update p set b = 'c';
--> UPDATE 2

select * from log order by 1;
--> typed p1
--> whole p1

-- A name is unique among a table's own and inherited triggers.
create trigger whole after insert on p1 for each row execute function note();
--! 42710 trigger "whole" for relation "p1" already exists

create or replace trigger whole after insert on p1 for each row execute function note();
--! 42710 trigger "whole" for relation "p1" is an internal or a child trigger

create trigger own after insert on p1 for each row execute function note();
--> CREATE TRIGGER

alter trigger own on p1 rename to whole;
--! 42710 trigger "whole" for relation "p1" already exists

alter trigger whole on p rename to own;
--! 42710 trigger "own" for relation "p1" already exists

create trigger own after insert on p for each row execute function note();
--! 42710 trigger "own" for relation "p1" already exists

create trigger own after insert on p for each statement execute function note();
--> CREATE TRIGGER

drop trigger own on p;
--> DROP TRIGGER

create or replace trigger own after delete on p for each row execute function note();
--> CREATE TRIGGER

truncate log;
--> TRUNCATE TABLE

insert into p values (1, 'x', 'y');
--> INSERT 0 1

delete from p where a = 'x';
--> DELETE 1

select * from log order by 1;
--> own p1

create table p2 (k int, a text, b text) partition by list (a);
--> CREATE TABLE

create table p21 partition of p2 default;
--> CREATE TABLE

create trigger typed after insert on p21 for each row execute function note();
--> CREATE TRIGGER

alter table p attach partition p2 for values in (2);
--! 42710 trigger "typed" for relation "p21" already exists

alter trigger typed on p21 rename to other;
--> ALTER TRIGGER

alter table p attach partition p2 for values in (2);
--> ALTER TABLE
