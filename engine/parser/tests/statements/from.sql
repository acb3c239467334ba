select * from (select 1)
--> SELECT * FROM (SELECT 1)

select * from (values (1))
--> SELECT * FROM (VALUES (1))

select * from (values (1) union select 2)
--> SELECT * FROM (VALUES (1) UNION SELECT 2)

select * from (select 1) union select 2
--> SELECT * FROM (SELECT 1) UNION SELECT 2

select * from (select 1) 5
--! 42601 at 25: syntax error at or near "5"

select * from ((select 1))
--> SELECT * FROM (SELECT 1)

select * from ((select 1) x)
--! 42601 at 27: syntax error at or near ")"

select * from ((select 1) join x on true)
--> SELECT * FROM (SELECT 1) JOIN x ON true

select * from ((select 1) x join y on true) z
--> SELECT * FROM ((SELECT 1) AS x JOIN y ON true) AS z

select * from ((select 1) union select 2) z
--> SELECT * FROM (SELECT 1 UNION SELECT 2) AS z

select * from (((select 1)) union select 2) z
--> SELECT * FROM (SELECT 1 UNION SELECT 2) AS z

select * from (((select 1)) x join b on true) z
--> SELECT * FROM ((SELECT 1) AS x JOIN b ON true) AS z

select * from ((a join b on true) x)
--! 42601 at 35: syntax error at or near ")"

select * from ((a join b on true) x join c on true)
--> SELECT * FROM (a JOIN b ON true) AS x JOIN c ON true

select * from ((a join b on true))
--> SELECT * FROM a JOIN b ON true

select * from ((a join b on true)) as x
--> SELECT * FROM (a JOIN b ON true) AS x

select * from ((a join b on true) join c on true)
--> SELECT * FROM a JOIN b ON true JOIN c ON true

select * from (a)
--! 42601 at 16: syntax error at or near ")"

select * from (a) b
--! 42601 at 16: syntax error at or near ")"

select * from (a, b)
--! 42601 at 16: syntax error at or near ","

select * from lateral a
--! 42601 at 23: syntax error at end of input

select * from lateral (select 1)
--> SELECT * FROM LATERAL (SELECT 1)

select * from lateral f(1) x, lateral (select 1) y, lateral rows from (f(1)), lateral xmltable('/r' passing x columns a int)
--> SELECT * FROM LATERAL f(1) AS x, LATERAL (SELECT 1) AS y, LATERAL ROWS FROM(f(1)), LATERAL XMLTABLE('/r' PASSING x COLUMNS a integer)

select * from a join b
--! 42601 at 22: syntax error at end of input

select * from a natural join b on true
--! 42601 at 31: syntax error at or near "on"

select * from a natural left outer join b natural inner join c natural full join d
--> SELECT * FROM a NATURAL LEFT JOIN b NATURAL JOIN c NATURAL FULL JOIN d

select * from a natural b
--! 42601 at 24: syntax error at or near "b"

select * from a natural cross join b
--! 42601 at 24: syntax error at or near "cross"

select * from a cross join b on true
--! 42601 at 29: syntax error at or near "on"

select * from a cross b
--! 42601 at 22: syntax error at or near "b"

select * from a cross join b join c on true, d
--> SELECT * FROM a CROSS JOIN b JOIN c ON true, d

select * from a join b cross join c on true
--> SELECT * FROM a JOIN (b CROSS JOIN c) ON true

select * from a join b using (x) as y
--> SELECT * FROM a JOIN b USING (x) AS y

select * from a join b using (x) as y(z)
--! 42601 at 37: syntax error at or near "("

select * from a join b using (x) y
--! 42601 at 33: syntax error at or near "y"

select * from a join b using x
--! 42601 at 29: syntax error at or near "x"

select * from a join b join c on true on true
--> SELECT * FROM a JOIN (b JOIN c ON true) ON true

select * from a join b join c on true on true on true
--! 42601 at 46: syntax error at or near "on"

select * from (a join b using (x)) as y(z)
--> SELECT * FROM (a JOIN b USING (x)) AS y(z)

select * from a b(c, d) tablesample f(1) repeatable (1)
--> SELECT * FROM a AS b(c, d) TABLESAMPLE f(1) REPEATABLE (1)

select * from a tablesample x.f(1) b
--! 42601 at 35: syntax error at or near "b"

select * from a tablesample f()
--! 42601 at 30: syntax error at or near ")"

select * from only (a), only b, a *, only a *
--! 42601 at 44: syntax error at or near "*"

select * from only (a) b, a * b, only a b
--> SELECT * FROM ONLY a AS b, a AS b, ONLY a AS b

select * from f() with ordinality as x(a, b), rows from (f(), g() as (a int)) with ordinality x
--> SELECT * FROM f() WITH ORDINALITY AS x(a, b), ROWS FROM(f(), g() AS (a integer)) WITH ORDINALITY AS x

select * from f() as (a int, b text collate "C"), f() x(a int), f() as x (a, b int)
--! 42601 at 79: syntax error at or near "int"

select * from f() as (a)
--! 42601 at 23: syntax error at or near ")"

select * from f() x()
--! 42601 at 20: syntax error at or near ")"

select * from f() as x(a int) with ordinality
--! 42601 at 30: syntax error at or near "with"

select * from current_date, coalesce(1,2) x, cast(1 as int)
--> SELECT * FROM CURRENT_DATE, COALESCE(1, 2) AS x, CAST(1 AS integer)

select * from current_user x, extract(year from y), left('a', 1)
--> SELECT * FROM CURRENT_USER AS x, EXTRACT(year FROM y), "left"('a', 1)

select * from case when 1 then 2 end
--! 42601 at 14: syntax error at or near "case"

select * from 1
--! 42601 at 14: syntax error at or near "1"

select * from 'a'
--! 42601 at 14: syntax error at or near "'a'"

select * from f() over ()
--! 42601 at 24: syntax error at or near ")"

select * from f() filter (where true)
--! 42601 at 26: syntax error at or near "where"

select * from x.f(1) y, int.f() y
--> SELECT * FROM x.f(1) AS y, "int".f() AS y

select * from grouping(1)
--! 42601 at 22: syntax error at or near "("

select * from exists(select 1)
--! 42601 at 20: syntax error at or near "("

select * from rows
--> SELECT * FROM rows

select * from rows from x
--! 42601 at 24: syntax error at or near "x"

select * from xmltable
--> SELECT * FROM "xmltable"

select * from xmltable('/r' passing x columns a int foo 'x')
--! 42601 at 52: unrecognized column option "foo"

select * from xmltable('/r' passing x columns a int path 'x' path 'y')
--! 42601 at 61: only one PATH value per column is allowed

select * from xmltable('/r' passing x columns a int default 'x' default 'y')
--! 42601 at 64: only one DEFAULT value is allowed

select * from xmltable('/r' passing x columns a int null not null)
--! 42601 at 57: conflicting or redundant NULL / NOT NULL declarations for column "a"

select * from xmltable('/r' passing x columns a int not null null)
--! 42601 at 61: conflicting or redundant NULL / NOT NULL declarations for column "a"

select * from xmltable(xmlnamespaces('x' as x, default 'y', default 'z'), '/r' passing by ref x by value columns a int null path 'x', b for ordinality) x
--> SELECT * FROM XMLTABLE(XMLNAMESPACES('x' AS x, DEFAULT 'y', DEFAULT 'z'), '/r' PASSING x COLUMNS a integer PATH 'x', b FOR ORDINALITY) AS x

select * from xmltable('/r' passing x columns a int "path" 'x' 3)
--! 42601 at 63: syntax error at or near "3"

select * from a left b
--! 42601 at 21: syntax error at or near "b"

select * from a left join b on true
--> SELECT * FROM a LEFT JOIN b ON true

select * from a as left
--! 42601 at 19: syntax error at or near "left"

select * from a full
--! 42601 at 20: syntax error at end of input

select * from a as b(c) d
--! 42601 at 24: syntax error at or near "d"

select * from a b(c int)
--! 42601 at 20: syntax error at or near "int"

select * from a, b, 
--! 42601 at 19: syntax error at end of input

select * from a.b.c, a.b.c.d
--! 42601 at 21: improper qualified name (too many dotted names): a.b.c.d

select * from a[1]
--! 42601 at 18: syntax error at end of input

select * from a.*
--! 42601 at 17: syntax error at end of input

select * from a.b.*
--! 42601 at 19: syntax error at end of input
