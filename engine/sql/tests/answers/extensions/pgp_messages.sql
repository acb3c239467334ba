create extension pgcrypto;
--> CREATE EXTENSION

select pgp_sym_decrypt(pgp_sym_encrypt('sécret', 'pw'), 'pw'), pgp_sym_decrypt_bytea(pgp_sym_encrypt_bytea('\x00ff', 'k'), 'k'), pgp_sym_encrypt('a', 'pw') = pgp_sym_encrypt('a', 'pw');
--> sécret|\x00ff|f

select n, length(pgp_sym_encrypt(repeat('x', n), 'pw')), pgp_sym_decrypt(pgp_sym_encrypt(repeat('x', n), 'pw'), 'pw') = repeat('x', n) from unnest('{0,142,143,186,8000}'::int[]) as n;
--> 0|66|t
--> 142|208|t
--> 143|210|t
--> 186|254|t
--> 8000|8068|t

select pgp_sym_decrypt(pgp_sym_encrypt(repeat('x', 100000), 'pw', o), 'pw') = repeat('x', 100000) from unnest(array['', 'compress-algo=1, cipher-algo=aes256', 'compress-algo=2,s2k-mode=0', 's2k-mode=1, s2k-digest-algo=md5, cipher-algo=aes192, unicode-mode=1', 's2k-count=1024']) as o;
--> t
--> t
--> t
--> t
--> t

select pgp_sym_decrypt_bytea(m, 'pw'), pgp_sym_decrypt(m, 'pw', 'convert-crlf=1') = E'a\nb' from pgp_sym_encrypt(E'a\nb', 'pw', 'convert-crlf=1') as m;
--> \x610d0a62|t

-- Messages that PostgreSQL wrote.
select pgp_sym_decrypt('\xc30d04070302a04163681b6d300570d236013a0b5c62ba61e6da8a54c9afec2af0ed5ff13c252bf31e02c6b1c64b5a75ebbbd55b210815394ba0ba9a9150dceddbf981069fccec', 'pw');
--> plain

select pgp_sym_decrypt('\xc32e040903010bdf9aec2d148c7260e97da9d29338dea7878e289192139a0d2aa2f30522fe0eb6fbdde042f8ad243cfbd23801b1fb6833da9006b85d04b94dbe7b9ffdc8a366bbcd482474b0cc3a7b31ab1319db271352946434b3eb575d8af00b76ea1e76eb8bdbeffb', 'pw');
--> own key

select length(pgp_sym_decrypt('\xc30d04070302526f213a72f8301460d2a001eafc9e906a3d6aa06a991eb4e3638231cd55d0c7468cbb24f5d849c4d01bf3da84cfc67c812764f508b979200eb91f92ab7bb2b42fe37b7a8e7699f9422c06c6dcf00cc7c515527bb5798e0d7944a8fb0f69b604f8d7551751e7abae2de02595d964bcc659dc1325fe92b234c8247ef09b1a9a6b2b2da79d5e6eb77d445972909eecc8b086a0828d3eb38700dca3cabd56437c688f4e92f2248c21fd70243e', 'pw'));
--> 70000

select pgp_sym_decrypt('\xc30c040801025805bbeb50258fe0d240013f8eda38788e17a8519a2aa9ed24bad5865b8976713214345a3b7610c69b54b1b10db0c9329cfa4331bf3508cd5c33b53616c625ca975d9e2961b29bbc3820', 'pw');
--> zlib

select pgp_sym_decrypt(pgp_sym_encrypt('a', 'pw'), 'other');
--! 39000 Wrong key or corrupt data

select pgp_sym_decrypt(set_byte(m, 50, get_byte(m, 50) # 1), 'pw') from pgp_sym_encrypt('a', 'pw') as m;
--! 39000 Wrong key or corrupt data

select pgp_sym_decrypt(substr(pgp_sym_encrypt('a', 'pw'), 1, 40), 'pw');
--! 39000 Wrong key or corrupt data

select pgp_sym_decrypt('', 'pw');
--! 39000 Wrong key or corrupt data

select pgp_sym_decrypt(pgp_sym_encrypt_bytea('a', 'pw'), 'pw');
--! 39000 Not text data

select pgp_sym_encrypt('a', 'pw', 'what=1');
--! 39000 Illegal argument to function

select pgp_sym_encrypt('a', 'pw', 'cipher-algo=rot13');
--! 39000 Unsupported cipher algorithm

select pgp_sym_encrypt('a', '');
--! 39000 Illegal argument to function
