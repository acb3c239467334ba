-- Calls over columns, which read documents inside their rows and decode each argument into the memory of the one before it.
create table docs (id int, doc jsonb);
--> CREATE TABLE

insert into docs select n, case n % 8 when 0 then null when 1 then to_jsonb(n) when 2 then jsonb_build_array(n, 'red', null, jsonb_build_object('k', n % 3)) when 3 then '"red"'
else jsonb_build_object('id', n, 'price', n * 1.25, 'tags', jsonb_build_array('red', 't' || n % 5), 'note', null, 'owner', jsonb_build_object('name', 'usér ' || n, 'level', n % 5), 'text', repeat('x', n % 400)) end
from generate_series(1, 1500) n;
--> INSERT 0 1500

select count(*) filter (where doc @> '{"owner": {"level": 3}}'), count(*) filter (where doc @> '"red"'), count(*) filter (where doc <@ '["red", 9]'), count(*) filter (where doc ? 'red'),
count(*) filter (where doc ?| '{note,red}'), count(*) filter (where doc ?& '{note,id}'), count(*) filter (where doc -> 'tags' ? 't1'), count(*) filter (where doc -> 'tags' @> '["t2"]') from docs;
--> 149|376|189|376|1125|749|149|150

select count(doc @? '$.tags[*] ? (@ == "t3")'), count(*) filter (where doc @? 'strict $.owner.level ? (@ > 2)'), count(doc @@ 'strict $.owner.level > 2'), count(*) filter (where doc @@ '$.price < 100'),
count(*) filter (where jsonb_path_exists(doc, '$[*].k')), count(doc @@ '$.id') from docs;
--> 1313|299|749|40|188|0

select sum((doc ->> 'price')::numeric), sum((doc -> 'owner' -> 'level')::int), max(doc #>> '{owner,name}'), count(doc -> 'note'), count(doc ->> 'note'), count(doc -> 0), count(doc -> -1), count(doc #> '{3,k}'),
min(doc ->> 'owner'), count(distinct jsonb_typeof(doc)), sum(jsonb_array_length(doc -> 'tags')), max(coalesce(doc ->> 'id', doc ->> 1, '')), count(doc #> '{tags,NULL}') from docs;
--> 702657.50|1496|usér 999|749|0|564|564|188|{"name": "usér 100", "level": 0}|4|1498|red|0

select id, doc -> 'owner' from docs where (doc ->> 'id')::int between 10 and 20 and doc -> 'tags' ->> 1 <> 't0' order by id;
--> 12|{"name": "usér 12", "level": 2}
--> 13|{"name": "usér 13", "level": 3}
--> 14|{"name": "usér 14", "level": 4}

select count(*) from docs where (doc ->> 1)::int > 0;
--! 22P02 invalid input syntax for type integer: "red"

select count(*) from docs where jsonb_array_length(doc) > 0;
--! 22023 cannot get array length of a scalar

select count(*) from docs where jsonb_path_exists(doc, 'strict $.id');
--! 2203A jsonpath member accessor can only be applied to an object

select count(*), sum((b.doc ->> 'id')::int) from docs a join docs b on b.id = a.id + 1 where a.doc ->> 'id' < b.doc ->> 'id' or b.doc @> '[null]';
--> 749|420750

-- Older rows lack the new column.
alter table docs add more jsonb default '{"a": 1}';
--> ALTER TABLE

insert into docs values (0, '{"id": 0}', '{"a": 2}');
--> INSERT 0 1

select count(*) filter (where more @> '{"a": 1}'), sum((more ->> 'a')::int), count(doc -> 'id') from docs;
--> 1500|1502|750

create type mood as enum ('sad', 'calm', 'happy');
--> CREATE TYPE

create type pair as (n numeric, s text);
--> CREATE TYPE

create table things as select n, nullif(n % 7, 0) k, case when n % 5 > 0 then repeat('é', n % 30) end s, (n % 3)::text::char(4) padded, rpad('a', n % 3 + 1)::bpchar loose,
case n % 9 when 0 then 'NaN' when 1 then 1e50 else n / 8.0 end amount, md5((n % 50)::text)::uuid id, (n * 1009)::bit(19) bits, substr('abcdef'::bytea, 1, n / 2 % 4) bytes,
case n % 4 when 0 then '{}' when 1 then array[array[n, null], array[1, 2]] when 2 then array[n % 6] end ints, string_to_array(repeat('a word that is long,b,', n % 3), ',', 'b') words,
case n % 4 when 0 then 'empty' else int4range(nullif(n % 9, 0), nullif(n % 11, 0) + 9) end span, nummultirange(numrange(0, n % 3), numrange(n % 5, 6, '(]')) spans, box(point(0, 0), point(n % 9, 2)) area,
to_tsvector('simple', repeat('fox ', n % 12) || 'w' || n % 4) terms, (array['sad', 'calm', 'happy'])[1 + n / 2 % 3]::mood mood, row(round(1, n % 2), 'x')::pair pair from generate_series(1, 1500) n;
--> SELECT 1500

select sum(ascii(s)), sum(length(concat(k, s, padded, loose))), sum(num_nulls(k, s, ints)), sum(octet_length(loose)), count(*) filter (where loose = 'a'), sum(length(amount::text)), sum(length(abs(-amount)::text)),
count(*) filter (where id < 'a0000000-0000-0000-0000-000000000000'), sum(length(bytes || bytes)), sum(k::int2), max(mood::text), count(*) filter (where mood > 'sad') from things;
--> 279600|28286|889|3000|1500|31699|31699|810|4496|4497|sad|1000

select count(*) filter (where mood = 'calm'), count(*) filter (where 'sad' <> mood), count(*) filter (where bytes >= 'ab'), count(*) filter (where loose < 'a  '), count(*) filter (where loose <= padded), count(id = null) from things;
--> 500|1000|749|0|0|0

select sum(cardinality(ints)), max(array_dims(ints)), count(*) filter (where ints @> '{2}'), max(array_to_string(words, '|', '-')), count(*) filter (where words && '{"a word that is long"}'), max(ints::text) from things;
--> 1875|[1:2][1:2]|500|a word that is long|-|a word that is long|-||1000|{}

select sum(lower(span)), sum(upper(span)), count(*) filter (where isempty(span)), count(*) filter (where span @> k), sum(lower(spans)), max(spans::text), count(*) filter (where spans @> 1.5), sum(area(area)), max(area::text) from things;
--> 4491|14823|375|485|1000|{[0,6]}|900|11994|(8,2),(0,0)

select sum(length(terms)), count(*) filter (where terms @@ 'fox <-> w1'), count(*) filter (where terms > 'fox:1,2 w2:3'), max(terms::text), max(ts_delete(terms, 'fox')::text) from things;
--> 2875|375|1125|'w0':1|'w3':8

select bits, bits << n, bits >> n, ~bits, bits & (bits << 1), bits || substring(bits from n for 5), overlay(bits placing B'101' from n for 2), set_bit(bits, n, 1), bit_count(bits), bits::bit(9), bits::bit(26) from things where n in (1, 8, 11, 18) order by n;
--> 0000000001111110001|0000000011111100010|0000000000111111000|1111111110000001110|0000000001111100000|000000000111111000100000|10100000001111110001|0100000001111110001|7|000000000|00000000011111100010000000
--> 0000001111110001000|1111000100000000000|0000000000000011111|1111110000001110111|0000001111100000000|000000111111000100011111|00000011011110001000|0000001111110001000|7|000000111|00000011111100010000000000
--> 0000010101101011011|0101101100000000000|0000000000000000101|1111101010010100100|0000000001000010010|000001010110101101110101|00000101011011011011|0000010101111011011|9|000001010|00000101011010110110000000
--> 0000100011011110010|0000000000000000000|0000000000000000000|1111011100100001101|0000000010011100000|000010001101111001010|00001000110111100101|0000100011011110011|8|000010001|00001000110111100100000000

select count(*) filter (where pair = '(1,x)'::pair), count(*) filter (where pair *= '(1,x)'::pair), count(*) filter (where pair *<> '(1,x)'::pair), count(*) filter (where pair *>= pair), count(*) filter (where pair *< pair) from things;
--> 1500|750|750|1500|0

select (n / 7.0)::real, (n / 8.0)::real, (n * 1371.37)::real, n / 8.0::float8, n / 7.0::float8, n * 1e-4::float8, n * 1e13::float8 from things where n in (1, 3, 64, 100, 1499) order by n;
--> 0.14285715|0.125|1371.37|0.125|0.14285714285714285|0.0001|10000000000000
--> 0.42857143|0.375|4114.11|0.375|0.42857142857142855|0.00030000000000000003|30000000000000
--> 9.142858|8|87767.68|8|9.142857142857142|0.0064|640000000000000
--> 14.285714|12.5|137137|12.5|14.285714285714286|0.01|1e+15
--> 214.14285|187.375|2.0556836e+06|187.375|214.14285714285714|0.1499|1.499e+16

select json_typeof(j::json) from (values (' {}'), ('[1]'), ('"a"'), ('true'), ('false'), ('null'), ('-1')) v (j);
--> object
--> array
--> string
--> boolean
--> boolean
--> null
--> number
