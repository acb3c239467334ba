-- Sorts, windows, aggregates and recursion over more rows than one batch, with results that are condensed to a digest.
-- Also run with partitions.
create table t (id int primary key, part int, k int, n numeric, s text, c char(4), unused text, f float8);
--> CREATE TABLE

insert into t select g, g % 7, nullif(g * 37 % 101, 5), case when g % 11 > 0 then g * 13 % 50 / 4.0 end, repeat('p', g % 3 * 20) || md5((g % 500)::text), g % 9, 'u', g % 17 from generate_series(1, 6000) g;
--> INSERT 0 6000

create function digest(anyarray) returns text language sql as 'select md5($1::text)';
--> CREATE FUNCTION

create function twice(int) returns int language plpgsql volatile as 'begin return 2 * $1; end';
--> CREATE FUNCTION

create function minus(bigint, int) returns bigint language sql strict as 'select case when $2 % 50 > 0 then $1 - $2 end';
--> CREATE FUNCTION

create function plus(bigint, int) returns bigint language sql strict as 'select $1 + $2';
--> CREATE FUNCTION

create aggregate total(int) (sfunc = plus, stype = bigint, initcond = '0', msfunc = plus, minvfunc = minus, mstype = bigint, minitcond = '0');
--> CREATE AGGREGATE

select digest(array(select id from t order by s collate "C" desc, n nulls first, k, id desc)), digest(array(select id from t order by n desc, id offset 10 limit 4500));
--> a050b9e0575cb975923fc1753e78f1bf|036a0e6a1012aaac3f9f86a19ed7f10a

select digest(array(select id from t order by id / 5, k desc, id limit 3000));
--> 0e6ca0418b340a636f0b42a304b18133

-- Minima and maxima of frames whose start moves.
select digest(array_agg((a, b, d, e, h) order by id)) from (select id, min(k) over w as a, max(n) over w as b, max(c) over w as d, min(s collate "C") filter (where k > 90) over w as e, max(k) over (order by id rows between 3 following and 5 following) as h from t window w as (order by id rows between 20 preceding and 2 following)) x;
--> 70575d29249180f20627f24a9d4ad4e9

-- Each value is a candidate, and they are too long to keep all.
select digest(array_agg(v order by g)) from (select g, left(min((lpad(g::text, 4, '0') || repeat('x', 2000)) collate "C") over (order by g rows between current row and 300 following), 4) as v from generate_series(1, 700) g) x;
--> 07f3331d43788f1951f94a0671e1f677

select v, min(v) over w, max(v) over w from (values (1, 1.0), (2, 1.00), (3, 2), (4, 1.000), (5, null), (6, null), (7, 0)) x (id, v) window w as (order by id rows 1 preceding) order by id;
--> 1.0|1.0|1.0
--> 1.00|1.00|1.00
--> 2|1.00|2
--> 1.000|1.000|2
--> -|1.000|1.000
--> -|-|-
--> 0|0|0

-- Partitions and peer groups that span batches.
select digest(array_agg((a, b, d, e, h, i) order by id)) from (select id, rank() over w as a, dense_rank() over w as b, cume_dist() over w as d, sum(n) over w as e, count(*) over (w groups between 1 preceding and 2 following) as h, sum(id) over (w range between 3 preceding and 1 following) as i from t window w as (partition by part % 2 order by k / 10)) x;
--> 6f682a31ce46ae0203d47a0a8d2656f1

select digest(array_agg((a, b, d, e) order by id)) from (select id, lag(s, 300) over w as a, lead(k, part, -id) over w as b, ntile(7) over w as d, sum(k) over (w rows between 3 preceding and 3 following exclude current row) as e from t window w as (partition by part order by id)) x;
--> c41073b5da2351a0e89c007f2bc74457

-- Arguments and transitions that wait for a routine.
select digest(array_agg((a, b, d, e, h) order by id)) from (select id, lag(twice(k), twice(1), twice(id)) over w as a, sum(twice(k)) filter (where twice(part) > 4) over (w rows 2 preceding) as b, total(k) filter (where part > 0) over (w rows 9 preceding) as d, total(k) over (w rows between 1 preceding and 1 following exclude current row) as e, total(k) over (w rows between 2 following and 1 following) as h from t where id <= 600 window w as (order by id)) x;
--> f1bbf9212729743123352e23e15a5cfe

-- Aggregates that share their sorted input, beside others that do not.
select part, percentile_cont(0.5) within group (order by k), percentile_cont(array[0.1, 0.9]) within group (order by k), percentile_disc(0.3) within group (order by k), mode() within group (order by k), percentile_disc(0.3) within group (order by k desc), percentile_disc(0.3) within group (order by k) filter (where id < 100), digest(array_agg(k order by k)), count(distinct k), sum(distinct k) from t group by part order by part;
--> 0|51|{10.800000000000011,90.20000000000005}|30|1|70|34|126e4962af4264840b288015527d74ab|100|5045
--> 1|50|{10,90.10000000000002}|30|1|71|27|f78838e2e8de0575f8fe402f28bc7102|100|5045
--> 2|51|{11,90}|31|0|71|38|e991ed66f84548dbcd6049f4c716d1ec|100|5045
--> 3|50|{10.700000000000003,90.30000000000007}|30|0|70|31|439d77988b842cacc7f960e4be0854f3|100|5045
--> 4|50|{10.800000000000011,90.20000000000005}|30|1|71|29|febc01955167abb417ba8beb38406f8c|100|5045
--> 5|51|{10.800000000000011,91}|31|2|71|35|fd54744af58eed8287dfbe26c11dbf42|100|5045
--> 6|50|{10.700000000000003,90}|30|0|70|33|6ab0a4c3a8cf67631d9f552c5b840cdb|100|5045

-- Grouping sets in two stages.
select part % 2, k > 50, count(*), count(n), sum(k), sum(id::bigint), sum(n), avg(k), avg(n), avg(id::bigint) filter (where part = 1), min(s collate "C"), max(c), bool_or(k = 100) from t group by cube (1, 2) order by grouping(part % 2, k > 50), 1, 2;
--> 0|f|1697|1542|43106|5091030|9549.75000000000000000000|25.4012964054213318|6.19309338521400778210|-|006f52e9102a8d3be2fe5614f42ba989|8   |f
--> 0|t|1697|1544|128100|5091662|9358.25000000000000000000|75.4861520329994107|6.06104274611398963731|-|00411460f7c92d2124a67ea0f4cb5f85|8   |t
--> 0|-|34|31|-|103879|197.25000000000000000000|-|6.36290322580645161290|-|006f52e9102a8d3be2fe5614f42ba989|8   |-
--> 1|f|1274|1156|32362|3822701|6966.00000000000000000000|25.4018838304552590|6.02595155709342560554|2999.0704225352112676|00411460f7c92d2124a67ea0f4cb5f85|8   |f
--> 1|t|1273|1159|96149|3821728|7196.75000000000000000000|75.5294579732914375|6.20944779982743744607|3003.2570754716981132|00411460f7c92d2124a67ea0f4cb5f85|8   |t
--> 1|-|25|23|-|72000|130.75000000000000000000|-|5.68478260869565217391|2930.5000000000000000|0e65972dce68dad4d52d063967f0a705|8   |-
--> 0|-|3428|3117|171206|10286571|19105.25000000000000000000|50.4437242192103712|6.12937119024703240295|-|00411460f7c92d2124a67ea0f4cb5f85|8   |t
--> 1|-|2572|2338|128511|7716429|14293.50000000000000000000|50.4558303886925795|6.11355859709153122327|3000.5000000000000000|00411460f7c92d2124a67ea0f4cb5f85|8   |t
--> -|f|2971|2698|75468|8913731|16515.75000000000000000000|25.4015483002356109|6.12147887323943661972|2999.0704225352112676|00411460f7c92d2124a67ea0f4cb5f85|8   |f
--> -|t|2970|2703|224249|8913390|16555.00000000000000000000|75.5047138047138047|6.12467628560858305586|3003.2570754716981132|00411460f7c92d2124a67ea0f4cb5f85|8   |t
--> -|-|59|54|-|175879|328.00000000000000000000|-|6.07407407407407407407|2930.5000000000000000|006f52e9102a8d3be2fe5614f42ba989|8   |-
--> -|-|6000|5455|299717|18003000|33398.75000000000000000000|50.4489143241878472|6.12259395050412465628|3000.5000000000000000|00411460f7c92d2124a67ea0f4cb5f85|8   |t

select part, count(*), sum(k), avg(n), max(k) from t where id < 0 group by rollup (part);
--> -|0|-|-|-

-- Recursive terms that only filter and project.
with recursive r (a, b) as (values (1, 'x'), (500, 'y') union all select a + 1, b from r where a < 1500) select count(*), digest(array_agg((a, b))) from r;
--> 2501|6c893a6ac107096d8560718f1c6c5544

with recursive r (a) as (select 1 union select a * 3 % 1009 from r) select count(*), sum(a) from r;
--> 168|84756

with recursive r (a) as (select 1 union all select a + 1 from r where a < (select count(*) from t)) select sum(a) from r;
--> 18003000

with recursive r (a, b) as (select 1, 0 union all select a + 1, 1 / (700 - a) from r) select max(a) from (select a from r limit 700) x;
--> 700

with recursive r (a, b) as (select 1, 0 union all select a + 1, 1 / (700 - a) from r) select max(a) from (select a from r limit 701) x;
--! 22012 division by zero
