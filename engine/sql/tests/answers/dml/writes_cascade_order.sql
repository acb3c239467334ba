-- Also run with partitions.
create table log (n serial, entry text);
--> CREATE TABLE

create function log_row() returns trigger language plpgsql as $$ begin insert into log (entry) values (concat_ws(' ', tg_name, old, new)); return coalesce(new, old); end $$;
--> CREATE FUNCTION

create function logged() returns text language sql as $$ with d as (delete from log returning *) select string_agg(entry, ', ' order by n) from d $$;
--> CREATE FUNCTION

-- Cascades proceed level by level.
-- Also run with partitions.
create table a (i int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table b (i int primary key references a on delete cascade on update cascade);
--> CREATE TABLE

-- Also run with partitions.
create table c (i int references a on delete cascade, j int references b);
--> CREATE TABLE

-- Also run with partitions.
create table d (i int references b on delete cascade, j int references a);
--> CREATE TABLE

-- Also run with partitions.
create table e (i int references b on update cascade references a on update set null);
--> CREATE TABLE

insert into a values (1), (2), (3);
--> INSERT 0 3

insert into b table a;
--> INSERT 0 3

insert into c values (1, 1);
--> INSERT 0 1

insert into d values (2, 2);
--> INSERT 0 1

insert into e values (3);
--> INSERT 0 1

delete from a where i = 1;
--> DELETE 1

delete from a where i = 2;
--! 23503 update or delete on table "a" violates foreign key constraint "d_j_fkey" on table "d"
--. DETAIL: Key (i)=(2) is still referenced from table "d".

update a set i = 4 where i = 3;
--> UPDATE 1

table e;
--> -

-- A CTE and a cascade share their statement triggers, which follow those of the target.
truncate a, b, c, d, e;
--> TRUNCATE TABLE

insert into a values (1), (2), (3);
--> INSERT 0 3

insert into b table a;
--> INSERT 0 3

create trigger a_end after delete on a execute function log_row();
--> CREATE TRIGGER

create trigger b_start before delete on b execute function log_row();
--> CREATE TRIGGER

create trigger b_row after delete on b for each row execute function log_row();
--> CREATE TRIGGER

create trigger b_end after delete on b execute function log_row();
--> CREATE TRIGGER

with x as (delete from b where i = 3) delete from a where i < 3;
--> DELETE 2

select logged();
--> b_start, a_end, b_row (3), b_row (1), b_row (2), b_end

-- A cascade may repair a row that the statement has just written.
create table tree (i int primary key, parent int references tree on delete cascade on update cascade);
--> CREATE TABLE

insert into tree values (1, null), (2, 1), (3, 2), (4, 3);
--> INSERT 0 4

update tree set i = i + 10, parent = coalesce(parent, 1);
--> UPDATE 4

select * from tree order by i;
--> 11|11
--> 12|11
--> 13|12
--> 14|13

update tree set i = i + 10, parent = 99;
--! 23503 insert or update on table "tree" violates foreign key constraint "tree_parent_fkey"
--. DETAIL: Key (parent)=(99) is not present in table "tree".

-- A cascade starts new transition tables once a trigger has received the old ones.
create function log_table() returns trigger language plpgsql as $$ begin insert into log (entry) select tg_name || coalesce(sum(i), 0) from gone; return null; end $$;
--> CREATE FUNCTION

create trigger r after delete on tree referencing old table gone for each row execute function log_table();
--> CREATE TRIGGER

create trigger s after delete on tree referencing old table gone execute function log_table();
--> CREATE TRIGGER

delete from tree where i = 11;
--> DELETE 1

select logged();
--> r23, r23, s23, r27, r27, s27, s0

-- A deferred MATCH FULL key may be partly NULL until the commit.
-- Also run with partitions.
create table pair (a int, b int, primary key (a, b));
--> CREATE TABLE

insert into pair values (1, 1);
--> INSERT 0 1

-- Also run with partitions.
create table f (a int, b int, foreign key (a, b) references pair match full deferrable initially deferred);
--> CREATE TABLE

do $$ begin insert into f values (1, null); update f set b = 1; end $$;
--> DO

insert into f values (1, null);
--! 23503 insert or update on table "f" violates foreign key constraint "f_a_b_fkey"
--. DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

create index on f (a, b);
--> CREATE INDEX

do $$ begin insert into f values (null, 1); update f set a = 1; end $$;
--> DO

insert into f values (1, null);
--! 23503 insert or update on table "f" violates foreign key constraint "f_a_b_fkey"
--. DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

insert into f values (null, 1);
--! 23503 insert or update on table "f" violates foreign key constraint "f_a_b_fkey"
--. DETAIL: MATCH FULL does not allow mixing of null and nonnull key values.

table f;
--> 1|1
--> 1|1

-- Constraints are checked after the BEFORE triggers of an action, in which generated columns are NULL.
-- Also run with partitions.
create table g (i int not null references a on delete set null, twice int generated always as (i * 2) stored);
--> CREATE TABLE

insert into a values (5);
--> INSERT 0 1

insert into g values (3);
--> INSERT 0 1

delete from a where i = 3;
--! 23502 null value in column "i" of relation "g" violates not-null constraint
--. DETAIL: Failing row contains (null, null).

create function adopt() returns trigger language plpgsql as $$ begin new.i = 5; new.twice = 0; return new; end $$;
--> CREATE FUNCTION

create trigger adopt before update on g for each row execute function adopt();
--> CREATE TRIGGER

create trigger show before update on g for each row execute function log_row();
--> CREATE TRIGGER

delete from a where i = 3;
--> DELETE 1

update g set i = 5 returning *;
--> 5|10

select logged();
--> b_start, show (3,6) (5,), a_end, b_end, show (5,10) (5,)

-- The triggers of a moved row precede its cascades. A row that its new partition skips is deleted.
create table m (k int primary key) partition by list (k);
--> CREATE TABLE

create table m1 partition of m for values in (1);
--> CREATE TABLE

create table m2 partition of m default;
--> CREATE TABLE

-- Also run with partitions.
create table n (k int references m on update cascade);
--> CREATE TABLE

insert into m values (1);
--> INSERT 0 1

insert into n values (1);
--> INSERT 0 1

create trigger moved after insert or delete on m for each row execute function log_row();
--> CREATE TRIGGER

create trigger follows before update on n for each row execute function log_row();
--> CREATE TRIGGER

update m set k = 2;
--> UPDATE 1

select logged();
--> moved (1), moved (2), follows (1) (2)

delete from n;
--> DELETE 1

create function skip() returns trigger language plpgsql as $$ begin return null; end $$;
--> CREATE FUNCTION

create trigger skip before insert on m1 for each row execute function skip();
--> CREATE TRIGGER

update m set k = 1;
--> UPDATE 0

select logged();
--> moved (2)

-- The actions on a new partition run in the order in which their keys were declared.
-- Also run with partitions.
create table o (k int primary key);
--> CREATE TABLE

create table p (k int references o on delete cascade) partition by list (k);
--> CREATE TABLE

-- Also run with partitions.
create table q (k int references o on delete cascade);
--> CREATE TABLE

create table p1 partition of p default;
--> CREATE TABLE

insert into o values (1);
--> INSERT 0 1

insert into p values (1);
--> INSERT 0 1

insert into q values (1);
--> INSERT 0 1

create trigger p after delete on p for each row execute function log_row();
--> CREATE TRIGGER

create trigger q after delete on q for each row execute function log_row();
--> CREATE TRIGGER

delete from o;
--> DELETE 1

select logged();
--> p (1), q (1)
