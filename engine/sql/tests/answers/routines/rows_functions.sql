-- Also run with partitions.
create table t (id int primary key, n int, a int[]);
--> CREATE TABLE

insert into t values (1, 2, '{7,8}'), (2, 0, '{}'), (3, 1, null), (4, 3, '{9}');
--> INSERT 0 4

-- In FROM: one column has the name of the function, or of the alias.
select * from generate_series(1, 3);
--> 1
--> 2
--> 3

select g, g.g, x.* from generate_series(1, 5, 2) g, generate_series(2, 1, -1) as x(y) order by 1, 3;
--> 1|1|1
--> 1|1|2
--> 3|3|1
--> 3|3|2
--> 5|5|1
--> 5|5|2

select * from generate_series(5::bigint, 1);

select * from generate_series(1, 2.5, 0.7);
--> 1
--> 1.7
--> 2.4

select * from generate_series(1, 3, 0);
--! 22023 step size cannot equal zero

select * from generate_series(1, null);

select * from generate_series(2147483646, 2147483647);
--> 2147483646
--> 2147483647

select * from unnest(array[1, 2], array['a', 'b', 'c']);
--> 1|a
--> 2|b
--> -|c

select * from unnest(array['x', 'y']) with ordinality;
--> x|1
--> y|2

select n, v from unnest(array['x', 'y']) with ordinality as u(v, n) where n > 1;
--> 2|y

select * from rows from (generate_series(1, 3), unnest(array['a', 'b'])) as r(n, v);
--> 1|a
--> 2|b
--> 3|-

select * from rows from (generate_series(1, 2), upper('a')) with ordinality;
--> 1|A|1
--> 2|-|2

select * from upper('a');
--> A

select * from upper('a') as u;
--> A

select * from coalesce(null, 3) as c(v);
--> 3

select * from string_to_table('a,b', ',') s where s <> 'a';
--> b

select * from generate_subscripts(array[5, 6, 7], 1) s;
--> 1
--> 2
--> 3

select count(*), sum(n) from generate_series(1, 1000) n;
--> 1000|500500

select * from generate_series(1, generate_series(1, 2));
--! 0A000 set-returning functions must appear at top level of FROM

select * from upper('a') as u(x int);
--! 42601 a column definition list is only allowed for functions returning "record"

select * from generate_series(1, 2) as g(a, b);
--! 42P10 table "g" has 1 columns available but 2 columns specified

select * from nofunction(1);
--! 42883 function nofunction(integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- In select lists: side by side, and nested ones below.
select generate_series(1, 3), generate_series(1, 2);
--> 1|1
--> 2|2
--> 3|-

select id, unnest(a) from t order by 1, 2;
--> 1|7
--> 1|8
--> 4|9

select id, generate_series(1, n) as g, n from t order by id desc, g;
--> 4|1|3
--> 4|2|3
--> 4|3|3
--> 3|1|1
--> 1|1|2
--> 1|2|2

select generate_series(10, generate_series(10, 30, 10), 10), unnest(array['x', 'y']);
--> 10|x
--> 10|y
--> 20|y
--> 10|-
--> 20|-
--> 30|-

select generate_series(1, 2) + generate_series(1, 3);
--> 2
--> 4
--> -

select unnest(array[3, 1, 2]) order by 1;
--> 1
--> 2
--> 3

select unnest(array[3, 1, 2]) order by 1 limit 1;
--> 1

select distinct unnest(array[3, 1, 3]) as v order by v;
--> 1
--> 3

select id from t order by id, generate_series(1, 2) limit 3;
--> 1
--> 1
--> 2

select generate_series(1, 2), generate_series(1, 2);
--> 1|1
--> 2|2

select count(*), generate_series(1, 2) g from t group by g order by g;
--> 4|1
--> 4|2

select generate_series(1, count(*)::int) from t;
--> 1
--> 2
--> 3
--> 4

select n, generate_series(1, 2), sum(id) from t group by n order by 1, 2;
--> 0|1|2
--> 0|2|2
--> 1|1|3
--> 1|2|3
--> 2|1|1
--> 2|2|1
--> 3|1|4
--> 3|2|4

select generate_series(1, n) from t group by id order by 1;
--> 1
--> 1
--> 1
--> 2
--> 2
--> 3

select s from (select unnest(a) as s, id from t) x where s > 7 and id < 4;
--> 8

select id from t where generate_series(1, 2) = 1;
--! 0A000 set-returning functions are not allowed in WHERE

select case when true then generate_series(1, 2) end;
--! 0A000 set-returning functions are not allowed in CASE
--- HINT: You might be able to move the set-returning function into a LATERAL FROM item.

select sum(generate_series(1, 2));
--! 0A000 aggregate function calls cannot contain set-returning function calls
--- HINT: You might be able to move the set-returning function into a LATERAL FROM item.

select 1 limit generate_series(1, 2);
--! 0A000 set-returning functions are not allowed in LIMIT

select 1 having generate_series(1, 2) = 1;
--! 0A000 set-returning functions are not allowed in HAVING

insert into t select generate_series(10, 12), 0, null::int[];
--> INSERT 0 3

select id from t where id > 9 order by id;
--> 10
--> 11
--> 12
