create extension pgcrypto;
--> CREATE EXTENSION

create extension pgcrypto;
--! 42710 extension "pgcrypto" already exists

create extension if not exists pgcrypto;
--> CREATE EXTENSION
--. NOTICE: extension "pgcrypto" already exists, skipping

create extension if not exists "uuid-ossp" with schema answers;
--> CREATE EXTENSION

create extension no_such_extension;
--! 0A000 extension "no_such_extension" is not available
--- DETAIL: Could not open extension control file "/usr/share/postgresql/15/extension/no_such_extension.control": No such file or directory.
--- HINT: The extension must first be installed on the system where PostgreSQL is running.
--+ HINT: The view pg_available_extensions lists the available extensions.

select extname from pg_extension order by 1;
--> pgcrypto
--> plpgsql
--> uuid-ossp

select encode(digest('abc', 'sha256'), 'hex'), encode(hmac('abc', 'key', 'sha1'), 'hex');
--> ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad|4fd0b215276ef12f2b3e4c8ecac2811498b656fc

select crypt('secret', '$2a$06$RQiOJ.3ELirrXwxIZY8q0O'), crypt('secret', '$1$abcdefgh$');
--> $2a$06$RQiOJ.3ELirrXwxIZY8q0Oa7Bp/dRa4OhxIDomGReVLRnuT0a189S|$1$abcdefgh$cHJi5PXp/ki/ktXzqlk6I1

select crypt('secret', gen_salt('bf', 4)) = 'x', length(gen_salt('md5')), length(gen_random_bytes(16));
--> f|11|16

select uuid_generate_v5(uuid_ns_dns(), 'www.example.com'), uuid_generate_v3(uuid_ns_url(), 'a'), uuid_nil();
--> 2ed6657d-e927-568b-95e1-2665a8aea6a2|33838e93-63bc-3732-bf9e-b68d970b79c2|00000000-0000-0000-0000-000000000000

select length(uuid_generate_v4()::text), length(uuid_generate_v1()::text);
--> 36|36

create extension pg_trgm;
--> CREATE EXTENSION

select similarity('word', 'two words'), word_similarity('word', 'two words'), strict_word_similarity('word', 'two words'), show_trgm('word');
--> 0.36363637|0.8|0.5714286|{"  w"," wo",ord,"rd ",wor}

-- Also run with partitions.
create table names (id int, name text);
--> CREATE TABLE

insert into names select n, 'name ' || n || ' of ' || md5(n::text) from generate_series(1, 300) n;
--> INSERT 0 300

insert into names values (0, 'PostgreSQL database'), (-1, 'Postgres'), (-2, null);
--> INSERT 0 3

create index names_trgm on names using gin (name gin_trgm_ops);
--> CREATE INDEX

select id from names where name like '%greSQL%' order by id;
--> 0

select id from names where name ilike '%POSTGRES%' order by id;
--> -1
--> 0

select id from names where name ~ 'gre[sS]' order by id;
--> -1
--> 0

select id, similarity(name, 'postgres') from names where name % 'postgres' order by 2 desc;
--> -1|1
--> 0|0.3809524

select name <-> 'postgres' from names where id <= 0 order by 1;
--> 0
--> 0.61904764
--> -

select show_limit();
--> 0.3

create extension unaccent;
--> CREATE EXTENSION

select unaccent('Hôtel Æsop');
--> Hotel AEsop

create extension fuzzystrmatch;
--> CREATE EXTENSION

select levenshtein('kitten', 'sitting'), levenshtein('a', 'b', 2, 2, 3), soundex('Robert'), difference('Robert', 'Rupert'), levenshtein_less_equal('extensive', 'exhaustive', 2);
--> 3|3|R163|4|3

drop index names_trgm;
--> DROP INDEX

drop extension pg_trgm;
--> DROP EXTENSION

drop extension if exists pg_trgm;
--> DROP EXTENSION
--. NOTICE: extension "pg_trgm" does not exist, skipping

select obj_description(oid, 'pg_extension') = comment from pg_extension join pg_available_extensions on name = extname where extname = 'unaccent';
--> t

comment on extension pgcrypto is 'secrets';
--> COMMENT

select obj_description(oid, 'pg_extension') from pg_extension where extname = 'pgcrypto';
--> secrets

select e.extname, d.objsubid, d.description = a.comment from pg_extension e join pg_available_extensions a on a.name = e.extname join pg_description d on d.objoid = e.oid and d.classoid = 'pg_extension'::regclass where extname in ('plpgsql', 'pg_trgm') order by 1;
--> plpgsql|0|t
