-- Tables with every kind of type and of replica identity, for the tests of logical replication.
create extension citext;
create extension hstore;
create type mood as enum ('sad', 'fine');
create type place as (name text, level int);
create domain price as numeric(8, 2) check (value >= 0);
create table typed (
  id int generated always as identity primary key,
  a bool, b int2, c int8, d float4, e float8, f numeric, g numeric(6, 2), h money, i text, j varchar(9), k char(4), l "char", m name,
  n bytea, o date, p time, q timetz, r timestamp, s timestamptz, t interval, u uuid, v json, w jsonb, x inet, y cidr, z macaddr,
  aa bit(3), ab varbit, ac point, ad box, ae polygon, af int4range, ag datemultirange, ah tsvector, ai tsquery, aj int[], ak text[],
  al mood, am place, an price, ao citext, ap hstore, aq oid, ar pg_lsn, at jsonpath,
  doubled int8 generated always as (c * 2) stored
);
create table whole (n int, doc jsonb, body text);
alter table whole replica identity full;
create table "Keyed by index" (code text not null, "Value" int, body text);
create unique index by_code on "Keyed by index" (code);
alter table "Keyed by index" replica identity using index by_code;
create table filtered (id int primary key, secret text, shown text);
create table parts (id int primary key, note text) partition by range (id);
create table parts_low partition of parts for values from (0) to (100);
create table parts_high (note text, id int not null);
alter table parts attach partition parts_high for values from (100) to (1000000);
create table parent (id int primary key);
create table child (id int primary key, parent int references parent on update cascade on delete cascade);
