select (1,2,3) overlaps (1,2)
--! 42601 at 7: wrong number of parameters on left side of OVERLAPS expression

select (1,2) overlaps (1,2,3)
--! 42601 at 22: wrong number of parameters on right side of OVERLAPS expression

select 1 + (1,2) overlaps (1,2)
--> SELECT 1 + ((1, 2) OVERLAPS (1, 2))

select (1,2) overlaps ((1,2))
--! 42601 at 28: syntax error at or near ")"

select ((1,2)) overlaps (1,2)
--! 42601 at 15: syntax error at or near "overlaps"

select (1,2) overlaps row(1,2)
--> SELECT (1, 2) OVERLAPS (1, 2)

select row(1,2) overlaps row(1)
--! 42601 at 25: wrong number of parameters on right side of OVERLAPS expression

select (1,2) overlaps 3
--! 42601 at 22: syntax error at or near "3"

select (1,2) overlaps (3)
--! 42601 at 24: syntax error at or near ")"

select extract("y" from x)
--> SELECT EXTRACT(y FROM x)

select extract(year from x)
--> SELECT EXTRACT(year FROM x)

select extract(foo from x)
--> SELECT EXTRACT(foo FROM x)

select extract('a' from x)
--> SELECT EXTRACT(a FROM x)

select extract(select from x)
--! 42601 at 15: syntax error at or near "select"

select current_schema(), current_time(3), current_date
--> SELECT "current_schema"(), CURRENT_TIME(3), CURRENT_DATE

select current_user(1)
--! 42601 at 19: syntax error at or near "("

select current_date()
--! 42601 at 19: syntax error at or near "("

select treat(1 as int)
--> SELECT pg_catalog.int4(1)

select a is nfc normalized, a is not normalized
--> SELECT a IS NFC NORMALIZED, a IS NOT NORMALIZED

select a is normalized is normalized
--> SELECT (a IS NORMALIZED) IS NORMALIZED

select xmlelement(name foo, xmlattributes(a as b, c), 'x')
--> SELECT XMLELEMENT(NAME foo, XMLATTRIBUTES(a AS b, c AS c), 'x')

select xmlparse(document 'x'), xmlparse(content 'x' strip whitespace)
--> SELECT XMLPARSE(DOCUMENT 'x' STRIP WHITESPACE), XMLPARSE(CONTENT 'x' STRIP WHITESPACE)

select xmlparse('x')
--! 42601 at 16: syntax error at or near "'x'"

select xmlroot(a, version no value, standalone no value), xmlroot(a, version 1)
--> SELECT XMLROOT(a, VERSION NO VALUE, STANDALONE NO VALUE), XMLROOT(a, VERSION 1)

select xmlpi(name "x", 1 ,2)
--! 42601 at 25: syntax error at or near ","

select xmlelement(name x, b, xmlattributes(a), b)
--! 42601 at 42: syntax error at or near "("

select xmlelement(name x, xmlattributes(a) b)
--! 42601 at 43: syntax error at or near "b"

select xmlserialize(document a as int[])
--! 42601 at 37: syntax error at or near "["

select xmlserialize(a as int)
--! 42601 at 20: syntax error at or near "a"

select xmlexists(-a passing b)
--! 42601 at 17: syntax error at or near "-"

select xmlexists(a passing by ref b by value)
--> SELECT XMLEXISTS(a PASSING b)

select substring(a from 1 for 2), substring(a for 2 from 1), substring(a for 1), substring(a, 1), substring(a similar b escape c), substring()
--> SELECT SUBSTRING(a FROM 1 FOR 2), SUBSTRING(a FROM 1 FOR 2), SUBSTRING(a FROM 1 FOR 1::integer), "substring"(a, 1), SUBSTRING(a FROM b FOR c), "substring"()

select substring(a from 1 from 2)
--! 42601 at 26: syntax error at or near "from"

select substring(a similar b)
--! 42601 at 28: syntax error at or near ")"

select overlay(a placing b from 1 for 2)
--> SELECT OVERLAY(a PLACING b FROM 1 FOR 2)

select overlay(a, b)
--> SELECT "overlay"(a, b)

select overlay(a placing b for 1)
--! 42601 at 27: syntax error at or near "for"

select trim(a)
--> SELECT TRIM(a)

select trim(both from a)
--> SELECT TRIM(a)

select trim(leading a from b, c)
--> SELECT TRIM(LEADING a FROM b, c)

select trim(both a)
--> SELECT TRIM(a)

select trim(from a)
--> SELECT TRIM(a)

select trim()
--! 42601 at 12: syntax error at or near ")"

select position(a in b)
--> SELECT POSITION(a IN b)

select position(a in b in c)
--! 42601 at 23: syntax error at or near "in"

select position(a and b in c)
--! 42601 at 18: syntax error at or near "and"

select position(a, b)
--! 42601 at 17: syntax error at or near ","

select normalize(a)
--> SELECT NORMALIZE(a)

select normalize(a, nfd)
--> SELECT NORMALIZE(a, NFD)

select normalize(a, b)
--! 42601 at 20: syntax error at or near "b"

select collation for (a), collation(a)
--> SELECT COLLATION FOR (a), "collation"(a)

select cast(a as int)
--> SELECT a::integer

select cast(a int)
--! 42601 at 14: syntax error at or near "int"

select coalesce()
--! 42601 at 16: syntax error at or near ")"

select nullif(a,b,c)
--! 42601 at 17: syntax error at or near ","

select greatest(a), least(a,b), grouping(a,b), grouping
--> SELECT GREATEST(a), LEAST(a, b), GROUPING(a, b), "grouping"
