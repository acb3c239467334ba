-- Functions that read tables or wait work in frame offsets, direct arguments and join conditions.
-- Also run with partitions.
create table t (id int);
--> CREATE TABLE

insert into t values (1), (2), (3);
--> INSERT 0 3

create function up_to(int) returns int stable language plpgsql as $$ begin return (select count(*) from t where id <= $1); end $$;
--> CREATE FUNCTION

select sum(id) over (order by id rows up_to(1) preceding) from t;
--> 1
--> 3
--> 5

select percentile_disc(up_to(1) / 2.0) within group (order by id) from t;
--> 2

select count(*) from pg_class c join t on pg_relation_size(c.oid) > -t.id where c.oid = 't'::regclass;
--> 3

-- An array is built before ANY compares its elements.
create sequence built;
--> CREATE SEQUENCE

select g = any (array[g, nextval('built')::int]), currval('built') from generate_series(1, 2) g;
--> t|1
--> t|2

-- The notices of a deferred trigger precede its error.
-- Also run with partitions.
create table vetoed (a int);
--> CREATE TABLE

create function veto() returns trigger language plpgsql as $$
begin raise notice 'first'; raise exception 'no' using hint = 'second'; end $$;
--> CREATE FUNCTION

create constraint trigger veto after insert on vetoed initially deferred for each row execute function veto();
--> CREATE TRIGGER

insert into vetoed values (1);
--! P0001 no
--. NOTICE: first
--. HINT: second
