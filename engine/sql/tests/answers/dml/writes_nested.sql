-- A cascade neither skips nor overwrites a row that a trigger has changed.
-- Also run with partitions.
create table p (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table c (pid int references p on update cascade on delete cascade, v int);
--> CREATE TABLE

insert into p values (1);
--> INSERT 0 1

insert into c values (1, 1), (1, 2);
--> INSERT 0 2

create function bump() returns trigger language plpgsql as $$ begin update c set v = v + 10 where v = tg_argv[0]::int; return coalesce(new, old); end $$;
--> CREATE FUNCTION

create trigger b before update of pid or delete on c for each row execute function bump(2);
--> CREATE TRIGGER

delete from p;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

update p set id = 2;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

create or replace trigger b before update of pid or delete on c for each row execute function bump(1);
--> CREATE TRIGGER

delete from p;
--! 27000 tuple to be deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

update p set id = 2;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

drop trigger b on c;
--> DROP TRIGGER

create trigger b before update of pid on c execute function bump(1);
--> CREATE TRIGGER

update p set id = 2;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

select * from c order by v;
--> 1|1
--> 1|2

-- Neither does a statement whose SET calls a function.
-- Also run with partitions.
create table t (id int primary key, v int, z int);
--> CREATE TABLE

insert into t values (1, 1);
--> INSERT 0 1

create function change() returns int language sql as 'update t set v = v + 10 returning 1';
--> CREATE FUNCTION

create function remove() returns int language sql as 'delete from t returning 1';
--> CREATE FUNCTION

update t set z = change();
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

update t set z = remove();
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

insert into t values (1) on conflict (id) do update set z = change();
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

update t set z = 2 returning change();
--> 1

select * from t;
--> 1|11|2

-- Neither does a move to another partition.
create table m (k int, v int) partition by list (k);
--> CREATE TABLE

create table m1 partition of m for values in (1);
--> CREATE TABLE

create table m2 partition of m default;
--> CREATE TABLE

insert into m values (1, 1);
--> INSERT 0 1

create function touch() returns trigger language plpgsql as $$ begin update m set v = v + 1; return old; end $$;
--> CREATE FUNCTION

create trigger b before delete on m1 for each row execute function touch();
--> CREATE TRIGGER

update m set k = 2;
--! 27000 tuple to be deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.
