-- Also run with partitions.
create table t (id int not null primary key, type text not null, amt numeric not null);
--> CREATE TABLE

insert into t values (1, 'x', 2), (2, 'x', 3), (3, 'y', 5), (4, 'y', 7), (5, 'z', 11);
--> INSERT 0 5

create view tv as select type, sum(amt) as totamt from t group by type;
--> CREATE VIEW

create materialized view tm as select type, sum(amt) as totamt from t group by type with no data;
--> CREATE MATERIALIZED VIEW

select relkind, relispopulated, relhasrules from pg_class where relname = 'tm';
--> m|f|t

select * from tm;
--! 55000 materialized view "tm" has not been populated
--. HINT: Use the REFRESH MATERIALIZED VIEW command.

create materialized view tmv as select * from tv order by type;
--> SELECT 3

select * from tmv;
--> x|5
--> y|12
--> z|11

create unique index tm_type on tm (type);
--> CREATE INDEX

refresh materialized view tm with no data;
--> REFRESH MATERIALIZED VIEW

select * from tm;
--! 55000 materialized view "tm" has not been populated
--. HINT: Use the REFRESH MATERIALIZED VIEW command.

refresh materialized view concurrently tm;
--! 0A000 CONCURRENTLY cannot be used when the materialized view is not populated

refresh materialized view tm;
--> REFRESH MATERIALIZED VIEW

select * from tm order by type;
--> x|5
--> y|12
--> z|11

create materialized view if not exists tm as select 1;
--> CREATE MATERIALIZED VIEW
--. NOTICE: relation "tm" already exists, skipping

create materialized view tm as select 1;
--! 42P07 relation "tm" already exists

insert into t values (6, 'z', 13);
--> INSERT 0 1

select * from tm order by type;
--> x|5
--> y|12
--> z|11

refresh materialized view concurrently tm;
--> REFRESH MATERIALIZED VIEW

select * from tm order by type;
--> x|5
--> y|12
--> z|24

refresh materialized view concurrently tmv;
--! 55000 cannot refresh materialized view "answers.tmv" concurrently
--. HINT: Create a unique index with no WHERE clause on one or more columns of the materialized view.

refresh materialized view concurrently tm with no data;
--! 42601 CONCURRENTLY and WITH NO DATA options cannot be used together

select * from tmv order by type;
--> x|5
--> y|12
--> z|11

insert into tm values ('a', 1);
--! 42809 cannot change materialized view "tm"

update tm set totamt = 1;
--! 42809 cannot change materialized view "tm"

delete from tm;
--! 42809 cannot change materialized view "tm"

truncate tm;
--! 42809 "tm" is not a table

select * from tm for update;
--! 42809 cannot lock rows in materialized view "tm"

alter table tm add column a int;
--! 42809 ALTER action ADD COLUMN cannot be performed on relation "tm"
--. DETAIL: This operation is not supported for materialized views.

alter materialized view tm set (fillfactor = 50);
--> ALTER MATERIALIZED VIEW

alter materialized view tm rename column totamt to total;
--> ALTER MATERIALIZED VIEW

alter materialized view tm rename to tmm;
--> ALTER MATERIALIZED VIEW

select total from tmm where type = 'z';
--> 24

alter materialized view tmm set schema public;
--> ALTER MATERIALIZED VIEW

alter materialized view public.tmm set schema answers;
--> ALTER MATERIALIZED VIEW

alter view tmm rename to other;
--! 42809 "tmm" is not a view

alter materialized view tv rename to other;
--! 42809 "tv" is not a materialized view

create view tmmv as select sum(total) as all_of_it from tmm;
--> CREATE VIEW

select * from tmmv;
--> 41

create materialized view tmmm as select sum(total) as all_of_it from tmm;
--> SELECT 1

drop table t;
--! 2BP01 cannot drop table t because other objects depend on it
--. DETAIL: view tv depends on table t
--. DETAIL: materialized view tmv depends on view tv
--. DETAIL: materialized view tmm depends on table t
--. DETAIL: view tmmv depends on materialized view tmm
--. DETAIL: materialized view tmmm depends on materialized view tmm
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table tmm;
--! 42809 "tmm" is not a table
--. HINT: Use DROP MATERIALIZED VIEW to remove a materialized view.

drop view tmm;
--! 42809 "tmm" is not a view
--. HINT: Use DROP MATERIALIZED VIEW to remove a materialized view.

drop materialized view t;
--! 42809 "t" is not a materialized view
--. HINT: Use DROP TABLE to remove a table.

drop materialized view tmm;
--! 2BP01 cannot drop materialized view tmm because other objects depend on it
--. DETAIL: view tmmv depends on materialized view tmm
--. DETAIL: materialized view tmmm depends on materialized view tmm
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

select matviewname, hasindexes, ispopulated from pg_matviews where schemaname = 'answers' order by 1;
--> tmm|t|t
--> tmmm|f|t
--> tmv|f|t

comment on materialized view tmm is 'sums';
--> COMMENT

select obj_description('tmm'::regclass);
--> sums

comment on view tmm is 'no';
--! 42809 "tmm" is not a view

drop materialized view if exists nothing;
--> DROP MATERIALIZED VIEW
--. NOTICE: materialized view "nothing" does not exist, skipping

drop materialized view nothing;
--! 42P01 materialized view "nothing" does not exist

refresh materialized view tv;
--! 42809 "tv" is not a table or materialized view

refresh materialized view t;
--! 0A000 "t" is not a materialized view

refresh materialized view nothing;
--! 42P01 relation "nothing" does not exist

create table foo (a, b) as values (1, 10);
--> SELECT 1

create materialized view mfoo as select * from foo;
--> SELECT 1

create unique index on mfoo (a);
--> CREATE INDEX

insert into foo select * from foo;
--> INSERT 0 1

refresh materialized view mfoo;
--! 23505 could not create unique index "mfoo_a_idx"
--. DETAIL: Key (a)=(1) is duplicated.

refresh materialized view concurrently mfoo;
--! 21000 new data for materialized view "mfoo" contains duplicate rows without any null columns
--. DETAIL: Row: (1,10)

drop table foo cascade;
--> DROP TABLE
--. NOTICE: drop cascades to materialized view mfoo

select count(*) from pg_class where relname = 'mfoo';
--> 0

-- Also run with partitions.
create table swap (a int, b int, c text);
--> CREATE TABLE

insert into swap values (1, 10, 'one'), (2, 20, 'two'), (3, 30, 'three'), (null, 40, 'none');
--> INSERT 0 4

create materialized view mswap as select a, b, c from swap;
--> SELECT 4

create unique index on mswap (a);
--> CREATE INDEX

create unique index on mswap (b);
--> CREATE INDEX

update swap set b = case a when 1 then 20 when 2 then 10 else b end where a in (1, 2);
--> UPDATE 2

delete from swap where a = 3;
--> DELETE 1

insert into swap values (4, 30, 'four');
--> INSERT 0 1

refresh materialized view concurrently mswap;
--> REFRESH MATERIALIZED VIEW

select * from mswap order by a;
--> 1|20|one
--> 2|10|two
--> 4|30|four
--> -|40|none

alter table swap alter c type varchar;
--! 0A000 cannot alter type of a column used by a view or rule
--. DETAIL: rule _RETURN on materialized view mswap depends on column "c"

alter table swap drop c;
--! 2BP01 cannot drop column c of table swap because other objects depend on it
--. DETAIL: materialized view mswap depends on column c of table swap
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

create temp table temporary (a int);
--> CREATE TABLE

create materialized view no as select * from temporary;
--! 0A000 materialized views must not use temporary tables or views

create unlogged materialized view no as select 1;
--! 0A000 materialized views cannot be unlogged

create materialized view no as with x as (insert into swap values (9) returning a) select * from x;
--! 0A000 materialized views must not use data-modifying statements in WITH

drop materialized view tmmm;
--> DROP MATERIALIZED VIEW

drop table t cascade;
--> DROP TABLE
--. NOTICE: drop cascades to 4 other objects
--. DETAIL: drop cascades to view tv
--. DETAIL: drop cascades to materialized view tmv
--. DETAIL: drop cascades to materialized view tmm
--. DETAIL: drop cascades to view tmmv

select count(*) from pg_class where relname in ('tm', 'tmm', 'tmv', 'tmmm', 'tv', 'tmmv');
--> 0

-- REFRESH CONCURRENTLY replaces a value that is equal but written differently.
-- Also run with partitions.
create table spelled (id int primary key, j jsonb, f float8);
--> CREATE TABLE

insert into spelled values (1, '[1.0]', 1), (2, '1', 0);
--> INSERT 0 2

create materialized view spelled_copy as table spelled;
--> SELECT 2

create unique index on spelled_copy (id);
--> CREATE INDEX

update spelled set j = case id when 1 then '[1]' else j end, f = case id when 2 then '-0' else f end;
--> UPDATE 2

refresh materialized view concurrently spelled_copy;
--> REFRESH MATERIALIZED VIEW

select * from spelled_copy order by id;
--> 1|[1]|1
--> 2|1|-0
