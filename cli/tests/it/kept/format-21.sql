-- The kept data folder of format 21 has the types of extensions, GiST and vector indexes, a text search configuration and a job.
create extension vector;
create extension ltree;
create extension earthdistance cascade;
create extension intarray;
create extension pg_trgm;
create extension tablefunc;
create extension pg_cron;
create table t (id int, during int4range, at point, path ltree, c cube, words text, v vector(3), long halfvec(70), s sparsevec(9));
insert into t select n, int4range(n, n + 2), point(n, -n), ('top.' || n % 7)::ltree, cube(n, n + 1), 'word' || n,
    array[n, 1, 2], array_fill(n, array[70]), ('{2:' || n || '}/9')::sparsevec from generate_series(1, 200) n;
create index on t using gist (during);
create index on t using spgist (at);
create index on t using gist (path, c);
create index on t using gist (words gist_trgm_ops);
create index on t using ivfflat (v) with (lists = 4);
create index on t using hnsw (long halfvec_l2_ops);
create index on t using hnsw (s sparsevec_l1_ops);
create table queries as select '*.3'::lquery l, 'top & !x'::ltxtquery t, '1&(2|3)'::query_int i, ll_to_earth(0, 0) e;
create view members as select nlevel(path), icount(array[id]), vector_dims(v), cube_dim(c) from t where id = 1;
create text search dictionary whole (template = simple, stopwords = english);
create text search configuration plain (copy = english);
alter text search configuration plain alter mapping for asciiword with whole;
select cron.schedule('yearly', '0 0 1 1 *', 'select 1');
