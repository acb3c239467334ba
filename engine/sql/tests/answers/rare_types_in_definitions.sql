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
