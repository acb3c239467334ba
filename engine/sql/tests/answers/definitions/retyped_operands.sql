-- An index keeps the operators that it had before ALTER COLUMN TYPE.
-- Dumped in the ci tier.
create table t (b numeric, f float8, c int);
--> CREATE TABLE

create unique index on t ((b / 2));
--> CREATE INDEX

create unique index on t (c) where f / 2 = 1.5;
--> CREATE INDEX

alter table t alter b type int, alter f type int;
--> ALTER TABLE

insert into t (b) values (2), (3);
--> INSERT 0 2

insert into t (f, c) values (3, 1), (3, 1);
--! 23505 duplicate key value violates unique constraint "t_c_idx"
--. DETAIL: Key (c)=(1) already exists.

select indexdef from pg_indexes where tablename = 't' order by 1;
--> CREATE UNIQUE INDEX t_c_idx ON answers.t USING btree (c) WHERE (((f)::double precision / (2)::double precision) = (1.5)::double precision)
--> CREATE UNIQUE INDEX t_expr_idx ON answers.t USING btree ((((b)::numeric / (2)::numeric)))

-- An attribute that a view selects keeps its type.
create type pair as (p int, r int);
--> CREATE TYPE

create view half as select (row(1, 7)::pair).r / 2 as x;
--> CREATE VIEW

-- Sextant words this error differently.
alter type pair alter attribute r type numeric;
--! 0A000 cannot alter type "pair" because rule _RETURN on view half uses it

-- A regclass in a composite literal follows a rename.
create type named as (r regclass);
--> CREATE TYPE

create table old_name ();
--> CREATE TABLE

create view literal as select '(old_name)'::named::text as x;
--> CREATE VIEW

alter table old_name rename to new_name;
--> ALTER TABLE

table literal;
--> (new_name)

select pg_get_viewdef('literal');
-->  SELECT ('(new_name)'::named)::text AS x;

-- PostgreSQL records no dependency on a relation inside a composite constant, so it cannot restore its own dump of this view.
drop view literal;
--> DROP VIEW
