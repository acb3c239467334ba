-- A statement locks the same partitions as in PostgreSQL. Each answer has the number of rows and the locked partitions.
-- Not run in mode literal: that mode prunes no partitions.
create table t (k int, v int) partition by range (k);
--> CREATE TABLE

create table t0 partition of t for values from (0) to (10);
--> CREATE TABLE

create table t1 partition of t for values from (10) to (20) partition by list (v);
--> CREATE TABLE

create table t1a partition of t1 for values in (1);
--> CREATE TABLE

create table t1b partition of t1 for values in (2);
--> CREATE TABLE

create table t2 partition of t for values from (20) to (30);
--> CREATE TABLE

create table tx partition of t default;
--> CREATE TABLE

insert into t values (1, 1), (11, 1), (11, 2), (21, 1), (31, 1), (null, 1);
--> INSERT 0 6

create table u (k int primary key, v int);
--> CREATE TABLE

insert into u values (1, 1), (11, 1), (12, 1);
--> INSERT 0 3

create view counted as select k, (select count(*) from t) as n from u;
--> CREATE VIEW

create view checked as select * from u where v <= (select v from t where k = 1) with check option;
--> CREATE VIEW

create function locked(statement text) returns text language plpgsql as $$
declare n int;
begin
  execute statement;
  get diagnostics n = row_count;
  return n || ':' || coalesce((select string_agg(distinct ' ' || relname, '') from pg_locks join pg_class c on c.oid = relation
    where pid = pg_backend_pid() and relispartition), '');
end $$;
--> CREATE FUNCTION

-- Conditions.
select locked($$select * from t where k > any ('{25,12}')$$);
--> 2: t1 t1a t1b t2 tx

select locked($$select * from t where k > all ('{20,12}')$$);
--> 2: t2 tx

select locked($$select * from t where k <= any ('{1,null}'::bigint[])$$);
--> 1: t0 tx

select locked($$select * from t where k < all ('{1,null}')$$);
--> 0:

select locked($$select * from t where k >= any ('{20,22}') and k < all ('{30,40}')$$);
--> 1: t2

select locked($$select * from t where k >= any (array[20, 22]) and k < 30$$);
--> 1: t2

select locked($$select * from t where not k < any ('{20,12}')$$);
--> 2: t2 tx

select locked($$select * from t where k = all ('{21,21}')$$);
--> 1: t2

select locked($$select * from t where k > all ('{}')$$);
--> 6: t0 t1 t1a t1b t2 tx

select locked($$select * from t where k = 11 and v <> any ('{1}')$$);
--> 1: t1 t1b

select locked($$select * from t where k = 11 and v <> all ('{2,3}')$$);
--> 1: t1 t1a

select locked($$select * from t where k in (1, 21) and k in (21, 31)$$);
--> 1: t2

select locked($$select * from t where k = 1 and k = 21$$);
--> 0:

select locked($$select * from t where 1 = 0 or k = 21$$);
--> 1: t2

select locked($$select * from t where v = null$$);
--> 0:

select locked($$select * from t where case when 1 = 1 then k = 1 else k = 21 end$$);
--> 1: t0

select locked($$select * from t where case when v = 2 then k = 11 else v > 0 end$$);
--> 6: t0 t1 t1a t1b t2 tx

select locked($$select * from t where (k = 1) = true$$);
--> 1: t0

select locked($$select * from t where k is not distinct from null$$);
--> 1: tx

select locked($$select * from t where k is distinct from null$$);
--> 5: t0 t1 t1a t1b t2 tx

-- Keys that are fixed on the other side of a subquery.
select locked($$select * from t where k in (select 21)$$);
--> 1: t2

select locked($$select * from t where k in (values (21))$$);
--> 1: t2

select locked($$select * from t where k in (select null::int)$$);
--> 0:

select locked($$select * from t where k not in (select 21)$$);
--> 4: t0 t1 t1a t1b t2 tx

select locked($$select * from t where (k, v) in (select 11, 2)$$);
--> 1: t1 t1b

select locked($$select * from t where (k, v) in (values (11, 2))$$);
--> 1: t1 t1b

select locked($$select * from t where k in (select k from u where k = 1)$$);
--> 1: t0

select locked($$select * from t where k in (select k from u where k = 1) or v = 2$$);
--> 2: t0 t1 t1a t1b t2 tx

select locked($$select * from t where k in (select u.k from u left join u w on u.k = 1 and w.k = u.k)$$);
--> 3: t0 t1 t1a t1b t2 tx

select locked($$select * from t where exists (select from u where u.k = t.k and u.k = 1)$$);
--> 1: t0

select locked($$select * from t where not exists (select from u where u.k = t.k and u.k = 1)$$);
--> 5: t0 t1 t1a t1b t2 tx

select locked($$select * from t join (select * from u where k = 1) s using (k)$$);
--> 1: t0

select locked($$select * from (select * from u where k = 1) s left join t using (k)$$);
--> 1: t0

select locked($$select * from u where k = 1 and k in (select k from t)$$);
--> 1: t0

select locked($$select * from u where k = 1 and exists (select from t where t.k = u.k) for update$$);
--> 1: t0

select locked($$update t set v = v where k in (select 21)$$);
--> 1: t2

select locked($$update u set v = v where k = 1 and exists (select from t where t.k = u.k)$$);
--> 1: t0

select locked($$delete from u where k = 1 and not exists (select from t where t.k = u.k)$$);
--> 0: t0

select locked($$with p as (select 20 as a, 5 as b) select * from t, p where k between a and a + b$$);
--> 1: t2

select locked($$select * from u, lateral (select * from t where t.k = u.k) s where u.k = 1$$);
--> 1: t0

select locked($$select * from t a left join t b using (k) left join t c on c.k = b.k where a.k = 1$$);
--> 1: t0

-- Queries that never run.
select locked($$select k from counted$$);
--> 3:

select locked($$select k from (select k, (select count(*) from t where t.v = u.v) from u) s$$);
--> 3:

select locked($$select * from u where true or exists (select from t where t.v = u.v)$$);
--> 3:

select locked($$select case when 1 = 0 then (select count(*) from t) else 0 end$$);
--> 1:

select locked($$select coalesce(1, (select count(*) from t))$$);
--> 1:

select locked($$select exists (select (select count(*) from t) from u)$$);
--> 1:

select locked($$with a as (select * from t) select 1$$);
--> 1:

select locked($$create table empty as select *, (select count(*) from t) from t with no data$$);
--> 0:

select locked($$create materialized view later as select * from t where k = 21 with no data$$);
--> 0:

select locked($$refresh materialized view later$$);
--> 0: t2

-- A subquery that can run is locked, wherever it stands.
select locked($$select * from u where k = (select v from t where k = 1)$$);
--> 1: t0

select locked($$select * from u order by k + (select v from t where k = 1)$$);
--> 3: t0

select locked($$select * from u limit (select v from t where k = 1)$$);
--> 1: t0

select locked($$select * from u order by v offset (select v from t where k = 1) fetch first 1 row with ties$$);
--> 2: t0

select locked($$select distinct on (k + (select v from t where k = 1)) k from u$$);
--> 3: t0

select locked($$select count(*) from u group by k + (select v from t where k = 1)$$);
--> 3: t0

select locked($$select count(*) filter (where k = (select v from t where k = 1)) from u$$);
--> 1: t0

select locked($$select rank((select v from t where k = 1)) within group (order by k) from u$$);
--> 1: t0

select locked($$select lag(k, (select v from t where k = 1)) over (order by k) from u$$);
--> 3: t0

select locked($$select sum(k) over (order by k rows (select v from t where k = 1) preceding) from u$$);
--> 3: t0

select locked($$select * from u left join u w on w.k = u.k + (select v from t where k = 1)$$);
--> 3: t0

select locked($$select * from u, lateral generate_series(u.v, (select v from t where k = 1))$$);
--> 3: t0

select locked($$select generate_series(v, (select v from t where k = 1)) from u$$);
--> 3: t0

select locked($$values (0), ((select v from t where k = 1))$$);
--> 2: t0

select locked($$select case when k = 0 then (select v from t where k = 1) end from u$$);
--> 3: t0

select locked($$select * from pg_class where oid = (select v from t where k = 1)$$);
--> 0: t0

select locked($$select exists (select from u w where w.k = u.k + (select v from t where k = 1)) from u$$);
--> 3: t0

select locked($$with recursive r (n) as (select 0 union select (select v from t where k = 1) from r) select * from r$$);
--> 2: t0

select locked($$with a as (update u set v = (select v from t where k = 1)) select 1$$);
--> 1: t0

select locked($$insert into u values (1, 1) on conflict (k) do update set v = (select v from t where k = 1)$$);
--> 1: t0

select locked($$insert into u values (1, 1) on conflict (k) do update set v = 1 where u.v = (select v from t where k = 1)$$);
--> 1: t0

select locked($$insert into checked values (2, 1)$$);
--> 1: t0

select locked($$delete from u where k = 2 returning (select v from t where k = 1)$$);
--> 1: t0

select locked($$merge into u using (select 1 as k) s on u.k = s.k when matched and v = (select v from t where k = 1) then do nothing$$);
--> 0: t0

select locked($$merge into u using (select 2 as k) s on u.k = s.k when not matched then insert values (2, (select v from t where k = 1))$$);
--> 1: t0

select locked($$create table filled as select (select v from t where k = 1)$$);
--> 1: t0
