-- A rule follows the columns and functions that it names.
-- Also run with partitions.
create table t (a int, b int, c text);
--> CREATE TABLE

-- Also run with partitions.
create table u (k int primary key, v int);
--> CREATE TABLE

-- Also run with partitions.
create table partner (a int, z int);
--> CREATE TABLE

-- Also run with partitions.
create table log (what text, n int);
--> CREATE TABLE

-- Also run with partitions.
create table events (n int);
--> CREATE TABLE

insert into t values (1, 2, 'c');
--> INSERT 0 1

insert into partner values (1, 7), (2, 8);
--> INSERT 0 2

create function next_of(int) returns int immutable language sql as 'select $1 + 1';
--> CREATE FUNCTION

create view seen as select a from t;
--> CREATE VIEW

create rule aliased as on insert to events do also insert into log select 'alias', x.a from t x;
--> CREATE RULE

create rule called as on insert to events do also insert into log select 'call', s.next_of + next_of.next_of from (select next_of(b) from t) s, next_of(10);
--> CREATE RULE

create rule nested as on insert to events do also insert into log select 'subquery', s.b from (select b from t) s;
--> CREATE RULE

create rule common as on insert to events do also with w as (select b from t) insert into log select 'cte', w.b from w;
--> CREATE RULE

create rule guarded as on insert to events where exists (select from t where t.c = 'c') do also insert into log values ('condition', 4);
--> CREATE RULE

create rule joined as on insert to events do also insert into log select 'using', z from t join partner using (a);
--> CREATE RULE

create rule upserted as on insert to events do also insert into u values (1, 1) on conflict (k) do update set v = excluded.v + u.v;
--> CREATE RULE

create rule viewed as on insert to events do also insert into log select 'view', a from seen;
--> CREATE RULE

insert into events values (1);
--> INSERT 0 1

delete from log;
--> DELETE 7

alter table t rename a to first;
--> ALTER TABLE

alter table t rename b to a;
--> ALTER TABLE

alter table t rename c to b;
--> ALTER TABLE

alter table u rename v to w;
--> ALTER TABLE

alter table u rename k to v;
--> ALTER TABLE

alter table log rename n to number;
--> ALTER TABLE

alter view seen rename a to shown;
--> ALTER VIEW

alter function next_of rename to successor;
--> ALTER FUNCTION

insert into events values (1);
--> INSERT 0 1

select * from log order by 1;
--> alias|1
--> call|14
--> condition|4
--> cte|2
--> subquery|2
--> using|7
--> view|1

select * from u;
--> 1|2

select pg_get_ruledef(oid) from pg_rewrite where rulename in ('aliased', 'called', 'nested', 'upserted') order by rulename;
--> CREATE RULE aliased AS
-->     ON INSERT TO answers.events DO  INSERT INTO log (what, number)  SELECT 'alias',
-->             x.first AS a
-->            FROM t x;
--> CREATE RULE called AS
-->     ON INSERT TO answers.events DO  INSERT INTO log (what, number)  SELECT 'call',
-->             (s.next_of + next_of.next_of)
-->            FROM ( SELECT successor(t.a) AS next_of
-->                    FROM t) s,
-->             successor(10) next_of(next_of);
--> CREATE RULE nested AS
-->     ON INSERT TO answers.events DO  INSERT INTO log (what, number)  SELECT 'subquery',
-->             s.b
-->            FROM ( SELECT t.a AS b
-->                    FROM t) s;
--> CREATE RULE upserted AS
-->     ON INSERT TO answers.events DO  INSERT INTO u (v, w)
-->   VALUES (1, 1) ON CONFLICT(v) DO UPDATE SET w = (excluded.w + u.w);

-- A rule assigns the field that it named, and its values take the types of their columns.
create type dated as (a int, d date, s varchar(2));
--> CREATE TYPE

-- Also run with partitions.
create table rows (id int, p dated);
--> CREATE TABLE

-- Also run with partitions.
create table days (d date, n int);
--> CREATE TABLE

-- Also run with partitions.
create table ticks (n int);
--> CREATE TABLE

create rule logged as on insert to rows do also insert into log values ('row', (new.p).a);
--> CREATE RULE

create rule assigned as on insert to ticks do also update rows set p.a = 77;
--> CREATE RULE

create rule listed as on insert to ticks do also insert into days values ('2020-01-01', null), ('2021-01-01', null);
--> CREATE RULE

create rule too_long as on update to ticks do also insert into rows values (new.n, row(1, null, 'abc'::text || new.n));
--> CREATE RULE

insert into rows values (1, row(5, '2020-01-01', 'x'));
--> INSERT 0 1

alter type dated rename attribute a to z;
--> ALTER TYPE

insert into ticks values (1);
--> INSERT 0 1

select *, (select count(*) from days), (select number from log where what = 'row') from rows;
--> 1|(77,2020-01-01,x)|2|5

update ticks set n = 2;
--! 22001 value too long for type character varying(2)

-- A new column takes over no name in a rule or trigger condition.
-- Also run with partitions.
create table items (a int);
--> CREATE TABLE

-- Also run with partitions.
create table l (id int);
--> CREATE TABLE

-- Also run with partitions.
create table r (id int);
--> CREATE TABLE

-- Also run with partitions.
create table inner_items (q int);
--> CREATE TABLE

-- Also run with partitions.
create table results (what text, value text);
--> CREATE TABLE

-- Also run with partitions.
create table steps (n int);
--> CREATE TABLE

insert into items values (1), (2);
--> INSERT 0 2

insert into l values (1);
--> INSERT 0 1

insert into r values (1);
--> INSERT 0 1

insert into inner_items values (7);
--> INSERT 0 1

create rule whole as on insert to steps do also insert into results select 'whole', x::text from inner_items x;
--> CREATE RULE

create rule grouped as on insert to steps do also insert into results select 'group', k::text from (select a % 1 as k from items group by k) s;
--> CREATE RULE

create rule merged as on insert to steps do also insert into results select 'merged', (select id from inner_items)::text from l full join r using (id);
--> CREATE RULE

alter table inner_items add column x int default 5;
--> ALTER TABLE

alter table inner_items add column id int default 99;
--> ALTER TABLE

alter table items add column k serial;
--> ALTER TABLE

insert into steps values (1);
--> INSERT 0 1

select * from results order by 1;
--> group|0
--> merged|1
--> whole|(7,5,99)

alter table items drop column k;
--> ALTER TABLE

create function refuse() returns trigger language plpgsql as $$begin raise 'refused'; end$$;
--> CREATE FUNCTION

-- Also run with partitions.
create table watched (a int, b int);
--> CREATE TABLE

create trigger exact before insert on watched for each row when (new::text = '(1,2,)' and new.b = 2) execute function refuse();
--> CREATE TRIGGER

alter table watched add column new int;
--> ALTER TABLE

alter table watched rename b to c;
--> ALTER TABLE

insert into watched values (1, 2);
--! P0001 refused

insert into watched values (1, 2, 3);
--> INSERT 0 1

-- A rule tells the tables in its subqueries from its CTEs.
-- Also run with partitions.
create table source (n int);
--> CREATE TABLE

-- Also run with partitions.
create table calls (n int);
--> CREATE TABLE

insert into source values (1);
--> INSERT 0 1

create rule shadowed as on insert to calls where exists (select from source) do also insert into results select 'shadowed', n::text from (with source as (select n + 1 as n from source) select n from source) s;
--> CREATE RULE

alter table source rename to origin;
--> ALTER TABLE

create table source (n int);
--> CREATE TABLE

insert into calls values (1);
--> INSERT 0 1

select * from results where what = 'shadowed';
--> shadowed|2

-- Neither does a column that a view gains.
create view grown as select 1 as a;
--> CREATE VIEW

-- Also run with partitions.
create table visits (n int);
--> CREATE TABLE

create rule of_join as on insert to visits do also insert into results select 'grown join', j.q::text from (grown cross join origin) j(p, q);
--> CREATE RULE

create rule of_row as on insert to visits do also insert into results select 'grown row', grown::text from grown;
--> CREATE RULE

create rule of_group as on insert to visits do also insert into results select 'grown group', k::text from (select a + 1 as k from grown group by k) s;
--> CREATE RULE

create or replace view grown as select 1 as a, 8 as grown, 9 as k;
--> CREATE VIEW

insert into visits values (1);
--> INSERT 0 1

select * from results where what like 'grown%' order by 1;
--> grown group|2
--> grown join|1
--> grown row|(1,8,9)

-- A column that takes the name of its table does not capture the whole row.
create table same (a int constraint not_five check (same::text <> '(5)'));
--> CREATE TABLE

alter table same rename a to same;
--> ALTER TABLE

insert into same values (5);
--! 23514 new row for relation "same" violates check constraint "not_five"
--. DETAIL: Failing row contains (5).

alter table same add column b int constraint both_ways check (b > 0 and same.*::text <> '(1,1)');
--> ALTER TABLE

alter table same rename b to c;
--> ALTER TABLE

insert into same values (1, 1);
--! 23514 new row for relation "same" violates check constraint "both_ways"
--. DETAIL: Failing row contains (1, 1).

-- The rows of a VALUES list need no common type, in a rule's action or in the statement that it rewrites.
-- Also run with partitions.
create table mixed_log (s text);
--> CREATE TABLE

-- Also run with partitions.
create table mixed (id int, s text);
--> CREATE TABLE

create rule mixed as on insert to mixed do also insert into mixed_log values (new.s), (new.id);
--> CREATE RULE

insert into mixed values (1, 'a'::text), (2.5, 3);
--> INSERT 0 2

insert into mixed values ('4'::text, 'b'), (5, 'c');
--! 42804 column "id" is of type integer but expression is of type text
--. HINT: You will need to rewrite or cast the expression.

select * from mixed_log order by 1;
--> 1
--> 3
--> 3
--> a
