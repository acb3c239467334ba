create extension hstore;
--> CREATE EXTENSION

create extension citext;
--> CREATE EXTENSION

create extension pgcrypto;
--> CREATE EXTENSION

-- hstore and JSON.
select 'a=>1, b=>t, c=>NULL'::hstore::json, 'a=>1, b=>t, c=>NULL'::hstore::jsonb, hstore_to_jsonb('k=>"x\"y"');
--> {"a": "1", "b": "t", "c": null}|{"a": "1", "b": "t", "c": null}|{"k": "x\"y"}

select hstore_to_json_loose(h), hstore_to_jsonb_loose(h) from (select 'a=>1, b=>t, c=>f, d=>007, e=>-1.5e2, f=>"1 ", g=>true, h=>""'::hstore) as t (h);
--> {"a": 1, "b": true, "c": false, "d": "007", "e": -1.5e2, "f": "1 ", "g": "true", "h": ""}|{"a": 1, "b": true, "c": false, "d": "007", "e": -150, "f": "1 ", "g": "true", "h": ""}

select to_json(t), to_jsonb(t), json_build_array(h), jsonb_agg(h) over () from (select 'a=>1, b=>NULL'::hstore as h) as t;
--> {"h":{"a": "1", "b": null}}|{"h": {"a": "1", "b": null}}|[{"a": "1", "b": null}]|[{"a": "1", "b": null}]

-- hstore and rows.
-- Also run with partitions.
create table t (id int, name varchar(3), at date, h hstore);
--> CREATE TABLE

insert into t values (1, null, '2020-01-02', 'a=>1'), (2, 'x', null, null);
--> INSERT 0 2

select hstore(t) from t order by id;
--> "h"=>"\"a\"=>\"1\"", "at"=>"2020-01-02", "id"=>"1", "name"=>NULL
--> "h"=>NULL, "at"=>NULL, "id"=>"2", "name"=>"x"

select hstore(row(1, true, null)), hstore(null::t);
--> "f1"=>"1", "f2"=>"t", "f3"=>NULL|"h"=>NULL, "at"=>NULL, "id"=>NULL, "name"=>NULL

select t #= 'name=>new, at=>NULL, other=>1' from t order by id;
--> (1,new,,"""a""=>""1""")
--> (2,new,,)

select * from populate_record(null::t, 'id=>7, at=>2021-03-04');
--> 7|-|2021-03-04|-

select populate_record(null::t, null), row(1, 2) #= 'f2=>5';
--> -|(1,5)

select populate_record(null::t, 'id=>x');
--! 22P02 invalid input syntax for type integer: "x"

select populate_record(null::t, 'name=>long');
--! 22001 value too long for type character varying(3)

select populate_record(1, 'a=>1');
--! 42804 first argument must be a rowtype

create function changed() returns trigger language plpgsql as $$ begin new := new #= hstore('name', (hstore(new) - hstore(old))::text::varchar(3)); return new; end $$;
--> CREATE FUNCTION

create trigger changed before update of id on t for each row execute function changed();
--> CREATE TRIGGER

update t set id = 3 where id = 2 returning name;
--> "id

-- hstore and arrays.
select %% 'a=>1, b=>NULL'::hstore, %# 'a=>1, b=>NULL'::hstore, hstore_to_array(''), hstore_to_matrix('');
--> {a,1,b,NULL}|{{a,1},{b,NULL}}|{}|{}

select 'a=>1, b=>2'::hstore -> array['b', 'x', null], array['a', '1']::hstore, hstore(array[['a', '1'], ['b', '2']]), hstore(array['a'], null::text[]);
--> {2,NULL,NULL}|"a"=>"1"|"a"=>"1", "b"=>"2"|"a"=>NULL

select hstore(array['a']);
--! 2202E array must have even number of elements

select hstore(array[['a', '1', '2']]);
--! 2202E array must have two columns

select delete('a=>1, b=>2'::hstore, 'a=>1, b=>3'::hstore), exists_all('a=>1', '{a,b}'), exists_any('a=>1', '{a,b}'), 'a=>1'::hstore -> 'a', 'a=>1, b=>2'::hstore - 'a=>1';
--> "b"=>"2"|f|t|1|"b"=>"2"

-- Subscripts of hstore.
update t set h['b'] = id, h['a'] = null returning h, h['b'];
--> "a"=>NULL, "b"=>"1"|1
--> "a"=>NULL, "b"=>"3"|3

update t set h[null] = 'x';
--! 22004 hstore subscript in assignment must not be null

select h['a']['b'] from t;
--! 0A000 hstore allows only one subscript

-- citext.
select replace('Hello hELLo.'::citext, 'hello', 'x'), replace('a.A'::citext, '.', '-'), replace('Hello'::text, 'h', 'x'), replace('Hello', 'h', 'x');
--> x x.|a-A|Hello|Hello

select split_part('aXbxc'::citext, 'x', 2), split_part('aXb'::citext, 'x', 3), strpos('Hello'::citext, 'LL'), translate('AbaB'::citext, 'ab', 'xy');
--> b|-|3|xyxy

select regexp_match('ABC'::citext, 'b'), regexp_match('ABC'::citext, 'b', 'c'), regexp_replace('AbaB'::citext, 'a', 'x', 'g'), regexp_split_to_array('1X2x3'::citext, 'x');
--> {B}|-|xbxB|{1,2,3}

select regexp_matches('aA'::citext, 'a', 'g'), regexp_split_to_table('1X2'::citext, 'x'), regexp_replace('Aa'::citext, 'a', 'x', 2);
--> {a}|1|Ax
--> {A}|2|Ax

-- AES.
select encrypt('secret', 'key', 'aes'), encrypt('0123456789abcdef0123456789abcdef', 'key', 'AES-ECB/pad:none'), encrypt('', 'key', 'rijndael-cbc/pad:pkcs');
--> \xbd4d0af5dc6052cbd8ed10e1d2450845|\x408c56dcc43a8ec2ee11b36b2a6da83e408c56dcc43a8ec2ee11b36b2a6da83e|\xc717530f41f320757b4aa1bfaf11c42e

select n, encrypt_iv('more than one block of text', repeat('k', n)::bytea, 'iv', 'aes') from unnest('{0,16,17,24,25,32,40}'::int[]) as n;
--> 0|\x2537177fc6823190a9d198f4033019e17de00857f23987529f93bdf03b20b191
--> 16|\x93da5e9d7e612b18a77a1a4a0ed602b8698e3c0ebe3d76b9ea53bbe78e985b4b
--> 17|\x01f1dc736b75c1e35b3b839e72b682b92fc14252b94b30727500fed03e589ba8
--> 24|\x800ba5cff9cebee3a6af4d3df54d071f68f07d34dd4ba6f7927132242072c89e
--> 25|\x2105aef40d1e4968cbfbfc054ce47459f52776373b76557143cc96aa646004b2
--> 32|\xd1459657d8063b6727812cef7b29b93ca616bf19082cd7fca8b0eff7d03d7078
--> 40|\xd1459657d8063b6727812cef7b29b93ca616bf19082cd7fca8b0eff7d03d7078

select convert_from(decrypt(encrypt('more than one block of text', 'key', 'aes'), 'key', 'aes'), 'utf8');
--> more than one block of text

select decrypt_iv(encrypt_iv('text', 'key', '0123456789abcdefXX', 'aes'), 'key', '0123456789abcdef', 'aes');
--> \x74657874

select decrypt(encrypt('secret', 'key', 'aes'), 'wrong', 'aes');
--! 39000 decrypt error: Decryption failed

select decrypt('short', 'key', 'aes');
--! 39000 decrypt error: Decryption failed

select decrypt('', 'key', 'aes');
--! 39000 decrypt error: Decryption failed

select encrypt('short', 'key', 'aes/pad:none');
--! 39000 encrypt error: Encryption failed

select encrypt('a', 'key', 'rot13');
--! 22023 Cannot use "rot13": No such cipher algorithm

select encrypt('a', 'key', 'aes/pad:other');
--! 22023 Cannot use "aes/pad:other": No such cipher algorithm

select encrypt('a', 'key', 'aes/x:y');
--! 22023 Cannot use "aes/x:y": Unknown option

select encrypt('a', 'key', 'aes/x');
--! 22023 Cannot use "aes/x": Badly formatted type

-- Armor.
select replace(armor(repeat('x', n)::bytea), E'\n', '/') from unnest('{0,1,56,57,58}'::int[]) as n;
--> -----BEGIN PGP MESSAGE-----//=twTO/-----END PGP MESSAGE-----/
--> -----BEGIN PGP MESSAGE-----//eA==/=ENRY/-----END PGP MESSAGE-----/
--> -----BEGIN PGP MESSAGE-----//eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHg=/=17x5/-----END PGP MESSAGE-----/
--> -----BEGIN PGP MESSAGE-----//eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4/=vRFj/-----END PGP MESSAGE-----/
--> -----BEGIN PGP MESSAGE-----//eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4/eA==/=Li1s/-----END PGP MESSAGE-----/

select replace(armor('x', '{Version,Comment}', '{1,"a b"}'), E'\n', '/');
--> -----BEGIN PGP MESSAGE-----/Version: 1/Comment: a b//eA==/=ENRY/-----END PGP MESSAGE-----/

select dearmor(E'before\n' || replace(armor(repeat('x', 60)::bytea, '{a}', '{b}'), E'\n', E'\r\n') || 'behind'), dearmor(armor(''));
--> \x787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878787878|\x

select * from pgp_armor_headers(armor('x', '{Version,Comment}', '{1,"a: b"}'));
--> Version|1
--> Comment|a: b

select dearmor(replace(armor('x'), 'eA', 'eQ'));
--! 39000 Corrupt ascii-armor

select dearmor('nothing');
--! 39000 Corrupt ascii-armor

select armor('x', '{a}', '{}');
--! 2202E wrong number of array subscripts

select armor('x', '{"a: b"}', '{c}');
--! 22023 header key must not contain ": "

select armor('x', '{a}', '{NULL}');
--! 22004 null value not allowed for header value
