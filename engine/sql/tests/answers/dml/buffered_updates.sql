-- Long updates and upserts write their rows and index keys in batches.
create table t (id int primary key, k int, s text, code int unique, n int default 0);
--> CREATE TABLE

create index on t (k);
--> CREATE INDEX

create index on t (lower(s)) where k % 2 = 0;
--> CREATE INDEX

create index on t (n) include (s);
--> CREATE INDEX

insert into t select i, i % 50, 'Row ' || i, i from generate_series(1, 1500) i;
--> INSERT 0 1500

create view by_index as select (select count(*) from t where k = 7) as sevens, (select sum(id) from t where k % 2 = 0 and lower(s) = 'row 101') as named,
  (select count(s) from t where n = 1) as ones, (select count(*) from t where k is null) as nulls;
--> CREATE VIEW

update t set k = k + 1;
--> UPDATE 1500

select * from by_index;
--> 30|101|0|0

-- The old keys come back.
update t set k = k - 1, n = id % 3;
--> UPDATE 1500

select * from by_index;
--> 30|-|500|0

begin;
--> BEGIN

update t set k = nullif(k * 2 % 50, 4), s = upper(s);
--> UPDATE 1500

savepoint before_seven;
--> SAVEPOINT

update t set k = 7 where id > 100;
--> UPDATE 1400

select * from by_index;
--> 1400|-|500|4

rollback to before_seven;
--> ROLLBACK

select * from by_index;
--> 0|101|500|60

rollback;
--> ROLLBACK

select * from by_index;
--> 30|-|500|0

-- Some rows change a unique key, and one of them fails.
update t set k = 7, code = case when id % 100 = 0 then -id else code end where id < 1000;
--> UPDATE 999

update t set k = 8, code = case when id = 1400 then 1 else code end;
--! 23505 duplicate key value violates unique constraint "t_code_key"
--. DETAIL: Key (code)=(1) already exists.

select * from by_index;
--> 1009|-|500|0

-- A function sees the earlier rows through the index.
create function nines() returns int language sql volatile as 'select count(*)::int from t where k = 9';
--> CREATE FUNCTION

update t set k = 9, n = case when id % 400 = 0 then nines() else n end where id <= 900;
--> UPDATE 900

select count(distinct n), max(n) > 300 from t where id in (400, 800);
--> 2|t

-- A join finds each row twice.
update t set n = n + 1, k = 3 from generate_series(0, 2999) g where id = 1 + g / 2;
--> UPDATE 1500

update t set n = n + 1, k = 7 from generate_series(0, 2999) g where id = 1 + g % 1500 and id % 400 <> 0;
--> UPDATE 1497

select count(*), sum(n) from t where k = 7;
--> 1497|4491

insert into t select i, 11, 'new', i + 5000 from generate_series(2000, 1000, -1) i on conflict (id) do update set k = excluded.k, n = t.n + 1;
--> INSERT 0 1001

select count(*), sum(n), count(*) filter (where s = 'new') from t where k = 11;
--> 1001|2003|500

insert into t select least(i, 100), 12, 'twice', i + 9000 from generate_series(1, 101) i on conflict (id) do update set k = excluded.k;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

insert into t select i % 300, 12, 'twice', i + 9000 from generate_series(1, 350) i on conflict (id) do update set k = excluded.k;
--! 21000 ON CONFLICT DO UPDATE command cannot affect row a second time
--. HINT: Ensure that no rows proposed for insertion within the same command have duplicate constrained values.

select count(*) from t where k = 12;
--> 0

vacuum t;
--> VACUUM

select * from by_index;
--> 997|-|0|0
