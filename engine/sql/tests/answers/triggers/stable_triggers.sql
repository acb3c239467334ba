-- Deferred STABLE triggers share one snapshot. It hides the statement that commits.
-- Also run with partitions.
create table t (n int, "update" int);
--> CREATE TABLE

-- Also run with partitions.
create table log (n int);
--> CREATE TABLE

create function counts() returns trigger stable language plpgsql as $$ declare logged int; begin
  execute 'select count(*) from log' into logged;
  select logged + count(t.update) into logged from t;
  raise notice '% % %', tg_name, (select count(*) from t), logged; return new; end $$;
--> CREATE FUNCTION

create function logs() returns trigger language plpgsql as $$ begin insert into log values (1); return new; end $$;
--> CREATE FUNCTION

create constraint trigger a after insert on t initially deferred for each row execute function counts();
--> CREATE TRIGGER

insert into t values (1), (2);
--> INSERT 0 2
--. NOTICE: a 0 0
--. NOTICE: a 0 0

do $$ begin insert into t values (3); end $$;
--> DO
--. NOTICE: a 3 0

create constraint trigger b after insert on t initially deferred for each row execute function logs();
--> CREATE TRIGGER

create constraint trigger c after insert on log initially deferred for each row execute function counts();
--> CREATE TRIGGER

begin;
--> BEGIN

insert into t values (4);
--> INSERT 0 1

commit;
--> COMMIT
--. NOTICE: a 4 0
--. NOTICE: c 4 0

-- The deferred events of a statement precede those of its immediate triggers.
create trigger d after insert on t for each row execute function logs();
--> CREATE TRIGGER

insert into t values (5), (6);
--> INSERT 0 2
--. NOTICE: a 6 3
--. NOTICE: a 6 3
--. NOTICE: c 6 3
--. NOTICE: c 6 3
--. NOTICE: c 6 3
--. NOTICE: c 6 3
