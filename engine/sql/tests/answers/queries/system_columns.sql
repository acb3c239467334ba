create table t (id int primary key, v text);
--> CREATE TABLE

insert into t values (1, 'one'), (2, 'two');
--> INSERT 0 2

select tableoid::regclass, xmax, id from t order by id;
--> t|0|1
--> t|0|2

create temp table before as select id, xmin as version, ctid as place from t;
--> SELECT 2

update t set v = 'changed' where id = 1;
--> UPDATE 1

select t.id, t.xmin = b.version as unchanged from t join before b using (id) order by id;
--> 1|f
--> 2|t

-- As EF Core and Rails' gems lock: the second writer finds no row.
update t set v = 'late' from before b where t.id = b.id and t.id = 1 and t.xmin = b.version;
--> UPDATE 0

update t set v = 'in time' where id = 2 and xmin = (select version from before where id = 2);
--> UPDATE 1

select id, v from t where ctid = (select ctid from t where id = 2);
--> 2|in time

delete from t where ctid in (select ctid from t where v = 'changed');
--> DELETE 1

select count(*) from t;
--> 1

insert into t values (2, 'again'), (3, 'new') on conflict (id) do update set v = excluded.v returning id, xmax = 0 as inserted;
--> 2|f
--> 3|t

select pg_typeof(xmin), pg_typeof(ctid), pg_typeof(tableoid), pg_typeof(cmin) from t limit 1;
--> xid|tid|oid|cid

create table parts (id int, v text) partition by list (id);
--> CREATE TABLE

create table parts_1 partition of parts for values in (1);
--> CREATE TABLE

create table parts_2 partition of parts for values in (2);
--> CREATE TABLE

insert into parts values (1, 'a'), (2, 'b') returning tableoid::regclass, id;
--> parts_1|1
--> parts_2|2

select tableoid::regclass::text, v from parts order by id;
--> parts_1|a
--> parts_2|b

select count(*) from before where version = 0::text::xid;
--> 0

select '(0,1)'::tid, '(0,1)'::tid < '(0,2)'::tid, 'x'::tid;
--! 22P02 invalid input syntax for type tid: "x"

alter table t add column xmin int;
--! 42701 column name "xmin" conflicts with a system column name

select * from t order by id;
--> 2|again
--> 3|new
