-- A cast of an array constructor keeps the collation of its items, and makes rows of items that are arrays.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

-- Also run with partitions.
create table t (w text collate ci, u varchar collate "de-x-icu", x int[], s text[]);
--> CREATE TABLE

insert into t select v, v, '{1,2,3}', '{a,b}' from unnest(array['a', 'A', 'B', 'b']) v;
--> INSERT 0 4

select count(distinct array[w]::text[]), count(*) filter (where array[w]::varchar[] @> '{A}') from t;
--> 2|2

select u from t order by array[u]::text[];
--> a
--> A
--> b
--> B

select u from t where u < all (array['a' collate "C", 'b'::text]) order by 1;
--> A
--> B

select distinct array[s, s]::text[], 'a' = any (array[s]::text[]), array[x[1:2], x[2:3]]::bigint[], array[x, '{4,5,6}']::text[] from t;
--> {{a,b},{a,b}}|t|{{1,2},{2,3}}|{{1,2,3},{4,5,6}}

select array[array[x], array[x]]::numeric[] from t limit 1;
--> {{{1,2,3}},{{1,2,3}}}

select distinct 'a' = any (array[s]), 2 = any (array[(select x from t limit 1)]), 2 <> all (array[x, x]) from t;
--> t|t|f

select array[null::int[]], array[null::int[], '{}']::int[];
--> {}|{}

select count(*) from t where u = any (array[null collate "C", 'a']);
--> 1
