-- Also run with partitions.
create table t (id int primary key, b jsonb, p jsonpath default '$.a[*] ? (@ > 1)');
--> CREATE TABLE

insert into t values (1, '{"a": [1, 2, 3], "b": {"c": "text", "d": [{"e": 1}, {"e": null}]}}'), (2, '[1, "two", [3, {"x": 4}]]'), (3, 'null');
--> INSERT 0 3

select p from t where id = 1;
--> $."a"[*]?(@ > 1)

select id, b @? '$.b.c', b @? '$[*] ? (@ == "two")', b @? 'strict $.b', b @@ '$.b.c == "text"', b @@ '$.b.c', b @? p from t order by id;
--> 1|t|f|t|t|-|t
--> 2|f|t|-|f|-|f
--> 3|f|f|-|f|-|f

select id, jsonb_path_query_array(b, '$.**'), jsonb_path_query_first(b, '$.**{last}') from t order by id;
--> 1|[{"a": [1, 2, 3], "b": {"c": "text", "d": [{"e": 1}, {"e": null}]}}, [1, 2, 3], 1, 2, 3, {"c": "text", "d": [{"e": 1}, {"e": null}]}, "text", [{"e": 1}, {"e": null}], {"e": 1}, 1, {"e": null}, null]|1
--> 2|[[1, "two", [3, {"x": 4}]], 1, "two", [3, {"x": 4}], 3, {"x": 4}, 4]|1
--> 3|[null]|-

select id, jsonb_path_query_array(b, '$.b.d[*].e'), jsonb_path_query_array(b, '$.a ? (@ > 1)'), jsonb_path_query_array(b, '$[last]'), jsonb_path_query_array(b, '$[0 to 1]') from t order by id;
--> 1|[1, null]|[2, 3]|[{"a": [1, 2, 3], "b": {"c": "text", "d": [{"e": 1}, {"e": null}]}}]|[{"a": [1, 2, 3], "b": {"c": "text", "d": [{"e": 1}, {"e": null}]}}]
--> 2|[]|[]|[[3, {"x": 4}]]|[1, "two"]
--> 3|[]|[]|[null]|[null]

select id, jsonb_path_query_array(b, '$.a[*] ? (@ >= $min && @ <= $max)', '{"min": 2, "max": 4}') from t order by id;
--> 1|[2, 3]
--> 2|[]
--> 3|[]

select jsonb_path_exists('{"a": 1}', '$.a'), jsonb_path_exists('{"a": 1}', '$.b'), jsonb_path_exists('{"a": 1}', 'strict $.b', '{}', true), jsonb_path_match('{"a": 1}', '$.a == 1'), jsonb_path_match('{"a": 1}', 'exists($.b)');
--> t|f|-|t|f

select jsonb_path_exists('{"a": 1}', 'strict $.b');
--! 2203A JSON object does not contain key "b"

select jsonb_path_match('1', '$');
--! 22038 single boolean result is expected

select jsonb_path_match('[true, true]', '$[*]', '{}', true);
--> -

select jsonb_path_query_array('[1, 2]', '$[*] ? (@ < $value)');
--! 42704 could not find jsonpath variable "value"

select jsonb_path_query_array('[1, 2]', '$[*] ? (@ < $value)', '1');
--! 22023 "vars" argument is not an object
--. DETAIL: Jsonpath parameters should be encoded as key-value pairs of "vars" object.

select jsonb_path_query_array('1', 'strict $[*]');
--! 22039 jsonpath wildcard array accessor can only be applied to an array

select jsonb_path_query_array('1', 'strict $.*');
--! 2203C jsonpath wildcard member accessor can only be applied to an object

select jsonb_path_query_array('[]', 'strict $[1]');
--! 22033 jsonpath array subscript is out of bounds

select jsonb_path_query_array('[]', 'strict $["a"]');
--! 22033 jsonpath array subscript is not a single numeric value

select jsonb_path_query_array('[1, 2]', '3 * $');
--! 22038 right operand of jsonpath operator * is not a single numeric value

select jsonb_path_query_array('[1, 2]', '$ * 3');
--! 22038 left operand of jsonpath operator * is not a single numeric value

select jsonb_path_query_array('0', '1 / $');
--! 22012 division by zero

select jsonb_path_query_array('"a"', '-$');
--! 2203B operand of unary jsonpath operator - is not a numeric value

select jsonb_path_query_array('"a"', '$.double()');
--! 22036 string argument of jsonpath item method .double() is not a valid representation of a double precision number

select jsonb_path_query_array('"a"', '$.abs()');
--! 22036 jsonpath item method .abs() can only be applied to a numeric value

select jsonb_path_query_array('"a"', 'strict $.size()');
--! 22039 jsonpath item method .size() can only be applied to an array

select jsonb_path_query_array('"a"', '$.keyvalue()');
--! 2203C jsonpath item method .keyvalue() can only be applied to an object

select jsonb_path_query_array('1', '$.datetime()');
--! 22031 jsonpath item method .datetime() can only be applied to a string

select jsonb_path_query_array('"x"', '$.datetime()');
--! 22031 datetime format is not recognized: "x"
--. HINT: Use a datetime template argument to specify the input data format.

select jsonb_path_query_array('[1, -2.5, "7.25", [1, 2], null, true, {"a": 1}]', '$[*].type()'), jsonb_path_query_array('[1.5, -2.5]', '$[*].abs()'), jsonb_path_query_array('[1.5, -2.5]', '$[*].floor()'), jsonb_path_query_array('[1.5, -2.5]', '$[*].ceiling()'), jsonb_path_query_array('[1.5, "-2.50"]', '$[*].double()'), jsonb_path_query_array('[[1, 2], 3, []]', '$[*].size()');
--> ["number", "number", "string", "array", "null", "boolean", "object"]|[1.5, 2.5]|[1, -3]|[2, -2]|[1.5, -2.5]|[2, 1, 0]

select jsonb_path_query_array('{"a": 1, "b": [1, 2]}', '$.keyvalue()'), jsonb_path_query_array('{"a": 1, "b": [1, 2]}', '$.keyvalue().key'), jsonb_path_query_array('{"a": 1, "b": [1, 2]}', '$.keyvalue().value[*] + 1');
--! 22038 left operand of jsonpath operator + is not a single numeric value

select jsonb_path_query_array('{"a": 1, "b": [1, 2]}', '$.keyvalue().value ? (@ > 1)');
--> [2]

select jsonb_path_query_array('[1, 2, 3]', '-$[*]'), jsonb_path_query_array('[1, 2, 3]', '$[0] + $[1] * $[2] - 7 % 4'), jsonb_path_query_array('[1, 2, 3]', '$[*] > 2'), jsonb_path_query_array('{"a": [2]}', '$.a * 3');
--> [-1, -2, -3]|[4]|[true]|[6]

select jsonb_path_query_array('[1, "1", null, true, [1], {}]', '$[*] ? (@ == 1)'), jsonb_path_query_array('[1, "1", null, true, [1], {}]', '$[*] ? (@ != null)'), jsonb_path_query_array('[1, "1", null, true]', '$[*] ? ((@ > 0) is unknown)');
--> [1, 1]|[1, "1", true, 1, {}]|["1", true]

select jsonb_path_query_array('["abc", "aXc", "b", 1, "a\nc"]', '$[*] ? (@ starts with "a")'), jsonb_path_query_array('["abc", "aXc", "b", 1, "a\nc"]', '$[*] ? (@ like_regex "^a.c$")'), jsonb_path_query_array('["abc", "aXc", "b", 1, "a\nc"]', '$[*] ? (@ like_regex "^AB" flag "i")'), jsonb_path_query_array('["a.c", "abc"]', '$[*] ? (@ like_regex "a.c" flag "q")');
--> ["abc", "aXc", "a\nc"]|["abc", "aXc"]|["abc"]|["a.c"]

select jsonb_path_query_array('[{"a": 1, "b": 1}, {"a": 1}, {"b": 2}]', '$[*] ? (exists(@.a) && !(@.b == 1))'), jsonb_path_query_array('[{"a": 1, "b": 1}, {"a": 1}, {"b": 2}]', '$[*] ? (@.a == @.b || @.b == 2)');
--> [{"a": 1}]|[{"a": 1, "b": 1}, {"b": 2}]

select jsonb_path_query_array('["2024-01-31", "2024-01-01 12:30:00", "2024-02-01T00:00:00.50"]', '$[*].datetime()'), jsonb_path_query_array('["2024-01-31", "2024-01-01 12:30:00", "2024-02-01T00:00:00.50"]', '$[*].datetime() ? (@ < "2024-01-31".datetime())');
--> ["2024-01-31", "2024-01-01T12:30:00", "2024-02-01T00:00:00.5"]|["2024-01-01T12:30:00"]

select jsonb_path_query_array('["2024-01-31T10:00:00+02", "2024-01-31"]', '$[*].datetime().type()'), jsonb_path_query_array('"2024-01-31T10:00:00+02"', '$.datetime()');
--> ["timestamp with time zone", "date"]|["2024-01-31T10:00:00+02:00"]

select jsonb_path_query_array('"2024-01-31"', '$.datetime() < "2024-01-31T10:00:00+02".datetime()');
--! 0A000 cannot convert value from date to timestamptz without time zone usage
--. HINT: Use *_tz() function for time zone support.

select jsonb_path_query_array_tz('"2024-01-31"', '$.datetime() < "2024-01-31T10:00:00+02".datetime()');
--> [true]

select '$.a ? '::jsonpath;
--! 42601 syntax error at end of jsonpath input

select '$ ? (@ like_regex "a" flag "b")'::jsonpath;
--! 42601 invalid input syntax for type jsonpath
--. DETAIL: Unrecognized flag character "b" in LIKE_REGEX predicate.

select '$'::jsonpath = '$'::jsonpath;
--! 42883 operator does not exist: jsonpath = jsonpath
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select * from jsonb_path_query('{"a": [1, 2, 3]}', '$.a[*] ? (@ > 1)');
--> 2
--> 3

select id, q from t, jsonb_path_query('[1, 2]', '$[*]') q where id = 1;
--> 1|1
--> 1|2

select jsonb_path_exists('{"a": 1}', '$.a ? (@ > $n)', vars => '{"n": 0}'), jsonb_set('{"a": 1}', '{b}', '2', create_if_missing => false);
--> t|{"a": 1}

select jsonb_insert(jsonb_in => '[1, 2]', path => '{0}', replacement => '0');
--> [0, 1, 2]

select * from jsonb_path_query(target => '[1, 2]', path => '$[*]');
--> 1
--> 2

-- What was found before a misfit stays found.
select jsonb_path_query('[40, 2.5, false, 8]', '-$', silent => true);
--> -40
--> -2.5

select jsonb_path_query_array('[{"deck": "A"}, {"deck": "C"}, {"hold": 1}, {"deck": "D"}]', 'strict $[*].deck', silent => true);
--> ["A", "C"]

select jsonb_path_query_first('[{"deck": "A"}, {"hold": 1}]', 'strict $[*].deck', silent => true);
--> "A"

select jsonb '[null, 7]' @? '-$[*]', jsonb '[null]' @? '-$[*]', jsonb '[7]' @? 'strict -$[0].deck';
--> t|f|-
