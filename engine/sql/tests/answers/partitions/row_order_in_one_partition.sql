-- A constraint or trigger that only one partition has sees the effects of its own row, and of no later one.
create sequence s;
--> CREATE SEQUENCE

create table t (id bigint default nextval('s'), k int) partition by list (k);
--> CREATE TABLE

create table t0 partition of t for values in (0);
--> CREATE TABLE

create table t1 partition of t for values in (1) partition by range (id);
--> CREATE TABLE

create table leaf partition of t1 default;
--> CREATE TABLE

prepare load as insert into t (k) select g % 2 from generate_series(0, 5) g;
--> PREPARE

execute load;
--> INSERT 0 6

alter table leaf add constraint own check (id = currval('s')) not valid;
--> ALTER TABLE

execute load;
--> INSERT 0 6

insert into t (k) values (0), (1), (1), (0) on conflict do nothing;
--> INSERT 0 4

update t set id = nextval('s'), k = 1 - k;
--> UPDATE 16

merge into t using generate_series(0, 5) g on false when not matched then insert (k) values (g % 2);
--> MERGE 6

create table source (id bigint default nextval('s'), k int);
--> CREATE TABLE

prepare chain as with new as (insert into source (k) values (0), (1), (1), (0) returning *) insert into t select * from new;
--> PREPARE

execute chain;
--> INSERT 0 4

create function current_id() returns bigint language plpgsql as $$begin return currval('s'); end$$;
--> CREATE FUNCTION

alter table leaf drop constraint own, add constraint own check (id = current_id()) not valid;
--> ALTER TABLE

execute load;
--> INSERT 0 6

execute chain;
--> INSERT 0 4

alter table leaf drop constraint own, add constraint own check (id::text = current_setting('answers.id')) not valid;
--> ALTER TABLE

insert into t select set_config('answers.id', g::text, false)::int, g % 2 from generate_series(100, 104) g;
--> INSERT 0 5

alter table leaf drop constraint own;
--> ALTER TABLE

create function refuse() returns trigger language plpgsql as $$begin raise 'row % saw a later number', new.id; end$$;
--> CREATE FUNCTION

create trigger late after insert on leaf for each row when (new.id <> currval('s')) execute function refuse();
--> CREATE TRIGGER

execute load;
--> INSERT 0 6

execute chain;
--> INSERT 0 4

select k, count(*) from t group by k order by k;
--> 0|26
--> 1|25
