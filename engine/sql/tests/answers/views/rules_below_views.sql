-- A write through a view never skips a rule or an INSTEAD OF trigger. Where Sextant cannot fire them it rejects the statement,
-- so these cases check what holds either way.
-- Not run in mode dumped: a SELECT calls a function that writes, and that mode repeats queries in a read-only transaction.
-- Also run with partitions.
create table t (id int primary key, a int);
--> CREATE TABLE

insert into t values (1, 1), (2, 2), (3, 3), (4, 4);
--> INSERT 0 4

create view v as select * from t;
--> CREATE VIEW

create view w as select * from v;
--> CREATE VIEW

create function attempt(command text) returns void language plpgsql as $$begin execute command; exception when feature_not_supported then null; end$$;
--> CREATE FUNCTION

create function remove(n int) returns void language plpgsql as $$begin delete from w where id = n; exception when feature_not_supported then null; end$$;
--> CREATE FUNCTION

select remove(4);

create rule keep as on delete to t do instead nothing;
--> CREATE RULE

-- The cached plan notices the new rule.
select remove(3);

select attempt('delete from v');

select attempt('with gone as (delete from v returning id) select * from gone');

select * from t order by id;
--> 1|1
--> 2|2
--> 3|3

-- Other commands are not affected.
update w set a = 20 where id = 2;
--> UPDATE 1

insert into w values (5, 5), (6, 6);
--> INSERT 0 2

-- A rule that does not fire is no obstacle.
set session_replication_role = replica;
--> SET

select remove(5);

reset session_replication_role;
--> RESET

select remove(3);

alter table t disable rule keep;
--> ALTER TABLE

delete from w where id = 6;
--> DELETE 1

select * from t order by id;
--> 1|1
--> 2|20
--> 3|3

create rule frozen as on update to t do instead nothing;
--> CREATE RULE

select attempt('update w set a = 0');

select attempt('insert into w values (1, 0) on conflict (id) do update set a = 0');

create function discard_row() returns trigger language plpgsql as $$begin return null; end$$;
--> CREATE FUNCTION

create trigger discard_row instead of insert on v for each row execute function discard_row();
--> CREATE TRIGGER

select attempt('insert into w values (7, 7)');

select attempt('with added as (insert into v values (8, 8) returning id) select * from added');

-- A rule whose action writes to such a view can be created.
-- Also run with partitions.
create table inbox (id int);
--> CREATE TABLE

create rule pass_on as on insert to inbox do instead insert into w values (new.id, 0);
--> CREATE RULE

select attempt('insert into inbox values (9)');

select * from t order by id;
--> 1|1
--> 2|20
--> 3|3

-- A subquery in an action's FROM can use NEW.
-- Also run with partitions.
create table log (x int);
--> CREATE TABLE

create or replace rule pass_on as on insert to inbox do instead insert into log select x from (select new.id as x) s;
--> CREATE RULE

insert into inbox values (10), (11);
--> INSERT 0 2

select * from log order by x;
--> 10
--> 11
