create extension pg_trgm;
--> CREATE EXTENSION

create extension unaccent;
--> CREATE EXTENSION

-- The session says what is alike.
-- Also run with partitions.
create table words (w text);
--> CREATE TABLE

create index on words using gin (w gin_trgm_ops);
--> CREATE INDEX

insert into words values ('word'), ('words'), ('sword fish');
--> INSERT 0 3

select w from words where w % 'word' order by 1;
--> word
--> words

set pg_trgm.similarity_threshold = 0.9;
--> SET

select w, show_limit() from words where w % 'word' order by 1;
--> word|0.9

set pg_trgm.similarity_threshold = 0.1;
--> SET

select w from words where w % 'word' order by 1;
--> sword fish
--> word
--> words

set pg_trgm.word_similarity_threshold = 0.9;
--> SET

select w, 'word' <% w, w %> 'word', 'word' % 'cord' from words order by 1;
--> sword fish|f|f|t
--> word|t|t|t
--> words|f|f|t

select unaccent('unaccent', 'é'), answers.unaccent('answers.unaccent'::regdictionary, 'ü');
--> e|u

select 'abc' ^@ 'ab', 'abc' ^@ 'b', 'B' ~<~ 'a', 'a' ~>=~ 'a', 'a' ~>~ 'a', 'a' ~<=~ 'B', sign('-0'::float8), sign('nan'::float8);
--> t|f|t|t|f|f|0|0

select int2send(1::int2), int4send(-2), int8send(3), float8send(1), uuid_send('00000000-0000-0000-0000-000000000001'), timestamptz_send('2000-01-01 00:00:01+00'), textsend('é'), numeric_send(1.5);
--> \x0001|\xfffffffe|\x0000000000000003|\x3ff0000000000000|\x00000000000000000000000000000001|\x00000000000f4240|\xc3a9|\x000200000000000100011388

create table t (a int primary key, b int references t, c int);
--> CREATE TABLE

create index i on t (a desc, b nulls first) include (c);
--> CREATE INDEX

select n, array_agg(pg_index_column_has_property('i', n, p) order by o) from generate_series(0, 4) as n, unnest('{asc,desc,nulls_first,nulls_last,orderable,distance_orderable,returnable,search_array,search_nulls,other}'::text[]) with ordinality as u (p, o) group by n order by n;
--> 0|{NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL}
--> 1|{f,t,t,f,t,f,t,t,t,NULL}
--> 2|{t,f,t,f,t,f,t,t,t,NULL}
--> 3|{NULL,NULL,NULL,NULL,f,f,t,NULL,NULL,NULL}
--> 4|{NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL}

create view v as select a from t where c > 0;
--> CREATE VIEW

select view_name, table_name from information_schema.view_table_usage where view_schema = 'answers';
--> v|t

select table_name, column_name from information_schema.view_column_usage where view_schema = 'answers' order by 2;
--> t|a
--> t|c

select table_name, constraint_name from information_schema.constraint_table_usage where table_schema = 'answers' order by 2;
--> t|t_b_fkey
--> t|t_pkey

create domain d as int;
--> CREATE DOMAIN

-- Also run with partitions.
create table of_d (x d, y text);
--> CREATE TABLE

select domain_name, column_name from information_schema.column_domain_usage where table_schema = 'answers';
--> d|x

select udt_name, column_name from information_schema.column_udt_usage where table_name = 'of_d' order by 2;
--> int4|x
--> text|y

select character_set_name from information_schema.character_sets;
--> UTF8

-- Extreme arguments are errors, not overflows.
do $$ begin perform make_time(1, 1, 1e19); exception when datetime_field_overflow then raise notice 'out of range'; end $$;
--> DO
--. NOTICE: out of range

do $$ begin perform make_timestamp(2000, 1, 1, 2147483647, 2147483647, 1e19); exception when datetime_field_overflow then raise notice 'out of range'; end $$;
--> DO
--. NOTICE: out of range

select lo_put(lo_create(0), -1, '\xff00');
--! 22023 invalid large object seek target: -1

select trim_array('[-2147483648:-2147483647]={1,2}'::int[], 2) is not null;
--> t

select lo_from_bytea(4242, 'abc');
--> 4242

select lo_get(4242, -1, 1);
--! 22023 invalid large object seek target: -1

select lo_get(4242, 9223372036854775807, 1);
--! 22023 invalid large object seek target: 9223372036854775807

select lo_unlink(4242);
--> 1

select format_type(1043, -2147483648), format_type(1015, -2147483648);
--> character varying|character varying[]

do $$ declare call text; begin foreach call in array array[$c$'-9223372036854775808--9223372036854775808'::interval$c$, $c$'2000-01-01 00:00+1:-2147483648'::timestamptz$c$, $c$to_date('-2147483648 BC', 'DDD BC')$c$] loop begin execute 'select ' || call; exception when data_exception then raise notice 'refused'; end; end loop; end $$;
--> DO
--. NOTICE: refused
--. NOTICE: refused
--. NOTICE: refused

select 'J2147483647.9'::timetz is not null;
--> t

select md5(stddev(x)::text) from (values (1e2000 + 1e-250), (3e2000)) v(x);
--> 911f32cd9768031fdbeffe660498985d

select translate(row(chr(11))::text, chr(11), '_');
--> ("_")
