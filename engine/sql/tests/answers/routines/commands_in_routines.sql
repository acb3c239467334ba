create table t (a int primary key);
--> CREATE TABLE

insert into t values (1), (2), (3);
--> INSERT 0 3

create function doing(a int, command text) returns int language plpgsql as $$ begin if a = 2 then execute command; end if; return a; end $$;
--> CREATE FUNCTION

create function outcome(statement text) returns text language plpgsql as $$ begin execute statement; return 'done'; exception when others then return sqlstate; end $$;
--> CREATE FUNCTION

select outcome(format('update t set a = doing(a, %L) + 10', command)) from unnest(array['truncate t', 'alter table t alter a type bigint', 'alter table t add b int default 1', 'create index on t (a)', 'reindex table t', 'drop table t', 'alter table t add check (a < 12)']) as command;
--> 55006
--> 55006
--> 55006
--> 55006
--> 55006
--> 55006
--> 55006

select outcome($$ with made as (insert into t select doing(g, 'create index on t (a)') + 20 from generate_series(1, 3) g) select 1 $$);
--> 55006

update t set a = doing(a, 'create table heir () inherits (t)') + 10;
--> UPDATE 3

select * from t order by a;
--> 11
--> 12
--> 13

do $$ begin reindex table t; reindex index t_pkey; checkpoint; end $$;
--> DO

do $$ begin create table filled as select g from generate_series(1, 500) g; analyze filled; end $$;
--> DO

select reltuples from pg_class where oid = 'filled'::regclass;
--> 500

create function counted() returns void language sql as 'delete from filled where g > 100; analyze filled';
--> CREATE FUNCTION

select counted();
--> -

select reltuples from pg_class where oid = 'filled'::regclass;
--> 100

create function quiet() returns void language sql stable as 'notify somebody';
--> CREATE FUNCTION

select quiet();
--! 0A000 NOTIFY is not allowed in a non-volatile function

do $$ begin insert into t values (4); commit and chain; insert into t values (5); rollback and no chain; end $$;
--> DO

select * from t order by a;
--> 4
--> 11
--> 12
--> 13

-- Also run with partitions.
create table n (a int);
--> CREATE TABLE

create table divided (a int) partition by list (a);
--> CREATE TABLE

create table rest partition of divided default;
--> CREATE TABLE

select outcome($$ insert into n select nullif(doing(g, 'alter table n alter a set not null'), 3) from generate_series(1, 3) g $$);
--> 55006

select outcome($$ insert into divided select doing(g, 'create table three partition of divided for values in (3)') from generate_series(1, 3) g $$);
--> 55006

create function next_number() returns int language sql as 'select coalesce(max(a), 0) + 1 from n';
--> CREATE FUNCTION

insert into n select next_number() from generate_series(1, 3) returning a;
--> 1
--> 2
--> 3

insert into n values (next_number()), (next_number()), (9), (next_number()) returning a;
--> 4
--> 5
--> 9
--> 10

-- Also run with partitions.
create table numbered (a int default next_number(), b int);
--> CREATE TABLE

create or replace function next_number() returns int language sql as 'select coalesce(max(a), 0) + 1 from numbered';
--> CREATE FUNCTION

insert into numbered (b) select g from generate_series(1, 3) g returning a;
--> 1
--> 2
--> 3

update n set a = doing(a, 'update n set a = 100 where a = 3');
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

delete from n where doing(a, 'update n set a = 100 where a = 3') < 9;
--! 27000 tuple to be deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

update n set a = doing(n.a, 'update numbered set b = 0') from generate_series(1, 2) g where n.a < 4;
--> UPDATE 3

with one as (update n set a = doing(a, 'update numbered set b = 1') returning a), other as (update n set a = a where (select count(*) from one) > 0 returning a) select count(*) from other;
--> 0
