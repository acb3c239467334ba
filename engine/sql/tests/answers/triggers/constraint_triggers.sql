-- Constraint triggers, and when they fire.
create table t (id int primary key, n int);
--> CREATE TABLE

-- Also run with partitions.
create table log (no serial, line text);
--> CREATE TABLE

create function note() returns trigger language plpgsql as $$
begin
  insert into log (line) values (tg_name || ' ' || tg_op || coalesce(' ' || old::text, '') || coalesce(' ' || new::text, '') || ' of ' || (select count(*) from t));
  return null;
end $$;
--> CREATE FUNCTION

create constraint trigger later after insert or update or delete on t deferrable initially deferred for each row execute function note();
--> CREATE TRIGGER

create constraint trigger soon after insert on t deferrable for each row when (new.n > 1) execute function note();
--> CREATE TRIGGER

create constraint trigger always after insert on t for each row execute function note();
--> CREATE TRIGGER

insert into t values (1, 1), (2, 2);
--> INSERT 0 2

select line from log order by no;
--> always INSERT (1,1) of 2
--> always INSERT (2,2) of 2
--> soon INSERT (2,2) of 2
--> later INSERT (1,1) of 2
--> later INSERT (2,2) of 2

truncate log;
--> TRUNCATE TABLE

begin;
--> BEGIN

insert into t values (3, 3);
--> INSERT 0 1

update t set n = 4 where id = 3;
--> UPDATE 1

select line from log order by no;
--> always INSERT (3,3) of 3
--> soon INSERT (3,3) of 3

delete from t where id = 1;
--> DELETE 1

savepoint a;
--> SAVEPOINT

insert into t values (4, 4);
--> INSERT 0 1

rollback to a;
--> ROLLBACK

commit;
--> COMMIT

select line from log order by no;
--> always INSERT (3,3) of 3
--> soon INSERT (3,3) of 3
--> later INSERT (3,3) of 2
--> later UPDATE (3,3) (3,4) of 2
--> later DELETE (1,1) of 2

truncate log;
--> TRUNCATE TABLE

begin;
--> BEGIN

set constraints soon deferred;
--> SET CONSTRAINTS

insert into t values (5, 5);
--> INSERT 0 1

select line from log order by no;
--> always INSERT (5,5) of 3

set constraints later immediate;
--> SET CONSTRAINTS

select line from log order by no;
--> always INSERT (5,5) of 3
--> later INSERT (5,5) of 3

insert into t values (6, 6);
--> INSERT 0 1

commit;
--> COMMIT

select line from log order by no;
--> always INSERT (5,5) of 3
--> later INSERT (5,5) of 3
--> always INSERT (6,6) of 4
--> later INSERT (6,6) of 4
--> soon INSERT (5,5) of 4
--> soon INSERT (6,6) of 4

begin;
--> BEGIN

set constraints always deferred;
--! 42809 constraint "always" is not deferrable

rollback;
--> ROLLBACK

-- One that fails takes the transaction with it.
create function balanced() returns trigger language plpgsql as $$
begin
  if (select sum(n) from t) % 2 = 1 then raise exception 'the sum is odd' using errcode = '23514'; end if;
  return null;
end $$;
--> CREATE FUNCTION

delete from t;
--> DELETE 4

create constraint trigger sums after insert or update or delete on t initially deferred for each row execute function balanced();
--> CREATE TRIGGER

insert into t values (1, 1);
--! 23514 the sum is odd

begin;
--> BEGIN

insert into t values (1, 1);
--> INSERT 0 1

insert into t values (2, 3);
--> INSERT 0 1

commit;
--> COMMIT

begin;
--> BEGIN

update t set n = n + 1 where id = 1;
--> UPDATE 1

alter table t add column x int;
--! 55006 cannot ALTER TABLE "t" because it has pending trigger events

rollback;
--> ROLLBACK

begin;
--> BEGIN

update t set n = n + 1 where id = 1;
--> UPDATE 1

drop trigger sums on t;
--> DROP TRIGGER

rollback;
--> ROLLBACK

select * from t order by id;
--> 1|1
--> 2|3

-- What a trigger changes at the end is asked about, too.
truncate log;
--> TRUNCATE TABLE

create function chain() returns trigger language plpgsql as $$
begin
  if new.n < 12 then update t set n = n + 2 where id = new.id; end if;
  return null;
end $$;
--> CREATE FUNCTION

create constraint trigger chained after update on t initially deferred for each row execute function chain();
--> CREATE TRIGGER

update t set n = 7 where id = 1;
--> UPDATE 1

select * from t order by id;
--> 1|13
--> 2|3

select line from log order by no;
--> later UPDATE (1,1) (1,7) of 2
--> later UPDATE (1,7) (1,9) of 2
--> later UPDATE (1,9) (1,11) of 2
--> later UPDATE (1,11) (1,13) of 2

select tgname, tgdeferrable, tginitdeferred, pg_get_triggerdef(oid) from pg_trigger where tgrelid = 't'::regclass and not tgisinternal order by tgname;
--> always|f|f|CREATE CONSTRAINT TRIGGER always AFTER INSERT ON answers.t NOT DEFERRABLE INITIALLY IMMEDIATE FOR EACH ROW EXECUTE FUNCTION note()
--> chained|t|t|CREATE CONSTRAINT TRIGGER chained AFTER UPDATE ON answers.t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION chain()
--> later|t|t|CREATE CONSTRAINT TRIGGER later AFTER INSERT OR DELETE OR UPDATE ON answers.t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()
--> soon|t|f|CREATE CONSTRAINT TRIGGER soon AFTER INSERT ON answers.t DEFERRABLE INITIALLY IMMEDIATE FOR EACH ROW WHEN ((new.n > 1)) EXECUTE FUNCTION note()
--> sums|t|t|CREATE CONSTRAINT TRIGGER sums AFTER INSERT OR DELETE OR UPDATE ON answers.t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION balanced()

select conname, contype, condeferrable, condeferred from pg_constraint where conrelid = 't'::regclass order by conname;
--> always|t|f|f
--> chained|t|t|t
--> later|t|t|t
--> soon|t|t|f
--> sums|t|t|t
--> t_pkey|p|f|f

create constraint trigger wrong after insert on t initially deferred not deferrable for each row execute function note();
--! 42601 constraint declared INITIALLY DEFERRED must be DEFERRABLE
