-- Also run with partitions.
create table t (a int);
--> CREATE TABLE

insert into t values (1);
--> INSERT 0 1

prepare read_t as select a from t;
--> PREPARE

prepare exists_later as select to_regclass('later') is not null, (select count(*) from pg_class where relname = 'later');
--> PREPARE

prepare named (regclass) as select $1::text;
--> PREPARE

execute read_t;
--> 1

execute exists_later;
--> f|0

create temp table t as select 2 as a;
--> SELECT 1

execute read_t;
--> 2

execute exists_later;
--> f|0

create temp table later (a int);
--> CREATE TABLE

execute exists_later;
--> t|1

execute named ('later');
--> later

begin;
--> BEGIN

drop table pg_temp.t;
--> DROP TABLE

execute read_t;
--> 1

rollback;
--> ROLLBACK

drop table pg_temp.t, later;
--> DROP TABLE

execute read_t;
--> 1

execute exists_later;
--> f|0

create function cycle(n int) returns text language plpgsql as $$
declare
  seen text := '';
begin
  for i in 1..n loop
    seen := seen || (to_regclass('work') is null)::text;
    create temp table work (a int);
    insert into work values (i);
    seen := seen || (to_regclass('work') is null)::text || (select sum(a) from work) || (select sum(a) from t) || ' ';
    drop table work;
  end loop;
  return seen;
end $$;
--> CREATE FUNCTION

select cycle(3);
--> truefalse11 truefalse21 truefalse31 

select cycle(2);
--> truefalse11 truefalse21 

create table parent (id int primary key);
--> CREATE TABLE

insert into parent values (1), (2), (3);
--> INSERT 0 3

prepare remove (int) as delete from parent where id = $1;
--> PREPARE

prepare total as select count(*) from parent;
--> PREPARE

execute remove (1);
--> DELETE 1

execute total;
--> 2

-- Also run with partitions.
create table referrer (id int references parent deferrable initially deferred);
--> CREATE TABLE

insert into referrer values (2);
--> INSERT 0 1

execute remove (2);
--! 23503 update or delete on table "parent" violates foreign key constraint "referrer_id_fkey" on table "referrer"
--. DETAIL: Key (id)=(2) is still referenced from table "referrer".

create temp table child () inherits (parent);
--> CREATE TABLE

insert into child values (7);
--> INSERT 0 1

execute total;
--> 3

drop table child;
--> DROP TABLE

execute total;
--> 2

prepare refer (int) as insert into referrer values ($1);
--> PREPARE

execute refer (3);
--> INSERT 0 1

begin;
--> BEGIN

execute refer (9);
--> INSERT 0 1

create temp table unrelated (a int);
--> CREATE TABLE

commit;
--! 23503 insert or update on table "referrer" violates foreign key constraint "referrer_id_fkey"
--. DETAIL: Key (id)=(9) is not present in table "parent".

begin;
--> BEGIN

execute refer (9);
--> INSERT 0 1

insert into parent values (9);
--> INSERT 0 1

create index on parent (id);
--> CREATE INDEX

commit;
--> COMMIT
