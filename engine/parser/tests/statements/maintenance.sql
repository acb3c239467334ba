COPY t FROM STDIN
--> COPY t FROM STDIN

COPY s.t (a, b) TO '/x' WITH (FORMAT csv, HEADER, DELIMITER ';', FORCE_QUOTE (a, b), FORCE_NOT_NULL *, FREEZE off, x 5)
--> COPY s.t (a, b) TO '/x' WITH (format csv, header, delimiter ';', force_quote (a, b), force_not_null *, freeze off, x 5)

COPY t FROM STDIN CSV HEADER DELIMITER AS ';' NULL 'x' QUOTE '"' ESCAPE '\' FORCE NOT NULL a, b FORCE NULL c ENCODING 'UTF8'
--> COPY t FROM STDIN WITH (format csv, header, delimiter ';', null 'x', quote '"', escape '\', force_not_null (a, b), force_null (c), encoding 'UTF8')

COPY BINARY t FROM '/x' USING DELIMITERS ',' WITH FREEZE WHERE a > 0
--> COPY t FROM '/x' WITH (format binary, delimiter ',', freeze) WHERE a > 0

COPY t TO STDOUT FORCE QUOTE *
--> COPY t TO STDOUT WITH (force_quote *)

COPY (SELECT 1) TO PROGRAM 'x' WITH BINARY
--> COPY (SELECT 1) TO PROGRAM 'x' WITH (format binary)

COPY (DELETE FROM t RETURNING *) TO STDOUT
--> COPY (DELETE FROM t RETURNING *) TO STDOUT

COPY (SELECT 1) FROM STDIN
--! 42601 at 16: syntax error at or near "FROM"

COPY t TO STDOUT WHERE a > 0
--! 42601 at 17: WHERE clause not allowed with COPY TO

COPY t FROM PROGRAM STDIN
--! 42601: STDIN/STDOUT not allowed with PROGRAM

COPY t FROM STDIN ()
--! 42601 at 19: syntax error at or near ")"

EXPLAIN SELECT 1
--> EXPLAIN SELECT 1

EXPLAIN ANALYZE VERBOSE SELECT 1
--> EXPLAIN (analyze, verbose) SELECT 1

EXPLAIN (ANALYSE, COSTS off, BUFFERS true, FORMAT json, x 5, y 'z') DELETE FROM t
--> EXPLAIN (analyze, costs off, buffers true, format json, x 5, y 'z') DELETE FROM t

EXPLAIN (SELECT 1)
--> EXPLAIN SELECT 1

EXPLAIN (VALUES (1))
--> EXPLAIN VALUES (1)

EXPLAIN (values) SELECT 1
--> EXPLAIN (values) SELECT 1

EXPLAIN VERBOSE ANALYZE SELECT 1
--! 42601 at 16: syntax error at or near "ANALYZE"

EXPLAIN CREATE TABLE t AS SELECT 1
--> EXPLAIN CREATE TABLE t AS SELECT 1

EXPLAIN CREATE TABLE t (a int)
--! 42601 at 26: syntax error at or near "int"

EXPLAIN CREATE MATERIALIZED VIEW v AS SELECT 1
--> EXPLAIN CREATE MATERIALIZED VIEW v AS SELECT 1

EXPLAIN REFRESH MATERIALIZED VIEW v
--> EXPLAIN REFRESH MATERIALIZED VIEW v

EXPLAIN DECLARE c CURSOR FOR SELECT 1
--> EXPLAIN DECLARE c CURSOR FOR SELECT 1

EXPLAIN EXECUTE p(1)
--> EXPLAIN EXECUTE p(1)

EXPLAIN VACUUM
--! 42601 at 8: syntax error at or near "VACUUM"

VACUUM
--> VACUUM

VACUUM FULL FREEZE VERBOSE ANALYZE t, s.u (a, b)
--> VACUUM (full, freeze, verbose, analyze) t, s.u (a, b)

VACUUM FREEZE FULL
--! 42601 at 14: syntax error at or near "FULL"

VACUUM (FULL, PARALLEL 4, INDEX_CLEANUP auto, ANALYZE false) t
--> VACUUM (full, parallel 4, index_cleanup auto, analyze false) t

VACUUM ()
--! 42601 at 8: syntax error at or near ")"

ANALYZE
--> ANALYZE

ANALYSE VERBOSE t (a)
--> ANALYZE (verbose) t (a)

ANALYZE (SKIP_LOCKED) t
--> ANALYZE (skip_locked) t

CLUSTER
--> CLUSTER

CLUSTER VERBOSE
--> CLUSTER VERBOSE

CLUSTER t USING i
--> CLUSTER t USING i

CLUSTER i ON s.t
--> CLUSTER s.t USING i

CLUSTER (VERBOSE) t
--> CLUSTER (verbose) t

CLUSTER (VERBOSE)
--! 42601 at 17: syntax error at end of input

REINDEX INDEX i
--> REINDEX INDEX i

REINDEX (VERBOSE, TABLESPACE x) TABLE CONCURRENTLY s.t
--> REINDEX (verbose, tablespace x) TABLE CONCURRENTLY s.t

REINDEX SCHEMA s
--> REINDEX SCHEMA s

REINDEX SYSTEM d
--> REINDEX SYSTEM d

REINDEX DATABASE
--> REINDEX DATABASE
