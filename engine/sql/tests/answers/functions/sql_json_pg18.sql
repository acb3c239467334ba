select json_object('a': 1, 'b' value true, 'c': null, 'd': array[1, 2]), json_object('a': null absent on null), json_object(), json_object('{a,1}');
--> {"a" : 1, "b" : true, "c" : null, "d" : [1,2]}|{}|{}|{"a" : "1"}

select json_object('a': '[1]' format json, 'b': '[1]' returning jsonb), pg_typeof(json_object('a': '1'::jsonb)), json_object('a': 1 returning text), json_object(returning bytea);
--> {"a": [1], "b": "[1]"}|jsonb|{"a" : 1}|\x7b7d

select json_object('a': 1, 'a': 2 with unique keys);
--! 22030 duplicate JSON object key value: "a"

select json_object(null: 1);
--! 22004 null value not allowed for object key

select json_array(1, null, 'x'), json_array(1, null null on null), json_array(), json_array(select generate_series(1, 3)), json_array(select 1 where false), json_array(json_array(1) returning jsonb);
--> [1, "x"]|[1, null]|[]|[1, 2, 3]|-|[[1]]

-- Also run with partitions.
create table items (id int primary key, name text, doc jsonb);
--> CREATE TABLE

insert into items values (0, 'c', null), (1, 'a', '{"n": 1.5, "s": "x", "t": true, "l": [1, 2], "o": {"k": null}}'), (2, null, '{"n": "bad", "l": []}');
--> INSERT 0 3

select json_arrayagg(name order by id desc), json_arrayagg(name order by id null on null returning jsonb), json_arrayagg(id) filter (where id > 5), json_arrayagg(name) filter (where id = 2) from items;
--> ["a", "c"]|["c", "a", null]|-|[]

select json_objectagg(id: name), json_objectagg(id value name absent on null returning jsonb), json_objectagg(id: id with unique) from (select * from items order by id) i;
--> { "0" : "c", "1" : "a", "2" : null }|{"0": "c", "1": "a"}|{ "0" : 0, "1" : 1, "2" : 2 }

select id, json_arrayagg(id returning jsonb) over (order by id) from items order by id;
--> 0|[0]
--> 1|[0, 1]
--> 2|[0, 1, 2]

select json_objectagg(1: id with unique keys) from items;
--! 22030 duplicate JSON object key value: "1"

select '1' is json, '{' is json, '[]' is json object, '[]' is not json array, '{"a":1,"a":2}' is json with unique keys, '"x"'::jsonb is json scalar, null::text is json;
--> t|f|f|f|f|t|-

select json('{"a": 1}' with unique keys), json_scalar(1.5), json_scalar('x'), json_serialize('{"a" : 1}'), json_serialize('[1]' returning bytea);
--> {"a": 1}|1.5|"x"|{"a" : 1}|\x5b315d

select id, json_value(doc, '$.n'), json_value(doc, '$.n' returning numeric), json_value(doc, '$.n' returning int default -1 on error), json_value(doc, '$.t'), json_value(doc, '$.t' returning bool), json_value(doc, '$.z' default 'none' on empty), json_value(doc, '$.l') from items order by id;
--> 0|-|-|-|-|-|-|-
--> 1|1.5|1.5|-1|t|t|none|-
--> 2|bad|-|-1|-|-|none|-

select json_value(doc, '$.n' returning numeric error on error) from items where id = 2;
--! 22P02 invalid input syntax for type numeric: "bad"

select json_value(doc, '$.z' error on empty) from items where id = 2;
--! 22035 no SQL/JSON item found for specified path

select json_value(doc, '$.z' returning varchar(2) default 'long' on empty) from items where id = 2;
--! 22001 value too long for type character varying(2)

select json_value(doc, '$.l' error on error) from items where id = 1;
--! 2203F JSON path expression in JSON_VALUE must return single scalar item

select id, json_query(doc, '$.l'), json_query(doc, '$.l[*]'), json_query(doc, '$.l[*]' with wrapper), json_query(doc, '$.n' with conditional wrapper), json_query(doc, '$.s' returning text omit quotes), json_query(doc, '$.s' returning text), json_query(doc, '$.l' returning int[]), json_query(doc, '$.z' empty object on empty), json_query(doc, '$.o.k') from items order by id;
--> 0|-|-|-|-|-|-|-|-|-
--> 1|[1, 2]|-|[1, 2]|1.5|x|"x"|{1,2}|{}|null
--> 2|[]|-|-|"bad"|-|-|{}|{}|-

select id, json_exists(doc, '$.l[*] ? (@ > $least)' passing 1 as least), json_exists(doc, 'strict $.z'), json_exists(doc, 'strict $.z' unknown on error) from items order by id;
--> 0|-|-|-
--> 1|t|f|-
--> 2|f|f|-

select json_exists('{}', '$x');
--! 42704 could not find jsonpath variable "x"

select json_value('{"a": "abc"}', '$.a' returning varchar(2)), json_value('{"d": "2024-02-29"}', '$.d' returning date), json_value('{"a": "x"}', '$.a' returning jsonb);
--> -|2024-02-29|"x"

select i.id, t.* from items i, json_table(i.doc, '$' columns (n numeric, has_s bool exists path '$.s', o jsonb, nested path '$.l[*]' columns (position for ordinality, value int path '$'), s text default 'none' on empty)) t order by 1, position;
--> 1|1.5|t|{"k": null}|x|1|1
--> 1|1.5|t|{"k": null}|x|2|2
--> 2|-|f|-|none|-|-

select * from json_table('[{"a": [1, 2], "b": ["x"]}, {"a": []}]', '$[*]' as root columns (n for ordinality, nested '$.a[*]' columns (a int path '$'), nested '$.b[*]' columns (b text path '$', quoted text format json path '$')));
--> 1|1|-|-
--> 1|2|-|-
--> 1|-|x|"x"
--> 2|-|-|-

select * from json_table('[1, 2, 3]', '$[*] ? (@ >= $least)' passing 2 as least columns (v int path '$', same bool exists path '$ ? (@ == $least)')) as t (x);
--> 2|t
--> 3|f

select * from json_table('{}', 'strict $.a' columns (a int) error on error);
--! 2203A JSON object does not contain key "a"

select i.id, t.v from items i left join json_table(i.doc, '$.l[*]' columns (v int path '$')) t on true order by 1, 2;
--> 0|-
--> 1|1
--> 1|2
--> 2|-

create view summary as select id, json_object('name': name, 'n': json_value(doc, '$.n' returning numeric null on error) absent on null) as built, doc is json object as is_object, json_exists(doc, '$.s') as has from items;
--> CREATE VIEW

create view flat as select i.id, t.v from items i, json_table(i.doc, '$.l[*]' columns (v int path '$')) t;
--> CREATE VIEW

create view lists as select json_arrayagg(name order by id returning jsonb) filter (where id > 0) as names, json_array(select id from items order by id) as ids from items;
--> CREATE VIEW

alter table items rename column doc to document;
--> ALTER TABLE

select * from summary order by id;
--> 0|{"name" : "c"}|-|-
--> 1|{"name" : "a", "n" : 1.5}|t|t
--> 2|{}|t|f

select * from flat order by 1, 2;
--> 1|1
--> 1|2

select * from lists;
--> ["a"]|[0, 1, 2]

alter table items add column n numeric generated always as (json_value(document, '$.n' returning numeric)) stored;
--> ALTER TABLE

create index on items (json_value(document, '$.s'));
--> CREATE INDEX

select id, n from items where json_value(document, '$.s') = 'x';
--> 1|1.5

select any_value(name) filter (where id > 1), json_agg_strict(name order by id), jsonb_object_agg_unique_strict(id, name) from items;
--> -|["c", "a"]|{"0": "c", "1": "a"}

create domain positive as int check (value > 0);
--> CREATE DOMAIN

select pg_input_is_valid('42', 'integer'), pg_input_is_valid('4x', 'integer'), pg_input_is_valid('abc', 'varchar(2)'), pg_input_is_valid('0', 'positive'), pg_input_is_valid('{1,x}', 'int[]');
--> t|f|f|f|f

select * from pg_input_error_info('42000000000', 'integer');
--> value "42000000000" is out of range for type integer|-|-|22003

select uuid_extract_version(uuidv7()), uuid_extract_version(uuidv4()), uuid_extract_timestamp('019535d9-3df7-79fb-b466-fa907fa17f9e'), uuid_extract_timestamp('C232AB00-9414-11EC-B3C8-9F6BDECED846');
--> 7|4|2025-02-24 02:46:24.503+00|2022-02-22 19:22:22+00

select bool_and(a < b), bool_and(uuid_extract_timestamp(c) < now() - interval '23 hours') from (select uuidv7() a, uuidv7() b, uuidv7('-1 day') c from generate_series(1, 1000)) u;
--> t|t

select json_query('{"n": null}', '$.n' returning text), json_query('{"n": null}', '$.n' returning int), json_value('1', '$x' passing 1 as x, 2 as x), pg_input_is_valid('x=r/y', 'aclitem');
--> null|-|1|f

select '"\u0000"' is json with unique keys, '"\u0000"' is json, '["\ud800"]' is json with unique keys, '{"a": "\u00e9"}' is json with unique keys;
--> f|t|f|t

select json_value('"2020-01-02T03:04:05"', '$.datetime()'), json_value('"2020-01-02 03:04:05+02"', '$.datetime()' returning timestamptz) = '2020-01-02 01:04:05+00', json_value('"2020-01-02 03:04:05"', '$.datetime()' returning jsonb), json_query('"2020-01-02 03:04:05"', '$.datetime()');
--> 2020-01-02 03:04:05|t|"2020-01-02T03:04:05"|"2020-01-02T03:04:05"

select json_objectagg(k: v), pg_typeof(json_objectagg(k: v absent on null)), pg_typeof(json_objectagg(k: v returning json)), pg_typeof(json_objectagg(k: k)), pg_typeof(json_arrayagg(v order by k)), pg_typeof(json_object_agg(k, v)) from (values ('b', '1'::jsonb), ('a', '2')) t (k, v);
--> {"a": 2, "b": 1}|jsonb|json|json|jsonb|json

select json_objectagg(k: v) over (order by k) from (values ('b', '1'::jsonb), ('a', '2')) t (k, v);
--> {"a": 2}
--> {"a": 2, "b": 1}
