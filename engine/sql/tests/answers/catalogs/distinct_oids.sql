-- Constraints and rules have OIDs that no other object has.
create table shelf (id int primary key, code text unique, width int check (width > 0));
--> CREATE TABLE

create view shelves as select id from shelf;
--> CREATE VIEW

create rule keep as on delete to shelf do instead nothing;
--> CREATE RULE

create function accept() returns trigger language plpgsql as 'begin return null; end';
--> CREATE FUNCTION

create constraint trigger audited after insert on shelf for each row execute function accept();
--> CREATE TRIGGER

comment on constraint shelf_pkey on shelf is 'the constraint';
--> COMMENT

comment on constraint shelf_code_key on shelf is 'only the constraint';
--> COMMENT

comment on index shelf_pkey is 'the index';
--> COMMENT

comment on rule keep on shelf is 'the rule';
--> COMMENT

select count(*) - count(distinct oid) from (select oid from pg_class union all select oid from pg_constraint union all select oid from pg_rewrite union all select oid from pg_trigger) o where oid >= 16384;
--> 0

select conname, pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'), obj_description(oid), obj_description(conindid) from pg_constraint where conrelid = 'shelf'::regclass order by 1;
--> audited|TRIGGER|-|-|-
--> shelf_code_key|UNIQUE (code)|only the constraint|only the constraint|-
--> shelf_pkey|PRIMARY KEY (id)|the constraint|the constraint|the index
--> shelf_width_check|CHECK ((width > 0))|-|-|-

select conname, description from pg_constraint c join pg_description on objoid = c.oid where conrelid = 'shelf'::regclass order by 1;
--> shelf_code_key|only the constraint
--> shelf_pkey|the constraint

select rulename, obj_description(oid, 'pg_rewrite'), obj_description(oid), pg_describe_object(tableoid, oid, 0), pg_get_ruledef(oid) like 'CREATE RULE%' from pg_rewrite where ev_class in ('shelf'::regclass, 'shelves'::regclass) order by 1;
--> _RETURN|-|-|rule _RETURN on view shelves|t
--> keep|the rule|the rule|rule keep on table shelf|t

select conname from pg_trigger join pg_constraint c on c.oid = tgconstraint where tgname = 'audited';
--> audited

select conname, pg_describe_object(classid, objid, objsubid), deptype from pg_constraint c join pg_depend on refobjid = c.oid where conrelid = 'shelf'::regclass order by 1;
--> shelf_code_key|index shelf_code_key|i
--> shelf_pkey|index shelf_pkey|i

select rulename from pg_depend join pg_rewrite r on r.oid = objid where refobjid = 'shelf'::regclass and ev_class <> refobjid;
--> _RETURN

select count(*) from pg_class c join pg_depend on objid = c.oid where refobjid = 'shelf'::regclass and relname in ('shelves', 'shelf_pkey');
--> 0

create table part (id int primary key) partition by range (id);
--> CREATE TABLE

create table part1 partition of part for values from (0) to (9);
--> CREATE TABLE

select c.conname, p.conname from pg_constraint c join pg_constraint p on p.oid = c.conparentid where c.conrelid = 'part1'::regclass;
--> part1_pkey|part_pkey
