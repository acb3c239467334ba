-- Each partition has its own state of an inherited trigger.
create table root (a int, b text) partition by list (a);
--> CREATE TABLE

create table one (b text, a int);
--> CREATE TABLE

alter table root attach partition one for values in (1);
--> ALTER TABLE

create table middle partition of root for values in (2) partition by list (a);
--> CREATE TABLE

create function mark() returns trigger language plpgsql as $$begin new.b := 'fired'; return new; end$$;
--> CREATE FUNCTION

create trigger mark before insert on root for each row execute function mark();
--> CREATE TRIGGER

alter table one disable trigger mark;
--> ALTER TABLE

create or replace trigger mark before insert or update of a on root for each row when (new.a > 0) execute function mark();
--> CREATE TRIGGER

insert into root values (1) returning b;
--> fired

alter table one disable trigger mark;
--> ALTER TABLE

alter table root detach partition one;
--> ALTER TABLE

alter table root attach partition one for values in (1);
--> ALTER TABLE

insert into root values (1) returning b;
--> fired

alter table middle disable trigger mark;
--> ALTER TABLE

create table leaf partition of middle default;
--> CREATE TABLE

insert into root values (2) returning b;
--> -

alter table leaf enable always trigger mark;
--> ALTER TABLE

select t.tgrelid::regclass::text, t.tgenabled, u.tgrelid::regclass, t.tgattr, pg_get_triggerdef(t.oid) from pg_trigger t left join pg_trigger u on u.oid = t.tgparentid where t.tgname = 'mark' order by 1;
--> leaf|A|middle|1|CREATE TRIGGER mark BEFORE INSERT OR UPDATE OF a ON answers.leaf FOR EACH ROW WHEN ((new.a > 0)) EXECUTE FUNCTION mark()
--> middle|D|root|1|CREATE TRIGGER mark BEFORE INSERT OR UPDATE OF a ON answers.middle FOR EACH ROW WHEN ((new.a > 0)) EXECUTE FUNCTION mark()
--> one|O|root|2|CREATE TRIGGER mark BEFORE INSERT OR UPDATE OF a ON answers.one FOR EACH ROW WHEN ((new.a > 0)) EXECUTE FUNCTION mark()
--> root|O|-|1|CREATE TRIGGER mark BEFORE INSERT OR UPDATE OF a ON answers.root FOR EACH ROW WHEN ((new.a > 0)) EXECUTE FUNCTION mark()

select pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0) from pg_depend where classid = 'pg_trigger'::regclass and deptype = 'P' order by 1;
--> trigger mark on table leaf|trigger mark on table middle
--> trigger mark on table middle|trigger mark on table root
--> trigger mark on table one|trigger mark on table root

-- Operators keep their estimators and a built-in commutator.
create operator === (function = int4eq, leftarg = int, rightarg = int, commutator = =, restrict = eqsel, join = pg_catalog.eqjoinsel);
--> CREATE OPERATOR

select oprcom::regoperator, oprrest, oprjoin from pg_operator where oprname = '===';
--> =(integer,integer)|eqsel|eqjoinsel

alter operator === (int, int) set (restrict = eqjoinsel);
--! 42883 function eqjoinsel(internal, oid, internal, integer) does not exist

alter operator === (int, int) set (restrict = none);
--> ALTER OPERATOR

-- ON CONFLICT keeps its collation and operator class.
create collation bytes from "C";
--> CREATE COLLATION

create table names (s text);
--> CREATE TABLE

create unique index on names (s collate bytes text_pattern_ops);
--> CREATE INDEX

create view entry as select ''::text as s;
--> CREATE VIEW

create rule put as on insert to entry do instead insert into names values (new.s) on conflict (s collate bytes text_pattern_ops) do nothing;
--> CREATE RULE

create procedure put() begin atomic insert into names values ('a') on conflict (s collate bytes) do nothing; end;
--> CREATE PROCEDURE

alter collation bytes rename to octets;
--> ALTER COLLATION

insert into entry values ('a');
--> INSERT 0 1

call put();
--> CALL

select substring(pg_get_ruledef(oid) from 'ON CONFLICT.*') from pg_rewrite where rulename = 'put';
--> ON CONFLICT(s COLLATE octets text_pattern_ops) DO NOTHING;

select substring(pg_get_functiondef('put'::regproc) from 'ON CONFLICT.*NOTHING');
--> ON CONFLICT(s COLLATE octets) DO NOTHING

-- A row comparison names the schema of an extension's operator.
create extension citext;
--> CREATE EXTENSION

-- Also run with partitions.
create table pairs (a citext, b citext);
--> CREATE TABLE

insert into pairs values ('a', 'B');
--> INSERT 0 1

create view compared as select (a, b) < (b, a) as less, (a, b) in (select a, b from pairs) as found, (a, b) = (select b, a) as same from pairs;
--> CREATE VIEW

create schema hidden;
--> CREATE SCHEMA

alter extension citext set schema hidden;
--> ALTER EXTENSION

select regexp_count(pg_get_viewdef('compared'), 'OPERATOR.hidden');
--> 3

table compared;
--> t|t|f
