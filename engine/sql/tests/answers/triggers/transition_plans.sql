-- Every call sees its own transition tables, whatever their size and whichever plans earlier calls have left.
-- Also run with partitions.
create table t (id int, n int);
--> CREATE TABLE

-- Also run with partitions.
create table later (id int, n int);
--> CREATE TABLE

insert into t select g, 0 from generate_series(1, 200) g;
--> INSERT 0 200

create function sums() returns trigger language plpgsql as $$
begin raise notice '%', (select sum(l.n - e.n) from earlier e join later l using (id)); return null; end $$;
--> CREATE FUNCTION

create trigger sums after update on t referencing old table earlier new table later execute function sums();
--> CREATE TRIGGER

do $$ declare k int; begin
  foreach k in array '{2, 3, 0, 200, 1, 150, 5}'::int[] loop update t set n = n + 1 where id <= k; end loop;
end $$;
--> DO
--. NOTICE: 2
--. NOTICE: 3
--. NOTICE: <NULL>
--. NOTICE: 200
--. NOTICE: 1
--. NOTICE: 150
--. NOTICE: 5

create or replace trigger sums after update on t referencing old table later new table earlier execute function sums();
--> CREATE TRIGGER

update t set n = n + 1 where id <= 2;
--> UPDATE 2
--. NOTICE: -2

create or replace trigger sums after update on t referencing old table earlier execute function sums();
--> CREATE TRIGGER

update t set n = n + 1 where id <= 2;
--> UPDATE 2
--. NOTICE: <NULL>

create function writes() returns trigger language plpgsql as $$ begin delete from later; return null; end $$;
--> CREATE FUNCTION

create trigger writes after insert on t referencing new table later execute function writes();
--> CREATE TRIGGER

insert into t values (0, 0);
--! 0A000 relation "later" cannot be the target of a modifying statement
