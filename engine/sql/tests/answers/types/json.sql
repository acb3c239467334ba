select '{"a" : [1,  2.50, "x\u00e4"], "b":null}'::json, '{"bb" : [1,  2.50, "x\u00e4"], "a":null, "bb": {}}'::jsonb;
--> {"a" : [1,  2.50, "x\u00e4"], "b":null}|{"a": null, "bb": {}}

select ' true '::json, '""'::json, '-1.5e3'::jsonb, '12345678901234567890.10'::jsonb;
-->  true |""|-1500|12345678901234567890.10

select '{"a":1,}'::json;
--! 22P02 invalid input syntax for type json
--. DETAIL: Expected string, but found "}".

select '"\u0000"'::jsonb;
--! 22P05 unsupported Unicode escape sequence
--. DETAIL: \u0000 cannot be converted to text.

select '[1, 2'::jsonb;
--! 22P02 invalid input syntax for type json
--. DETAIL: The input string ended unexpectedly.

create table t (id int primary key, j json, b jsonb default '{}');
--> CREATE TABLE

insert into t values (1, '{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}', '{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}'), (2, '[1, "two", null]', '[1, "two", null]'), (3, '"scalar"', '"scalar"'), (4, null, null);
--> INSERT 0 4

insert into t (id, j) values (5, 'nothing');
--! 22P02 invalid input syntax for type json
--. DETAIL: Token "nothing" is invalid.

insert into t (id, j) values (5, '5');
--> INSERT 0 1

select * from t order by id;
--> 1|{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}|{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}
--> 2|[1, "two", null]|[1, "two", null]
--> 3|"scalar"|"scalar"
--> 4|-|-
--> 5|5|{}

select id, j -> 'a', b -> 'a', j ->> 's', b ->> 's', j -> 'n', b ->> 'n' from t order by id;
--> 1|{"b": [10, 20, {"c": "x"}]}|{"b": [10, 20, {"c": "x"}]}|text|text|null|-
--> 2|-|-|-|-|-|-
--> 3|-|-|-|-|-|-
--> 4|-|-|-|-|-|-
--> 5|-|-|-|-|-|-

select id, j -> 1, b -> 1, j ->> -1, b ->> -3, j -> 0, b -> 0 from t order by id;
--> 1|-|-|-|-|-|-
--> 2|"two"|"two"|-|1|1|1
--> 3|-|-|-|-|-|"scalar"
--> 4|-|-|-|-|-|-
--> 5|-|-|-|-|-|-

select id, j #> '{a,b,2,c}', b #> '{a,b,-1,c}', j #>> '{a,b,2,c}', b #>> '{a,b,2,c}', j #>> '{1}', b #> '{}' from t order by id;
--> 1|"x"|"x"|x|x|-|{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}
--> 2|-|-|-|-|two|[1, "two", null]
--> 3|-|-|-|-|-|"scalar"
--> 4|-|-|-|-|-|-
--> 5|-|-|-|-|-|{}

select id, json_typeof(j), jsonb_typeof(b), b ? 's', b ?| '{s,two,scalar}', b ?& array['a', 'n'] from t order by id;
--> 1|object|object|t|t|t
--> 2|array|array|f|t|f
--> 3|string|string|f|t|f
--> 4|-|-|-|-|-
--> 5|number|object|f|f|f

select id from t where b @> '{"a": {"b": [{"c": "x"}]}}' or b @> '[null]' or b @> '"scalar"' order by id;
--> 1
--> 2
--> 3

select b['a']['b'][1], b['s'], b['a']['b']['0'], b['x'] from t order by id;
--> 20|"text"|10|-
--> -|-|-|-
--> -|-|-|-
--> -|-|-|-
--> -|-|-|-

select b from t order by b desc nulls last;
--> {"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}
--> {}
--> [1, "two", null]
--> "scalar"
--> -

select b -> 's' from t where b = '{"a": {"b": [10, 20, {"c": "x"}]}, "n": null, "s": "text"}';
--> "text"

create unique index on t (b);
--> CREATE INDEX

insert into t values (6, null, '[1,"two",  null]');
--! 23505 duplicate key value violates unique constraint "t_b_idx"
--. DETAIL: Key (b)=([1, "two", null]) already exists.

select '{"a":1,"b":[1,2]}'::jsonb || '{"b":3,"c":4}', '[1]'::jsonb || '[2]', '[1]'::jsonb || '{"a":2}', '{"a":2}'::jsonb || '1', '1'::jsonb || '2'::jsonb;
--> {"a": 1, "b": 3, "c": 4}|[1, 2]|[1, {"a": 2}]|[{"a": 2}, 1]|[1, 2]

select '{"a":1,"b":2}'::jsonb - 'a', '["a","b"]'::jsonb - 'a', '[1,2,3]'::jsonb - 1, '[1,2,3]'::jsonb - -1, '[1,2,3]'::jsonb - 7, '{"a":1,"b":2,"c":3}'::jsonb - '{a,c}'::text[];
--> {"b": 2}|["b"]|[1, 3]|[1, 2]|[1, 2, 3]|{"b": 2}

select '{"a":{"b":[1,2]}}'::jsonb #- '{a,b,0}', '{"a":{"b":[1,2]}}'::jsonb #- '{a,x}', '{"a":1}'::jsonb #- '{a,x}';
--> {"a": {"b": [2]}}|{"a": {"b": [1, 2]}}|{"a": 1}

select '1'::jsonb - 'a';
--! 22023 cannot delete from scalar

select '{"a":1}'::jsonb - 1;
--! 22023 cannot delete from object using integer index

select '1'::jsonb #- '{a}';
--! 22023 cannot delete path in scalar

select jsonb_set('{"a":{"b":1}}', '{a,b}', '2'), jsonb_set('{"a":{"b":1}}', '{a,c}', '2'), jsonb_set('{"a":{"b":1}}', '{a,c}', '2', false), jsonb_set('[1,2]', '{5}', '3'), jsonb_set('[1,2]', '{-5}', '3'), jsonb_set('{"a":1}', '{b,c}', '3'), jsonb_set('{}', '{b}', '3');
--> {"a": {"b": 2}}|{"a": {"b": 1, "c": 2}}|{"a": {"b": 1}}|[1, 2, 3]|[3, 1, 2]|{"a": 1}|{"b": 3}

select jsonb_set('[1]', '{a}', '1');
--! 22P02 path element at position 1 is not an integer: "a"

select jsonb_set('{"a":1}', array['a', null], '1'), jsonb_set('{"a":{}}', array['a', null], '1');
--! 22004 path element at position 2 is null

select jsonb_insert('[1,2]', '{1}', '9'), jsonb_insert('[1,2]', '{1}', '9', true), jsonb_insert('{"a":[1]}', '{a,-1}', '{}'), jsonb_insert('{"a":1}', '{b}', '2');
--> [1, 9, 2]|[1, 2, 9]|{"a": [{}, 1]}|{"a": 1, "b": 2}

select jsonb_insert('{"a":1}', '{a}', '2');
--! 22023 cannot replace existing key
--. HINT: Try using the function jsonb_set to replace key value.

select jsonb_set_lax('{"a":1}', '{a}', null), jsonb_set_lax('{"a":1}', '{a}', null, true, 'delete_key'), jsonb_set_lax('{"a":1}', '{a}', null, true, 'return_target');
--> {"a": null}|{}|{"a": 1}

select jsonb_set_lax('{"a":1}', '{a}', null, true, 'raise_exception');
--! 22004 JSON value must not be null
--. DETAIL: Exception was raised because null_value_treatment is "raise_exception".
--. HINT: To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.

select json_strip_nulls('{"a":null, "b":[null, {"c":null}], "d" : 1.0}'), jsonb_strip_nulls('{"a":null, "b":[null, {"c":null}]}');
--> {"b":[null,{}],"d":1.0}|{"b": [null, {}]}

select jsonb_pretty('{"a":[], "b":{}, "c":[1,[2, {"d": null}]]}');
--> {
-->     "a": [
-->     ],
-->     "b": {
-->     },
-->     "c": [
-->         1,
-->         [
-->             2,
-->             {
-->                 "d": null
-->             }
-->         ]
-->     ]
--> }

select json_array_length('[1,[2,3]]'), jsonb_array_length('[]');
--> 2|0

select json_array_length('{}');
--! 22023 cannot get array length of a non-array

select jsonb_array_length('1');
--! 22023 cannot get array length of a scalar

select json_build_object('a', 1, true, null, 2.5, array[1, 2], 'd', date '2024-02-29'), json_build_array(1, 'x', null, '{"a": 1}'::jsonb, '{"a":1}'::json);
--> {"a" : 1, "true" : null, "2.5" : [1,2], "d" : "2024-02-29"}|[1, "x", null, {"a": 1}, {"a":1}]

select jsonb_build_object('a', 1, true, null, 2.5, array[1, 2], 'd', date '2024-02-29'), jsonb_build_array(1, 'x', null, '{"a": 1}'::jsonb, '{"a":1}'::json);
--> {"a": 1, "d": "2024-02-29", "2.5": [1, 2], "true": null}|[1, "x", null, {"a": 1}, {"a": 1}]

select json_build_object(), jsonb_build_object(), json_build_array(), jsonb_build_array(), json_build_array(variadic array[1, 2]), jsonb_build_object(variadic array['a', 'b']);
--> {}|{}|[]|[]|[1, 2]|{"a": "b"}

select json_build_object('a');
--! 22023 argument list must have even number of elements
--. HINT: The arguments of json_build_object() must consist of alternating keys and values.

select json_build_object('a', 1, null, 2);
--! 22023 argument 3 cannot be null
--. HINT: Object keys should be text.

select jsonb_build_object('a', 1, null, 2);
--! 22023 argument 3: key must not be null

select json_build_object(array[1], 2);
--! 22023 key value must be scalar, not array, composite, or json

select json_object('{a,1,b,null}'), json_object('{{a,1},{b,2}}'), json_object('{a,b}', '{1,2}'), jsonb_object('{a,1,b,null}'), jsonb_object('{b,a}', '{1,2}'), json_object('{}');
--> {"a" : "1", "b" : null}|{"a" : "1", "b" : "2"}|{"a" : "1", "b" : "2"}|{"a": "1", "b": null}|{"a": "2", "b": "1"}|{}

select json_object('{a}');
--! 2202E array must have even number of elements

select json_object('{a,b}', '{1}');
--! 2202E mismatched array dimensions

select json_object('{null,b}');
--! 22004 null value not allowed for object key

select to_json(1), to_json('a"b'::text), to_json(array[[1, 2], [3, 4]]), to_json(row(1, 'x', null)), to_json('NaN'::float8), to_json(1.50), to_json(true), to_json('{}'::int[]), to_json('{"a" : 1}'::jsonb), to_json(null::int);
--> 1|"a\"b"|[[1,2],[3,4]]|{"f1":1,"f2":"x","f3":null}|"NaN"|1.50|true|[]|{"a": 1}|-

select to_jsonb(1), to_jsonb('a"b'::text), to_jsonb(array[[1, 2], [3, 4]]), to_jsonb(row(1, 'x', null)), to_jsonb('NaN'::float8), to_jsonb(1.50), to_jsonb(true), to_jsonb('{}'::int[]), to_jsonb('{"b" : 1, "a": 2}'::json);
--> 1|"a\"b"|[[1, 2], [3, 4]]|{"f1": 1, "f2": "x", "f3": null}|"NaN"|1.50|true|[]|{"a": 2, "b": 1}

select to_json(timestamp '2024-05-28 12:22:35.614'), to_json(timestamptz '2024-05-28 12:22:35+02'), to_json(date '2024-05-28'), to_jsonb(timestamptz 'infinity'), to_json(timestamp '0044-03-15 12:00:00 BC');
--> "2024-05-28T12:22:35.614"|"2024-05-28T10:22:35+00:00"|"2024-05-28"|"infinity"|"0044-03-15T12:00:00 BC"

select array_to_json(array[[1, 2], [3, 4]], true), row_to_json(row(1, 'foo')), row_to_json(row(1, array[1, 2]), true);
--> [[1,2],
-->  [3,4]]|{"f1":1,"f2":"foo"}|{"f1":1,
-->  "f2":[1,2]}

select '1.5'::jsonb::int, '7'::jsonb::numeric, 'true'::jsonb::bool, '{"a":  1}'::json::jsonb, '{"a":1}'::jsonb::json, '"x"'::jsonb::text, '[1.5]'::jsonb::varchar;
--> 2|7|t|{"a": 1}|{"a": 1}|"x"|[1.5]

select '"7"'::jsonb::int;
--! 22023 cannot cast jsonb string to type integer

select '{}'::jsonb::bool;
--! 22023 cannot cast jsonb object to type boolean

select '1'::json = '1'::json;
--! 42883 operator does not exist: json = json
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select '[]'::jsonb < 'null', '[1]'::jsonb > '"a"', '{}'::jsonb > '[1,2]', '1.0'::jsonb = '1.00', '{"a":1,"b":2}'::jsonb = '{"b":2,"a":1}';
--> t|t|t|t|t

select json_extract_path('{"a":{"b":[1,"x"]}}', 'a', 'b', '1'), json_extract_path_text('{"a":{"b":[1,"x"]}}', 'a', 'b', '1'), jsonb_extract_path('{"a":{"b":[1,"x"]}}', 'a', 'b'), jsonb_extract_path_text('{"a":{"b":[1,"x"]}}', variadic array['a', 'b']);
--> "x"|x|[1, "x"]|[1, "x"]

select json_populate_record(null::int, '{"a": 1}');
--! 42804 first argument of json_populate_record must be a row type

select * from json_each('{"a": 1, "b": [1,  2], "c": null}');
--> a|1
--> b|[1,  2]
--> c|null

select key, value from jsonb_each_text('{"b": "x", "a": null, "c": {"d": 1}}') e order by key;
--> a|-
--> b|x
--> c|{"d": 1}

select * from json_array_elements('[1, "x", [2,  3], null]') with ordinality;
--> 1|1
--> "x"|2
--> [2,  3]|3
--> null|4

select value, pg_typeof(value) from jsonb_array_elements('[1, "x"]') e;
--> 1|jsonb
--> "x"|jsonb

select json_array_elements_text('[1, "x", null]'), jsonb_object_keys('{"b": 1, "a": 2}');
--> 1|a
--> x|b
--> -|-

select json_each('{"a": 1}');
--> (a,1)

select * from json_to_record('{"a": 1, "b": "x", "c": [1, 2]}') as r (a int, b text, c int[], d date);
--> 1|x|{1,2}|-

select * from jsonb_to_recordset('[{"a": 1, "b": "x"}, {"b": 2}]') as r (a int, b text);
--> 1|x
--> -|2

select * from json_to_recordset('{"a": 1}') as r (a int);
--! 22023 cannot call json_to_recordset on an object

select json_array_elements('1');
--! 22023 cannot call json_array_elements on a scalar

select json_array_elements('{}');
--! 22023 cannot call json_array_elements on a non-array

select jsonb_array_elements('{}');
--! 22023 cannot extract elements from an object

select json_each('[1]');
--! 22023 cannot deconstruct an array as an object

select jsonb_each('1');
--! 22023 cannot call jsonb_each on a non-object

select json_object_keys('[]');
--! 22023 cannot call json_object_keys on an array

select * from json_populate_recordset(row('none'::text), '[{"port": "Oban", "berth": 2}]') as stops (port text, berth int);
--! 42804 function return row and query-specified return row do not match
--. DETAIL: Returned row contains 1 attribute, but query expects 2.

select * from json_populate_recordset(row('none'::text, false), '[{"port": "Oban"}, {"berth": 2}]') as stops (port text, berth int);
--! 42804 function return row and query-specified return row do not match
--. DETAIL: Returned type boolean at ordinal position 2, but query expects integer.

select berth, port from json_populate_recordset(null::record, '[{"port": "Oban"}, {"berth": 2}]') as (port text, berth int);
--> -|Oban
--> 2|-
