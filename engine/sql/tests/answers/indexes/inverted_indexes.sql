-- What is asked of documents and arrays has the same answers without an index and with each kind.
create table d (id int primary key, doc jsonb);
--> CREATE TABLE

insert into d values (1, '{"a": 1, "b": {"c": "x", "d": [1, 2, "y"]}, "tags": ["red", "green"]}'), (2, '{"a": 1.0, "b": {"c": "y"}, "tags": []}'), (3, '{"a": "1", "b": null, "tags": ["green"]}'), (4, '{"a": [1, "x", {"c": "x"}], "x": {"a": 1}}'), (5, '{"b": {"c": true, "d": [[1, 2], [3]]}, "e": 2.50}'), (6, '["red", 1, null, {"a": 1}]'), (7, '[]'), (8, '{}'), (9, '"red"'), (10, '17'), (11, 'true'), (12, 'null'), (13, '[[1, 2], "a"]'), (14, '{"a": {"a": {"a": 1}}, "n": -0.0}'), (100, null);
--> INSERT 0 15

select id from d where doc @> '{"a": 1}' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1.00, "b": {}}' order by id;
--> 1
--> 2

select id from d where doc @> '{"b": {"c": "x"}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [2]}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [[2]]}}' order by id;
--> 5

select id from d where doc @> '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 8
--> 14

select id from d where doc @> '[]' order by id;
--> 6
--> 7
--> 13

select id from d where doc @> '"red"' order by id;
--> 6
--> 9

select id from d where doc @> '["red"]' order by id;
--> 6

select id from d where doc @> '[{"a": 1}]' order by id;
--> 6

select id from d where doc @> '17' order by id;
--> 10

select id from d where doc @> 'null' order by id;
--> 6
--> 12

select id from d where doc @> '{"b": null}' order by id;
--> 3

select id from d where doc @> '{"n": 0}' order by id;
--> 14

select id from d where doc @> '{"zzz": 1}' order by id;

select id from d where doc @> null order by id;

select id from d where '{"a": {"a": {"a": 1}}}' <@ doc order by id;
--> 14

select id from d where doc ? 'a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 13
--> 14

select id from d where doc ? 'red' order by id;
--> 6
--> 9

select id from d where doc ? 'x' order by id;
--> 4

select id from d where doc ?| array['red', 'e'] order by id;
--> 5
--> 6
--> 9

select id from d where doc ?| array['zzz', null] order by id;

select id from d where doc ?& array['a', 'tags'] order by id;
--> 1
--> 2
--> 3

select id from d where doc ?& '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc ?| '{}' order by id;

select id from d where doc @? '$.a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 6
--> 14

select id from d where doc @? '$.a ? (@ == 1)' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @? '$.b.d[*] ? (@ == 2)' order by id;
--> 1
--> 5

select id from d where doc @? '$.** ? (@.c == "x")' order by id;
--> 1
--> 4

select id from d where doc @? '$.a == 7' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc @? '$.tags ? (@.size() > 1)' order by id;

select id from d where doc @? '$.b ? (exists(@.d) || @.c == "y")' order by id;
--> 1
--> 2
--> 5

select id from d where doc @? 'strict $.b.c' order by id;
--> 1
--> 2
--> 5

select id from d where doc @@ '$.a == 1' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @@ '$.tags[*] == "green" && $.a == 1' order by id;
--> 1

select id from d where doc @@ '$.b.c' order by id;
--> 5

select id from d where doc @@ '$.e > 2' order by id;
--> 5

select id from d where doc @@ '!($.a == 1)' order by id;
--> 5
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13

select id from d where doc @> '{"a": 1}' or doc ? 'e' order by id;
--> 1
--> 2
--> 5

select id from d where doc @> '{"a": 1}' and not doc ? 'x' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1}' and id > 1 order by id;
--> 2

select id from d where (doc -> 'b') @> '{"c": "x"}' order by id;
--> 1

create index d_doc on d using gin (doc);
--> CREATE INDEX

select id from d where doc @> '{"a": 1}' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1.00, "b": {}}' order by id;
--> 1
--> 2

select id from d where doc @> '{"b": {"c": "x"}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [2]}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [[2]]}}' order by id;
--> 5

select id from d where doc @> '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 8
--> 14

select id from d where doc @> '[]' order by id;
--> 6
--> 7
--> 13

select id from d where doc @> '"red"' order by id;
--> 6
--> 9

select id from d where doc @> '["red"]' order by id;
--> 6

select id from d where doc @> '[{"a": 1}]' order by id;
--> 6

select id from d where doc @> '17' order by id;
--> 10

select id from d where doc @> 'null' order by id;
--> 6
--> 12

select id from d where doc @> '{"b": null}' order by id;
--> 3

select id from d where doc @> '{"n": 0}' order by id;
--> 14

select id from d where doc @> '{"zzz": 1}' order by id;

select id from d where doc @> null order by id;

select id from d where '{"a": {"a": {"a": 1}}}' <@ doc order by id;
--> 14

select id from d where doc ? 'a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 13
--> 14

select id from d where doc ? 'red' order by id;
--> 6
--> 9

select id from d where doc ? 'x' order by id;
--> 4

select id from d where doc ?| array['red', 'e'] order by id;
--> 5
--> 6
--> 9

select id from d where doc ?| array['zzz', null] order by id;

select id from d where doc ?& array['a', 'tags'] order by id;
--> 1
--> 2
--> 3

select id from d where doc ?& '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc ?| '{}' order by id;

select id from d where doc @? '$.a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 6
--> 14

select id from d where doc @? '$.a ? (@ == 1)' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @? '$.b.d[*] ? (@ == 2)' order by id;
--> 1
--> 5

select id from d where doc @? '$.** ? (@.c == "x")' order by id;
--> 1
--> 4

select id from d where doc @? '$.a == 7' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc @? '$.tags ? (@.size() > 1)' order by id;

select id from d where doc @? '$.b ? (exists(@.d) || @.c == "y")' order by id;
--> 1
--> 2
--> 5

select id from d where doc @? 'strict $.b.c' order by id;
--> 1
--> 2
--> 5

select id from d where doc @@ '$.a == 1' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @@ '$.tags[*] == "green" && $.a == 1' order by id;
--> 1

select id from d where doc @@ '$.b.c' order by id;
--> 5

select id from d where doc @@ '$.e > 2' order by id;
--> 5

select id from d where doc @@ '!($.a == 1)' order by id;
--> 5
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13

select id from d where doc @> '{"a": 1}' or doc ? 'e' order by id;
--> 1
--> 2
--> 5

select id from d where doc @> '{"a": 1}' and not doc ? 'x' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1}' and id > 1 order by id;
--> 2

select id from d where (doc -> 'b') @> '{"c": "x"}' order by id;
--> 1

drop index d_doc;
--> DROP INDEX

create index d_doc on d using gin (doc jsonb_path_ops);
--> CREATE INDEX

select id from d where doc @> '{"a": 1}' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1.00, "b": {}}' order by id;
--> 1
--> 2

select id from d where doc @> '{"b": {"c": "x"}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [2]}}' order by id;
--> 1

select id from d where doc @> '{"b": {"d": [[2]]}}' order by id;
--> 5

select id from d where doc @> '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 8
--> 14

select id from d where doc @> '[]' order by id;
--> 6
--> 7
--> 13

select id from d where doc @> '"red"' order by id;
--> 6
--> 9

select id from d where doc @> '["red"]' order by id;
--> 6

select id from d where doc @> '[{"a": 1}]' order by id;
--> 6

select id from d where doc @> '17' order by id;
--> 10

select id from d where doc @> 'null' order by id;
--> 6
--> 12

select id from d where doc @> '{"b": null}' order by id;
--> 3

select id from d where doc @> '{"n": 0}' order by id;
--> 14

select id from d where doc @> '{"zzz": 1}' order by id;

select id from d where doc @> null order by id;

select id from d where '{"a": {"a": {"a": 1}}}' <@ doc order by id;
--> 14

select id from d where doc ? 'a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 13
--> 14

select id from d where doc ? 'red' order by id;
--> 6
--> 9

select id from d where doc ? 'x' order by id;
--> 4

select id from d where doc ?| array['red', 'e'] order by id;
--> 5
--> 6
--> 9

select id from d where doc ?| array['zzz', null] order by id;

select id from d where doc ?& array['a', 'tags'] order by id;
--> 1
--> 2
--> 3

select id from d where doc ?& '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc ?| '{}' order by id;

select id from d where doc @? '$.a' order by id;
--> 1
--> 2
--> 3
--> 4
--> 6
--> 14

select id from d where doc @? '$.a ? (@ == 1)' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @? '$.b.d[*] ? (@ == 2)' order by id;
--> 1
--> 5

select id from d where doc @? '$.** ? (@.c == "x")' order by id;
--> 1
--> 4

select id from d where doc @? '$.a == 7' order by id;
--> 1
--> 2
--> 3
--> 4
--> 5
--> 6
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13
--> 14

select id from d where doc @? '$.tags ? (@.size() > 1)' order by id;

select id from d where doc @? '$.b ? (exists(@.d) || @.c == "y")' order by id;
--> 1
--> 2
--> 5

select id from d where doc @? 'strict $.b.c' order by id;
--> 1
--> 2
--> 5

select id from d where doc @@ '$.a == 1' order by id;
--> 1
--> 2
--> 4
--> 6

select id from d where doc @@ '$.tags[*] == "green" && $.a == 1' order by id;
--> 1

select id from d where doc @@ '$.b.c' order by id;
--> 5

select id from d where doc @@ '$.e > 2' order by id;
--> 5

select id from d where doc @@ '!($.a == 1)' order by id;
--> 5
--> 7
--> 8
--> 9
--> 10
--> 11
--> 12
--> 13

select id from d where doc @> '{"a": 1}' or doc ? 'e' order by id;
--> 1
--> 2
--> 5

select id from d where doc @> '{"a": 1}' and not doc ? 'x' order by id;
--> 1
--> 2

select id from d where doc @> '{"a": 1}' and id > 1 order by id;
--> 2

select id from d where (doc -> 'b') @> '{"c": "x"}' order by id;
--> 1

select pg_get_indexdef('d_doc'::regclass);
--> CREATE INDEX d_doc ON answers.d USING gin (doc jsonb_path_ops)

select opcname, opcdefault, indoption from pg_index join pg_opclass c on c.oid = indclass[0] where indexrelid = 'd_doc'::regclass;
--> jsonb_path_ops|f|0

update d set doc = jsonb_set(doc, '{a}', '5') where doc @> '{"a": 1}';
--> UPDATE 2

select id from d where doc @> '{"a": 1}' order by id;

select id from d where doc @> '{"a": 5}' order by id;
--> 1
--> 2

delete from d where doc @> '{"a": 5}' and id < 3;
--> DELETE 2

select id from d where doc @> '{"a": 5}' order by id;

-- Arrays, with empty ones and NULLs.
-- Also run with partitions.
create table r (id int, n int[], t text[], v varchar(9)[], c char(3)[], f numeric[]);
--> CREATE TABLE

insert into r values (1, '{1,2,3}', '{a,b}', '{a,b}', '{a,b}', '{1.0,2}'), (2, '{}', '{}', '{}', '{}', '{}'), (3, '{null}', '{null,a}', '{null,a}', '{null,a}', '{null}'),
  (4, '{{1,2},{3,4}}', '{{a,b},{c,d}}', '{c}', '{c}', '{1.00}'), (5, null, null, null, null, null), (6, '{3,2,1}', '{b,a}', '{b,a}', '{b,a}', '{NaN,Infinity}');
--> INSERT 0 6

select id from r where n @> '{1,2}' order by id;
--> 1
--> 4
--> 6

select id from r where n @> '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 6

select id from r where n @> '{null}' order by id;

select id from r where n @> '{1,null}' order by id;

select id from r where n <@ '{1,2,3}' order by id;
--> 1
--> 2
--> 6

select id from r where n <@ '{}' order by id;
--> 2

select id from r where n <@ '{null}' order by id;
--> 2

select id from r where n && '{4,9}' order by id;
--> 4

select id from r where n && '{}' order by id;

select id from r where n && '{null}' order by id;

select id from r where n = '{1,2,3}' order by id;
--> 1

select id from r where n = '{}' order by id;
--> 2

select id from r where n = '{null}' order by id;
--> 3

select id from r where '{1}' <@ n order by id;
--> 1
--> 4
--> 6

select id from r where '{1,2,3,4,5}' @> n order by id;
--> 1
--> 2
--> 4
--> 6

select id from r where t @> '{a}' order by id;
--> 1
--> 3
--> 4
--> 6

select id from r where t && array['b','zzz'] order by id;
--> 1
--> 4
--> 6

select id from r where t <@ array['a','b'] order by id;
--> 1
--> 2
--> 6

select id from r where t = '{b,a}' order by id;
--> 6

select id from r where v @> '{a}' order by id;
--> 1
--> 3
--> 6

select id from r where c @> '{a}' order by id;
--> 1
--> 3
--> 6

select id from r where c && '{b}' order by id;
--> 1
--> 6

select id from r where f @> '{1}' order by id;
--> 1
--> 4

select id from r where f && '{NaN}' order by id;
--> 6

select id from r where n @> '{1}' and t @> '{b}' order by id;
--> 1
--> 4
--> 6

select id from r where n @> '{1}' or t @> '{a}' order by id;
--> 1
--> 3
--> 4
--> 6

select id from r where n @> '{4}' or id = 2 order by id;
--> 2
--> 4

create index r_all on r using gin (n, t, v, c, f);
--> CREATE INDEX

select id from r where n @> '{1,2}' order by id;
--> 1
--> 4
--> 6

select id from r where n @> '{}' order by id;
--> 1
--> 2
--> 3
--> 4
--> 6

select id from r where n @> '{null}' order by id;

select id from r where n @> '{1,null}' order by id;

select id from r where n <@ '{1,2,3}' order by id;
--> 1
--> 2
--> 6

select id from r where n <@ '{}' order by id;
--> 2

select id from r where n <@ '{null}' order by id;
--> 2

select id from r where n && '{4,9}' order by id;
--> 4

select id from r where n && '{}' order by id;

select id from r where n && '{null}' order by id;

select id from r where n = '{1,2,3}' order by id;
--> 1

select id from r where n = '{}' order by id;
--> 2

select id from r where n = '{null}' order by id;
--> 3

select id from r where '{1}' <@ n order by id;
--> 1
--> 4
--> 6

select id from r where '{1,2,3,4,5}' @> n order by id;
--> 1
--> 2
--> 4
--> 6

select id from r where t @> '{a}' order by id;
--> 1
--> 3
--> 4
--> 6

select id from r where t && array['b','zzz'] order by id;
--> 1
--> 4
--> 6

select id from r where t <@ array['a','b'] order by id;
--> 1
--> 2
--> 6

select id from r where t = '{b,a}' order by id;
--> 6

select id from r where v @> '{a}' order by id;
--> 1
--> 3
--> 6

select id from r where c @> '{a}' order by id;
--> 1
--> 3
--> 6

select id from r where c && '{b}' order by id;
--> 1
--> 6

select id from r where f @> '{1}' order by id;
--> 1
--> 4

select id from r where f && '{NaN}' order by id;
--> 6

select id from r where n @> '{1}' and t @> '{b}' order by id;
--> 1
--> 4
--> 6

select id from r where n @> '{1}' or t @> '{a}' order by id;
--> 1
--> 3
--> 4
--> 6

select id from r where n @> '{4}' or id = 2 order by id;
--> 2
--> 4

drop index r_all;
--> DROP INDEX

create index r_few on r using gin (n) where id < 5;
--> CREATE INDEX

select id from r where n @> '{1}' and id < 5 order by id;
--> 1
--> 4

select id from r where n @> '{1}' and id < 3 order by id;
--> 1

select id from r where n @> '{1}' order by id;
--> 1
--> 4
--> 6

update r set id = id + 10 where id in (1, 4);
--> UPDATE 2

select id from r where n @> '{1}' and id < 5 order by id;

select id from r where n @> '{1}' order by id;
--> 6
--> 11
--> 14

create index r_words on r using gin (string_to_array(id || ' ' || 'all', ' '));
--> CREATE INDEX

select id from r where string_to_array(id || ' ' || 'all', ' ') @> '{11}' order by id;
--> 11

select id from r where string_to_array(id || ' ' || 'all', ' ') @> '{1}' order by id;

-- Also run with partitions.
create table wrong (a jsonb, b int[]);
--> CREATE TABLE

create index on wrong using gin (a array_ops);
--! 42804 operator class "array_ops" does not accept data type jsonb

create index on wrong using gin (b jsonb_path_ops);
--! 42804 operator class "jsonb_path_ops" does not accept data type integer[]

create unique index on wrong using gin (b);
--! 0A000 access method "gin" does not support unique indexes

-- Partitions have indexes of the same class.
create table p (id int, doc jsonb) partition by range (id);
--> CREATE TABLE

create table p1 partition of p for values from (1) to (10);
--> CREATE TABLE

create index p_doc on p using gin (doc jsonb_path_ops);
--> CREATE INDEX

create table p2 partition of p for values from (10) to (20);
--> CREATE TABLE

insert into p select g, jsonb_build_object('k', g % 3, 'l', array[g, g + 1]) from generate_series(1, 19) g;
--> INSERT 0 19

select id from p where doc @> '{"k": 1}' order by id;
--> 1
--> 4
--> 7
--> 10
--> 13
--> 16
--> 19

select id from p where doc @> '{"l": [10]}' order by id;
--> 9
--> 10

select id from p where doc @> '{"l": [10]}' and id < 10 order by id;
--> 9

select indexdef from pg_indexes where tablename in ('p1', 'p2') order by 1;
--> CREATE INDEX p1_doc_idx ON answers.p1 USING gin (doc jsonb_path_ops)
--> CREATE INDEX p2_doc_idx ON answers.p2 USING gin (doc jsonb_path_ops)

-- Values from elsewhere: parameters of joins and sub-queries.
select p.id, q.id from p q join p on p.doc @> jsonb_build_object('l', array[q.id]) where q.id in (3, 12) order by 1, 2;
--> 2|3
--> 3|3
--> 11|12
--> 12|12

select id from p where doc @> (select jsonb_build_object('l', array[max(id)]) from p) order by 1;
--> 18
--> 19

-- A table that is rewritten, and one that is emptied.
create table w (id int, doc jsonb, n int[]);
--> CREATE TABLE

create index w_doc on w using gin (doc, n);
--> CREATE INDEX

insert into w select g, jsonb_build_object('k', g), array[g, g * 2] from generate_series(1, 50) g;
--> INSERT 0 50

alter table w alter column id type bigint;
--> ALTER TABLE

select id from w where doc @> '{"k": 7}' order by id;
--> 7

select id from w where n @> '{20}' order by id;
--> 10
--> 20

alter table w alter column n type text[];
--> ALTER TABLE

select id from w where n @> '{20}' order by id;
--> 10
--> 20

truncate w;
--> TRUNCATE TABLE

select id from w where n @> '{20}' order by id;

insert into w values (1, '{"k": 7}', '{20}');
--> INSERT 0 1

select id from w where n @> '{20}' order by id;
--> 1

select id from w where doc @> '{"k": 7}' order by id;
--> 1

reindex table w;
--> REINDEX

select id from w where n @> '{20}' order by id;
--> 1

insert into w values (2, '{"k": 7}', '{20}') returning (select count(*) from w where n @> '{20}');
--> 1

alter table w add primary key (id);
--> ALTER TABLE

insert into w values (2, '{"k": 8}', '{21}') on conflict (id) do update set n = excluded.n;
--> INSERT 0 1

select id from w where n @> '{20}' order by id;
--> 1

select id from w where n @> '{21}' order by id;
--> 2

create table w2 (like w including all);
--> CREATE TABLE

select indexdef from pg_indexes where tablename = 'w2' order by 1;
--> CREATE INDEX w2_doc_n_idx ON answers.w2 USING gin (doc, n)
--> CREATE UNIQUE INDEX w2_pkey ON answers.w2 USING btree (id)
