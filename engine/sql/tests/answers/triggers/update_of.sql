-- Also run with partitions.
create table log (n serial, said text);
--> CREATE TABLE

create function said() returns text language sql as 'with gone as (delete from log returning *) select string_agg(said, '' '' order by n) from gone';
--> CREATE FUNCTION

create function named() returns trigger language plpgsql as $$ begin insert into log (said) values (tg_name); return new; end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table t (id int primary key, a int, b int, g int generated always as (a + 1) stored);
--> CREATE TABLE

insert into t values (1, 1, 1);
--> INSERT 0 1

create trigger of_a after update of a on t for each row execute function named();
--> CREATE TRIGGER

create trigger of_g after update of g on t for each row execute function named();
--> CREATE TRIGGER

update t set b = 2;
--> UPDATE 1

select said();
--> -

update t set a = 2;
--> UPDATE 1

select said();
--> of_a of_g

drop trigger of_g on t;
--> DROP TRIGGER

create trigger whole after update of a on t execute function named();
--> CREATE TRIGGER

merge into t using (values (1)) as s (id) on s.id = t.id when matched then update set b = 3;
--> MERGE 1

select said();
--> -

merge into t using (values (1)) as s (id) on s.id = t.id when matched and b = 0 then update set a = 3 when matched then update set b = 4;
--> MERGE 1

select said();
--> of_a whole

create table p (id int, k int, a int) partition by list (k);
--> CREATE TABLE

create table p1 (a int, k int, id int);
--> CREATE TABLE

alter table p attach partition p1 for values in (1);
--> ALTER TABLE

insert into p select g, 1, 1 from generate_series(1, 1) g;
--> INSERT 0 1

create trigger before_a before update of a on p for each row execute function named();
--> CREATE TRIGGER

create trigger after_a after update of a on p for each row execute function named();
--> CREATE TRIGGER

update p set id = 2;
--> UPDATE 1

select said();
--> -

update p set a = 2;
--> UPDATE 1

select said();
--> before_a after_a

create table child (t int references t on update cascade, other int);
--> CREATE TABLE

insert into child values (1, 1);
--> INSERT 0 1

create trigger of_key after update of t on child for each row execute function named();
--> CREATE TRIGGER

create trigger of_other after update of other on child for each row execute function named();
--> CREATE TRIGGER

update t set id = 2;
--> UPDATE 1

select said();
--> of_key

create table same as select 1 as k, 0::float as r from generate_series(1, 5);
--> SELECT 5

update same set r = (select random() + 0 * k);
--> UPDATE 5

select count(distinct r) from same;
--> 5
