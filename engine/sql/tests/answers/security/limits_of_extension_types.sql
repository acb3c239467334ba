-- The types and functions of extensions refuse sizes that they cannot represent.
create extension intarray;
--> CREATE EXTENSION

create extension ltree;
--> CREATE EXTENSION

create extension fuzzystrmatch;
--> CREATE EXTENSION

create extension pg_trgm;
--> CREATE EXTENSION

create extension pgcrypto;
--> CREATE EXTENSION

create function balanced(leaf text, depth int) returns text language plpgsql as $$begin for n in 1..depth loop leaf := '(' || leaf || '&' || leaf || ')'; end loop; return leaf; end$$;
--> CREATE FUNCTION

create function holds_or_is_refused(query text) returns bool language plpgsql as $$declare result bool; begin execute query into result; return result; exception when program_limit_exceeded or statement_too_complex or invalid_parameter_value or syntax_error or numeric_value_out_of_range then return true; end$$;
--> CREATE FUNCTION

select '{1}'::int[] @@ balanced('1', 8)::query_int, 'a'::ltree @ balanced('a', 8)::ltxtquery;
--> t|t

select holds_or_is_refused($$select '{1}'::int[] @@ balanced('1', 16)::query_int$$);
--> t

select holds_or_is_refused($$select 'a'::ltree @ balanced('a', 16)::ltxtquery$$);
--> t

select holds_or_is_refused($$select 'b'::ltree ~ (repeat('a|', 70000) || 'b')::lquery$$);
--> t

select holds_or_is_refused($$select not 'a.b'::ltree ~ (repeat('a.', 65537) || 'b')::lquery$$);
--> t

select (repeat('a.', 70000) || 'b')::ltree is null;
--! 54000 number of ltree labels (70001) exceeds the maximum allowed (65535)

-- Sextant words this error differently.
select (repeat('a.', 40000) || 'b')::ltree || (repeat('a.', 40000) || 'b')::ltree is null;
--! 54000 number of ltree levels (80002) exceeds the maximum allowed (65535)

select (repeat('a.', 60000) || 'b')::ltree > 'a', ('z' || repeat('.a', 60000))::ltree > 'a';
--> t|t

select levenshtein('abc', 'xyzuvw', 2147483647, 2147483647, 2147483647);
--! 22003 levenshtein distance out of range

select levenshtein_less_equal('abc', 'abd', 2147483647), levenshtein_less_equal('abc', 'xyz', -1), levenshtein_less_equal('abc', 'xyz', -2147483648), levenshtein('a', 'b', 2147483647, 2147483647, 1);
--> 1|3|3|1

-- Lowercasing can lengthen a text.
select strict_word_similarity(repeat('İȺ', 300), repeat('İȺ', 300)), similarity(repeat('Ⱥ', 300), repeat('Ⱥ', 300));
--> 1|1

-- A GiST index on trigrams splits pages whose signatures are full.
-- Also run with partitions.
create table phrases (body text);
--> CREATE TABLE

create index on phrases using gist (body gist_trgm_ops (siglen = 1));
--> CREATE INDEX

insert into phrases select md5(n::text) || md5((-n)::text) from generate_series(1, 600) n;
--> INSERT 0 600

set enable_seqscan = off;
--> SET

select count(*) from phrases where body like '%' || md5('77') || '%';
--> 1

reset enable_seqscan;
--> RESET

-- A PGP message whose session key is longer than any cipher's is refused.
select pgp_sym_decrypt('\xc3cc04070002'::bytea || decode(repeat('07', 200), 'hex'), 'key');
--! 39000 Wrong key or corrupt data

select pgp_sym_decrypt('\xc36804070002'::bytea || decode(repeat('07', 100), 'hex'), 'key');
--! 39000 Wrong key or corrupt data

-- A cipher either encrypts or is refused.
create function hides(cipher text) returns bool language plpgsql as $$begin return position('aaaaaaaa' in pgp_sym_encrypt(repeat('a', 64), 'key', 'cipher-algo=' || cipher)) = 0; exception when external_routine_invocation_exception or feature_not_supported then return true; end$$;
--> CREATE FUNCTION

select bool_and(hides(cipher)) from unnest('{aes128,aes256,bf,cast5,3des,twofish}'::text[]) cipher;
--> t
