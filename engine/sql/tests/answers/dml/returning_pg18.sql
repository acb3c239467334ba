-- Also run with partitions.
create table stock (id int primary key, amount int, note text);
--> CREATE TABLE

insert into stock values (1, 10, 'a'), (2, 20, 'b'), (3, 30, 'c') returning old.id, new.id, old is null, new;
--> -|1|t|(1,10,a)
--> -|2|t|(2,20,b)
--> -|3|t|(3,30,c)

update stock set amount = amount + 1 where id = 1 returning old.amount, new.amount, amount, (select new.amount - old.amount), old.*;
--> 10|11|11|1|1|10|a

insert into stock values (1, 5, 'x'), (4, 40, 'd') on conflict (id) do update set amount = excluded.amount returning id, old.amount, new.amount, old;
--> 1|11|5|(1,11,a)
--> 4|-|40|-

delete from stock where id = 4 returning with (old as o, new as n) o.amount, n.amount, n;
--> 40|-|-

update stock old set amount = 6 where id = 1 returning old.amount, new.amount;
--> 6|6

update stock set amount = 0 returning with (old as stock) 1;
--! 42712 table name "stock" specified more than once

create view doubled as select id, amount, coalesce(amount * 2, -1) as twice from stock;
--> CREATE VIEW

delete from doubled where id = 3 returning old.twice, new.twice;
--> 60|-

-- Also run with partitions.
create table delivery (id int, amount int);
--> CREATE TABLE

insert into delivery values (2, 2), (5, 50), (6, 0);
--> INSERT 0 3

with changed as (merge into stock s using delivery d on s.id = d.id when matched then update set amount = s.amount + d.amount when not matched by target and d.amount > 0 then insert values (d.id, d.amount) when not matched by source then delete returning merge_action(), d.id as source, s.*, old.amount as before, new.amount as after) select * from changed order by id;
--> DELETE|-|1|6|a|6|-
--> UPDATE|2|2|22|b|20|22
--> INSERT|5|5|50|-|-|50

merge into stock s using (values (2)) d (id) on s.id = d.id when not matched by source and s.amount > 1 then update set note = 'missing' returning *;
--> -|5|50|missing

merge into stock s using (select 1 as id where false) d on true when not matched by source then update set amount = amount + 1;
--> MERGE 2

merge into stock s using delivery d on s.id < d.id and d.id = 5 when not matched by source then do nothing when not matched by source then delete;
--! 42601 unreachable WHEN clause specified after unconditional WHEN clause

select * from stock order by id;
--> 2|23|b
--> 5|51|missing

select merge_action();
--! 42601 MERGE_ACTION() can only be used in the RETURNING list of a MERGE command

-- Also run with partitions.
create table log (id int);
--> CREATE TABLE

create function note_change() returns trigger language plpgsql as $$ declare n int; begin merge into log using (select 1) s on false when not matched then insert values (new.id) returning log.id into n; raise notice 'logged %', n; return new; end $$;
--> CREATE FUNCTION

create trigger noted after update on stock for each row execute function note_change();
--> CREATE TRIGGER

update stock set amount = 1 where id = 2;
--> UPDATE 1
--. NOTICE: logged 2

create function bump(int) returns int language sql begin atomic update stock set amount = amount + 1 where id = $1 returning new.amount - old.amount; end;
--> CREATE FUNCTION

select bump(5);
--> 1
--. NOTICE: logged 5

-- Also run with partitions.
create table later (a int, constraint a_is_set not null a, not null b, b int, c int);
--> CREATE TABLE

alter table later add constraint c_is_set not null c;
--> ALTER TABLE

select attname, attnotnull from pg_attribute where attrelid = 'later'::regclass and attnum > 0 order by attnum;
--> a|t
--> b|t
--> c|t

create table wrong (a int, not null b);
--! 42703 column "b" of relation "wrong" does not exist

set timezone = 'Asia/Tokyo';
--> SET

select timestamptz '2020-01-01 00:00+00' at local, timestamp '2020-01-01 00:00' at local;
--> 2020-01-01 09:00:00|2020-01-01 00:00:00+09

create table lone (id int, v int);
--> CREATE TABLE

insert into lone values (1, 1);
--> INSERT 0 1

merge into lone using (select 2 as id, 'k' as k) s on lone.id = s.id when not matched by source then update set v = 0 returning to_jsonb(s) is null;
--> t

update lone set v = 5 returning old.v, tableoid::regclass, ctid is null, xmlserialize(content '<a/>' as text no indent);
--> 0|lone|f|<a/>
