-- Compression, storage settings, and reads of parts of large values.
create table docs (id int primary key, n int not null default 1 check (n > 0), z text, l varchar compression lz4, e text, b bytea, j jsonb);
--> CREATE TABLE

alter table docs alter e set storage external;
--> ALTER TABLE

insert into docs (id, z, l, e, b, j) select size, t, t, t, convert_to(t, 'UTF8'), j from unnest(array[2, 400, 6000]) size,
  lateral (select string_agg('größe 日本語 😀 ' || g, ' ' order by g) t,
    jsonb_build_object('items', jsonb_agg(jsonb_build_object('sku', 'item-' || g, 'n', g) order by g), 'keys', jsonb_object_agg('k' || g, g),
      'nothing', null, 'tags', '["a", "b"]'::jsonb, 'pad', repeat('p', 300)) j from generate_series(1, size) g) made;
--> INSERT 0 3

insert into docs (id, z, l, b, j) values (3, repeat('ab', 20000), repeat('é', 20000), repeat('x', 9000)::bytea, to_jsonb(repeat('s', 9000))), (4, null, null, null, null);
--> INSERT 0 2

select id, pg_column_compression(z), pg_column_compression(l), pg_column_compression(e), pg_column_compression(n) from docs order by id;
--> 2|-|-|-|-
--> 3|pglz|lz4|-|-
--> 4|-|-|-|-
--> 400|pglz|lz4|-|-
--> 6000|pglz|lz4|-|-

select id, md5(z), pg_column_compression(z), pg_column_size(z) < octet_length(z) / 2, pg_column_size(e) from docs order by id;
--> 2|0ca7db420e36dde86897552e297e9f2e|-|f|50
--> 3|d060f22e9c8c0870b8479253de2f1973|pglz|t|-
--> 4|-|-|-|-
--> 400|68224097f3f835725bffbdaf0b1a4051|pglz|t|10691
--> 6000|9ef74da7e5b44e014d364852cff2c08b|pglz|t|166892

select id, md5(z) from docs where pg_column_compression(z) = 'pglz' and z like '%b%' order by id;
--> 3|d060f22e9c8c0870b8479253de2f1973

select a.id, md5(b.l), pg_column_compression(b.l) from docs a join docs b on a.l = b.l order by 1;
--> 2|0ca7db420e36dde86897552e297e9f2e|-
--> 3|65bb67bc46b6b46a2ea24007b6221ec2|lz4
--> 400|68224097f3f835725bffbdaf0b1a4051|lz4
--> 6000|9ef74da7e5b44e014d364852cff2c08b|lz4

select id, length(z), char_length(l), length(e), octet_length(z), length(b), z is null from docs order by id;
--> 2|27|27|27|49|49|f
--> 3|40000|20000|-|40000|9000|f
--> 4|-|-|-|-|-|t
--> 400|6291|6291|6291|10691|10691|f
--> 6000|100892|100892|100892|166892|166892|f

select id, left(z, 9), right(l, 9), md5(left(e, -9)), md5(right(z, -9)), md5(substr(e, 30000)), substr(b, -2, 6), substr(z, null, 1) from docs order by id;
--> 2|größe 日本語|e 日本語 😀 2|e729ecf0017b826ee0cd81b3483e0488|93f21d94a01fb111bc958700138d0c84|d41d8cd98f00b204e9800998ecf8427e|\x6772c3|-
--> 3|ababababa|ééééééééé|-|4cd25c6f7f9c8230a18ee9b7e775c520|-|\x787878|-
--> 4|-|-|-|-|-|-|-
--> 400|größe 日本語|日本語 😀 400|850985a66a1927d49534ea78f592186b|7e55172a1064c5e3a88cf7c3c432e144|d41d8cd98f00b204e9800998ecf8427e|\x6772c3|-
--> 6000|größe 日本語|本語 😀 6000|2a735b50dca5823276c10ff5f15afe8e|a031a539332904bed5e203afa1b88e3f|c44e50534f0895aba234dc981ac505c7|\x6772c3|-

select id, md5(string_agg(concat(substr(z, g, 1700), substr(l, g, 3), substr(e, g, 1700), md5(substr(b, g, 1700))), '' order by g))
  from docs, generate_series(-5, 170000, 1699) g group by id order by id;
--> 2|fde1750968de67882839f1a4a4250453
--> 3|20d315f29ac64e75dd4d6cdc0e02e00e
--> 4|d41d8cd98f00b204e9800998ecf8427e
--> 400|1be2efd48239850dbece3cc6b7546dcb
--> 6000|3ce7f301de30d11faa373cd259f57065

select id, case when length(b) > 40000 then get_byte(b, 40000) end, substr(z, (select 3), length(left(e, 4))) from docs order by id;
--> 2|-|öße 
--> 3|-|-
--> 4|-|-
--> 400|-|öße 
--> 6000|182|öße 

select get_byte(b, 9000) from docs where id = 3;
--! 2202E index 9000 out of valid range, 0..8999

select substr(z, 1, -1) from docs where id = 6000;
--! 22011 negative substring length not allowed

select id, j -> 'items' -> -1 ->> 'sku', j #> '{items,1}', j #>> '{keys,k399}', j['items'][0]['n'], j -> 'nothing', j ->> 'nothing' from docs order by id;
--> 2|item-2|{"n": 2, "sku": "item-2"}|-|1|null|-
--> 3|-|-|-|-|-|-
--> 4|-|-|-|-|-|-
--> 400|item-400|{"n": 2, "sku": "item-2"}|399|1|null|-
--> 6000|item-6000|{"n": 2, "sku": "item-2"}|399|1|null|-

select id, j ? 'tags', j -> 'tags' ? 'b', j -> 'keys' ? 'k0', jsonb_typeof(j), jsonb_array_length(j -> 'items'), length(j ->> 0) from docs order by id;
--> 2|t|t|f|object|2|-
--> 3|f|-|-|string|-|9000
--> 4|-|-|-|-|-|-
--> 400|t|t|f|object|400|-
--> 6000|t|t|f|object|6000|-

select id, j #> '{items,x}', j #> '{items,null}', md5(j #>> '{}'), j -> 'items' -> 'n', j -> 'keys' -> ('k' || id), j -> 'tags' || '1' from docs order by id;
--> 2|-|-|83b0dd4e05eb6e628e4123d4a14b82cc|-|2|["a", "b", 1]
--> 3|-|-|61dbb2fd91651df44e3cb0d11cebe2fa|-|-|-
--> 4|-|-|-|-|-|-
--> 400|-|-|44d141ff34fad9cf4f7a380a930499f9|-|400|["a", "b", 1]
--> 6000|-|-|7514a63ff3afaaa7a17e5db55b9c45a8|-|6000|["a", "b", 1]

select jsonb_array_length(j) from docs where id = 400;
--! 22023 cannot get array length of a non-array

select j -> 'tags' ->> 0, sum(length(z)), max(left(l, 2) collate "C") from docs group by 1 order by 1;
--> a|107210|gr
--> -|40000|éé

select a.id, b.id, right(b.z, 4) from docs a left join docs b on a.id::text = b.j -> 'items' -> -1 ->> 'n' and length(a.e) = length(b.z) order by 1;
--> 2|2| 😀 2
--> 3|-|-
--> 4|-|-
--> 400|400| 400
--> 6000|6000|6000

select id, length(z), rank() over (order by length(l)), generate_series(1, length(left(e, 1))) from docs order by id;
--> 2|27|1|1
--> 400|6291|2|1
--> 6000|100892|4|1

select id, length(z) from docs where j ? 'tags' order by length(z) desc limit 2 for update;
--> 6000|100892
--> 400|6291

declare held scroll cursor with hold for select id, right(z, 4) from docs order by id;
--> DECLARE CURSOR

update docs set n = 0 where id = 3;
--! 23514 new row for relation "docs" violates check constraint "docs_n_check"
--. DETAIL: Failing row contains (3, 0, abababababababababababababababababababababababababababababababab..., éééééééééééééééééééééééééééééééé..., null, \x78787878787878787878787878787878787878787878787878787878787878..., "sssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss...).

update docs set n = null where id = 6000;
--! 23502 null value in column "n" of relation "docs" violates not-null constraint
--. DETAIL: Failing row contains (6000, null, größe 日本語 😀 1 größe 日本語 😀 2 größe 日本..., größe 日本語 😀 1 größe 日本語 😀 2 größe 日本..., größe 日本語 😀 1 größe 日本語 😀 2 größe 日本..., \x6772c3b6c39f6520e697a5e69cace8aa9e20f09f98802031206772c3b6c39f..., {"pad": "ppppppppppppppppppppppppppppppppppppppppppppppppppppppp...).

insert into docs (id) values (3) on conflict (id) do update set n = 0;
--! 23514 new row for relation "docs" violates check constraint "docs_n_check"
--. DETAIL: Failing row contains (3, 0, abababababababababababababababababababababababababababababababab..., éééééééééééééééééééééééééééééééé..., null, \x78787878787878787878787878787878787878787878787878787878787878..., "sssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss...).

create view first_docs as select * from docs where n = 1 with check option;
--> CREATE VIEW

update first_docs set n = 2 where id = 3;
--! 44000 new row violates check option for view "first_docs"
--. DETAIL: Failing row contains (3, 2, abababababababababababababababababababababababababababababababab..., éééééééééééééééééééééééééééééééé..., null, \x78787878787878787878787878787878787878787878787878787878787878..., "sssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss...).

create index on docs (md5(z));
--> CREATE INDEX

create index on docs using gin ((j -> 'tags'));
--> CREATE INDEX

update docs set n = 2, e = 'short' where length(z) > 100;
--> UPDATE 3

select id, pg_column_compression(z), md5(l), md5(b), md5(j::text) from docs where md5(z) = md5(repeat('ab', 20000));
--> 3|pglz|65bb67bc46b6b46a2ea24007b6221ec2|5ac41043420bb95a80790b2ebc813727|9daf2fe29dd092219916ea2c77070027

vacuum full docs;
--> VACUUM

select id, md5(z), md5(l), pg_column_compression(l) from docs order by id;
--> 2|0ca7db420e36dde86897552e297e9f2e|0ca7db420e36dde86897552e297e9f2e|-
--> 3|d060f22e9c8c0870b8479253de2f1973|65bb67bc46b6b46a2ea24007b6221ec2|lz4
--> 4|-|-|-
--> 400|68224097f3f835725bffbdaf0b1a4051|68224097f3f835725bffbdaf0b1a4051|lz4
--> 6000|9ef74da7e5b44e014d364852cff2c08b|9ef74da7e5b44e014d364852cff2c08b|lz4

delete from docs where right(z, 4) = '6000' returning length(z), j -> 'tags';
--> 100892|["a", "b"]

fetch last from held;
--> 6000|6000

close held;
--> CLOSE CURSOR

-- A new setting applies to the values that are computed afterward.
alter table docs alter z set compression lz4;
--> ALTER TABLE

update docs set n = 3;
--> UPDATE 4

select pg_column_compression(z) from docs where id = 3;
--> pglz

update docs set z = z || '';
--> UPDATE 4

select pg_column_compression(z) from docs where id = 3;
--> lz4

create table parts (like docs including storage including compression) partition by list (id);
--> CREATE TABLE

create table part partition of parts default;
--> CREATE TABLE

set default_toast_compression = lz4;
--> SET

insert into parts (id, n, e, b) values (1, 1, repeat('e', 3000), repeat('b', 3000)::bytea);
--> INSERT 0 1

reset default_toast_compression;
--> RESET

alter table parts alter e set storage main, alter l set storage plain;
--> ALTER TABLE

insert into parts (id, n, l, e, b) values (2, 1, repeat('l', 3000), repeat('e', 3000), repeat('b', 3000)::bytea);
--> INSERT 0 1

select id, pg_column_compression(l), pg_column_compression(e), pg_column_compression(b) from parts order by id;
--> 1|-|-|lz4
--> 2|-|pglz|pglz

select attname, attstorage, attcompression from pg_attribute where attrelid = 'part'::regclass and attnum > 2 order by attnum;
--> z|x|l
--> l|p|l
--> e|m|
--> b|x|
--> j|x|
