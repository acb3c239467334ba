-- New values at the end of a path, which is made as it is needed.
-- Also run with partitions.
create table j (id int, doc jsonb);
--> CREATE TABLE

insert into j values (1, '{}'), (2, null), (3, '[1, 2]'), (4, '5');
--> INSERT 0 4

update j set doc['a'] = '1' where id = 1;
--> UPDATE 1

update j set doc['b']['c'] = '"x"', doc['d'][2] = '3' where id = 1;
--> UPDATE 1

update j set doc['b']['c'] = null where id = 1 returning doc;
--> {"a": 1, "b": {"c": null}, "d": [null, null, 3]}

update j set doc[1] = '"first"' where id = 2 returning doc;
--> [null, "first"]

update j set doc['1'] = 'null' where id = 2 returning doc;
--> [null, null]

update j set doc = null where id = 2;
--> UPDATE 1

update j set doc['1'] = '7' where id = 2 returning doc;
--> {"1": 7}

update j set doc[-1] = '9', doc[4] = '{"x": []}' where id = 3 returning doc;
--> [1, 9, null, null, {"x": []}]

update j set doc[id + 2]['x'][0] = to_jsonb(id) where id = 3 returning doc;
--> [1, 9, null, null, {"x": []}, {"x": [3]}]

update j set doc[-9] = '1' where id = 3;
--! 22023 path element at position 1 is out of range: -9

update j set doc['a'] = '1' where id = 3;
--! 22P02 path element at position 1 is not an integer: "a"

update j set doc['a'] = '1' where id = 4;
--! 22023 cannot replace existing key
--. DETAIL: The path assumes key is a composite object, but it is a scalar value.

update j set doc[null] = '1' where id = 1;
--! 22004 jsonb subscript in assignment must not be null

update j set doc[1:2] = '1';
--! 42804 jsonb subscript does not support slices

update j set doc[1.5] = '1';
--! 42804 subscript type numeric is not supported
--. HINT: jsonb subscript must be coercible to either integer or text.

update j set doc['a'] = 1;
--! 42804 subscripted assignment to "doc" requires type jsonb but expression is of type integer
--. HINT: You will need to rewrite or cast the expression.

insert into j (id, doc['k'][0]) values (5, '"made"') returning doc;
--> {"k": ["made"]}

select doc['k'][0], doc['d'], doc['b']['c'] from j where id in (1, 5) order by id;
--> -|[null, null, 3]|null
--> "made"|-|-

-- Two literals are a document and a key.
select '{"a": 1}' ? 'a';
--> t
