-- Data-modifying CTEs that the statement does not read run after it, from last to first.
-- Also run with partitions.
create table t (id int primary key, v int);
--> CREATE TABLE

-- Also run with partitions.
create table moved (v int);
--> CREATE TABLE

insert into t values (1, 1), (2, 2);
--> INSERT 0 2

with d as (delete from t) insert into t values (1, 5);
--! 23505 duplicate key value violates unique constraint "t_pkey"
--. DETAIL: Key (id)=(1) already exists.

with i as (insert into t values (2, 9)) delete from t where id = 2;
--> DELETE 1

table t order by id;
--> 1|1
--> 2|9

with a as (update t set v = 10), b as (update t set v = (select 20)) select 1;
--> 1

table t order by id;
--> 1|20
--> 2|20

-- A CTE precedes those that read it.
with a as (delete from t returning *), b as (table a), c as (insert into moved select v from b) update t set v = 70 where id = 1;
--> UPDATE 1

table t;
--> 1|70

table moved;
--> 20

with a as (delete from t returning *), b as (table a) insert into t select id, v + 1 from b returning *;
--> 1|71

with a as (update t set v = 20 returning v), b as (delete from moved where v in (table a)) select 1;
--> 1

table moved;

create function total() returns bigint language sql as 'select sum(v) from t';
--> CREATE FUNCTION

create table made as with a as (update t set v = (select 3)) select total();
--> SELECT 1

select *, total() from made;
--> 20|3
