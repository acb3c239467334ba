create table g (a int, b int generated always as (a * 2) stored, c text generated always as (a::text || 'x') stored);
--> CREATE TABLE

insert into g values (1), (2) returning *;
--> 1|2|1x
--> 2|4|2x

insert into g (a, b) values (3, 3);
--! 428C9 cannot insert a non-DEFAULT value into column "b"
--. DETAIL: Column "b" is a generated column.

insert into g (a, b) values (3, default) returning *;
--> 3|6|3x

insert into g select 4 returning *;
--> 4|8|4x

insert into g (a, b) select 4, 5;
--! 428C9 cannot insert a non-DEFAULT value into column "b"
--. DETAIL: Column "b" is a generated column.

update g set a = a + 10 where a = 1 returning *;
--> 11|22|11x

update g set b = 5;
--! 428C9 column "b" can only be updated to DEFAULT
--. DETAIL: Column "b" is a generated column.

update g set b = default where a = 2 returning *;
--> 2|4|2x

update g set (a, b) = (20, default) where a = 2 returning *;
--> 20|40|20x

create table h (a int, b int generated always as (b) stored);
--! 42P17 cannot use generated column "b" in column generation expression
--. DETAIL: A generated column cannot reference another generated column.

create table h (a int, b int generated always as (a) stored, c int generated always as (b) stored);
--! 42P17 cannot use generated column "b" in column generation expression
--. DETAIL: A generated column cannot reference another generated column.

create table h (a int, b int generated always as (random()) stored);
--! 42P17 generation expression is not immutable

create table h (a int, b int default 5 generated always as (a) stored);
--! 42601 both default and generation expression specified for column "b" of table "h"

create table h (a int, b int generated always as identity generated always as (a) stored);
--! 42601 both identity and generation expression specified for column "b" of table "h"

create table h (a int, b int generated always as (nothing) stored);
--! 42703 column "nothing" does not exist

alter table g alter b set default 5;
--! 42601 column "b" of relation "g" is a generated column

alter table g alter b drop default;
--! 42601 column "b" of relation "g" is a generated column
--- HINT: Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.

alter table g drop column a;
--! 2BP01 cannot drop column a of table g because other objects depend on it
--. DETAIL: column b of table g depends on column a of table g
--. DETAIL: column c of table g depends on column a of table g
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table g drop column a cascade;
--> ALTER TABLE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to column b of table g
--. DETAIL: drop cascades to column c of table g

create table k (a int primary key, b int generated always as (a + 1) stored unique);
--> CREATE TABLE

insert into k values (1), (2);
--> INSERT 0 2

insert into k values (1) on conflict (b) do update set a = k.a + 10 returning *;
--> 11|12

select * from k order by a;
--> 2|3
--> 11|12

merge into k using (values (2), (50)) v (x) on a = x when matched then update set a = 100 when not matched then insert (a) values (x);
--> MERGE 2

select * from k order by a;
--> 11|12
--> 50|51
--> 100|101

-- What a view says instead of a default is no default of the table.
-- Also run with partitions.
create table doubled (a int primary key, b int generated always as (a * 2) stored);
--> CREATE TABLE

create view shown as select * from doubled;
--> CREATE VIEW

insert into shown values (1, default);
--> INSERT 0 1

alter view shown alter column b set default 100;
--> ALTER VIEW

insert into shown values (2, default);
--! 428C9 cannot insert a non-DEFAULT value into column "b"
--. DETAIL: Column "b" is a generated column.

select * from shown;
--> 1|2

-- A partition's column is generated as its parent's is.
create table whole (day date, a int, b int generated always as (a * 2) stored) partition by range (day);
--> CREATE TABLE

-- Also run with partitions.
create table other (day date, a int, b int);
--> CREATE TABLE

alter table whole attach partition other for values from ('2026-01-01') to ('2026-02-01');
--! 42804 column "b" in child table must be a generated column

-- Also run with partitions.
create table third (day date, a int, b int generated always as (a * 3) stored);
--> CREATE TABLE

alter table whole attach partition third for values from ('2026-01-01') to ('2026-02-01');
--! 42804 column "b" in child table has a conflicting generation expression

-- Also run with partitions.
create table fitting (day date, a int, b int generated always as (a * 2) stored);
--> CREATE TABLE

alter table whole attach partition fitting for values from ('2026-01-01') to ('2026-02-01');
--> ALTER TABLE
