SELECT
--> SELECT

SELECT DISTINCT ON (a) a AS "B", b FROM s.t AS x (c, d), ONLY u TABLESAMPLE bernoulli (5) REPEATABLE (1) WHERE a > 0 GROUP BY DISTINCT a, ROLLUP (b), GROUPING SETS ((), (a, b), CUBE (c)) HAVING count(*) > 1 WINDOW w AS (ORDER BY a) ORDER BY a USING <, b DESC NULLS FIRST LIMIT 5 OFFSET 2 FOR UPDATE OF t SKIP LOCKED
--> SELECT DISTINCT ON (a) a AS "B", b FROM s.t AS x(c, d), ONLY u TABLESAMPLE bernoulli(5) REPEATABLE (1) WHERE a > 0 GROUP BY DISTINCT a, ROLLUP (b), GROUPING SETS ((), (a, b), CUBE (c)) HAVING count(*) > 1 WINDOW w AS (ORDER BY a) ORDER BY a USING <, b DESC NULLS FIRST OFFSET 2 LIMIT 5 FOR UPDATE OF t SKIP LOCKED

SELECT * FROM a JOIN b USING (c) AS d LEFT JOIN (e CROSS JOIN f) ON true NATURAL FULL JOIN g, LATERAL (SELECT 1) x, (h JOIN i ON true) AS j
--> SELECT * FROM a JOIN b USING (c) AS d LEFT JOIN (e CROSS JOIN f) ON true NATURAL FULL JOIN g, LATERAL (SELECT 1) AS x, (h JOIN i ON true) AS j

SELECT * FROM f(1) WITH ORDINALITY AS a (b, c), ROWS FROM (g() AS (a int), h()) AS x, k() AS (a int, b text), CAST(1 AS int) AS y
--> SELECT * FROM f(1) WITH ORDINALITY AS a(b, c), ROWS FROM(g() AS (a integer), h()) AS x, k() AS (a integer, b text), CAST(1 AS integer) AS y

SELECT 1 UNION ALL SELECT 2 INTERSECT SELECT 3 EXCEPT (SELECT 4 LIMIT 1) ORDER BY 1 FETCH FIRST 2 ROWS WITH TIES
--> SELECT 1 UNION ALL (SELECT 2 INTERSECT SELECT 3) EXCEPT (SELECT 4 LIMIT 1) ORDER BY 1 FETCH FIRST 2 ROWS WITH TIES

(SELECT 1 UNION SELECT 2) INTERSECT SELECT 3
--> (SELECT 1 UNION SELECT 2) INTERSECT SELECT 3

WITH RECURSIVE a (b) AS (SELECT 1), c AS NOT MATERIALIZED (DELETE FROM t RETURNING *) SEARCH DEPTH FIRST BY d SET e CYCLE f SET g TO true DEFAULT int '0' USING h SELECT * FROM a
--> WITH RECURSIVE a (b) AS (SELECT 1), c AS NOT MATERIALIZED (DELETE FROM t RETURNING *) SEARCH DEPTH FIRST BY d SET e CYCLE f SET g TO true DEFAULT integer '0' USING h SELECT * FROM a

VALUES (1, DEFAULT), (2, 'x')
--> VALUES (1, DEFAULT), (2, 'x')

TABLE t
--> SELECT * FROM t

SELECT 1 INTO TEMP t
--> SELECT 1 INTO TEMPORARY TABLE t

INSERT INTO s.t AS x (a, b[1], c.d) OVERRIDING USER VALUE VALUES (1, 2, 3) ON CONFLICT (a, lower(b)) WHERE c DO UPDATE SET a = excluded.a, (b, c) = (1, 2) WHERE d RETURNING *, a AS z
--> INSERT INTO s.t AS x (a, b[1], c.d) OVERRIDING USER VALUE VALUES (1, 2, 3) ON CONFLICT (a, lower(b)) WHERE c DO UPDATE SET a = excluded.a, (b, c) = (1, 2) WHERE d RETURNING *, a AS z

INSERT INTO t DEFAULT VALUES ON CONFLICT ON CONSTRAINT c DO NOTHING
--> INSERT INTO t DEFAULT VALUES ON CONFLICT ON CONSTRAINT c DO NOTHING

WITH a AS (SELECT 1) UPDATE ONLY t x SET a = DEFAULT, (b, c) = (SELECT 1, 2) FROM u WHERE CURRENT OF c
--> WITH a AS (SELECT 1) UPDATE ONLY t AS x SET a = DEFAULT, (b, c) = (SELECT 1, 2) FROM u WHERE CURRENT OF c

DELETE FROM t USING u WHERE t.a = u.a RETURNING a
--> DELETE FROM t USING u WHERE t.a = u.a RETURNING a

MERGE INTO t USING u ON t.a = u.a WHEN MATCHED AND b THEN UPDATE SET c = 1 WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT (a) VALUES (1) WHEN NOT MATCHED THEN DO NOTHING
--> MERGE INTO t USING u ON t.a = u.a WHEN MATCHED AND b THEN UPDATE SET c = 1 WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT (a) VALUES (1) WHEN NOT MATCHED THEN DO NOTHING

SELECT xmlelement(name a, xmlattributes(b AS c), d), xmlforest(a, b AS c), xmlparse(document a preserve whitespace), xmlroot(a, version no value, standalone yes), xmlserialize(content a AS text) FROM xmltable(xmlnamespaces('u' AS n), '/r' PASSING d COLUMNS a int PATH 'p' DEFAULT 5 NOT NULL, b FOR ORDINALITY) AS x
--> SELECT XMLELEMENT(NAME a, XMLATTRIBUTES(b AS c), d), XMLFOREST(a AS a, b AS c), XMLPARSE(DOCUMENT a PRESERVE WHITESPACE), XMLROOT(a, VERSION NO VALUE, STANDALONE YES), XMLSERIALIZE(CONTENT a AS text) FROM XMLTABLE(XMLNAMESPACES('u' AS n), '/r' PASSING d COLUMNS a integer DEFAULT 5 PATH 'p' NOT NULL, b FOR ORDINALITY) AS x

select 1 order by 1 order by 2
--! 42601 at 20: syntax error at or near "order"

(select 1 order by 1) order by 2
--! 42601 at 31: multiple ORDER BY clauses not allowed

(select 1 order by 1) order by a + b, c
--! 42601 at 31: multiple ORDER BY clauses not allowed

(select 1 order by 1) order by (a) 
--! 42601 at 32: multiple ORDER BY clauses not allowed

(select 1 limit 1) limit 2
--! 42601 at 25: multiple LIMIT clauses not allowed

(select 1 offset 1) offset 2
--! 42601 at 27: multiple OFFSET clauses not allowed

select 1 limit 1 limit 2
--! 42601 at 17: syntax error at or near "limit"

select 1 limit 1 offset 2 limit 3
--! 42601 at 26: syntax error at or near "limit"

select 1 offset 2 limit 3 offset 3
--! 42601 at 26: syntax error at or near "offset"

select 1 fetch first 2 rows with ties
--! 42601: WITH TIES cannot be specified without ORDER BY clause

select 1 fetch first 2 rows with ties foo
--! 42601: WITH TIES cannot be specified without ORDER BY clause

select 1 fetch first 2 rows only offset 3
--> SELECT 1 OFFSET 3 LIMIT 2

(select 1 order by 1 fetch first 1 row with ties) limit 3
--! 42601 at 56: multiple LIMIT clauses not allowed

(select 1 order by 1 limit 3) fetch first 1 row with ties
--! 42601 at 42: multiple LIMIT clauses not allowed

select 1 order by 1 fetch first row with ties for update skip locked
--! 42601: SKIP LOCKED and WITH TIES options cannot be used together

(select 1 order by 1 fetch first row with ties) for update skip locked
--> (SELECT 1 ORDER BY 1 FETCH FIRST 1 ROWS WITH TIES) FOR UPDATE SKIP LOCKED

select 1 for update for share limit 1
--> SELECT 1 LIMIT 1 FOR UPDATE FOR SHARE

select 1 limit 1 for update
--> SELECT 1 LIMIT 1 FOR UPDATE

select 1 for update limit 1 for share
--! 42601 at 28: syntax error at or near "for"

select 1 limit 1,2
--! 42601 at 9: LIMIT #,# syntax is not supported (Use separate LIMIT and OFFSET clauses.)

select 1 limit all offset 1 rows
--> SELECT 1 OFFSET 1 LIMIT ALL

select 1 fetch next -1 rows only
--> SELECT 1 LIMIT -1

select 1 fetch next -a rows only
--! 42601 at 21: syntax error at or near "a"

select 1 fetch next 1+1 rows only
--! 42601 at 21: syntax error at or near "+"

select 1 fetch next (1+1) row only
--> SELECT 1 LIMIT 1 + 1

select 1 fetch first f(1) rows only
--> SELECT 1 LIMIT f(1)

select 1 fetch 1 rows only
--! 42601 at 15: syntax error at or near "1"

select 1 fetch first 1 only
--! 42601 at 23: syntax error at or near "only"

select 1 offset a row
--> SELECT 1 OFFSET a

select 1 offset 1 + 1 row
--! 42601 at 22: syntax error at or near "row"

select 1 for read only
--> SELECT 1

select 1 for key share of a.b, c nowait
--> SELECT 1 FOR KEY SHARE OF a.b, c NOWAIT

select 1 for no key update, 2
--! 42601 at 26: syntax error at or near ","

select 1 for no update
--! 42601 at 16: syntax error at or near "update"

select 1 for key update
--! 42601 at 17: syntax error at or near "update"

select distinct on (a,b) c, distinct
--! 42601 at 28: syntax error at or near "distinct"

select all from t
--> SELECT FROM t

select distinct from t
--! 42601 at 16: syntax error at or near "from"

select distinct
--! 42601 at 15: syntax error at end of input

select
--> SELECT

select;
--> SELECT

select where true
--> SELECT WHERE true

select into t from x
--> SELECT INTO TABLE t FROM x

select 1 into temp table t from x into y
--! 42601 at 34: syntax error at or near "into"

select 1 into temp from x
--> SELECT 1 INTO TABLE temp FROM x

select 1 into temp t
--> SELECT 1 INTO TEMPORARY TABLE t

select 1 into local temporary t
--> SELECT 1 INTO TEMPORARY TABLE t

select 1 into local t
--! 42601 at 20: syntax error at or near "t"

select 1 into unlogged table t
--> SELECT 1 INTO UNLOGGED TABLE t

select 1 into unlogged
--> SELECT 1 INTO TABLE unlogged

select 1 into table t
--> SELECT 1 INTO TABLE t

select 1 into temp.x
--> SELECT 1 INTO TABLE temp.x

select 1 union select 2 into x
--> SELECT 1 UNION SELECT 2 INTO TABLE x

(select 1) into x
--! 42601 at 11: syntax error at or near "into"

select from a
--> SELECT FROM a

values (1), (2,3)
--> VALUES (1), (2, 3)

values ()
--! 42601 at 8: syntax error at or near ")"

values
--! 42601 at 6: syntax error at end of input

values (1), 2
--! 42601 at 12: syntax error at or near "2"

values (default) order by 1 limit 1
--> VALUES (DEFAULT) ORDER BY 1 LIMIT 1

table a
--> SELECT * FROM a

table only a*
--! 42601 at 12: syntax error at or near "*"

table a *
--> SELECT * FROM a

table (a)
--! 42601 at 6: syntax error at or near "("

select 1 group by ()
--> SELECT 1 GROUP BY ()

select 1 group by distinct a, (a,b), rollup(a,(b,c)), cube(c), grouping sets ((a), (), rollup(b), grouping sets (a)), rollup(distinct a)
--! 42601 at 125: syntax error at or near "distinct"

select 1 group by all a
--> SELECT 1 GROUP BY a

select 1 group by rollup(), 1
--! 42601 at 25: syntax error at or near ")"

select 1 group by rollup
--> SELECT 1 GROUP BY rollup

select 1 group by grouping sets
--! 42601 at 31: syntax error at end of input

select 1 group by grouping(a)
--> SELECT 1 GROUP BY GROUPING(a)

select 1 group by a having b window w as (partition by a), x as (w)
--> SELECT 1 GROUP BY a HAVING b WINDOW w AS (PARTITION BY a), x AS (w)

select 1 window w (partition by a)
--! 42601 at 18: syntax error at or near "("

select 1 having a group by b
--! 42601 at 18: syntax error at or near "group"

select 1 except all select 2 intersect distinct select 3
--> SELECT 1 EXCEPT ALL (SELECT 2 INTERSECT SELECT 3)

select 1 union all distinct select 2
--! 42601 at 19: syntax error at or near "distinct"

select 1 union
--! 42601 at 14: syntax error at end of input

select 1 union (select 2
--! 42601 at 24: syntax error at end of input

select 1 union select 2 order by 1 union select 3
--! 42601 at 35: syntax error at or near "union"

((select 1) union (select 2)) intersect select 3
--> (SELECT 1 UNION SELECT 2) INTERSECT SELECT 3

(select 1))
--! 42601 at 10: syntax error at or near ")"

((select 1)
--! 42601 at 11: syntax error at end of input

(1)
--! 42601 at 1: syntax error at or near "1"

(a)
--! 42601 at 1: syntax error at or near "a"

select 1 where current of a
--! 42601 at 23: syntax error at or near "of"

delete from x where current of a
--> DELETE FROM x WHERE CURRENT OF a

delete from x where current of $1
--! 42601 at 31: syntax error at or near "$1"

update x set a = 1 where current of a and true
--! 42601 at 38: syntax error at or near "and"

delete from x where current
--> DELETE FROM x WHERE current

select 1 order by 1 using <
--> SELECT 1 ORDER BY 1 USING <

select 1 order by 1 using operator(pg_catalog.<) nulls first
--> SELECT 1 ORDER BY 1 USING OPERATOR(pg_catalog.<) NULLS FIRST

select 1 order by 1 using < desc
--! 42601 at 28: syntax error at or near "desc"

select a nulls
--> SELECT a AS nulls

select 1 order by a nulls
--! 42601 at 20: syntax error at or near "nulls"

select 1 order by a nulls 1
--! 42601 at 20: syntax error at or near "nulls"

select 1 for read only for update
--! 42601 at 23: syntax error at or near "for"

select 1 for update for read only
--! 42601 at 24: syntax error at or near "read"

select 1 for read only limit 1
--> SELECT 1 LIMIT 1

select 1 limit 1 for read only
--> SELECT 1 LIMIT 1

select 1 fetch first row(1) rows only
--> SELECT 1 LIMIT ROW(1)

select 1 offset not a row
--! 42601 at 22: syntax error at or near "row"

select 1 offset + 1 rows
--> SELECT 1 OFFSET +1

select 1 offset + a rows
--! 42601 at 20: syntax error at or near "rows"

select 1 offset row
--> SELECT 1 OFFSET "row"

select 1 offset default row
--! 42601 at 24: syntax error at or near "row"

select 1 for update of a.b.c.d
--! 42601 at 23: improper qualified name (too many dotted names): a.b.c.d

select 1 into t.*
--! 42601 at 17: syntax error at end of input

(select 1 limit 1) fetch first row only
--! 42601: multiple LIMIT clauses not allowed

(select 1 limit 1) limit all
--! 42601 at 25: multiple LIMIT clauses not allowed
