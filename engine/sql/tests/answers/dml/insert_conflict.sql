create table stock (id int primary key, name text unique, amount int not null default 1, seen int default 0);
--> CREATE TABLE

insert into stock values (1, 'bolt', 10), (2, 'nut', 20);
--> INSERT 0 2

insert into stock values (1, 'screw', 5) on conflict do nothing;
--> INSERT 0 0

insert into stock values (1, 'screw', 5) on conflict (id) do nothing returning *;

insert into stock values (3, 'nut', 5) on conflict (id) do nothing;
--! 23505 duplicate key value violates unique constraint "stock_name_key"
--. DETAIL: Key (name)=(nut) already exists.

insert into stock values (3, 'nut', 5) on conflict do nothing;
--> INSERT 0 0

insert into stock values (1, 'bolt', 5) on conflict (id) do update set amount = stock.amount + excluded.amount returning *;
--> 1|bolt|15|0

insert into stock as s values (1, 'x', 7) on conflict (id) do update set amount = s.amount + excluded.amount, seen = s.seen + 1 where s.amount > 100 returning *;

insert into stock as s values (1, 'x', 7) on conflict (id) do update set (amount, seen) = (excluded.amount, s.seen + 1) where excluded.name = 'x' returning *;
--> 1|bolt|7|1

insert into stock values (1, 'x', 7) on conflict (id) do update set amount = amount + 1;
--! 42702 column reference "amount" is ambiguous

insert into stock values (2, 'y', 1), (4, 'washer', 4), (5, 'nail', 5) on conflict (id) do update set amount = excluded.amount returning id, amount;
--> 2|1
--> 4|4
--> 5|5

insert into stock values (6, 'tack', 1), (6, 'tack', 2) on conflict (id) do update set amount = excluded.amount;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into stock values (6, 'tack', 1), (6, 'tack', 2) on conflict (id) do nothing;
--> INSERT 0 1

insert into stock values (9, 'nail', 1) on conflict on constraint stock_name_key do update set id = excluded.id returning *;
--> 9|nail|5|0

insert into stock values (9, 'nail', 1) on conflict on constraint nothing do nothing;
--! 42704 constraint "nothing" for table "stock" does not exist

insert into stock values (9, 'nail', 1) on conflict (amount) do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

insert into stock values (9, 'nail', 1) on conflict (nothing) do nothing;
--! 42703 column "nothing" does not exist

insert into stock values (9, 'nail', 1) on conflict do update set amount = 1;
--! 42601 ON CONFLICT DO UPDATE requires inference specification or constraint name
--. HINT: For example, ON CONFLICT (column_name).

insert into stock (id) values (9) on conflict (id) do update set amount = default, name = default returning *;
--> 9|-|1|0

insert into stock (id, amount) values (9, null) on conflict (id) do update set amount = 5;
--! 23502 null value in column "amount" of relation "stock" violates not-null constraint
--. DETAIL: Failing row contains (9, null, null, 0).

insert into stock (id, amount) select id, 100 from stock where id < 3 on conflict (id) do update set amount = excluded.amount;
--> INSERT 0 2

select * from stock order by id;
--> 1|bolt|100|1
--> 2|nut|100|0
--> 4|washer|4|0
--> 6|tack|1|0
--> 9|-|1|0

-- Also run with partitions.
create table page (site text, path text, hits int, gone bool default false);
--> CREATE TABLE

create unique index on page (site, lower(path)) where not gone;
--> CREATE INDEX

insert into page values ('a', '/X', 1) on conflict (lower(path), site) where not gone do update set hits = page.hits + 1;
--> INSERT 0 1

insert into page values ('a', '/x', 1) on conflict (lower(path), site) where not gone do update set hits = page.hits + 1;
--> INSERT 0 1

insert into page values ('a', '/x', 1) on conflict (site, lower(path)) do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

insert into page values ('a', '/x', 1, true) on conflict (site, lower(path)) where not gone do nothing;
--> INSERT 0 1

insert into page values ('a', '/x', 9) on conflict do nothing;
--> INSERT 0 0

insert into page values (null, '/x', 9), (null, '/x', 9) on conflict do nothing;
--> INSERT 0 2

select * from page order by site, hits, gone;
--> a|/x|1|t
--> a|/X|2|f
--> -|/x|9|f
--> -|/x|9|f

-- Also run with partitions.
create table later (id int unique deferrable);
--> CREATE TABLE

insert into later values (1) on conflict (id) do nothing;
--! 55000 ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters

create view cheap as select id as number, amount as price from stock where amount < 1000;
--> CREATE VIEW

insert into cheap values (1, 3) on conflict (number) do update set price = cheap.price + excluded.price returning *;
--> 1|103
