-- Updated rows are sorted, scanned and found in ranges by their ctid.
create table t as select g as id, 0 as n from generate_series(1, 2000) g;
--> SELECT 2000

update t set n = 1 where id % 3 = 0;
--> UPDATE 666

update t set n = 2 where id % 5 = 0;
--> UPDATE 400

create function ascends(places tid[]) returns bool language sql as $$ select bool_and(places[i] < places[i + 1]) from generate_series(1, cardinality(places) - 1) i $$;
--> CREATE FUNCTION

select ascends(array(select ctid from t order by ctid)), ascends(array(select ctid from t order by ctid limit 300));
--> t|t

select ascends(array_agg(ctid order by ctid)), ascends(array_agg(distinct ctid)), ascends(array_agg(ctid order by (0, ctid))) from t;
--> t|t|t

select (select ctid from t order by ctid desc limit 1) = max(ctid), (select ctid from t order by ctid limit 1) = min(ctid) from t;
--> t|t

select ascends(array(select ctid from t where ctid > '(0,0)'));
--> t

-- A client can resume at the last ctid that it has seen.
create function in_batches() returns bigint language plpgsql as $$ declare last tid := '(0,0)'; total bigint := 0; r record; begin loop for r in select ctid, id from t where ctid > last limit 37 loop last := r.ctid; total := total + r.id; end loop; exit when not found; end loop; return total; end $$;
--> CREATE FUNCTION

select in_batches();
--> 2001000

-- An index on saved values gives the same order and ranges.
create table saved as select ctid as place from t;
--> SELECT 2000

create index on saved (place);
--> CREATE INDEX

set enable_seqscan = off;
--> SET

select ascends(array(select place from saved order by place)), max(place) = (select max(ctid) from t) from saved;
--> t|t

select count(*) from saved where place >= '(0,0)' and place < '(100,0)';
--> 2000

select count(*) from t where exists (select from saved where place = t.ctid);
--> 2000

reset enable_seqscan;
--> RESET

-- The blocks up to the size of a table have all its rows, although they are narrow or the older ones were deleted.
create function in_blocks(blocks bigint) returns numeric language sql as $$ select sum((select count(*) from t where ctid >= format('(%s,0)', b)::tid and ctid < format('(%s,0)', b + 1)::tid)) from generate_series(0, blocks - 1) b $$;
--> CREATE FUNCTION

select in_blocks(pg_relation_size('t') / 8192);
--> 2000

delete from t where id <= 1900;
--> DELETE 1900

vacuum analyze t;
--> VACUUM

select in_blocks(pg_relation_size('t', 'main') / 8192), in_blocks(relpages) from pg_class where oid = 't'::regclass;
--> 100|100

truncate t;
--> TRUNCATE TABLE

insert into t values (1, 0);
--> INSERT 0 1

select pg_relation_size('t');
--> 8192
