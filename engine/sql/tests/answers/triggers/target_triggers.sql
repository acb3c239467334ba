-- Transition tables hold out-of-line values that the statement does not read.
-- Also run with partitions.
create table docs (id int, body text, v int);
--> CREATE TABLE

insert into docs values (1, repeat(md5('a'), 30000), 1);
--> INSERT 0 1

create function audit() returns trigger language plpgsql as $$ begin raise notice '%', (select md5(body) from changed); return null; end $$;
--> CREATE FUNCTION

create trigger u after update on docs referencing new table changed execute function audit();
--> CREATE TRIGGER

create trigger d after delete on docs referencing old table changed execute function audit();
--> CREATE TRIGGER

update docs set v = 2;
--> UPDATE 1
--. NOTICE: 0f92bab8046b10693a76c360e025b553

delete from docs;
--> DELETE 1
--. NOTICE: 0f92bab8046b10693a76c360e025b553

create table sized (body text, v int) partition by list (length(body));
--> CREATE TABLE

create table large partition of sized for values in (960000);
--> CREATE TABLE

insert into sized values (repeat(md5('a'), 30000), 1);
--> INSERT 0 1

update large set v = 2;
--> UPDATE 1

-- A statement fails if its trigger has changed a row that it is about to change.
-- Also run with partitions.
create table t (id int primary key, v int);
--> CREATE TABLE

insert into t values (1, 1), (2, 2);
--> INSERT 0 2

create function touch() returns trigger language plpgsql as $$ begin if pg_trigger_depth() = 1 then update t set v = v + 100 where id = tg_argv[0]::int - old.id; end if; return coalesce(new, old); end $$;
--> CREATE FUNCTION

create trigger other before update or delete on t for each row execute function touch(3);
--> CREATE TRIGGER

update t set v = 0 from (values (1), (2)) s (i) where id = i;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

with u as (update t set v = 0 returning *) select * from u;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

-- A row that the join repeats is still changed once.
update t set v = v + 1 from (values (1), (1)) s (i) where id = i;
--> UPDATE 1

merge into t using (values (1), (1)) s (i) on id = i when matched then update set v = 0;
--! 21000 MERGE command cannot affect row a second time
--. HINT: Ensure that not more than one source row matches any one target row.

drop trigger other on t;
--> DROP TRIGGER

create trigger same before update or delete on t for each row execute function touch(2);
--> CREATE TRIGGER

merge into t using (values (1)) s (i) on id = i when matched then update set v = 0;
--! 27000 tuple to be updated or deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

merge into t using (values (1)) s (i) on id = i when matched then delete;
--! 27000 tuple to be updated or deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

insert into t values (1, 1) on conflict (id) do update set v = 0;
--! 27000 tuple to be updated was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

select * from t order by id;
--> 1|2
--> 2|102

-- A row that moves is checked after the triggers of its new partition.
create table p (k int, v int) partition by list (k);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p (v not null) for values in (2);
--> CREATE TABLE

insert into p values (1, null);
--> INSERT 0 1

update p set k = 2;
--! 23502 null value in column "v" of relation "p2" violates not-null constraint
--. DETAIL: Failing row contains (2, null).

create function fill() returns trigger language plpgsql as $$ begin if new.v is null then new.v = 42; end if; return new; end $$;
--> CREATE FUNCTION

create trigger fill before insert on p for each row execute function fill();
--> CREATE TRIGGER

update p set k = 2 returning *;
--> 2|42

insert into p1 values (2, 1);
--! 23514 new row for relation "p1" violates partition constraint
--. DETAIL: Failing row contains (2, 1).

-- Triggers whose names sort before RI_ConstraintTrigger fire before foreign key actions.
-- Also run with partitions.
create table a (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table b (id int references a on delete cascade);
--> CREATE TABLE

insert into a values (1);
--> INSERT 0 1

insert into b values (1);
--> INSERT 0 1

create function report() returns trigger language plpgsql as $$ begin raise notice '% sees %', tg_name, (select count(*) from b); return null; end $$;
--> CREATE FUNCTION

create trigger "Audit" after delete on a for each row execute function report();
--> CREATE TRIGGER

create trigger audit after delete on a for each row execute function report();
--> CREATE TRIGGER

delete from a;
--> DELETE 1
--. NOTICE: Audit sees 1
--. NOTICE: audit sees 0
