-- Keys above the size of an index entry, most of them with the same first 2,000 bytes.
create function noise(n int) returns text immutable language sql as $$
  select left(string_agg(md5(g::text), '' order by g), n) from generate_series(1, n / 32 + 1) g $$;
--> CREATE FUNCTION

create table t (id int primary key, k text collate "C" unique, n int);
--> CREATE TABLE

insert into t select g, repeat('a', 3000) || lpad((g * 37 % 101)::text, 3, '0'), g % 3 from generate_series(1, 100) g;
--> INSERT 0 100

insert into t select g, repeat('a', g), 0 from generate_series(1945, 1995) g;
--> INSERT 0 51

insert into t values (200, 'a', 0), (201, 'b', 0), (202, null, 0), (203, noise(2670), 0), (204, repeat('z', 100000), 0);
--> INSERT 0 5

set enable_seqscan = off;
--> SET

set enable_sort = off;
--> SET

select md5(array(select id from t order by k)::text), md5(array(select id from t order by k desc)::text);
--> 5720821bb7df1f7961b4e75a8d390224|55184d4857f649d2dc283693823aaaf0

select id from t where k = repeat('a', 3000) || '050';
--> 15

select id from t where k in (repeat('a', 3000) || '500', repeat('a', 1960), repeat('a', 1989), repeat('a', 1990)) order by k desc;
--> 1990
--> 1989
--> 1960

select right(k, 3) from t where k > repeat('a', 3000) || '050' and k <= repeat('a', 3000) || '053' order by k;
--> 051
--> 052
--> 053

select right(k, 3) from t where k < repeat('a', 3000) || '003' order by k desc limit 3;
--> 002
--> 001
--> aaa

select count(*) from t where k like repeat('a', 3000) || '01%';
--> 10

select sum((select count(*) from t where k > o.k)), sum((select count(*) from t where k <= o.k)) from t o where id > 1000;
--> 6528|1377

select right(min(k), 3), right(max(k), 3) from t where k > repeat('a', 2500) and k < 'b';
--> 001|100

do $$ begin insert into t values (300, repeat('a', 3000) || '007'); exception when unique_violation then raise notice 'duplicate'; end $$;
--> DO
--. NOTICE: duplicate

do $$ begin insert into t select g, repeat('c', 3000) || g % 50 from generate_series(300, 350) g;
  exception when unique_violation then raise notice 'duplicate'; end $$;
--> DO
--. NOTICE: duplicate

insert into t values (300, repeat('a', 3000) || '007', 9) on conflict (k) do update set n = excluded.n returning id, n;
--> 93|9

-- Also run with partitions.
create table child (k text collate "C" references t (k) on update cascade on delete cascade);
--> CREATE TABLE

create index on child (k);
--> CREATE INDEX

insert into child select k from t where id <= 10;
--> INSERT 0 10

do $$ begin insert into child values (repeat('a', 3001)); exception when foreign_key_violation then raise notice 'missing'; end $$;
--> DO
--. NOTICE: missing

update t set k = k || 'x' where id % 2 = 0;
--> UPDATE 78

delete from t where id % 3 = 0;
--> DELETE 52

select array(select right(k, 4) from child order by k);
--> {a037,047x,a057,067x,074x,a084,094x}

create unique index pair on t (n, k desc) include (id);
--> CREATE INDEX

vacuum t;
--> VACUUM

select md5(array(select k from t order by k)::text), md5(array(select id from t where n = 1 order by k desc)::text);
--> 84ca27b81ccad799500c72ec1f51bac1|ae635b600262c0288283a3584b6849be

create table others (hashed text, title text collate "en-x-icu" unique, zeros bytea unique, tags text[]);
--> CREATE TABLE

create index on others using hash (hashed);
--> CREATE INDEX

create index on others using gin (tags);
--> CREATE INDEX

insert into others select noise(20000) || c, noise(2000) || c, decode(repeat('00', 1500), 'hex') || c::bytea, array[noise(2600) || c]
  from unnest('{b,A,a,B}'::text[]) c;
--> INSERT 0 4

select array(select right(title, 1) from others order by title), array(select right(title, 1) from others order by zeros);
--> {a,A,b,B}|{A,B,a,b}

select right(title, 1) from others where hashed = noise(20000) || 'B';
--> B

select right(title, 1) from others where tags @> array[noise(2600) || 'a'];
--> a
