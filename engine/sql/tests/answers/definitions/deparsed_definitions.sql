-- Defaults, trigger conditions and function bodies are printed from their bound form.
create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create domain code as varchar(5) default 'x' check (value <> '');
--> CREATE DOMAIN

create domain stamp as timestamptz default now();
--> CREATE DOMAIN

create table plain (a int default null, b varchar(9) default null, c numeric(5, 2) default null, d code default null, e text default null::text, f mood default null, g interval(2) default null, h char(3) default 'a', i bit(2) default '10', j mood[] default '{ok}', k code default 'y', l int default '5', m bpchar, n bpchar[] default '{ab}');
--> CREATE TABLE

select attname, format_type(atttypid, atttypmod), atthasdef, pg_get_expr(adbin, adrelid) from pg_attribute left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum) where attrelid = 'plain'::regclass and attnum > 0 order by attnum;
--> a|integer|f|-
--> b|character varying(9)|t|NULL::character varying
--> c|numeric(5,2)|t|NULL::numeric
--> d|code|t|NULL::character varying
--> e|text|f|-
--> f|mood|f|-
--> g|interval(2)|f|-
--> h|character(3)|t|'a'::bpchar
--> i|bit(2)|t|'10'::"bit"
--> j|mood[]|t|'{ok}'::mood[]
--> k|code|t|'y'::character varying
--> l|integer|t|5
--> m|bpchar|f|-
--> n|bpchar[]|t|'{ab}'::bpchar[]

select typname, typdefault, pg_get_expr(typdefaultbin, 'pg_type'::regclass) from pg_type where typname in ('code', 'stamp') order by 1;
--> code|'x'::character varying|'x'::character varying
--> stamp|now()|now()

select pg_get_expr(conbin, conrelid) from pg_constraint where conname = 'code_check';
--> ((VALUE)::text <> ''::text)

create function defaults(a int default null, b text default 'x', c mood default 'ok', d numeric default 1 + 2, e int[] default '{}') returns int language sql as 'select 1';
--> CREATE FUNCTION

select pg_get_function_arguments(oid), pg_get_expr(proargdefaults, 0) from pg_proc where proname = 'defaults';
--> a integer DEFAULT NULL::integer, b text DEFAULT 'x'::text, c mood DEFAULT 'ok'::mood, d numeric DEFAULT (1 + 2), e integer[] DEFAULT '{}'::integer[]|NULL::integer, 'x'::text, 'ok'::mood, (1 + 2), '{}'::integer[]

create table parts (a int, b text) partition by range ((a + 1), lower(b));
--> CREATE TABLE

select pg_get_expr(partexprs, partrelid) from pg_partitioned_table;
--> (a + 1), lower(b)

create table item (id int primary key, label varchar(10), feeling mood);
--> CREATE TABLE

create function nothing() returns trigger language plpgsql as 'begin return null; end';
--> CREATE FUNCTION

create trigger changed after update on item for each row when (old.label <> new.label and new.feeling in ('sad', 'ok') or old.* is distinct from new.*) execute function nothing();
--> CREATE TRIGGER

create trigger all_rows after update on item referencing new table as "New" old table as gone execute function nothing('a''b');
--> CREATE TRIGGER

create constraint trigger later after insert on item deferrable for each row when (new.id between 1 and 2) execute function nothing();
--> CREATE TRIGGER

select pg_get_triggerdef(oid), pg_get_triggerdef(oid, true) from pg_trigger where tgrelid = 'item'::regclass order by tgname;
--> CREATE TRIGGER all_rows AFTER UPDATE ON answers.item REFERENCING OLD TABLE AS gone NEW TABLE AS "New" FOR EACH STATEMENT EXECUTE FUNCTION nothing('a''b')|CREATE TRIGGER all_rows AFTER UPDATE ON item REFERENCING OLD TABLE AS gone NEW TABLE AS "New" FOR EACH STATEMENT EXECUTE FUNCTION nothing('a''b')
--> CREATE TRIGGER changed AFTER UPDATE ON answers.item FOR EACH ROW WHEN (((((old.label)::text <> (new.label)::text) AND (new.feeling = ANY (ARRAY['sad'::mood, 'ok'::mood]))) OR (old.* IS DISTINCT FROM new.*))) EXECUTE FUNCTION nothing()|CREATE TRIGGER changed AFTER UPDATE ON item FOR EACH ROW WHEN (old.label::text <> new.label::text AND (new.feeling = ANY (ARRAY['sad'::mood, 'ok'::mood])) OR old.* IS DISTINCT FROM new.*) EXECUTE FUNCTION nothing()
--> CREATE CONSTRAINT TRIGGER later AFTER INSERT ON answers.item DEFERRABLE INITIALLY IMMEDIATE FOR EACH ROW WHEN (((new.id >= 1) AND (new.id <= 2))) EXECUTE FUNCTION nothing()|CREATE CONSTRAINT TRIGGER later AFTER INSERT ON item DEFERRABLE INITIALLY IMMEDIATE FOR EACH ROW WHEN (new.id >= 1 AND new.id <= 2) EXECUTE FUNCTION nothing()

select pg_get_constraintdef(oid) from pg_constraint where conname = 'later';
--> TRIGGER DEFERRABLE

create procedure put(id int, what text) begin atomic insert into item values (id, what) on conflict on constraint item_pkey do update set label = excluded.label || item.label; insert into item select id + 1; update item set label = what where item.id = put.id; end;
--> CREATE PROCEDURE

create function sign_of(n int) returns text return case when n > (with m as (select 0 as z) select z from m) then 'plus' else (select 'a' as w union select 'b' as w limit 1) end;
--> CREATE FUNCTION

alter table item rename label to title;
--> ALTER TABLE

alter table item rename id to what;
--> ALTER TABLE

select pg_get_function_sqlbody(oid) from pg_proc where proname in ('put', 'sign_of') order by proname;
--> BEGIN ATOMIC
-->  INSERT INTO item (what, title)
-->    VALUES (put.id, put.what) ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET title = ((excluded.title)::text || (item.title)::text);
-->  INSERT INTO item (what)  SELECT (put.id + 1);
-->  UPDATE item SET title = put.what
-->    WHERE (item.what = put.id);
--> END
--> RETURN CASE WHEN (n > (WITH m AS (SELECT 0 AS z) SELECT m.z FROM m)) THEN 'plus'::text ELSE (SELECT 'a'::text AS w UNION SELECT 'b'::text AS w LIMIT 1) END

create view unnamed as select 1, (select 2 where exists (select 3)) as b from (select 4) s union select 5, 6;
--> CREATE VIEW

select pg_get_viewdef('unnamed');
-->  SELECT 1 AS "?column?",
-->     ( SELECT 2
-->           WHERE (EXISTS ( SELECT 3))) AS b
-->    FROM ( SELECT 4 AS "?column?") s
--> UNION
-->  SELECT 5,
-->     6 AS b;

-- A function that has the name and types of a built-in one is printed with its schema.
create function lower(text) returns text language sql immutable as 'select ''mine''';
--> CREATE FUNCTION

create view both_lower as select answers.lower(title) as own, lower(title) as builtin from item;
--> CREATE VIEW

select pg_get_viewdef('both_lower');
-->  SELECT answers.lower((item.title)::text) AS own,
-->     lower((item.title)::text) AS builtin
-->    FROM item;

-- A dump must create these after the keys that they rely on, or must not need those keys yet.
create view by_key as select what, title, count(*) from item group by what;
--> CREATE VIEW

create procedure put_once(n int) begin atomic insert into item values (n) on conflict (what) do nothing; end;
--> CREATE PROCEDURE

create function fixed_path(n int) returns int language sql immutable set search_path = pg_catalog as 'select n + 1';
--> CREATE FUNCTION

create index on item (fixed_path(what));
--> CREATE INDEX

-- Also run with partitions.
create table named (relation regclass, language regconfig, types regtype[]);
--> CREATE TABLE

insert into named values ('item', 'english', '{mood}');
--> INSERT 0 1

create function total(base bigint, variadic more int[]) returns bigint language sql as 'select base';
--> CREATE FUNCTION

create function heading(item) returns text language sql as 'select $1.title';
--> CREATE FUNCTION

create collation plain_order (provider = icu, locale = 'en');
--> CREATE COLLATION

create view calls as select total(1, 2, what) as a, i.heading, text(what) as b, concat(title, 'x', null) as c, what = any (array[1, 2]::bigint[]) as d, 'a'::char(2) as e, '1'::numeric(3, 1) as f, title::varchar as g, title collate plain_order as h, jsonb_extract_path('{}', 'a', 'b') as j, 'ab'::code as k from item i;
--> CREATE VIEW

select pg_get_viewdef('calls');
-->  SELECT total((1)::bigint, VARIADIC ARRAY[2, i.what]) AS a,
-->     heading(i.*) AS heading,
-->     (i.what)::text AS b,
-->     concat(i.title, 'x', NULL::unknown) AS c,
-->     (i.what = ANY (ARRAY[(1)::bigint, (2)::bigint])) AS d,
-->     'a'::character(2) AS e,
-->     '1'::numeric(3,1) AS f,
-->     (i.title)::character varying AS g,
-->     (i.title COLLATE plain_order) AS h,
-->     jsonb_extract_path('{}'::jsonb, VARIADIC ARRAY['a'::text, 'b'::text]) AS j,
-->     ('ab'::character varying)::code AS k
-->    FROM item i;

create view branches as select null as day, 'a' as word union all select current_date, title from item;
--> CREATE VIEW

select pg_get_viewdef('branches');
-->  SELECT NULL::date AS day,
-->     'a'::character varying AS word
--> UNION ALL
-->  SELECT CURRENT_DATE AS day,
-->     item.title AS word
-->    FROM item;

create view of_catalog as select attname, attislocal, attinhcount from pg_attribute where attrelid = 'item'::regclass and not attisdropped and attnum > 0;
--> CREATE VIEW

select pg_get_viewdef('of_catalog');
-->  SELECT pg_attribute.attname,
-->     pg_attribute.attislocal,
-->     pg_attribute.attinhcount
-->    FROM pg_attribute
-->   WHERE ((pg_attribute.attrelid = ('item'::regclass)::oid) AND (NOT pg_attribute.attisdropped) AND (pg_attribute.attnum > 0));
