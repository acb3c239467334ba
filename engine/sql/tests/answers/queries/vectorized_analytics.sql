-- Aggregation, DISTINCT and top-N over a table that is large enough for vectors, with every representation of a value.
create type mood as enum ('sad', 'fine', 'glad');
--> CREATE TYPE

create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

create table wide (i int, k int, b bigint, f float8, r real, n numeric, t text, v varchar(9), c char(4), p bpchar, u uuid, e mood, j jsonb, at timestamp, span interval, o bool);
--> CREATE TABLE

insert into wide select i, nullif(i % 7, 6), i::bigint * i % 4001, case when i % 11 > 0 then (i % 400 - 200) / 8.0 end, i % 9 / 4.0, case when i % 13 > 0 then round((i % 500 - 250) / 4.0, 2) end, case when i % 17 > 0 then substr('aBÄéz', 1 + i % 5, i % 3) || repeat('x', i % 4 * 3) || i % 300 end, substr('abcdefghi', 1, i % 10), substr('a b', 1, i % 4), i % 3 || ' ', md5((i % 2500)::text)::uuid, (enum_range(null::mood))[i % 4], jsonb_build_object('a', i % 5), timestamp '1999-12-30' + i * interval '61.5 seconds', i % 50 * interval '1 hour', nullif(i % 3, 2) = 1 from generate_series(1, 6000) i;
--> INSERT 0 6000

alter table wide add column late text default 'old', add column price numeric default 1.50;
--> ALTER TABLE

insert into wide (i, late, price) values (0, 'new', 2), (-1, null, null);
--> INSERT 0 2

select k, count(*), sum(f), avg(f), sum(r), avg(r), min(r), max(t), min(v), max(c), min(p), min(n), max(n) from wide group by k order by k;
--> 0|857|-7.5|-0.009615384615384616|858|1.0011668611435238|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> 1|858|-114.75|-0.14711538461538462|858.75|1.0008741258741258|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> 2|857|-47.125|-0.06049422336328626|855.5|0.9982497082847142|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> 3|857|-54.5|-0.0699614890885751|856|0.9988331388564761|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> 4|857|-61.125|-0.07846598202824133|856.5|0.9994165694282381|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> 5|857|-18.5|-0.02374839537869063|857|1|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25
--> -|859|-75.875|-0.09740051347881899|857.5|1.000583430571762|0|ézxxxxxxxxx83||a b |0 |-62.50|62.25

select e, max(e), max(span), max(array[k, i]), bool_and(o), bool_or(o), every(i > 0), count(j -> 'a') from wide group by e order by e;
--> sad|sad|49:00:00|{NULL,5977}|f|t|t|1500
--> fine|fine|48:00:00|{NULL,5998}|f|t|t|1500
--> glad|glad|49:00:00|{NULL,5991}|f|t|t|1500
--> -|-|48:00:00|{NULL,5984}|f|t|f|1500

select o, var_pop(i), stddev(n), variance(b), round(stddev(f)::numeric, 6), round(var_pop(r)::numeric, 6) from wide group by o order by o;
--> f|2999999.250000000000|36.1097192387056674|1366616.706353176588|14.444555|0.374906
--> t|2999999.250000000000|36.0917467602530711|1353592.495198599300|14.436217|0.374906
--> -|3005990.263982021974|36.0912708525210765|1379761.518216858429|14.435745|0.374906

select min(t collate "en-x-icu"), max(t collate "en-x-icu"), max(t collate "C"), count(*) filter (where t collate "en-x-icu" < 'b'), count(*) filter (where t < 'b'), count(*) filter (where c > 'a ') from wide;
--> 0|zxxxxxxxxx79|ézxxxxxxxxx83|1977|1978|1500

select count(distinct b), count(distinct f), count(distinct n), count(distinct t), count(distinct c), count(distinct u), count(distinct j), count(distinct (k, o)), count(distinct k) filter (where false) from wide;
--> 2001|400|500|300|3|2500|5|21|0

select count(distinct (case when o then upper(v) else v end) collate blind) from wide;
--> 10

select c, p, count(distinct t) filter (where o), count(distinct e) from wide group by 1, 2 order by 1, 2;
-->     |0 |0|0
-->     |1 |25|0
-->     |2 |0|0
--> a   |0 |0|2
--> a   |1 |50|2
--> a   |2 |0|2
--> a b |0 |0|1
--> a b |1 |25|1
--> a b |2 |0|1
--> -|-|0|0

select late, price, count(*), sum(price), max(late) from wide group by 1, 2 order by 1;
--> new|2|1|2|new
--> old|1.50|6000|9000.00|old
--> -|-|1|-|-

select distinct o, e from wide order by 1, 2;
--> f|sad
--> f|fine
--> f|glad
--> f|-
--> t|sad
--> t|fine
--> t|glad
--> t|-
--> -|sad
--> -|fine
--> -|glad
--> -|-

select count(*), max(t), sum(f), stddev(f), stddev(n), count(distinct t), bool_or(o) from wide where i < -5;
--> 0|-|-|-|-|0|-

-- Expressions.
select upper(left(t, 1)) || '!', j ->> 'a', count(*) from wide group by 1, 2 order by 3 desc, 1, 2 limit 4;
--> B!|1|754
--> A!|0|753
--> Ä!|2|753
--> É!|3|753

select at::date, date_trunc('hour', at), sum(extract(minute from at)), max(extract(hour from at)), min(date_trunc('second', at)), max(extract(second from at)) from wide group by 1, 2 order by 1, 2 limit 4 offset 46;
--> 1999-12-31|1999-12-31 22:00:00|1743|22|1999-12-31 22:00:19|58.500000
--> 1999-12-31|1999-12-31 23:00:00|1713|23|1999-12-31 23:00:48|58.500000
--> 2000-01-01|2000-01-01 00:00:00|1740|0|2000-01-01 00:00:15|58.500000
--> 2000-01-01|2000-01-01 01:00:00|1707|1|2000-01-01 01:00:43|58.500000

select sum(length(t)), sum(length(c)), sum(octet_length(c)), sum(abs(-n)), sum(coalesce(k, -9)), sum(greatest(k, 3)), max(c || '|'), max(concat(c, k, r)), max(v::char(3)), sum(r * r), sum(n % 7), max(n::text) from wide;
--> 45559|7500|24000|173110.75|5125|20577|||a b 52|abc|8497.1875|-83.25|9.75

select count(*) from wide where t ~ '^[aé].*7$' or t ilike 'b%1' or t like '%xxxxx29%' or e = 'sad' and k is distinct from 2;
--> 1614

select count(*) filter (where b in (19, 1, 4, 9, 16, 25, 36, 49, 64, 81, 100, 2, 3, 5, 7, 11, 13, 17)), count(*) filter (where v in ('abc', 'b', '', 'a')), count(*) filter (where k not in (1, null)) from wide;
--> 45|1800|0

select sum(case when k <> 0 then i / k end), sum(i / k) filter (where k > 0), count(*) filter (where k = 0 or 6 / k = 2), sum(case when t ~ '^[0-9]+$' then t::int else 0 end) from wide;
--> 5871745|5871745|1714|67860

select count(*) from wide where length(v) > (select min(k) + 3 from wide) and strpos(t, (select max(k)::text from wide)) > 0;
--> 848

select sum(ln(5990 - i)) from wide where i < 5991;
--! 2201E cannot take logarithm of zero

select count(distinct 1 / (i - 5000)) from wide;
--! 22012 division by zero

select avg(f * 1e200) from wide;
--! 22003 value out of range: overflow

select sum(r * 1e38::real) from wide;
--! 22003 value out of range: overflow

-- Values that are equal but differ, and values that vectors cannot hold.
select sum('-0'::float8 * (i + 2)), avg('-0'::float8 * (i + 2)), count(distinct f * 0), count(distinct round(k::numeric, i % 3)) from wide where i > 0;
--> -0|0|1|6

select round(k::numeric, i % 3), f * 0, count(*) from wide where i in (1, 2, 8, 205, 212) group by 1, 2 order by 1;
--> 1.0|-0|2
--> 2.00|-0|3

select k, sum(x), max(x), round(stddev(x)::numeric, 4) from (select k, case i when 1 then 'NaN' when 2 then 'Infinity' else f end as x from wide) s where k < 3 group by k order by k;
--> 0|-7.5|24.875|14.4581
--> 1|NaN|NaN|NaN
--> 2|Infinity|Infinity|NaN

select k, sum(x), max(x), var_pop(x), max(t) from (select k, t, case when i = 3004 then 'NaN' else n end as x from wide) s where k < 3 group by k order by k;
--> 0|219.00|62.25|1303.4604711891643710|ézxxxxxxxxx83
--> 1|NaN|NaN|NaN|ézxxxxxxxxx83
--> 2|-112.25|62.25|1302.2819320068852978|ézxxxxxxxxx83

select sum(i * 100000000000000000000000000000.0001) from wide;
--> 1800299900000000000000000000000001800.2999

-- Top-N.
select i, t from wide order by t desc, i limit 3;
--> -1|-
--> 0|-
--> 17|-

select i, t from wide order by t collate "en-x-icu" desc nulls last, i desc limit 3 offset 2;
--> 5179|zxxxxxxxxx79
--> 4579|zxxxxxxxxx79
--> 4279|zxxxxxxxxx79

select i, n * 2, e, upper(v) from wide where t like '%1%' order by e, 2 desc nulls last, u, i limit 3;
--> 1997|123.50|sad|ABCDEFG
--> 497|123.50|sad|ABCDEFG
--> 4997|123.50|sad|ABCDEFG

select i, c, f from wide order by c, f nulls first, i desc limit 3;
--> 5984|    |-
--> 5940|    |-
--> 5896|    |-

select i from wide order by case when i = 3004 then 'NaN' else n end desc nulls last, i limit 3;
--> 3004
--> 499
--> 999

select i, 1 / (i - 5000) from wide order by i limit 1;
--! 22012 division by zero

-- Joins whose inputs are pipelines too.
create table codes as select g as id, g % 5 as kind, 'code ' || g as name, g::real as weight from generate_series(0, 3999) g;
--> SELECT 4000

alter table codes add primary key (id);
--> ALTER TABLE

select kind, count(*), max(name), max(t) from wide join codes on id = b where i between 50 and 150 group by 1 order by 1;
--> 0|22|code 95|éz128
--> 1|17|code 896|ézxxx113
--> 2|18|code 97|ézxxxxxx98
--> 3|21|code 993|ézxxxxxxxxx83
--> 4|23|code 899|ézxxxxxxxxx143

select y.kind, count(*), max(x.name), max(y.weight) from wide left join (codes x join codes y on y.id = x.id / 2 and y.name ~ '1') on x.id = b group by 1 order by 1;
--> 0|728|code 830|1995
--> 1|981|code 983|1996
--> 2|714|code 834|1997
--> 3|693|code 826|1998
--> 4|693|code 839|1999
--> -|2193|-|-

select count(*), count(w.t), sum(w.n) from codes left join (wide w join codes y on y.id = w.b and case when i = 3004 then 'NaN' else n end > 0) on w.i = codes.id;
--> 4000|1732|57382.25

-- Groups that exceed memory.
set work_mem = '64kB';
--> SET

select count(*), md5(string_agg(g::text, '' order by u, n, t, f)) from (select u, n, t, f, count(*), sum(b), avg(n), max(v), min(n), min(r), max(e), var_pop(k), bool_or(o) from wide group by 1, 2, 3, 4) g;
--> 6001|7dc6abe87f40befe8cb1ae05be38a386

select count(*), md5(string_agg(g::text, '' order by b)) from (select b, count(distinct t), count(distinct u), sum(i) from wide group by 1) g;
--> 2002|99369f7ef75a698346b050bea8bb594e

select count(*), sum(s) from (select b, t, sum(f) as s from wide group by 1, 2) g;
--> 5989|-379.375

select count(distinct i), count(distinct t), count(distinct u), sum(f) from wide;
--> 6002|300|2500|-379.375

select t, k, count(*), max(i) from wide group by 1, 2 order by 3 desc, 1 desc, 2 nulls first limit 4 offset 5;
--> -|4|50|5933
--> -|5|50|5899
--> ézxxxxxxxxx83|-|3|4283
--> ézxxxxxxxxx83|1|3|5783

select count(*), count(*) filter (where s = 'NaN') from (select u, sum(case when i = 5900 then 'NaN' else n end) as s from wide group by 1) g;
--> 2501|1

select count(*) from (select distinct t, k, c from wide) d;
--> 2122
