-- pg_attribute lists the columns of sequences, and names those of indexes after their functions and types.
create function twice(int) returns int immutable return $1 * 2;
--> CREATE FUNCTION

-- Also run with partitions.
create table t (k int);
--> CREATE TABLE

create index on_call on t (twice(k), abs(k));
--> CREATE INDEX

create sequence counter;
--> CREATE SEQUENCE

select attrelid::regclass, attname, atttypid::regtype, attnotnull from pg_attribute
where attrelid in ('on_call'::regclass, 'counter'::regclass) and attnum > 0 order by attrelid, attnum;
--> on_call|twice|integer|f
--> on_call|abs|integer|f
--> counter|last_value|bigint|t
--> counter|log_cnt|bigint|t
--> counter|is_called|boolean|t

select count(*) from pg_class where relname in ('pg_event_trigger_ddl_commands', 'pg_event_trigger_dropped_objects');
--> 0
