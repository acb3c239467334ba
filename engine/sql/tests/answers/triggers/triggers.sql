-- Triggers: when they fire, what they see and change.
create table t (id int primary key, a text, n int);
--> CREATE TABLE

-- Also run with partitions.
create table log (no serial, line text);
--> CREATE TABLE

create function note() returns trigger language plpgsql as $$
begin
  insert into log (line) values (tg_name || ' ' || tg_when || ' ' || tg_level || ' ' || tg_op || ' ' || tg_table_name || coalesce(' ' || old::text, '') || coalesce(' ' || new::text, ''));
  if tg_op = 'DELETE' then return old; end if;
  return new;
end $$;
--> CREATE FUNCTION

create trigger t_b before insert or update or delete on t for each row execute function note();
--> CREATE TRIGGER

create trigger t_a after insert or update or delete on t for each row execute function note();
--> CREATE TRIGGER

create trigger t_s after insert or update or delete on t execute function note();
--> CREATE TRIGGER

insert into t values (1, 'x', 1), (2, 'y', 2);
--> INSERT 0 2

update t set n = n + 1 where id = 1;
--> UPDATE 1

delete from t where id = 2;
--> DELETE 1

select line from log order by no;
--> t_b BEFORE ROW INSERT t (1,x,1)
--> t_b BEFORE ROW INSERT t (2,y,2)
--> t_a AFTER ROW INSERT t (1,x,1)
--> t_a AFTER ROW INSERT t (2,y,2)
--> t_s AFTER STATEMENT INSERT t
--> t_b BEFORE ROW UPDATE t (1,x,1) (1,x,2)
--> t_a AFTER ROW UPDATE t (1,x,1) (1,x,2)
--> t_s AFTER STATEMENT UPDATE t
--> t_b BEFORE ROW DELETE t (2,y,2)
--> t_a AFTER ROW DELETE t (2,y,2)
--> t_s AFTER STATEMENT DELETE t

drop trigger t_b on t;
--> DROP TRIGGER

drop trigger t_a on t;
--> DROP TRIGGER

drop trigger t_s on t;
--> DROP TRIGGER

drop trigger t_s on t;
--! 42704 trigger "t_s" for table "t" does not exist

create function changing() returns trigger language plpgsql as $$
begin
  new.a := upper(new.a);
  if new.n < 0 then return null; end if;
  return new;
end $$;
--> CREATE FUNCTION

create trigger c before insert or update on t for each row execute function changing();
--> CREATE TRIGGER

insert into t values (3, 'abc', 1), (4, 'gone', -1) returning id, a;
--> 3|ABC

update t set a = 'low' where id = 3 returning a;
--> LOW

update t set n = -5 where id = 3;
--> UPDATE 0

select * from t order by id;
--> 1|x|2
--> 3|LOW|1

insert into t values (3, 'again', 2) on conflict (id) do update set a = excluded.a || 'u' returning a;
--> AGAINU

create function refuse() returns trigger language plpgsql as $$ begin raise exception 'no % here', tg_argv[0]; end $$;
--> CREATE FUNCTION

create trigger r before delete on t for each row when (old.n > 0) execute function refuse('deleting');
--> CREATE TRIGGER

delete from t;
--! P0001 no deleting here

alter table t disable trigger r;
--> ALTER TABLE

delete from t where id = 3;
--> DELETE 1

alter table t enable trigger r;
--> ALTER TABLE

create trigger u after update of n on t for each row when (old.n is distinct from new.n) execute function note();
--> CREATE TRIGGER

truncate log;
--> TRUNCATE TABLE

update t set a = 'q';
--> UPDATE 1

update t set n = 7 where id = 1;
--> UPDATE 1

select line from log order by no;
--> u AFTER ROW UPDATE t (1,Q,2) (1,Q,7)

create table parent (id int primary key);
--> CREATE TABLE

create table child (id int primary key, p int references parent on delete cascade on update cascade);
--> CREATE TABLE

insert into parent values (1), (2);
--> INSERT 0 2

insert into child values (10, 1), (20, 2);
--> INSERT 0 2

create trigger child_t after delete or update on child for each row execute function note();
--> CREATE TRIGGER

create trigger parent_t after delete on parent for each row execute function note();
--> CREATE TRIGGER

truncate log;
--> TRUNCATE TABLE

delete from parent where id = 1;
--> DELETE 1

update parent set id = 3 where id = 2;
--> UPDATE 1

select line from log order by no;
--> parent_t AFTER ROW DELETE parent (1)
--> child_t AFTER ROW DELETE child (10,1)
--> child_t AFTER ROW UPDATE child (20,2) (20,3)

create function counting() returns trigger language plpgsql as $$
begin
  select count(*) into new.n from t;
  return new;
end $$;
--> CREATE FUNCTION

create table seen (id int, n int);
--> CREATE TABLE

create function see() returns trigger language plpgsql as $$ begin select count(*) into new.n from seen; return new; end $$;
--> CREATE FUNCTION

create trigger s before insert on seen for each row execute function see();
--> CREATE TRIGGER

insert into seen (id) values (1), (2), (3);
--> INSERT 0 3

select n from seen order by id;
--> 0
--> 1
--> 2

create trigger bad before insert on t for each row execute function no_such();
--! 42883 function no_such() does not exist

create trigger s before insert on seen for each row execute function see();
--! 42710 trigger "s" for relation "seen" already exists

create trigger bad before insert on seen for each row when (old.id = 1) execute function see();
--! 42P17 INSERT trigger's WHEN condition cannot reference OLD values

select pg_get_triggerdef(oid) from pg_trigger where tgname = 'u';
--> CREATE TRIGGER u AFTER UPDATE OF n ON answers.t FOR EACH ROW WHEN ((old.n IS DISTINCT FROM new.n)) EXECUTE FUNCTION note()

select tgname, tgtype, tgenabled from pg_trigger where not tgisinternal order by 1;
--> c|23|O
--> child_t|25|O
--> parent_t|9|O
--> r|11|O
--> s|7|O
--> u|17|O

drop function see();
--! 2BP01 cannot drop function see() because other objects depend on it
--. DETAIL: trigger s on table seen depends on function see()
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function see() cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to trigger s on table seen

insert into seen values (9, 9) returning n;
--> 9

drop table t;
--> DROP TABLE

select count(*) from pg_trigger where tgname in ('c', 'r', 'u');
--> 0

-- A column that a trigger names, and a row that its own trigger changes.
create table watched (a int, b int);
--> CREATE TABLE

create function do_nothing() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger of_b after update of b on watched for each row execute function do_nothing();
--> CREATE TRIGGER

create trigger when_b after update on watched for each row when (old.b <> new.b) execute function do_nothing();
--> CREATE TRIGGER

create trigger twice_a before update of a, a on watched for each row execute function do_nothing();
--! 42701 column "a" specified more than once

alter table watched drop column b;
--! 2BP01 cannot drop column b of table watched because other objects depend on it
--. DETAIL: trigger of_b on table watched depends on column b of table watched
--. DETAIL: trigger when_b on table watched depends on column b of table watched
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table watched drop column b cascade;
--> ALTER TABLE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to trigger of_b on table watched
--. DETAIL: drop cascades to trigger when_b on table watched

select count(*) from pg_trigger where tgrelid = 'watched'::regclass;
--> 0

create function change_it() returns trigger language plpgsql as $$
begin
    update watched set a = a + 100 where a = old.a;
    return coalesce(new, old);
end $$;
--> CREATE FUNCTION

insert into watched values (1);
--> INSERT 0 1

create trigger change_it before delete on watched for each row execute function change_it();
--> CREATE TRIGGER

delete from watched;
--! 27000 tuple to be deleted was already modified by an operation triggered by the current command
--. HINT: Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.

select * from watched;
--> 1

-- RETURNING of a view with INSTEAD OF triggers sees what else FROM has.
-- Also run with partitions.
create table towns (id int, name text);
--> CREATE TABLE

insert into towns values (1, 'York'), (2, 'Bath');
--> INSERT 0 2

create view named_towns as select id, name from towns;
--> CREATE VIEW

create function set_town() returns trigger language plpgsql as $$
begin
    if tg_op = 'DELETE' then
        delete from towns where id = old.id;
        return old;
    end if;
    update towns set name = new.name where id = old.id;
    return new;
end $$;
--> CREATE FUNCTION

create trigger set_town instead of update or delete on named_towns for each row execute function set_town();
--> CREATE TRIGGER

update named_towns t set name = upper(o.name) from named_towns o where t.id = 1 and o.id = 2 returning *;
--> 1|BATH|2|Bath

delete from named_towns t using (values (1, 'x')) as v (id, why) where v.id = t.id returning t.name, why;
--> BATH|x

drop table towns cascade;
--> DROP TABLE
--. NOTICE: drop cascades to view named_towns

-- A value that a BEFORE trigger assigns must satisfy the column's domain.
create domain above_zero as int check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table with_domain (id int, n above_zero);
--> CREATE TABLE

create function lower_by_one() returns trigger language plpgsql as $$ begin new.n := new.n - 1; return new; end $$;
--> CREATE FUNCTION

create trigger lowers before insert or update on with_domain for each row execute function lower_by_one();
--> CREATE TRIGGER

insert into with_domain values (1, 1);
--! 23514 value for domain above_zero violates check constraint "above_zero_check"

insert into with_domain values (1, 2);
--> INSERT 0 1

update with_domain set id = 2;
--! 23514 value for domain above_zero violates check constraint "above_zero_check"

select * from with_domain;
--> 1|1
