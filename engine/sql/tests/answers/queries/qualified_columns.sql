-- A column reference with a schema passes over a closer table of the same name.
create schema live;
--> CREATE SCHEMA

create schema staged;
--> CREATE SCHEMA

create table live.t (id int);
--> CREATE TABLE

create table staged.t (id int);
--> CREATE TABLE

insert into live.t values (1), (2);
--> INSERT 0 2

insert into staged.t values (1);
--> INSERT 0 1

select * from live.t where exists (select from staged.t where staged.t.id = live.t.id);
--> 1

select (select live.t.*::text from staged.t), (select live.t.* from staged.t) from live.t order by 1;
--> (1)|1
--> (2)|2

create view common as select * from live.t where exists (select from staged.t where staged.t.id = live.t.id);
--> CREATE VIEW

create policy p on live.t using (exists (select from staged.t where staged.t.id = live.t.id));
--> CREATE POLICY

-- Also run with partitions.
create table requests (n int);
--> CREATE TABLE

create rule purge as on insert to requests do also delete from live.t where exists (select from staged.t where staged.t.id = live.t.id);
--> CREATE RULE

alter schema live rename to main;
--> ALTER SCHEMA

select * from common;
--> 1

select regexp_replace(pg_get_viewdef('common'), '\s+', ' ', 'g');
-->  SELECT t.id FROM main.t WHERE (EXISTS ( SELECT FROM staged.t t_1 WHERE (t_1.id = t.id)));

insert into requests values (1);
--> INSERT 0 1

select * from main.t;
--> 2

-- A policy is printed with the present name of its table.
alter table main.t rename to u;
--> ALTER TABLE

select regexp_replace(qual, '\s+', ' ', 'g') from pg_policies where tablename = 'u';
--> (EXISTS ( SELECT FROM staged.t WHERE (t.id = u.id)))
