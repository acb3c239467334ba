-- A long UPDATE checks unique keys late, with the result that each row would have had at once.
create table t (id int primary key, code int unique, n int default 0);
--> CREATE TABLE

insert into t select i, i from generate_series(1, 1000) i;
--> INSERT 0 1000

update t set code = case when id < 500 then code + 5000 else code + 1 end;
--! 23505 duplicate key value violates unique constraint "t_code_key"
--. DETAIL: Key (code)=(501) already exists.

update t set code = case id when 40 then 900 else code + 5000 end;
--! 23505 duplicate key value violates unique constraint "t_code_key"
--. DETAIL: Key (code)=(900) already exists.

update t set code = case id when 40 then 9999 when 700 then 9999 else -code end;
--! 23505 duplicate key value violates unique constraint "t_code_key"
--. DETAIL: Key (code)=(9999) already exists.

update t set code = code + 5000, n = 1 / (800 - id), id = case id when 40 then 999 else id end;
--! 23505 duplicate key value violates unique constraint "t_pkey"
--. DETAIL: Key (id)=(999) already exists.

update t set code = code - 1;
--> UPDATE 1000

update t set id = -id, code = nullif(code, 600);
--> UPDATE 1000

select count(*), sum(code), (select code from t where id = -77), (select id from t where code = 999) from t where id < 0;
--> 1000|498900|76|-1000

-- A row returns to a key for which it still has an entry, but which another row now has.
begin;
--> BEGIN

update t set code = code + 2000;
--> UPDATE 1000

insert into t values (1, 500);
--> INSERT 0 1

update t set code = code - 2000 where id < 0;
--! 23505 duplicate key value violates unique constraint "t_code_key"
--. DETAIL: Key (code)=(500) already exists.

rollback;
--> ROLLBACK

-- A buffered row leaves a partial index, and a row that is written on its own takes its key.
create table part (id int, key int, is_live bool, big text);
--> CREATE TABLE

create unique index on part (key) where is_live;
--> CREATE INDEX

insert into part select i, case i when 60 then 50 else i end, i <> 60 from generate_series(1, 100) i;
--> INSERT 0 100

update part set is_live = id <> 50, big = case id when 60 then (select string_agg(md5(i::text), '') from generate_series(1, 999) i) end;
--> UPDATE 100

select id from part where key = 50 and is_live;
--> 60

-- RETURNING.
update t set n = n + 1 where id >= -20 returning id, n;
--> -1|1
--> -2|1
--> -3|1
--> -4|1
--> -5|1
--> -6|1
--> -7|1
--> -8|1
--> -9|1
--> -10|1
--> -11|1
--> -12|1
--> -13|1
--> -14|1
--> -15|1
--> -16|1
--> -17|1
--> -18|1
--> -19|1
--> -20|1

update t set n = n + 1 where id >= -20 returning xmin = pg_current_xact_id()::xid;
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t
--> t

-- MERGE.
create table m (id int primary key, code int unique, n int default 0);
--> CREATE TABLE

create index on m (n);
--> CREATE INDEX

insert into m select i, i from generate_series(1, 450, 2) i;
--> INSERT 0 225

merge into m using generate_series(1, 600) i on id = i when matched and i % 3 = 0 then delete when matched then update set n = i % 5 when not matched then insert values (i, i, 7);
--> MERGE 600

select count(*), sum(code), (select count(*) from m where n = 7), (select count(*) from m where n = 2) from m;
--> 525|163425|375|30

merge into m using (select least(i, 100) * 2 i from generate_series(1, 101) i) s on id = i when matched then update set n = 1;
--! 21000 MERGE command cannot affect row a second time
--. HINT: Ensure that not more than one source row matches any one target row.

merge into m using (select least(i, 100) * 2 i from generate_series(1, 101) i) s on id = i when matched then delete;
--! 21000 MERGE command cannot affect row a second time
--. HINT: Ensure that not more than one source row matches any one target row.

merge into m using (select least(i, 2100) i from generate_series(2001, 2101) i) s on id = i when not matched then insert values (i, i);
--! 23505 duplicate key value violates unique constraint "m_pkey"
--. DETAIL: Key (id)=(2100) already exists.

-- A key is taken after its row has been deleted, or before.
-- Also run with partitions.
create table steps (n int, id int, code int);
--> CREATE TABLE

create function run_steps() returns bigint language plpgsql as $$ declare done bigint; begin merge into m using (select * from steps s order by n offset 0) s on m.id = s.id when matched and s.code is null then delete when matched then update set code = s.code when not matched then insert values (s.id, s.code); get diagnostics done = row_count; return done; end $$;
--> CREATE FUNCTION

insert into steps select i, 3000 + i, 3000 + i from generate_series(1, 30) i union all values (31, 2, null), (32, 3031, 2), (33, 4, 3100), (34, 3032, 4), (35, 6, null), (36, 8, 6);
--> INSERT 0 36

set enable_hashjoin = off;
--> SET

set enable_mergejoin = off;
--> SET

select run_steps();
--> 36

truncate steps;
--> TRUNCATE TABLE

insert into steps select i, 4000 + i, 4000 + i from generate_series(1, 30) i union all values (31, 4031, 10), (32, 10, null);
--> INSERT 0 32

select run_steps();
--! 23505 duplicate key value violates unique constraint "m_code_key"
--. DETAIL: Key (code)=(10) already exists.

update steps set code = 4100 where n = 32;
--> UPDATE 1

select run_steps();
--! 23505 duplicate key value violates unique constraint "m_code_key"
--. DETAIL: Key (code)=(10) already exists.

reset enable_hashjoin;
--> RESET

reset enable_mergejoin;
--> RESET

-- Partitions.
create table p (id int primary key, k int, n int default 0) partition by range (id);
--> CREATE TABLE

create table p1 partition of p for values from (minvalue) to (300);
--> CREATE TABLE

create table p2 (n int default 0, k int, id int not null);
--> CREATE TABLE

alter table p attach partition p2 for values from (300) to (maxvalue);
--> ALTER TABLE

create index on p (k);
--> CREATE INDEX

insert into p select i, i % 10 from generate_series(2, 700, 2) i;
--> INSERT 0 350

update p set k = k + 1, n = 1;
--> UPDATE 350

update p set id = id + 1001 * (id % 3 / 2);
--> UPDATE 350

insert into p select i, 50 from generate_series(1, 800) i on conflict (id) do update set k = 51;
--> INSERT 0 800

update p set n = n + 1 from generate_series(1, 900) i where id = i * 37 % 800;
--> UPDATE 799

select tableoid::regclass, count(*), sum(id), sum(n), (select count(*) from p where k = 51) from p group by 1 order by 2;
--> p1|299|44850|398|233
--> p2|618|433617|751|233

-- GIN indexes.
-- Also run with partitions.
create table docs (id int primary key, body jsonb, tags int[], words tsvector);
--> CREATE TABLE

create index on docs using gin (body);
--> CREATE INDEX

create index on docs using gin (tags, words);
--> CREATE INDEX

create view found as select (select count(*) from docs where body @> '{"a": 3}') a, (select count(*) from docs where tags @> '{5, 107}') b, (select count(*) from docs where words @@ 'w11') c;
--> CREATE VIEW

set enable_seqscan = off;
--> SET

insert into docs select i, jsonb_build_object('a', i % 40), array[i % 30, 100 + i % 17], ('all w' || i % 50)::tsvector from generate_series(1, 700) i;
--> INSERT 0 700

select * from found;
--> 18|1|14

update docs set body = jsonb_build_object('a', id % 25), tags = tags || 107 where id % 3 > 0;
--> UPDATE 467

select * from found;
--> 24|24|14

begin;
--> BEGIN

update docs set body = '{"a": 3}', words = 'w11';
--> UPDATE 700

select * from found;
--> 700|24|700

rollback;
--> ROLLBACK

insert into docs select i, '{"a": 3}', '{5, 107}', 'w11' from generate_series(601, 800) i on conflict (id) do update set body = excluded.body;
--> INSERT 0 200

vacuum docs;
--> VACUUM

select * from found;
--> 221|124|114

reindex table docs;
--> REINDEX

select * from found;
--> 221|124|114

-- A function finds the rows that the statement has inserted so far.
create function marked() returns int language plpgsql as $$ begin return (select count(*) from docs where tags @> '{999}'); end $$;
--> CREATE FUNCTION

insert into docs (id, tags) select i, array[999, -marked()] from generate_series(3001, 3040) i;
--> INSERT 0 40

select sum(tags[2]) from docs where id > 3000;
--> -780

-- Rows move between partitions, and take keys that others have given up or still have.
create table q (id int, code int, note text, unique (id, code)) partition by range (id);
--> CREATE TABLE

create table q1 partition of q for values from (minvalue) to (0);
--> CREATE TABLE

create table q2 partition of q for values from (0) to (maxvalue);
--> CREATE TABLE

alter table q2 add check (id <> 5000);
--> ALTER TABLE

insert into q select i, 1 from generate_series(-400, 400) i where i < -300 or i between 1 and 300;
--> INSERT 0 400

update q set id = -id;
--> UPDATE 400

update q set id = case id when -50 then 350 else -id end;
--! 23505 duplicate key value violates unique constraint "q2_id_code_key"
--. DETAIL: Key (id, code)=(350, 1) already exists.

update q set id = case id when -50 then 5000 else id + 2000 end;
--! 23514 new row for relation "q2" violates check constraint "q2_id_check"
--. DETAIL: Failing row contains (5000, 1, null).

update q set id = case id when -50 then 350 when -60 then -1060 else id + 2000 end;
--! 23505 duplicate key value violates unique constraint "q2_id_code_key"
--. DETAIL: Key (id, code)=(350, 1) already exists.

update q set id = case when id % 2 = 0 then -id else id * 1000 end;
--> UPDATE 400

select tableoid::regclass, count(*), sum(id), (select count(*) from q where id = 50 and code = 1) from q group by 1 order by 3;
--> q1|200|-22517550|1
--> q2|200|17522650|1

-- Rows grow in their leaves.
update q set note = repeat('x', abs(id) % 40);
--> UPDATE 400

update q set note = case when id % 3 = 0 then null else 'y' || note || id end;
--> UPDATE 400

begin;
--> BEGIN

update q set note = note || repeat('z', 200);
--> UPDATE 400

rollback;
--> ROLLBACK

select md5(string_agg(id || coalesce(note, '-'), ',' order by id)) from q;
--> 66bd98dbc4ff070da5be804ed9fb8e30

-- A referential action changes many rows for one key.
-- Also run with partitions.
create table parent (id int primary key);
--> CREATE TABLE

-- Also run with partitions.
create table child (id int primary key, a int references parent on update cascade on delete cascade, b int references parent on update cascade on delete set null, up int references child on delete cascade);
--> CREATE TABLE

create index on child (a);
--> CREATE INDEX

create index on child (up);
--> CREATE INDEX

insert into parent select generate_series(1, 4);
--> INSERT 0 4

insert into child select i, 1 + i % 4, 1 + i % 3, nullif(i / 50, 0) from generate_series(1, 400) i;
--> INSERT 0 400

update parent set id = -id;
--> UPDATE 4

select count(*), sum(a), sum(b) from child where a = -2;
--> 100|-200|-200

delete from parent where id in (-1, -3);
--> DELETE 2

select count(*), count(b), sum(id), (select count(*) from child where a = -1) from child;
--> 125|42|23125|0

-- Each part of a statement finds the changes of the earlier ones, and skips their rows.
-- Also run with partitions.
create table w (id int primary key, n int);
--> CREATE TABLE

insert into w select i, 0 from generate_series(1, 100) i;
--> INSERT 0 100

with done as (update w set n = 1 where id > 50 returning id) insert into w select i, 2 from generate_series(51, 150) i where i not in (select id from done);
--> INSERT 0 50

with done as (update w set n = n + 10 where id % 2 = 0 returning id) update w set n = n + 100 where id <= (select count(*) from done);
--> UPDATE 38

select n, count(*) from w group by n order by n;
--> 1|12
--> 2|25
--> 10|25
--> 11|25
--> 12|25
--> 100|25
--> 101|13
