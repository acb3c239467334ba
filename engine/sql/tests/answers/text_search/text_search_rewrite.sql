select ts_rewrite('a & b'::tsquery, 'a', 'c'), ts_rewrite('a & b & c & d & e'::tsquery, 'd & b', 'x | y'), ts_rewrite('a | b | c | d | e'::tsquery, 'z', 'y');
--> 'b' & 'c'|'e' & 'c' & 'a' & ( 'y' | 'x' )|'e' | 'c' | 'b' | 'a' | 'd'

select ts_rewrite('foo & (bar | !qq) & new & york'::tsquery, 'york & new', 'big & apple | nyc'), ts_rewrite('a & !b'::tsquery, 'b', ''), ts_rewrite('a'::tsquery, 'a', '');
--> 'foo' & ( 'bar' | !'qq' ) & ( 'nyc' | 'big' & 'apple' )|'a'|
--- NOTICE: text-search query doesn't contain lexemes: ""
--- NOTICE: text-search query doesn't contain lexemes: ""

select ts_rewrite('a <-> b <2> c'::tsquery, 'a <-> b', 'x & y'), ts_rewrite('a <2> b'::tsquery, 'a <-> b', 'x'), ts_rewrite('a <-> b'::tsquery, 'b', ''), ts_rewrite('a:*B | b'::tsquery, 'a', 'a | c');
--> ( 'x' & 'y' ) <2> 'c'|'a' <2> 'b'|'a'|'b' | 'a' | 'c'
--- NOTICE: text-search query doesn't contain lexemes: ""

select ts_rewrite(''::tsquery, 'a', 'b'), ts_rewrite('b & a'::tsquery, '', 'b'), ts_rewrite('(a | b) & (c | d | e) & !f & g <-> h'::tsquery, 'b | a', 'k');
--> |'b' & 'a'|'k' & !'f' & ( 'c' | 'e' | 'd' ) & 'g' <-> 'h'
--- NOTICE: text-search query doesn't contain lexemes: ""
--- NOTICE: text-search query doesn't contain lexemes: ""

create table aliases (t tsquery, s tsquery);
--> CREATE TABLE

insert into aliases values ('supernovae', 'supernovae | sn'), ('new & york', 'nyc'), ('sn', 'sn | nova'), (null, 'x');
--> INSERT 0 4

select ts_rewrite('supernovae & crab & york & new', 'select t, s from aliases');
--> 'crab' & 'nyc' & ( 'nova' | 'supernovae' | 'sn' )

create table docs (v tsvector);
--> CREATE TABLE

insert into docs values ('cat:1A,3 dog:2B'), ('cat:1 bird'), (null);
--> INSERT 0 3

select * from ts_stat('select v from docs');
--> dog|1|1
--> cat|2|3
--> bird|1|1

select * from ts_stat('select v from docs;', 'ab') order by word;
--> cat|1|1
--> dog|1|1

select (ts_stat('select v from docs', 'd')).word;
--> cat

select * from pg_catalog.ts_stat('select v from docs where false');

create view words as select word, nentry from ts_stat('select v from docs');
--> CREATE VIEW

select * from words order by nentry desc, word;
--> cat|3
--> bird|1
--> dog|1

select * from ts_stat('select v from nothing');
--! 42P01 relation "nothing" does not exist
