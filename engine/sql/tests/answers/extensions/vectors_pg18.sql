-- The types, functions and indexes of pgvector.

select '[1]'::vector;
--! 42704 type "vector" does not exist

create extension vector with schema public;
--> CREATE EXTENSION

select '[1,2,3]'::vector, ' [ 1.5 , -0 ,3e-7, 1e6, 123456.7, 0.0001] '::vector, '[1.23456,65504]'::halfvec, '{3:2, 1:1.5, 2:0}/5'::sparsevec, '{}/3'::sparsevec;
--> [1,2,3]|[1.5,-0,3e-07,1e+06,123456.7,0.0001]|[1.234375,65504]|{1:1.5,3:2}/5|{}/3

select '[]'::vector;
--! 22000 vector must have at least 1 dimension

select '[1,]'::vector;
--! 22P02 invalid input syntax for type vector: "[1,]"

select '1,2'::vector;
--! 22P02 invalid input syntax for type vector: "1,2"
--. DETAIL: Vector contents must start with "[".

select '[1,2] x'::vector;
--! 22P02 invalid input syntax for type vector: "[1,2] x"
--. DETAIL: Junk after closing right brace.

select '[NaN]'::vector;
--! 22000 NaN not allowed in vector

select '[Infinity]'::vector;
--! 22000 infinite value not allowed in vector

select '[4e38]'::vector;
--! 22003 "4e38" is out of range for type vector

select '[1,2'::vector;
--! 22P02 invalid input syntax for type vector: "[1,2"

select '[a]'::vector;
--! 22P02 invalid input syntax for type vector: "[a]"

select '[65520]'::halfvec;
--! 22003 "65520" is out of range for type halfvec

select '[1,2]'::vector(3);
--! 22000 expected 3 dimensions, not 2

select '[1]'::vector(0);
--! 22023 dimensions for type vector must be at least 1

select '[1]'::vector(16001);
--! 22023 dimensions for type vector cannot exceed 16000

select '[1]'::vector(1,2);
--! 22023 invalid type modifier

select '{0:1}/3'::sparsevec;
--! 22000 sparsevec index out of bounds

select '{4:1}/3'::sparsevec;
--! 22000 sparsevec index out of bounds

select '{1:1,1:2}/3'::sparsevec;
--! 22000 sparsevec indices must not contain duplicates

select '{1:1}/0'::sparsevec;
--! 22000 sparsevec must have at least 1 dimension

select '{1:1}/3'::sparsevec(4);
--! 22000 expected 4 dimensions, not 3

select array[1,2]::vector, array[1.5,2]::halfvec, array[0,2.5]::float8[]::sparsevec, '[1,2]'::vector::real[], '[1,0]'::vector::sparsevec, '{2:3}/3'::sparsevec::halfvec, '[1,2]'::halfvec::vector(2);
--> [1,2]|[1.5,2]|{2:2.5}/2|{1,2}|{1:1}/2|[0,3,0]|[1,2]

select array[1,null]::vector;
--! 22004 array must not contain nulls

select array[[1],[2]]::vector;
--! 22000 array must be 1-D

select '{}'::real[]::vector;
--! 22000 vector must have at least 1 dimension

select array[1,2]::vector(3);
--! 22000 expected 3 dimensions, not 2

select '[1,2]'::vector::vector(3);
--! 22000 expected 3 dimensions, not 2

select array['[1,2]','[3,4]']::vector[], pg_typeof(array['[1]'::vector]), to_jsonb('[1,2]'::vector), row('[1,2]'::vector), '[1,2]'::text::vector, 'vector'::regtype, format_type('vector'::regtype, 3);
--> {"[1,2]","[3,4]"}|vector[]|"[1,2]"|("[1,2]")|[1,2]|vector|vector(3)

select a <-> b, a <#> b, round((a <=> b)::numeric, 6), a <+> b, inner_product(a, b), l2_normalize(a), a < b, a = a from (values ('[3,4,0]'::vector, '[1,-2,2]'::vector)) v (a, b);
--> 6.6332495807108|5|1.333333|10|-5|[0.6,0.8,0]|f|t

select a <-> b, a <#> b, round((a <=> b)::numeric, 6), a <+> b, inner_product(a, b), l2_normalize(a), a < b, a = a from (values ('[3,4,0]'::halfvec, '[1,-2,2]'::halfvec)) v (a, b);
--> 6.6332495807108|5|1.333333|10|-5|[0.60009766,0.7998047,0]|f|t

select a <-> b, a <#> b, round((a <=> b)::numeric, 6), a <+> b, inner_product(a, b), l2_normalize(a), a < b, a = a from (values ('{1:3,2:4}/3'::sparsevec, '{2:-2,3:2}/3'::sparsevec)) v (a, b);
--> 7|8|1.565685|11|-8|{1:0.6,2:0.8}/3|f|t

select a + b, a - b, a * b, a || b, vector_dims(a), vector_norm(a), binary_quantize(b), subvector(a, 2, 5), subvector(a, -1, 3) from (values ('[3,4,0]'::vector, '[1,-2,2]'::vector)) v (a, b);
--> [4,2,2]|[2,6,-2]|[3,-8,0]|[3,4,0,1,-2,2]|3|5|101|[4,0]|[3]

select a + '[1,1]', a * a, l2_norm(a), a || a, binary_quantize(a) from (values ('[0.1,2]'::halfvec)) v (a);
--> [1.0996094,3]|[0.009994507,4]|2.002497220418432|[0.099975586,2,0.099975586,2]|11

select '[0,0]'::vector <=> '[1,1]', l2_normalize('[0,0]'::vector), '[1,2]'::vector <-> '[1,3]'::halfvec;
--> NaN|[0,0]|1

select '[1]'::vector <-> '[1,2]';
--! 22000 different vector dimensions 1 and 2

select '[3e38]'::vector + '[3e38]';
--! 22003 value out of range: overflow

select '[1e-30]'::vector * '[1e-30]';
--! 22003 value out of range: underflow

select subvector('[1,2]'::vector, 3, 1);
--! 22000 vector must have at least 1 dimension

select b'101' <~> b'111', b'1100' <%> b'1010', hamming_distance('111', '001'), jaccard_distance('00', '00');
--> 1|0.6666666666666667|2|1

select b'1' <~> b'11';
--! 22000 different bit lengths 1 and 2

select avg(v), sum(v), avg(v::halfvec), sum(v::halfvec), count(distinct v) from (values ('[1,2]'::vector), ('[2,5]'), (null), ('[1,2]')) t (v);
--> [1.3333334,3]|[4,9]|[1.3330078,3]|[4,9]|2

select avg(v) from (values ('[1,2]'::vector), ('[2]')) t (v);
--! 22000 expected 2 dimensions, not 1

select v from (values ('[1,2]'::vector), ('[1]'), ('[-1,5]'), ('[1,-2]'), ('[0]')) t (v) order by v;
--> [-1,5]
--> [0]
--> [1]
--> [1,-2]
--> [1,2]

select v from (values ('{1:1}/3'::sparsevec), ('{2:1}/3'), ('{2:-1}/3'), ('{1:-1}/3'), ('{}/3')) t (v) order by v;
--> {1:-1}/3
--> {2:-1}/3
--> {}/3
--> {2:1}/3
--> {1:1}/3

create table item (id int primary key, kind int, embedding vector(3), sparse sparsevec(3));
--> CREATE TABLE

insert into item select g, g % 10, array[g % 7 + g / 1000.0, g % 11, g % 13], array[g % 5, 0, g / 10.0] from generate_series(1, 300) g;
--> INSERT 0 300

insert into item values (0, 0, '[1,2]', null);
--! 22000 expected 3 dimensions, not 2

create index on item using hnsw (embedding);
--! 42704 data type vector has no default operator class for access method "hnsw"
--. HINT: You must specify an operator class for the index or define a default operator class for the data type.

create index on item using hnsw (embedding vector_l2_ops) with (m = 1);
--! 22023 value 1 out of bounds for option "m"
--. DETAIL: Valid values are between "2" and "100".

create index on item using hnsw (embedding vector_l2_ops) with (m = 40);
--! 22023 ef_construction must be greater than or equal to 2 * m

create unique index on item using hnsw (embedding vector_l2_ops);
--! 0A000 access method "hnsw" does not support unique indexes

create index on item using hnsw (sparse vector_l2_ops);
--! 42804 operator class "vector_l2_ops" does not accept data type sparsevec

create index by_l2 on item using hnsw (embedding vector_l2_ops) with (m = 8, ef_construction = 32);
--> CREATE INDEX

create index by_cosine on item using hnsw ((embedding::halfvec(3)) halfvec_cosine_ops) where kind < 5;
--> CREATE INDEX

create index by_product on item using ivfflat (embedding vector_ip_ops) with (lists = 3);
--> CREATE INDEX

create index by_sparse on item using hnsw (sparse sparsevec_l1_ops);
--> CREATE INDEX

create index by_bits on item using hnsw ((binary_quantize(embedding)::bit(3)) bit_hamming_ops);
--> CREATE INDEX

create index by_value on item (embedding);
--> CREATE INDEX

select indexdef from pg_indexes where tablename = 'item' order by indexname;
--> CREATE INDEX by_bits ON answers.item USING hnsw (((binary_quantize(embedding))::bit(3)) bit_hamming_ops)
--> CREATE INDEX by_cosine ON answers.item USING hnsw (((embedding)::halfvec(3)) halfvec_cosine_ops) WHERE (kind < 5)
--> CREATE INDEX by_l2 ON answers.item USING hnsw (embedding vector_l2_ops) WITH (m='8', ef_construction='32')
--> CREATE INDEX by_product ON answers.item USING ivfflat (embedding vector_ip_ops) WITH (lists='3')
--> CREATE INDEX by_sparse ON answers.item USING hnsw (sparse sparsevec_l1_ops)
--> CREATE INDEX by_value ON answers.item USING btree (embedding)
--> CREATE UNIQUE INDEX item_pkey ON answers.item USING btree (id)

set enable_seqscan = off;
--> SET

set ivfflat.probes = 3;
--> SET

select id from item order by embedding <-> '[3.2,4.1,5.3]' limit 4;
--> 213
--> 136
--> 290
--> 291

select round((embedding::halfvec(3) <=> '[3,1,5]')::numeric, 4) from item where kind < 5 order by embedding::halfvec(3) <=> '[3,1,5]' limit 2;
--> 0.0002
--> 0.0002

select id, round((embedding <#> '[1,0.37,0.11]')::numeric, 3) from item order by embedding <#> '[1,0.37,0.11]' limit 3;
--> 76|-10.986
--> 153|-10.953
--> 230|-10.920

select id from item order by sparse <+> '{1:2,3:10.02}/3' limit 2;
--> 102
--> 97

select id from item where id <> 9 order by embedding <-> (select embedding from item where id = 9) limit 1;
--> 295

select id from item where embedding = '[1.001,1,1]';
--> 1

update item set embedding = '[3.2,4.1,5.25]' where id = 200;
--> UPDATE 1

delete from item where id = 5;
--> DELETE 1

select id from item order by embedding <-> '[3.2,4.1,5.3]' limit 4;
--> 200
--> 213
--> 136
--> 290

select id from item order by '[3,4]' <-> embedding limit 4;
--! 22000 different vector dimensions 2 and 3

set hnsw.ef_serach = 100;
--! 42602 invalid configuration parameter name "hnsw.ef_serach"
--. DETAIL: "hnsw" is a reserved prefix.

set hnsw.ef_search = 1001;
--! 22023 1001 is outside the valid range for parameter "hnsw.ef_search" (1 .. 1000)

reset enable_seqscan;
--> RESET

create table loose (v vector, wide vector(2001));
--> CREATE TABLE

create index on loose using hnsw (v vector_l2_ops);
--! 22023 column does not have dimensions
--+ HINT: Declare the column or cast the expression with its dimensions.

create index on loose using ivfflat (wide);
--! 54000 column cannot have more than 2000 dimensions for ivfflat index

create view nearest as select id, embedding <=> '[1,2,3]' as distance, (select avg(embedding) from item) as mean from item;
--> CREATE VIEW

select pg_get_viewdef('nearest') like '%embedding <=> ''[1,2,3]''::vector) AS distance%avg(item_1.embedding)%';
--> t

drop extension vector;
--! 2BP01 cannot drop extension vector because other objects depend on it
--. DETAIL: column embedding of table item depends on type vector
--. DETAIL: column wide of table loose depends on type vector
--. DETAIL: column v of table loose depends on type vector
--- DETAIL: view nearest depends on operator <=>(vector,vector)
--. DETAIL: column sparse of table item depends on type sparsevec
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.
--+ DETAIL: view nearest depends on column embedding of table item

drop table loose;
--> DROP TABLE

create table part (id int, v vector(2)) partition by range (id);
--> CREATE TABLE

create table part_1 partition of part for values from (0) to (500);
--> CREATE TABLE

create table part_2 (v vector(2), id int);
--> CREATE TABLE

alter table part attach partition part_2 for values from (500) to (1000);
--> ALTER TABLE

create index on part using hnsw (v vector_l2_ops);
--> CREATE INDEX

insert into part select i, array[i, 1] from generate_series(0, 999) i;
--> INSERT 0 1000

select id from part order by v <-> '[499.6,1]' limit 4;
--> 500
--> 499
--> 501
--> 498
