-- A strict function in FROM that does not return a set returns one row of NULLs for a NULL argument.
-- Also run with partitions.
create table docs (id int, n int, j jsonb);
--> CREATE TABLE

insert into docs values (1, 1, '{"a": 1, "b": 2}'), (2, null, null);
--> INSERT 0 2

create function pair(x int, out a int, out b int) strict language sql as 'select x, x';
--> CREATE FUNCTION

create function untyped(x int) returns record strict language sql as 'select x, x';
--> CREATE FUNCTION

create function pairs(x int, out a int, out b int) returns setof record strict language sql as 'select x, x';
--> CREATE FUNCTION

select id, r.* from docs, jsonb_to_record(j) r (a int, b int) order by id;
--> 1|1|2
--> 2|-|-

select id, r.* from docs, json_to_record(j::json) r (a int, b int) order by id;
--> 1|1|2
--> 2|-|-

select id, r.* from docs, pair(n) with ordinality r order by id;
--> 1|1|1|1
--> 2|-|-|1

select id, r.* from docs, untyped(n) r (a int, b int) order by id;
--> 1|1|1
--> 2|-|-

select id, r.* from docs, pairs(n) r order by id;
--> 1|1|1

select id, r.* from docs, jsonb_to_recordset(case when n = 1 then '[{"a": 1}]'::jsonb end) r (a int) order by id;
--> 1|1
