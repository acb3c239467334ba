-- Also run with partitions.
create table t (id int primary key, k int, s text, n numeric, f float8, r real, b bytea, a int[], d date);
--> CREATE TABLE

insert into t values (1, 10, 'x', 1.5, 1.5, 1.5, '\x01', '{1,2}', '2024-01-01'), (2, 20, 'y', 2.25, 2.25, 2.25, '\x02', '{3,4}', '2024-01-02'), (3, 10, 'z', null, 1e10, 0.1, null, '{5,6}', null), (4, null, 'x', -3, -7.125, 3, '\xff', '{7,8}', '2023-12-31');
--> INSERT 0 4

select count(*), count(k), count(distinct k), count(distinct s), sum(distinct k) from t;
--> 4|3|2|3|30

select sum(id), sum(id::bigint), sum(id::smallint), sum(n), sum(f), sum(r), avg(id), avg(n), avg(f), avg(r) from t;
--> 10|10|10|0.75|9999999996.625|6.85|2.5000000000000000|0.25000000000000000000|2499999999.15625|1.712500000372529

select pg_typeof(sum(id)), pg_typeof(sum(id::bigint)), pg_typeof(sum(r)), pg_typeof(avg(r)), pg_typeof(max(s::varchar(3))), pg_typeof(array_agg(s::varchar(3))) from t;
--> bigint|numeric|real|double precision|text|character varying[]

select min(s), max(s), min(d), max(d), min(a), max(a), min(n), max(f), min(s::char(5)), max(id::oid) from t;
--> x|z|2023-12-31|2024-01-02|{1,2}|{7,8}|-3|10000000000|x    |4

select array_agg(id), array_agg(k), array_agg(s order by id desc), array_agg(a order by id) from t;
--> {1,2,3,4}|{10,20,10,NULL}|{x,z,y,x}|{{1,2},{3,4},{5,6},{7,8}}

select array_agg(distinct k), array_agg(distinct k order by k desc), array_agg(distinct s) from t;
--> {10,20,NULL}|{NULL,20,10}|{x,y,z}

select string_agg(s, ','), string_agg(s, ',' order by s desc, id), string_agg(distinct s, '-'), string_agg(b, '\x00'), string_agg(s, null) from t;
--> x,y,z,x|z,y,x,x|x-y-z|\x01000200ff|xyzx

select string_agg(s, id::text order by id) from t;
--> x2y3z4x

select k, array_agg(id order by s desc) from t group by k order by k;
--> 10|{3,1}
--> 20|{2}
--> -|{4}

select bit_and(id), bit_or(id), bit_xor(id), bit_or(id::smallint), bit_xor(id::bigint) from t;
--> 0|7|4|7|4

select bool_and(id > 0), bool_or(id > 9), every(k > 10), bool_or(null) from t;
--> t|f|f|-

select variance(id), var_pop(id), stddev(id), stddev_pop(id), stddev_samp(n), var_samp(n) from t;
--> 1.6666666666666667|1.2500000000000000|1.2909944487358056|1.1180339887498948|2.8394541729001368|8.0625000000000000

select variance(f), var_pop(r), stddev(f), stddev_pop(r) from t where id <> 3;
--> 27.140625|0.375|5.209666496043677|0.6123724356957945

select var_pop(n), var_samp(n), stddev_pop(n), stddev_samp(n) from t where id = 1;
--> 0|-|0|-

select stddev_pop(n * 1000000000000), stddev_pop(n / 1000000000000), stddev_pop(n::numeric(10, 4)) from t;
--> 2318404623873.9259|0.0000000000023184046238739259381291040184975436565658672280190746|2.3184046238739259

select x, var_pop(x::float8), var_samp(x::float8), var_pop(x::numeric), var_samp(x::numeric) from unnest(array['6.5', 'inf', 'nan']) x group by x order by x;
--> 6.5|0|-|0|-
--> inf|NaN|-|NaN|-
--> nan|NaN|-|NaN|-

select var_pop(x), avg(x), sum(x) from unnest('{750000001, 750000002, 750000004, 750000009}'::float8[]) x;
--> 9.5|750000004|3000000016

select sum(x), avg(x), var_pop(x) from unnest('{2.5, infinity}'::float8[]) x;
--> Infinity|Infinity|NaN

select regr_count(f, id), regr_sxx(f, id), regr_syy(f, id), regr_sxy(f, id), regr_avgx(f, id), regr_avgy(f, id) from t where id <> 3;
--> 3|4.666666666666666|54.28125|-14.625|2.3333333333333335|-1.125

select regr_r2(f, id), regr_slope(f, id), regr_intercept(f, id), covar_pop(f, id), covar_samp(f, id), corr(f, id) from t where id <> 3;
--> 0.8443745373797188|-3.1339285714285716|6.187500000000001|-4.875|-7.3125|-0.9188985457490499

select covar_pop(f, id), covar_samp(f, id), corr(f, id), regr_r2(f, id) from t where id = 2;
--> 0|-|-|-

select count(*) filter (where k = 10), sum(id) filter (where k = 10), array_agg(id order by id) filter (where s = 'x') from t;
--> 2|4|{1,4}

select sum(id), array_agg(id), string_agg(s, ','), min(id), stddev(id), bit_and(id), bool_and(true), count(*) from t where id > 9;
--> -|-|-|-|-|-|-|0

select percentile_cont(0.5) within group (order by f), percentile_disc(0.5) within group (order by s), mode() within group (order by k) from t;
--> 1.875|x|10

select percentile_cont(0.25) within group (order by id), percentile_cont(array[0, 0.3, 1, null]) within group (order by id), percentile_disc(array[[0, 0.5], [0.51, 1]]) within group (order by id desc) from t;
--> 1.75|{1,1.9,4,NULL}|{{4,3},{2,1}}

select k, percentile_disc(0.9) within group (order by id), mode() within group (order by s desc) from t group by k order by k;
--> 10|3|z
--> 20|2|y
--> -|4|x

select share, percentile_cont(share) within group (order by minutes) from unnest(array[12, 30, 7, 45, 18, 21]) minutes, unnest('{0, 0.125, 0.3, 0.75, 0.95, 1}'::float8[]) share group by 1 order by 1;
--> 0|7
--> 0.125|10.125
--> 0.3|15
--> 0.75|27.75
--> 0.95|41.25
--> 1|45

select percentile_cont(0.5) within group (order by f) from t where id > 9;
--> -

select percentile_cont(1.5) within group (order by f) from t;
--! 22003 percentile value 1.5 is not between 0 and 1

select cume_dist(40) within group (order by score), percent_rank(40) within group (order by score), dense_rank(40) within group (order by score), rank(40) within group (order by score) from unnest(array[55, 10, 40, 10, 25, 70, 40, 25, 10]) score;
--> 0.8|0.5555555555555556|3|6

select rank(40) within group (order by score desc), cume_dist(40, 'b') within group (order by score, score::text), rank(null) within group (order by score nulls first) from unnest(array[55, 10, 40, null, 25, 70, 40]) score;
--> 4|0.625|1

select rank(1, 2) within group (order by id) from t;
--! 42883 function rank(integer, integer, integer) does not exist
--. HINT: To use the hypothetical-set aggregate rank, the number of hypothetical direct arguments (here 2) must match the number of ordering columns (here 1).

select rank(1) from t;
--! 42809 WITHIN GROUP is required for ordered-set aggregate rank

select rank() from t;
--! 42809 window function rank requires an OVER clause

select row_number() from t;
--! 42809 window function row_number requires an OVER clause

select sum(id) within group (order by id) from t;
--! 42883 function sum(integer, integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select mode() from t;
--! 42883 function mode() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select count() from t;
--! 42809 count(*) must be used to call a parameterless aggregate function

select sum(*) from t;
--! 42883 function sum() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select sum(distinct id order by -id) from t;
--! 42P10 in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list

select abs(id) filter (where true) from t;
--! 42809 FILTER specified, but abs is not an aggregate function

select percentile_disc(id) within group (order by id) from t;
--! 42803 column "t.id" must appear in the GROUP BY clause or be used in an aggregate function
--. DETAIL: Direct arguments of an ordered-set aggregate must use only grouped columns.

select sum(count(*)) from t;
--! 42803 aggregate function calls cannot be nested

select count(*) filter (where sum(id) > 1) from t;
--! 42803 aggregate functions are not allowed in FILTER

select string_agg(id) from t;
--! 42883 function string_agg(integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select id from t where sum(id) = 1;
--! 42803 aggregate functions are not allowed in WHERE

select sum(s) from t;
--! 42883 function sum(text) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select max(true) from t;
--! 42883 function max(boolean) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select array_agg(a) from (values ('{1}'::int[]), ('{1,2}')) v (a);
--! 2202E cannot accumulate arrays of different dimensionality

select array_agg(a) from (values ('{1}'::int[]), (null)) v (a);
--! 22004 cannot accumulate null arrays

select array_agg(x order by x nulls first), array_agg(distinct x) from (values (null), (1), (null)) v (x);
--> {NULL,NULL,1}|{1,NULL}

select max(x), min(x) from (values (1.0), (1.00), (1.000)) v (x);
--> 1.000|1.000

select array_agg(row(id, s) order by id) from t where id < 3;
--> {"(1,x)","(2,y)"}

select s, sum(id) from t group by s having sum(id) > 3 order by sum(id) desc, s;
--> x|5
