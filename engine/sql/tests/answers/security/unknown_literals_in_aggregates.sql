-- An aggregate with DISTINCT over "any" reads an untyped literal as text.
select json_agg(distinct 'plain'::text), count(distinct 'plain') from generate_series(1, 3);
--> ["plain"]|1

select json_object_agg(distinct 'key', 'value') from generate_series(1, 3);
--> { "key" : "value" }

select jsonb_object_agg(distinct 'key', 'value') from generate_series(1, 3);
--> {"key": "value"}

select json_object_agg('key', 'value' order by 'value'::text) from generate_series(1, 2);
--> { "key" : "value", "key" : "value" }
