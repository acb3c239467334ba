-- An aggregate's result shares its state, and keeps its value when a window adds more rows.
select n, array_agg(n) over w, array_agg(array[n, -n]) over w, string_agg(s, '; ') over w, string_agg(s::bytea, null) over w
from (values (1, null), (2, 'longer than fifteen bytes'), (3, ''), (4, 'x')) v (n, s) window w as (order by n) order by n;
--> 1|{1}|{{1,-1}}|-|-
--> 2|{1,2}|{{1,-1},{2,-2}}|longer than fifteen bytes|\x6c6f6e676572207468616e206669667465656e206279746573
--> 3|{1,2,3}|{{1,-1},{2,-2},{3,-3}}|longer than fifteen bytes; |\x6c6f6e676572207468616e206669667465656e206279746573
--> 4|{1,2,3,4}|{{1,-1},{2,-2},{3,-3},{4,-4}}|longer than fifteen bytes; ; x|\x6c6f6e676572207468616e206669667465656e20627974657378

select array_agg(a) from (values ('[2:3]={1,2}'::int[]), ('[2:3]={3,NULL}')) v (a);
--> [1:2][2:3]={{1,2},{3,NULL}}

-- A function that runs for each left row reuses the lists of its previous run.
select n, e, place from (values (1, '{a,NULL}'::text[]), (2, '{}'), (3, null), (4, '{b}')) v (n, a) left join unnest(a) with ordinality u (e, place) on true order by n, place;
--> 1|a|1
--> 1|-|2
--> 2|-|-
--> 3|-|-
--> 4|b|1

select n, count(g), sum(g) from (values (0), (256), (257), (600)) v (n) left join generate_series(1, n) g on true group by n order by n;
--> 0|0|-
--> 256|256|32896
--> 257|257|33153
--> 600|600|180300

-- Members of a jsonb object become fields without their text.
select * from jsonb_to_recordset('[{"a": 1, "b": 1.50, "c": {"k": [1.0]}, "d": [1, "2"], "e": 7}, {"a": "3", "b": null, "c": "s", "e": [true]}]')
as t (a int, b numeric, c jsonb, d int[], e text);
--> 1|1.50|{"k": [1.0]}|{1,2}|7
--> 3|-|"s"|-|[true]
