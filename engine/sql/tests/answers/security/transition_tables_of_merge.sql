-- The transition tables of a MERGE that inserts and then updates hold the rows of their own action.
create table stock (item int, amount int) partition by range (item);
--> CREATE TABLE

-- Also run with partitions.
create table stock_low (amount int, item int);
--> CREATE TABLE

alter table stock attach partition stock_low for values from (0) to (10);
--> ALTER TABLE

create table stock_high partition of stock for values from (10) to (20);
--> CREATE TABLE

insert into stock values (2, 20), (12, 120);
--> INSERT 0 2

create function added() returns trigger language plpgsql as $$begin raise notice 'added %', (select array_agg(n order by item) from n); return null; end$$;
--> CREATE FUNCTION

create function changed() returns trigger language plpgsql as $$begin raise notice 'changed % to %', (select array_agg(o order by item) from o), (select array_agg(n order by item) from n); return null; end$$;
--> CREATE FUNCTION

create trigger added after insert on stock referencing new table n execute function added();
--> CREATE TRIGGER

create trigger changed after update on stock referencing old table o new table n execute function changed();
--> CREATE TRIGGER

merge into stock using (values (1), (2), (11), (12)) s (item) on stock.item = s.item when not matched then insert values (s.item, 0) when matched then update set amount = amount + 1;
--> MERGE 4
--. NOTICE: changed {"(2,20)","(12,120)"} to {"(2,21)","(12,121)"}
--. NOTICE: added {"(1,0)","(11,0)"}

select * from stock order by item;
--> 1|0
--> 2|21
--> 11|0
--> 12|121
