-- Hash partitions take the same rows as in PostgreSQL, for each type of key.
-- Not run in mode migrated: tables from before format 26 keep the earlier routing.
create extension if not exists citext;
--> CREATE EXTENSION

create extension if not exists hstore;
--> CREATE EXTENSION

create type pair as (a uuid, b numeric);
--> CREATE TYPE

create domain id as uuid;
--> CREATE DOMAIN

create function routes(type text, value text) returns text language plpgsql as $$
declare found text;
begin
  execute format('create table h (g int, k %s) partition by hash (k)', type);
  for n in 0..4 loop
    execute format('create table h%s partition of h for values with (modulus 5, remainder %s)', n, n);
  end loop;
  execute format('insert into h select g, (%s)::%s from generate_series(1, 24) g', value, type);
  execute $q$select string_agg(n::text, '' order by g) || ' ' || bool_and(satisfies_hash_partition('h'::regclass, 5, n, k))
    from (select g, k, right(tableoid::regclass::text, 1)::int as n from h) r$q$ into found;
  drop table h;
  return found;
end $$;
--> CREATE FUNCTION

select routes('uuid', $$md5(g::text)$$);
--> 234144430443034404202301 true

select routes('bool', $$g % 2 = 0$$);
--> 303030303030303030303030 true

select routes('int2', $$g - 9$$);
--> 024410443011002234413302 true

select routes('int8', $$(g - 9) * 1234567890123$$);
--> 442303123132132141431013 true

select routes('oid', $$g$$);
--> 011002234413302212021314 true

select routes('numeric', $$(g - 9) * 10.0 ^ (g * 3 - 30)$$);
--> 222212002043010234014040 true

select routes('numeric', $$(array['NaN','Infinity','-Infinity','0.00','1.0','1.000'])[g]$$);
--> 333200000000000000000000 true

select routes('float4', $$(g - 9) / 7.0$$);
--> 032101133444342320103110 true

select routes('float8', $$(array['NaN','-NaN','Infinity','-0','0','1e300','-1.5'])[g]$$);
--> 442330200000000000000000 true

select routes('date', $$date '1999-12-20' + g$$);
--> 033024410443011002234413 true

select routes('time', $$time '01:02:03.5' + g * interval '61 min'$$);
--> 423231113211300001121330 true

select routes('timetz', $$'10:00' || to_char(g - 12, 'SG00')$$);
--> 104022434310332300034310 true

select routes('timestamp', $$timestamp '1999-12-20' + g * interval '25 h'$$);
--> 003224140344430241044221 true

select routes('timestamptz', $$to_timestamp(g * 1e8)$$);
--> 123140403312120200204301 true

select routes('interval', $$make_interval(months => g - 9, days => -g, secs => g)$$);
--> 103132103124231310411204 true

select routes('bytea', $$repeat('x', g)$$);
--> 321132441212043244411303 true

select routes('char(30)', $$repeat('x', g)$$);
--> 321132441212043244411303 true

select routes('name', $$repeat('é', g)$$);
--> 304212144402002020400242 true

select routes('"char"', $$g * 10 - 120$$);
--> 242300231033421040400431 true

select routes('citext', $$'Abc' || g$$);
--> 424210044214230243032400 true

select routes('inet', $$case g % 2 when 0 then '10.0.0.' else '2001:db8::' end || g || '/' || g$$);
--> 010203213001043043143432 true

select routes('cidr', $$'10.' || g || '.0.0/16'$$);
--> 143422041031341304430013 true

select routes('macaddr', $$left(md5(g::text), 12)$$);
--> 200201420323344421041123 true

select routes('macaddr8', $$left(md5(g::text), 16)$$);
--> 304041410121422404044134 true

select routes('pg_lsn', $$to_hex(g * 170000000::int8) || '/' || g$$);
--> 403431033001441131314033 true

select routes('xid8', $$g::text$$);
--> 011002234413302212021314 true

select routes('tid', $$'(' || g * 9000 || ',' || g || ')'$$);
--> 012231203230034111123433 true

select routes('oidvector', $$g || ' 7'$$);
--> 040430021100204103432223 true

select routes('jsonb', $$jsonb_build_object('bb', g / 4.0, 'c', array[g, null], 'a', jsonb_build_object('x' || g, g > 9))$$);
--> 002432302412433142310133 true

select routes('jsonb', $$(array['{}','[]','null','true','1.0','"a"','[[]]','[{}, 0]'])[g]$$);
--> 334401340000000000000000 true

select routes('hstore', $$hstore(array['bb', 'c'], array[g::text, null])$$);
--> 132324014430033022213100 true

select routes('hstore', $$''::text$$);
--> 111111111111111111111111 true

select routes('int[]', $$array[[g, null], [1, -g]]$$);
--> 001114430340304301412311 true

select routes('uuid[]', $$array_fill(md5(g::text), array[g - 1])$$);
--> 442301122010043440043333 true

select routes('int4range', $$int4range(nullif(g, 3), nullif(g + g % 5, 8))$$);
--> 100222212224242321424020 true

select routes('numrange', $$numrange(g, g * 1.5, (array['[]','()','(]'])[g % 3 + 1])$$);
--> 444313422400113323310241 true

select routes('int4multirange', $$int4multirange(int4range(1, g), int4range(20, 19 + g))$$);
--> 443133234214440414200042 true

select routes('pair', $$row(md5(g::text), nullif(g, 3))$$);
--> 031134332433012001201201 true

select routes('id', $$md5(g::text)$$);
--> 234144430443034404202301 true

create table two (a uuid, b float8) partition by hash (a, (b + 1));
--> CREATE TABLE

select pg_get_partkeydef(partrelid), partstrat from pg_partitioned_table where partrelid = 'two'::regclass;
--> HASH (a, ((b + (1)::double precision)))|h

alter table two rename a to c;
--> ALTER TABLE

-- Also run with partitions.
create table two0 (b float8, c uuid);
--> CREATE TABLE

insert into two0 select g, md5(g::text)::uuid from generate_series(1, 20) g where satisfies_hash_partition('two'::regclass, 3, 0, md5(g::text)::uuid, g + 1::float8) returning b;
--> 7
--> 9
--> 11
--> 12
--> 15

alter table two attach partition two0 for values with (modulus 3, remainder 1);
--! 23514 partition constraint of relation "two0" is violated by some row

alter table two attach partition two0 for values with (modulus 3, remainder 0);
--> ALTER TABLE

select satisfies_hash_partition(null, 3, 0, 1);
--> f

select satisfies_hash_partition('two0'::regclass, 3, 0, 1);
--! 22023 "two0" is not a hash partitioned table

select satisfies_hash_partition('two'::regclass, 0, 0, 1);
--! 22023 modulus for hash partition must be an integer value greater than zero

select satisfies_hash_partition('two'::regclass, 3, -1, 1);
--! 22023 remainder for hash partition must be an integer value greater than or equal to zero

select satisfies_hash_partition('two'::regclass, 3, 3, 1);
--! 22023 remainder for hash partition must be less than modulus

select satisfies_hash_partition('two'::regclass, 3, 0, 1);
--! 22023 number of partitioning columns (2) does not match number of partition keys provided (1)

select satisfies_hash_partition('two'::regclass, 3, 0, 1, 2);
--! 22023 column 1 of the partition key has type uuid, but supplied value is of type integer

select satisfies_hash_partition('two'::regclass, 3, 0, null::uuid, null::float8);
--> t
