-- Types that are held as integers, and lists of arrays, keep their form in defaults, JSON and printed definitions.
-- Also run with partitions.
create table m (i int, x int[]);
--> CREATE TABLE

insert into m values (1, '{1}');
--> INSERT 0 1

alter table m add l pg_lsn[] default '{0/F}', add t tid[] default '{"(1,2)"}', add w xid8[] default '{5}';
--> ALTER TABLE

select *, to_jsonb(w), to_json('5'::xid8) from m;
--> 1|{1}|{0/F}|{"(1,2)"}|{5}|["5"]|"5"

create view v as select i from m where x in ('{1}'::int[], '{2}'::int[]);
--> CREATE VIEW

select pg_get_viewdef('v') like '%OR%';
--> t

-- Also run with partitions.
create table vectors (o oidvector default '1 2', i int2vector default '3 4');
--> CREATE TABLE

insert into vectors default values returning *;
--> 1 2|3 4

select format_type(atttypid, atttypmod), pg_get_expr(adbin, adrelid)
from pg_attribute join pg_attrdef on (adrelid, adnum) = (attrelid, attnum) where attrelid = 'vectors'::regclass order by attnum;
--> oidvector|'1 2'::oidvector
--> int2vector|'3 4'::int2vector
