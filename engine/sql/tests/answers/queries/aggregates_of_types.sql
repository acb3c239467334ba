-- Also run with partitions.
create table t (id int, k text, i interval, at time, j jsonb, a int[]);
--> CREATE TABLE

insert into t values (1, 'x', '1 day', '10:00', '{"a": 1}', '{1,2}'), (2, 'y', '2 hours 30 min', '09:30', '[2]', '{3}'), (3, null, null, null, null, null);
--> INSERT 0 3

select sum(i), avg(i), min(i), max(i), min(at), max(at) from t;
--> 1 day 02:30:00|13:15:00|02:30:00|1 day|09:30:00|10:00:00

select id, sum(i) over (order by id), avg(i) over (order by id rows 1 preceding) from t order by id;
--> 1|1 day|1 day
--> 2|1 day 02:30:00|13:15:00
--> 3|1 day 02:30:00|02:30:00

select json_agg(id order by id), json_agg(k order by id), json_agg(a order by id), jsonb_agg(k order by id), jsonb_agg(j order by id) from t;
--> [1, 2, 3]|["x", "y", null]|[[1,2], 
-->  [3], null]|["x", "y", null]|[{"a": 1}, [2], null]

select json_agg(x order by id) from (select id, row(id, k) as x from t) s;
--> [{"f1":1,"f2":"x"}, 
-->  {"f1":2,"f2":"y"}, 
-->  {"f1":3,"f2":null}]

select json_object_agg(id, k order by id), jsonb_object_agg(id, a order by id) from t;
--> { "1" : "x", "2" : "y", "3" : null }|{"1": [1, 2], "2": [3], "3": null}

select json_agg(id), jsonb_agg(id), json_object_agg(id, k), jsonb_object_agg(id, k) from t where id > 9;
--> -|-|-|-

select json_object_agg(k, id order by id) from t;
--! 22023 field name must not be null

select jsonb_object_agg(k, id order by id) from t;
--! 22023 field name must not be null

select bit_and(b), bit_or(b), bit_xor(b) from (values (b'0101'), (b'0100'), (b'1100')) v (b);
--> 0100|1101|1101

select sum(m), min(m) from (values ('1.50'::money), ('2.25')) v (m);
--> $3.75|$1.50

select range_agg(r), range_intersect_agg(r) from (values (int4range(1, 5)), (int4range(3, 9)), (null)) v (r);
--> {[1,9)}|[3,5)

select range_agg(r) from (values (int4range(1, 2)), (int4range(5, 9))) v (r);
--> {[1,2),[5,9)}

select percentile_disc(0.5) within group (order by i), percentile_cont(0.5) within group (order by i), percentile_cont(array[0, 0.25]) within group (order by i) from t;
--> 02:30:00|13:15:00|{02:30:00,07:52:30}

select id, count(*) over (order by i range between '3 hours' preceding and '1 day' following) from t order by id;
--> 1|1
--> 2|2
--> 3|1

select d, count(*) over (order by d range between '1 month' preceding and '10 days' following) from (values ('2024-01-01'::date), ('2024-01-20'), ('2024-02-25')) v (d) order by d;
--> 2024-01-01|1
--> 2024-01-20|2
--> 2024-02-25|1
