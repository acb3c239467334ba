-- Every clause of a definition is printed, with the schemas that an empty search path needs.
create extension citext;
--> CREATE EXTENSION

create type mood as enum ('low', 'high');
--> CREATE TYPE

create type entry as (day date, mood mood);
--> CREATE TYPE

-- Also run with partitions.
create table t (id int generated always as identity, a int[], e entry default row('2020-01-01', 'low'), m mood, x citext);
--> CREATE TABLE

-- Also run with partitions.
create table edges (id int, next int);
--> CREATE TABLE

insert into edges values (1, 2), (2, 1);
--> INSERT 0 2

create function one() returns int return 1;
--> CREATE FUNCTION

create view walk as with recursive r as (select * from edges union all select e.* from edges e, r where e.id = r.next * one()) search depth first by id set o cycle id set closed using path select id, closed from r;
--> CREATE VIEW

create function reach(x int) returns bigint language sql as $$ with recursive r as (select * from edges where id = x union all select e.* from edges e, r where e.id = r.next) cycle id set closed using path select count(*) from r $$;
--> CREATE FUNCTION

select reach(1);
--> 3

create view listed as select * from jsonb_to_record('{}') z(m mood, s text collate "C");
--> CREATE VIEW

create view compared as select x in (select x from t) a, (id, m) is distinct from (1, 'low') b from t;
--> CREATE VIEW

create procedure change(n int) begin atomic insert into t (id) overriding system value values (n); insert into edges values (3, 3), (4, 4) limit 1; with gone as (delete from t where id = 0 returning id) update t set a[one():n] = '{1}' from gone; merge into t using edges on t.id = edges.id when matched and one() = n then update set m = 'low' when not matched then insert (id) overriding system value values (id); end;
--> CREATE PROCEDURE

alter table edges rename next to successor;
--> ALTER TABLE

set search_path = '';
--> SET

select replace(pg_get_viewdef(oid), e'\n', ' ') from pg_class where relname in ('walk', 'listed', 'compared') order by relname;
-->  SELECT (t.x OPERATOR(answers.=) ANY ( SELECT t_1.x            FROM answers.t t_1)) AS a,     ((t.id IS DISTINCT FROM 1) OR (t.m IS DISTINCT FROM 'low'::answers.mood)) AS b    FROM answers.t;
-->  SELECT z.m,     z.s    FROM jsonb_to_record('{}'::jsonb) z(m answers.mood, s text COLLATE "C");
-->  WITH RECURSIVE r AS (          SELECT edges.id,             edges.successor AS next            FROM answers.edges         UNION ALL          SELECT e.id,             e.successor AS next            FROM answers.edges e,             r r_1           WHERE (e.id = (r_1.next * answers.one()))         ) SEARCH DEPTH FIRST BY id SET o CYCLE id SET closed USING path  SELECT r.id,     r.closed    FROM r;

select replace(pg_get_function_sqlbody(oid), e'\n', ' ') from pg_proc where proname = 'change';
--> BEGIN ATOMIC  INSERT INTO answers.t (id) OVERRIDING SYSTEM VALUE    VALUES (change.n);  INSERT INTO answers.edges (id, successor)  VALUES (3,3), (4,4)           LIMIT 1;  WITH gone AS (           DELETE FROM answers.t t_1            WHERE (t_1.id = 0)            RETURNING t_1.id          )   UPDATE answers.t SET a[answers.one():change.n] = '{1}'::integer[]     FROM gone;  MERGE INTO answers.t     USING answers.edges     ON (t.id = edges.id)     WHEN MATCHED      AND (answers.one() = change.n)      THEN UPDATE SET m = 'low'::answers.mood     WHEN NOT MATCHED      THEN INSERT (id) OVERRIDING SYSTEM VALUE       VALUES (edges.id); END

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'answers.t'::regclass;
--> ROW('2020-01-01'::date, 'low'::answers.mood)

set search_path = answers;
--> SET

-- Views that form a cycle cannot be read, but are printed.
create view first as select 1 a;
--> CREATE VIEW

create view second as table first;
--> CREATE VIEW

create or replace view first as table second;
--> CREATE VIEW

select pg_get_viewdef('first') like '%FROM second;';
--> t

drop view first, second;
--> DROP VIEW

-- The marks of CYCLE are dumped without casts, which the grammar does not accept there.
create view marked as with recursive r(n) as (select 1 union all select n % 2 + 1 from r) cycle n set c to 'Y' default 'N' using p select n, c from r;
--> CREATE VIEW

create view dated as with recursive r(n) as (select 1 union all select n % 2 + 1 from r) cycle n set c to date '2020-01-02' default date '2020-01-01' using p select n, c from r;
--> CREATE VIEW

select * from marked join dated using (n) order by 1, 2, 3;
--> 1|N|2020-01-01
--> 1|N|2020-01-02
--> 1|Y|2020-01-01
--> 1|Y|2020-01-02
--> 2|N|2020-01-01
