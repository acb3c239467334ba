-- The extension intarray.

select array[1,2] - 1;
--! 42883 operator does not exist: integer[] - integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

create extension intarray with schema public;
--> CREATE EXTENSION

select icount(a), #a, sort(a), sort(a, 'DESC'), sort_asc(a), sort_desc(a), uniq(a), idx(a, 1), a # 9, subarray(a, 2), subarray(a, 2, 2), subarray(a, -2), subarray(a, 1, -1), subarray(a, 9), intset(4) from (values ('{3,3,1,2,3}'::int[]), ('{}')) v (a);
--> 5|5|{1,2,3,3,3}|{3,3,3,2,1}|{1,2,3,3,3}|{3,3,3,2,1}|{3,1,2,3}|3|0|{3,1,2,3}|{3,1}|{2,3}|{3,3,1,2}|{}|{4}
--> 0|0|{}|{}|{}|{}|{}|0|0|{}|{}|{}|{}|{}|{4}

select a + 7, a + a, a - 3, a - '{1}'::int[], a | 0, a | '{9,2}'::int[], a & '{2,3,8}', a && '{2}', a @> '{1,2}', a || 5 from (values ('{3,3,1,2}'::int[])) v (a);
--> {3,3,1,2,7}|{3,3,1,2,3,3,1,2}|{1,2}|{2,3}|{0,1,2,3}|{1,2,3,9}|{2,3}|t|t|{3,3,1,2,5}

select sort('{1,null}'::int[]);
--! 22004 array must not contain nulls

select sort('{2,1}'::int[], 'up');
--! 22023 second parameter must be "ASC" or "DESC"

select q::query_int from unnest(array['1', '1&2|-3', '1|2|3', '!(1&2)&(3|4)', '!!1']) q;
--> 1
--> 1 & 2 | -3
--> ( 1 | 2 ) | 3
--> !( 1 & 2 ) & ( 3 | 4 )
--> !( !1 )

select '1 &'::query_int;
--! 42601 syntax error

select '{1,2}'::int[] @@ '1&(2|3)', '1&!2'::query_int ~~ '{1,2}'::int[];
--> t|f

create table tagged (id int, a int[], b int[]);
--> CREATE TABLE

insert into tagged select g, array[g % 7, 10 + g % 31], array[g % 7, 10 + g % 31] from generate_series(1, 1500) g;
--> INSERT 0 1500

create index on tagged using gist (a);
--> CREATE INDEX

create index on tagged using gin (b gin__int_ops);
--> CREATE INDEX

select indexdef from pg_indexes where tablename = 'tagged' order by indexname;
--> CREATE INDEX tagged_a_idx ON answers.tagged USING gist (a)
--> CREATE INDEX tagged_b_idx ON answers.tagged USING gin (b gin__int_ops)

set enable_seqscan = off;
--> SET

select count(*) from tagged where a @@ '3 & (11 | 12)';
--> 14

select count(*) from tagged where b @@ '3 & !12';
--> 207

select count(*) from tagged where a @> '{3,11}' or a && '{40}';
--> 55

create view sorted as select sort(a), a - 1 as rest from tagged;
--> CREATE VIEW

select pg_get_viewdef('sorted');
-->  SELECT sort(tagged.a) AS sort,
-->     (tagged.a - 1) AS rest
-->    FROM tagged;

drop extension intarray;
--! 2BP01 cannot drop extension intarray because other objects depend on it
--- DETAIL: view sorted depends on operator -(integer[],integer)
--. DETAIL: index tagged_a_idx depends on operator class gist__int_ops for access method gist
--. DETAIL: index tagged_b_idx depends on operator class gin__int_ops for access method gin
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.
--+ DETAIL: view sorted depends on extension intarray

create view matching as select array[1, 2] @@ '1&2' as found;
--> CREATE VIEW

set search_path = answers;
--> SET

select pg_get_viewdef('matching');
-->  SELECT (ARRAY[1, 2] OPERATOR(public.@@) '1 & 2'::public.query_int) AS found;
