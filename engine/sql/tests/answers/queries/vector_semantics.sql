create extension citext;
--> CREATE EXTENSION

create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

create type pair as (x int, y text);
--> CREATE TYPE

create domain named_pair as pair;
--> CREATE DOMAIN

create domain loose_name as text collate any_case;
--> CREATE DOMAIN

create table t (id int, name text collate any_case, code char(4) collate any_case, plain text, padded char(4), ci citext, d loose_name, p pair, q named_pair, f float8);
--> CREATE TABLE

insert into t select n, s, s, s, s, s, s, p, p, (array['0', '-0', 'NaN'])[n % 3 + 1]::float8 from generate_series(1, 3000) n, lateral (select (array['ann', 'ANN', 'Bob'])[n % 3 + 1] as s, (array['(1,a)', '(1,)', '(,)', null])[n % 4 + 1]::pair as p) v;
--> INSERT 0 3000

-- Filters follow the collation.
select count(*) from t where name = 'ann';
--> 2000

select count(*) from t where name <> 'ann';
--> 1000

select count(*) from t where name in ('Ann', 'x');
--> 2000

select count(*) from t where name not in ('Ann', 'x');
--> 1000

select count(*) from t where code = 'aNN ';
--> 2000

select count(*) from t where d = 'ann';
--> 2000

select count(*) from t where plain collate any_case = 'ann';
--> 2000

select count(*) from t where name collate "C" = 'ann';
--> 1000

select count(*) from t where name = upper(plain);
--> 3000

select count(*) filter (where name = 'bob'), sum(case when name = 'ann' then 1 else 0 end) from t;
--> 1000|2000

select count(*) from t where ci = 'ann';
--> 2000

select count(*) from t where ci like 'a%';
--> 2000

select count(*) from t where plain::citext = 'ann';
--> 2000

-- So do joins and groups.
select count(*) from t join (select name from t where id = 3) one using (name);
--> 2000

create table wanted (name text collate any_case, plain text);
--> CREATE TABLE

insert into wanted values ('aNn', 'aNn');
--> INSERT 0 1

select count(*) from t join wanted using (name);
--> 2000

select count(*) from t join wanted w on t.plain = w.plain collate any_case;
--> 2000

select count(*), count(w.name) from t left join wanted w on w.name = t.name;
--> 3000|2000

select count(*) from t where not exists (select from wanted w where w.name = t.name);
--> 1000

select count(*) from t group by name order by 1;
--> 1000
--> 2000

select count(*) from t group by plain collate any_case order by 1;
--> 1000
--> 2000

select count(*) from t group by f order by 1;
--> 1000
--> 2000

-- char(n) keeps its padding in a group key, and loses it as text.
select distinct octet_length(k) from (select padded::bpchar as k, count(*) from t group by 1) x;
--> 4

select count(*) from t where (case when id > 1000 then 'a '::char(3) else 'b'::char(3) end)::text = 'a';
--> 2000

-- A composite value is NULL if all of its fields are, and NOT NULL if none is.
select count(*) from t where p is null;
--> 1500

select count(*) from t where p is not null;
--> 750

select count(*) from t where not (q is null);
--> 1500

select count(p), count(*) filter (where p is null), count(*) filter (where q is not null) from t;
--> 2250|1500|750

create index on t (p);
--> CREATE INDEX

select count(*) from (select from t where p is not null order by p) x;
--> 750

select count(*) from t where p is not null;
--> 750

create table few (p pair);
--> CREATE TABLE

insert into few values ('(1,a)'), ('(1,)'), ('(,)');
--> INSERT 0 3

create index on few (p) where p is not null;
--> CREATE INDEX

select count(*) from few where p >= '(1,a)'::pair;
--> 3

delete from t where name <> 'ann';
--> DELETE 1000

delete from t where p is null;
--> DELETE 1000

select count(*) from t;
--> 1000
