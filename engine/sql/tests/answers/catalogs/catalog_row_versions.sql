-- The xmin of a catalog's row changes with the definition.
-- Also run with partitions.
create table crate (id int primary key, weight int default 1);
--> CREATE TABLE

create view crates as select id from crate;
--> CREATE VIEW

create function heavy(int) returns bool language sql as 'select $1 > 9';
--> CREATE FUNCTION

select c.xmin is not null, xmax, c.cmin is not null, age(xmin) < 1000 from pg_class c where oid = 'crate'::regclass;
--> t|0|t|t

select count(*) = count(xmin) from pg_namespace;
--> t

select count(*) = count(a.xmin), count(t.xmin) > 0 from pg_attribute a join pg_type t on t.oid = atttypid where attrelid = 'crate'::regclass;
--> t|t

select count(r.xmin), count(k.xmin), count(d.xmin) from pg_rewrite r, pg_constraint k, pg_attrdef d where ev_class = 'crates'::regclass and conrelid = 'crate'::regclass and adrelid = conrelid;
--> 1|1|1

select count(xmin) > 0 from pg_am;
--> t

select t.xmin is null, t.xmax is null from pg_class c left join pg_trigger t on tgrelid = c.oid where c.oid = 'crate'::regclass;
--> t|t

select (select p.xmin is not null) from pg_proc p (id, called) where called = 'heavy';
--> t

select xmin from pg_roles;
--! 42703 column "xmin" does not exist

select xmin from pg_class, pg_type;
--! 42702 column reference "xmin" is ambiguous

do $$ declare f xid := (select xmin from pg_proc where proname = 'heavy'); t xid := (select xmin from pg_class where oid = 'crate'::regclass); begin alter function heavy strict; raise notice '% %', f = (select xmin from pg_proc where proname = 'heavy'), t = (select xmin from pg_class where oid = 'crate'::regclass); end $$;
--> DO
--. NOTICE: f t
