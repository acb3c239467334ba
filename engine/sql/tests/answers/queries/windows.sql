-- Also run with partitions.
create table t (id int primary key, dep text, pay int, day date, f float8, n numeric);
--> CREATE TABLE

insert into t values (1, 'a', 10, '2024-01-01', 1, 1.5), (2, 'a', 20, '2024-01-02', 2, 2.25), (3, 'a', 20, '2024-01-05', 3.5, null), (4, 'b', 5, '2024-01-01', 'inf', 1), (5, 'b', null, null, 'nan', 7.125), (6, 'b', 7, '2024-02-01', -1, 3), (7, null, 1, '2024-01-03', 0, 4.5);
--> INSERT 0 7

select id, row_number() over (order by id desc), rank() over (order by pay), dense_rank() over (order by pay), percent_rank() over (order by pay), cume_dist() over (order by pay) from t order by id;
--> 1|7|4|4|0.5|0.5714285714285714
--> 2|6|5|5|0.6666666666666666|0.8571428571428571
--> 3|5|5|5|0.6666666666666666|0.8571428571428571
--> 4|4|2|2|0.16666666666666666|0.2857142857142857
--> 5|3|7|6|1|1
--> 6|2|3|3|0.3333333333333333|0.42857142857142855
--> 7|1|1|1|0|0.14285714285714285

select id, rank() over w, sum(pay) over w, count(*) over (partition by dep), avg(pay) over (partition by dep) from t window w as (partition by dep order by pay desc) order by id;
--> 1|3|50|3|16.6666666666666667
--> 2|1|40|3|16.6666666666666667
--> 3|1|40|3|16.6666666666666667
--> 4|3|12|3|6.0000000000000000
--> 5|1|-|3|6.0000000000000000
--> 6|2|7|3|6.0000000000000000
--> 7|1|1|1|1.00000000000000000000

select id, ntile(3) over (order by id), ntile(10) over (order by id), ntile(null) over (order by id) from t order by id;
--> 1|1|1|-
--> 2|1|2|-
--> 3|1|3|-
--> 4|2|4|-
--> 5|2|5|-
--> 6|3|6|-
--> 7|3|7|-

select id, lag(pay) over w, lag(pay, 2) over w, lag(pay, 2, -1) over w, lead(pay) over w, lead(pay, id % 3, 0.5) over w from t window w as (order by id) order by id;
--> 1|-|-|-1|20|20
--> 2|10|-|-1|20|5
--> 3|20|10|10|5|20
--> 4|20|20|20|-|-
--> 5|5|20|20|7|1
--> 6|-|5|5|1|7
--> 7|7|-|-|-|0.5

select id, first_value(pay) over w, last_value(pay) over w, nth_value(pay, 2) over w from t window w as (partition by dep order by pay) order by id;
--> 1|10|10|-
--> 2|10|20|20
--> 3|10|20|20
--> 4|5|5|-
--> 5|5|-|7
--> 6|5|7|7
--> 7|1|1|-

select id, sum(id) over (order by id rows between 1 preceding and 1 following), sum(id) over (order by id rows 2 preceding), sum(id) over (order by id rows between 2 following and 3 following), sum(id) over (order by id rows between 3 preceding and 2 preceding) from t order by id;
--> 1|3|1|7|-
--> 2|6|3|9|-
--> 3|9|6|11|1
--> 4|12|9|13|3
--> 5|15|12|7|5
--> 6|18|15|-|7
--> 7|13|18|-|9

select id, sum(f) over (order by id rows 1 preceding), avg(n) over (order by id rows between 1 preceding and current row), sum(n) over (order by id rows between 1 preceding and current row), min(pay) over (order by id rows between 1 preceding and 1 following) from t order by id;
--> 1|1|1.50000000000000000000|1.5|10
--> 2|3|1.8750000000000000|3.75|10
--> 3|5.5|2.2500000000000000|2.25|5
--> 4|Infinity|1.00000000000000000000|1|5
--> 5|NaN|4.0625000000000000|8.125|5
--> 6|NaN|5.0625000000000000|10.125|1
--> 7|-1|3.7500000000000000|7.5|1

select id, sum(id) over (order by pay range between unbounded preceding and current row), sum(id) over (order by pay range between current row and unbounded following), sum(id) over (order by pay groups between 1 preceding and 1 following), sum(id) over (order by pay groups between 1 following and 2 following), sum(id) over (order by pay groups between 2 preceding and 1 preceding) from t order by id;
--> 1|18|11|12|10|10
--> 2|23|10|11|5|7
--> 3|23|10|11|5|7
--> 4|11|21|17|7|7
--> 5|28|5|10|-|6
--> 6|17|17|11|6|11
--> 7|7|28|11|10|-

select id, pay, sum(id) over (order by pay range between 5 preceding and 10 following), sum(id) over (order by pay desc range between 5 preceding and 10 following), sum(id) over (order by pay nulls first range between 3 following and 15 following) from t order by pay, id;
--> 7|1|18|11|11
--> 4|5|18|18|6
--> 6|7|11|18|6
--> 1|10|16|18|5
--> 2|20|5|6|-
--> 3|20|5|6|-
--> 5|-|5|5|5

select id, f, array_agg(id) over (order by f range between 1 preceding and 1.5 following), array_agg(id) over (order by f range between 'inf' preceding and 'inf' preceding), array_agg(id) over (order by f range between 'inf' following and 'inf' following) from t order by f, id;
--> 6|-1|{6,7}|-|{4}
--> 7|0|{6,7,1}|-|{4}
--> 1|1|{7,1,2}|-|{4}
--> 2|2|{1,2,3}|-|{4}
--> 3|3.5|{3}|-|{4}
--> 4|Infinity|{4}|{6,7,1,2,3,4}|{4}
--> 5|NaN|{5}|{5}|{5}

select id, n, first_value(id) over w, last_value(id) over w from t window w as (order by n range between 1.25 preceding and 2 following) order by n, id;
--> 4|1|4|6
--> 1|1.5|4|6
--> 2|2.25|4|6
--> 6|3|2|7
--> 7|4.5|7|7
--> 5|7.125|5|5
--> 3|-|3|3

select id, sum(id) over (w groups between 1 preceding and 1 following exclude current row), sum(id) over (w groups between 1 preceding and 1 following exclude group), sum(id) over (w groups between 1 preceding and 1 following exclude ties), count(*) over (w range between unbounded preceding and unbounded following exclude ties) from t window w as (order by pay) order by pay, id;
--> 7|4|4|11|7
--> 4|13|13|17|7
--> 6|5|5|11|7
--> 1|11|11|12|7
--> 2|9|6|8|6
--> 3|8|6|9|6
--> 5|5|5|10|7

select id, first_value(id) over (order by pay, id rows between current row and 2 following exclude current row), last_value(id) over (order by pay, id rows between current row and 2 following exclude current row), nth_value(id, 2) over (order by pay, id rows between 2 preceding and 2 following exclude current row) from t order by id;
--> 1|2|3|6
--> 2|3|5|1
--> 3|5|5|2
--> 4|6|1|6
--> 5|-|-|3
--> 6|1|2|4
--> 7|4|6|6

-- The border of a frame may lie outside the range of the type.
select near, count(*) over (order by near range between 1 preceding and 100 following) from unnest(array[2147483600, 2147483601, 2147483647]) near order by near;
--> 2147483600|3
--> 2147483601|3
--> 2147483647|1

select near, min(near) over (order by near desc range between 0 preceding and 1000 following) from unnest(array[-9223372036854775000, -9223372036854775700, -9223372036854775807]) near order by near;
--> -9223372036854775807|-9223372036854775807
--> -9223372036854775700|-9223372036854775807
--> -9223372036854775000|-9223372036854775807

select dep, sum(pay), sum(sum(pay)) over (order by dep), rank() over (order by sum(pay) desc) from t group by dep order by dep;
--> a|50|50|1
--> b|12|62|2
--> -|1|63|3

select sum(count(*)) over () from t where id > 9;
--> 0

select count(*) over () from t where id > 9;

select id, count(*) filter (where pay > 5) over (order by id), string_agg(dep, ',') over (order by id) from t order by id;
--> 1|1|a
--> 2|2|a,a
--> 3|3|a,a,a
--> 4|3|a,a,a,b
--> 5|3|a,a,a,b,b
--> 6|4|a,a,a,b,b,b
--> 7|4|a,a,a,b,b,b

select distinct count(*) over (partition by dep) from t order by 1;
--> 1
--> 3

select id from t order by row_number() over (order by pay desc nulls last, id) limit 3;
--> 2
--> 3
--> 1

select * from (select id, dep, row_number() over (partition by dep order by id) as n from t) x where n = 1 and dep > 'a';
--> 4|b|1

select id, sum(pay) over w1, sum(pay) over w2 from t window w1 as (partition by dep), w2 as (w1 order by id) order by id;
--> 1|50|10
--> 2|50|30
--> 3|50|50
--> 4|12|5
--> 5|12|5
--> 6|12|12
--> 7|1|1

select id, sum(id) over (partition by dep, pay order by id), sum(id) over (partition by dep), sum(id) over (order by dep, pay, id), sum(id) over (partition by pay, dep order by id) from t order by id;
--> 1|1|6|1|1
--> 2|2|6|3|2
--> 3|5|6|6|5
--> 4|4|15|10|4
--> 5|5|15|21|5
--> 6|6|15|16|6
--> 7|7|7|28|7

select id, sum(id + 1) over (partition by id % 2 order by id / 2) * 2 from t order by id;
--> 1|4
--> 2|6
--> 3|12
--> 4|16
--> 5|24
--> 6|30
--> 7|40

select id, stddev_pop(pay) over (order by id rows 1 preceding), bool_and(pay > 5) over (order by id rows 1 preceding), count(pay) over (order by id rows 1 preceding) from t order by id;
--> 1|0|t|1
--> 2|5.0000000000000000|t|2
--> 3|0|t|2
--> 4|7.5000000000000000|f|2
--> 5|0|f|1
--> 6|0|t|1
--> 7|3.0000000000000000|f|2

select x, sum(x) over (order by x rows between 1 preceding and current row) from (values (1.0), (2.25), (3), (4)) v (x) order by x;
--> 1.0|1.0
--> 2.25|3.25
--> 3|5.25
--> 4|7

select rank() over (order by rank() over ()) from t;
--! 42P20 window functions are not allowed in window definitions

select id from t where rank() over () = 1;
--! 42P20 window functions are not allowed in WHERE

select id from t group by id having rank() over () = 1;
--! 42P20 window functions are not allowed in HAVING

select id from t group by rank() over ();
--! 42P20 window functions are not allowed in GROUP BY

select sum(rank() over ()) from t;
--! 42803 aggregate function calls cannot contain window function calls

select sum(sum(id) over ()) over () from t;
--! 42P20 window function calls cannot be nested

select rank() over w from t;
--! 42704 window "w" does not exist

select rank() over w from t window w as (), w as ();
--! 42P20 window "w" is already defined

select rank() over (w partition by id) from t window w as ();
--! 42P20 cannot override PARTITION BY clause of window "w"

select rank() over (w order by id) from t window w as (order by id);
--! 42P20 cannot override ORDER BY clause of window "w"

select rank() over (w) from t window w as (order by id rows 1 preceding);
--! 42P20 cannot copy window "w" because it has a frame clause
--. HINT: Omit the parentheses in this OVER clause.

select sum(id) over (range 1 preceding) from t;
--! 42P20 RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column

select sum(id) over (groups 1 preceding) from t;
--! 42P20 GROUPS mode requires an ORDER BY clause

select sum(id) over (rows id preceding) from t;
--! 42P10 argument of ROWS must not contain variables

select sum(id) over (rows 'a'::text preceding) from t;
--! 42804 argument of ROWS must be type bigint, not type text

select sum(id) over (rows -1 preceding) from t;
--! 22013 frame starting offset must not be negative

select sum(id) over (rows null preceding) from t;
--! 22004 frame starting offset must not be null

select sum(id) over (order by id range -1 preceding) from t;
--! 22013 invalid preceding or following size in window function

select sum(id) over (order by dep range 1 preceding) from t;
--! 0A000 RANGE with offset PRECEDING/FOLLOWING is not supported for column type text

select sum(id) over (order by id range 1.5 preceding) from t;
--! 0A000 RANGE with offset PRECEDING/FOLLOWING is not supported for column type integer and offset type numeric
--. HINT: Cast the offset value to an appropriate type.

select ntile(0) over () from t;
--! 22014 argument of ntile must be greater than zero

select nth_value(id, 0) over () from t;
--! 22016 argument of nth_value must be greater than zero

select abs(id) over () from t;
--! 42809 OVER specified, but abs is not a window function nor an aggregate function

select nothing() over () from t;
--! 42883 function nothing() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select lag() over () from t;
--! 42883 function lag() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select rank() filter (where true) over () from t;
--! 0A000 FILTER is not implemented for non-aggregate window functions

select sum(distinct id) over () from t;
--! 0A000 DISTINCT is not implemented for window functions

select sum(id order by id) over () from t;
--! 0A000 aggregate ORDER BY is not implemented for window functions

select mode() within group (order by id) over () from t;
--! 0A000 OVER is not supported for ordered-set aggregate mode

select row_number() over () from t for update;
--! 0A000 FOR UPDATE is not allowed with window functions

create view v as select id, row_number() over (order by id) as n from t;
--> CREATE VIEW

select * from v where id > 5 order by id;
--> 6|6
--> 7|7

delete from v;
--! 55000 cannot delete from view "v"
--. DETAIL: Views that return window functions are not automatically updatable.
--. HINT: To enable deleting from the view, provide an INSTEAD OF DELETE trigger or an unconditional ON DELETE DO INSTEAD rule.
