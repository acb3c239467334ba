-- Also run with partitions.
create table posts (id int primary key, title text, body text, words tsvector);
--> CREATE TABLE

insert into posts (id, title, body) values
  (1, 'The quick brown fox', 'Foxes are jumping over lazy dogs, quickly.'),
  (2, 'Databases', 'PostgreSQL has a full-text search: see https://www.example.com/docs?a=1 or mail to one@example.org'),
  (3, 'Running', 'She ran; he runs; they were running 10.5 km in -3 degrees.'),
  (4, null, 'Nothing to be found');
--> INSERT 0 4

update posts set words = setweight(to_tsvector('english', coalesce(title, '')), 'A') || setweight(to_tsvector('english', body), 'B');
--> UPDATE 4

select id, words from posts order by id;
--> 1|'brown':3A 'dog':10B 'fox':4A,5B 'jump':7B 'lazi':9B 'quick':2A,11B
--> 2|'/docs?a=1':12B 'databas':1A 'full':6B 'full-text':5B 'mail':14B 'one@example.org':16B 'postgresql':2B 'search':8B 'see':9B 'text':7B 'www.example.com':11B 'www.example.com/docs?a=1':10B
--> 3|'-3':12B '10.5':9B 'degre':13B 'km':10B 'ran':3B 'run':1A,5B,8B
--> 4|'found':4B 'noth':1B

select id from posts where words @@ to_tsquery('english', 'fox & jump') order by id;
--> 1

select id from posts where words @@ plainto_tsquery('english', 'running foxes') or words @@ 'postgresql' order by id;
--> 2

select id from posts where words @@ websearch_to_tsquery('english', '"full text" -fox or "brown fox"') order by id;
--> 1
--> 2

select id, ts_rank(words, q), ts_rank_cd(words, q) from posts, to_tsquery('english', 'quick | run') q where words @@ q order by 2 desc, 1;
--> 3|0.3478694|1.8
--> 1|0.33435988|1.4

select id, round(ts_rank('{0.1, 0.2, 0.4, 1.0}', words, q, 32)::numeric, 5) from posts, to_tsquery('english', 'fox') q where words @@ q;
--> 1|0.40074

select ts_headline('english', body, to_tsquery('english', 'jump & dog')), ts_headline('english', body, to_tsquery('english', 'fox'), 'StartSel=<b>, StopSel=</b>, MaxWords=5, MinWords=2') from posts where id = 1;
--> Foxes are <b>jumping</b> over lazy <b>dogs</b>, quickly.|<b>Foxes</b> are jumping

create index posts_words on posts using gin (words);
--> CREATE INDEX

create index posts_body on posts using gin (to_tsvector('english', body));
--> CREATE INDEX

select id from posts where to_tsvector('english', body) @@ to_tsquery('english', 'search & !fox') order by id;
--> 2

select to_tsvector('simple', 'The Quick, brown-eyed FOX'), to_tsvector('english', 'The Quick, brown-eyed FOX');
--> 'brown':4 'brown-eyed':3 'eyed':5 'fox':6 'quick':2 'the':1|'brown':4 'brown-ey':3 'eye':5 'fox':6 'quick':2

select to_tsquery('english', 'quick <-> (foxes | dogs) & !cat:AB*'), phraseto_tsquery('english', 'the cat and the hat'), plainto_tsquery('simple', 'a b');
--> 'quick' <-> ( 'fox' | 'dog' ) & !'cat':*AB|'cat' <3> 'hat'|'a' & 'b'

select 'b:2 a:1A,3 ''it''''s'''::tsvector, 'a & b | !c <2> d'::tsquery, strip('a:1 b:2B'), length('a:1 b:2'::tsvector);
--> 'a':1A,3 'b':2 'it''s'|'a' & 'b' | !'c' <2> 'd'|'a' 'b'|2

select 'a:1 b:2'::tsvector || 'a:1 c:1B', ts_delete('a:1 b:2 c:3', 'b'), ts_delete('a:1 b:2 c:3', array['a', 'c']), ts_filter('a:1A b:2B c:3', '{a,b}');
--> 'a':1,3 'b':2 'c':3B|'a':1 'c':3|'b':2|'a':1A 'b':2B

select tsvector_to_array('b a c'::tsvector), array_to_tsvector(array['x', 'a', 'x']), numnode('a & b | c'::tsquery), querytree('a & !b'::tsquery);
--> {a,b,c}|'a' 'x'|5|'a'

select 'a'::tsquery && 'b', 'a'::tsquery || 'b', !! 'a'::tsquery, 'a'::tsquery <-> 'b', tsquery_phrase('a', 'b', 3), 'a & b'::tsquery @> 'a', 'a'::tsquery <@ 'a & b'::tsquery;
--> 'a' & 'b'|'a' | 'b'|!'a'|'a' <-> 'b'|'a' <3> 'b'|t|t

select * from unnest('a:1A,2 b:3'::tsvector);
--> a|{1,2}|{A,D}
--> b|{3}|{D}

select * from ts_parse('default', 'ab-c 1.5 x@y.org');
--> 16|ab-c
--> 11|ab
--> 12|-
--> 11|c
--> 12| 
--> 20|1.5
--> 12| 
--> 4|x@y.org

select cfgname from pg_ts_config where cfgname in ('simple', 'english', 'german') order by 1;
--> english
--> german
--> simple

select get_current_ts_config(), 'english'::regconfig;
--> english|english

select to_tsvector('no_such', 'a');
--! 42704 text search configuration "no_such" does not exist

select 'a &'::tsquery;
--! 42601 no operand in tsquery: "a &"

select to_tsvector('german', 'Die Katzen liefen über die Straßen');
--> 'katz':2 'lief':3 'strass':6

select json_to_tsvector('english', '{"a": "The cats", "b": [1, "dogs"]}', '["string"]'), to_tsvector('english', '{"a": "cats", "b": "dogs"}'::jsonb);
--> 'cat':2 'dog':4|'cat':1 'dog':3

select 'fat cats'::tsvector = 'cats fat'::tsvector, 'a'::tsvector < 'b'::tsvector, 'a:1'::tsvector = 'a'::tsvector;
--> t|t|f

select cardinality(positions) from unnest(to_tsvector('simple', repeat('a ', 300)));
--> 255

select ts_headline('english', '{"a": "the fat cats", "b" : [1.50, "cat \u00e4", null, {"cat": true}], "c": {}, "e": "", "n": null}'::json, 'cat');
--> {"a":"the fat <b>cats</b>","b":[1.50,"<b>cat</b> ä",null,{"cat":true}],"c":{},"e":"","n":null}

select ts_headline('english', '{"a": "the fat cats", "b": [1.50, "cat", null, {"cat": true}]}'::jsonb, 'cat', 'StartSel=<, StopSel=>'), ts_headline('"a cat"'::jsonb, 'cat'), ts_headline('1'::json, 'cat');
--> {"a": "the fat <cats>", "b": [1.50, "<cat>", null, {"cat": true}]}|"a <b>cat</b>"|1
