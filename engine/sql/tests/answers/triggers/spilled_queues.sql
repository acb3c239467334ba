-- Events, deferred checks and transition tables keep their order and content when they spill.
-- Also run with partitions.
create table parent (id int primary key, body text);
--> CREATE TABLE

create table child (id int unique deferrable, parent int references parent on delete cascade on update cascade deferrable, body text);
--> CREATE TABLE

create index on child (parent);
--> CREATE INDEX

-- Also run with partitions.
create table fired (turn serial, what text);
--> CREATE TABLE

create function records() returns trigger language plpgsql as $$
  begin insert into fired (what) values (concat_ws(' ', tg_name, tg_op, old.id, new.id, length(new.body))); return null; end $$;
--> CREATE FUNCTION

create function counts() returns trigger language plpgsql as $$ declare n bigint; begin
  execute 'select count(*) from gone a join gone b using (id)' into n;
  raise notice '% % %', tg_op, n, (select sum(length(body) + parent) from gone); return null; end $$;
--> CREATE FUNCTION

create constraint trigger one after insert or delete on child initially deferred for each row execute function records();
--> CREATE TRIGGER

create constraint trigger two after insert or update on child initially deferred for each row execute function records();
--> CREATE TRIGGER

create trigger three after delete on child for each row execute function records();
--> CREATE TRIGGER

create trigger deleted after delete on child referencing old table as gone execute function counts();
--> CREATE TRIGGER

create trigger updated after update on child referencing old table as gone execute function counts();
--> CREATE TRIGGER

begin;
--> BEGIN

set constraints all deferred;
--> SET CONSTRAINTS

insert into child select g, g / 2, repeat('x', 10000 + g) from generate_series(1, 150) g;
--> INSERT 0 150

savepoint a;
--> SAVEPOINT

insert into child select g, -1, repeat('y', 10000) from generate_series(1, 150) g;
--> INSERT 0 150

set constraints one immediate;
--> SET CONSTRAINTS

select count(*) from fired;
--> 300

set constraints child_id_key immediate;
--! 23505 duplicate key value violates unique constraint "child_id_key"
--. DETAIL: Key (id)=(1) already exists.

rollback to a;
--> ROLLBACK

set constraints child_parent_fkey immediate;
--! 23503 insert or update on table "child" violates foreign key constraint "child_parent_fkey"
--. DETAIL: Key (parent)=(0) is not present in table "parent".

rollback to a;
--> ROLLBACK

truncate child;
--! 55006 cannot TRUNCATE "child" because it has pending trigger events

rollback to a;
--> ROLLBACK

insert into parent select generate_series(0, 100);
--> INSERT 0 101

insert into child select g, g / 2, repeat('z', 10000) from generate_series(151, 200) g;
--> INSERT 0 50

set constraints two immediate;
--> SET CONSTRAINTS

commit;
--> COMMIT

select count(*), md5(string_agg(what, ',' order by turn)) from fired;
--> 400|ac856b071dad7e7b544bad239e62b3c9

update child set id = id + 1;
--> UPDATE 200
--. NOTICE: UPDATE 200 2021325

update parent set id = id + 1000;
--> UPDATE 101
--. NOTICE: UPDATE 200 2021325

delete from parent;
--> DELETE 101
--. NOTICE: DELETE 200 2221325

select count(*), md5(string_agg(what, ',' order by what collate "C")) from fired;
--> 1200|beec5945176b41edbcf64b5d06e68e9d
