-- No function produces text with an invalid encoding, so functions that read text never meet any.
-- Sextant words this error differently.
select convert_from('\xe282', 'UTF8');
--! 22021 invalid byte sequence for encoding "UTF8": 0xe2 0x82

-- Sextant words this error differently.
select convert_from('\x61f0', 'UTF8');
--! 22021 invalid byte sequence for encoding "UTF8": 0xf0

-- Sextant words this error differently.
select convert('\xc3', 'UTF8', 'LATIN1');
--! 22021 invalid byte sequence for encoding "UTF8": 0xc3

-- Sextant words this error differently.
select length('\xf09f'::bytea, 'UTF8');
--! 22021 invalid byte sequence for encoding "UTF8": 0xf0 0x9f

select E'\xe2\x82';
--! 22021 invalid byte sequence for encoding "UTF8": 0xe2 0x82

select chr(55296);
--! 54000 requested character not valid for encoding: 55296

-- Sextant words this error differently.
select chr(1114112);
--! 54000 requested character too large for encoding: 1114112

select unistr('\d800');
--! 42601 invalid Unicode surrogate pair

select ascii(('é'::"char")::text), ((-61)::"char")::text;
--> 92|\303

select ascii('€'), ascii('𝄞'), ascii('');
--> 8364|119070|0

select regexp_match('aé€𝄞', '(.)(.)$'), regexp_split_to_array('é€𝄞', '');
--> {€,𝄞}|{é,€,𝄞}

select octet_length(repeat('€', 30)::name), repeat('€', 30)::varchar(2);
--> 63|€€

create extension pgcrypto;
--> CREATE EXTENSION

select pgp_sym_decrypt(pgp_sym_encrypt_bytea('\xe282', 'key'), 'key');
--! 39000 Not text data

-- A part of a stored large value can end in any character.
-- Also run with partitions.
create table essays (body text);
--> CREATE TABLE

insert into essays select repeat('a€𝄞', 20000);
--> INSERT 0 1

select substring(body from 1 for 2), substring(body from 29999 for 4), substring(body from 59999) from essays;
--> a€|€𝄞a€|€𝄞
