-- A saved ctid matches its row until the row changes.
-- Not run in mode dumped: a restore changes the values of `ctid` that a table has saved.
create table t (id int primary key, n int);
--> CREATE TABLE

insert into t select g, 0 from generate_series(1, 600) g;
--> INSERT 0 600

update t set n = 1 where id % 2 = 0;
--> UPDATE 300

create table saved as select id, ctid as place from t;
--> SELECT 600

create view matching as select count(*) from t join saved s on t.ctid = s.place;
--> CREATE VIEW

-- Locks, rollbacks and VACUUM keep it.
select count(*) from (select from t for update) locked;
--> 600

begin;
--> BEGIN

update t set n = 2;
--> UPDATE 600

table matching;
--> 0

rollback;
--> ROLLBACK

vacuum t;
--> VACUUM

table matching;
--> 600

-- Every kind of lookup misses the changed rows.
update t set n = n where id <= 400;
--> UPDATE 400

table matching;
--> 200

select count(*) from t where ctid = any (array(select place from saved));
--> 200

select count(*) from (select from t where ctid in (select place from saved) for update) locked;
--> 200

select count(*) from saved s where exists (select from t where t.id = s.id and t.ctid = s.place);
--> 200

select count(*) from saved s where (select ctid from t where t.id = s.id) = s.place;
--> 200

merge into t using saved s on t.ctid = s.place and s.id <= 450 when matched then update set n = 3;
--> MERGE 50

update t set n = 4 from saved s where t.ctid = s.place and s.id <= 480;
--> UPDATE 30

delete from t where ctid in (select place from saved where id <= 500);
--> DELETE 20

-- RETURNING gives the ctid of the new version, and that of a deleted one.
truncate saved;
--> TRUNCATE TABLE

with new as (update t set n = 5 returning id, ctid) insert into saved table new;
--> INSERT 0 580

table matching;
--> 580

with new as (insert into t select id, 0 from saved on conflict (id) do update set n = 6 returning id, ctid) update saved s set place = new.ctid from new where s.id = new.id and s.place <> new.ctid;
--> UPDATE 580

table matching;
--> 580

with gone as (delete from t where id > 590 returning id, ctid) select count(*) from gone join saved on gone.ctid = place;
--> 10

-- A statement keeps seeing the ctid of a row that it changes, and so does a cursor.
with new as (update t set n = 7 returning id, ctid) select count(*) filter (where t.ctid = s.place), count(*) filter (where t.ctid = new.ctid) from new join t using (id) join saved s using (id);
--> 570|0

create function seen_by_cursor() returns bool language plpgsql as $$ declare c cursor for select ctid from t where id = 1; before tid; seen tid; begin select ctid into before from t where id = 1; open c; update t set n = 8 where id = 1; fetch c into seen; return seen = before; end $$;
--> CREATE FUNCTION

select seen_by_cursor();
--> t

create function current_of() returns bool language plpgsql as $$ declare c cursor for select ctid from t where id = 2 for update; before tid; after tid; begin open c; fetch c into before; update t set n = 9 where current of c returning ctid into after; return before <> after and after = (select ctid from t where id = 2); end $$;
--> CREATE FUNCTION

select current_of();
--> t

-- No single update keeps the ctid, however many commands lie between the two versions.
create function kept_by_updates() returns int language plpgsql as $$ declare kept int := 0; places tid[]; begin for gap in 250..260 loop for round in 1..4 loop update t set n = n + 1 where id = 1; places := array(select ctid from t where id = 1); for i in 1..gap loop perform from t where id = 0; end loop; update t set n = n + 1 where id = 1; kept := kept + (select count(*) from t where id = 1 and ctid = any (places)); end loop; end loop; return kept; end $$;
--> CREATE FUNCTION

select kept_by_updates();
--> 0

-- Triggers see the ctid of each version.
-- Also run with partitions.
create table logged (old_place tid, new_is_stored bool);
--> CREATE TABLE

create function log_places() returns trigger language plpgsql as $$ begin insert into logged select old.ctid, exists (select from t where ctid = new.ctid); return new; end $$;
--> CREATE FUNCTION

create trigger early before update on t for each row execute function log_places();
--> CREATE TRIGGER

create trigger late after update on t for each row execute function log_places();
--> CREATE TRIGGER

update saved s set place = t.ctid from t where t.id = s.id;
--> UPDATE 570

update t set n = 10 where id = 3;
--> UPDATE 1

select old_place = (select place from saved where id = 3), new_is_stored from logged order by 2;
--> t|f
--> t|t

-- The rows of partitions are no different.
create table p (id int, n int) partition by list ((id % 2));
--> CREATE TABLE

create table p0 partition of p for values in (0);
--> CREATE TABLE

-- Also run with partitions.
create table p1 (n int, id int);
--> CREATE TABLE

alter table p attach partition p1 default;
--> ALTER TABLE

insert into p select g, 0 from generate_series(1, 300) g;
--> INSERT 0 300

create table saved_p as select tableoid as leaf, ctid as place from p;
--> SELECT 300

update p set n = 1 where id <= 100;
--> UPDATE 100

update p set n = 2 where (tableoid, ctid) in (table saved_p);
--> UPDATE 200

with new as (update p set id = id + id % 3 returning tableoid as leaf, ctid as place) insert into saved_p table new;
--> INSERT 0 300

select count(*) from p where (tableoid, ctid) in (table saved_p);
--> 300

-- Duplicates are removed by their ctid, whether or not they were updated.
update p0 set n = id % 7 where id % 3 = 0;
--> UPDATE 50

delete from p0 where ctid not in (select min(ctid) from p0 group by n);
--> DELETE 143

select count(*), count(distinct n) from p0;
--> 7|7

delete from p1 a using p1 b where a.n = b.n and a.ctid > b.ctid;
--> DELETE 148

select count(*), count(distinct n) from p1;
--> 2|2
