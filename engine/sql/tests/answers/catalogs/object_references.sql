-- Not run in mode migrated: the catalog format of 0.2.0 has no foreign data.
-- The OIDs in the catalogs lead to rows, and objects convert to their addresses and back.
create extension citext;
--> CREATE EXTENSION

create extension hstore;
--> CREATE EXTENSION

create extension btree_gist;
--> CREATE EXTENSION

create extension ltree;
--> CREATE EXTENSION

create type grade as enum ('low', 'high');
--> CREATE TYPE

create domain code as varchar(8) constraint filled check (value <> '');
--> CREATE DOMAIN

create type address as (street text, zip code);
--> CREATE TYPE

create type hours as range (subtype = time);
--> CREATE TYPE

create collation german (provider = icu, locale = 'de');
--> CREATE COLLATION

create table customer (id int generated always as identity primary key, name citext unique, code code,
home address, level grade default 'low', "Odd.name" text collate german);
--> CREATE TABLE

create index covering on customer (code, id) include (code, level);
--> CREATE INDEX

create table booking (id serial, customer int references customer, during hours, check (id > 0),
exclude using gist (customer with =, during with &&));
--> CREATE TABLE

create table event (at date primary key, customer int references customer) partition by range (at);
--> CREATE TABLE

create table event_rest partition of event default;
--> CREATE TABLE

create view names as select name from customer;
--> CREATE VIEW

create materialized view levels as select level from customer;
--> SELECT 0

create rule quiet as on delete to names do instead nothing;
--> CREATE RULE

create function stamp() returns trigger language plpgsql as 'begin return new; end';
--> CREATE FUNCTION

create trigger stamped before update on event for each row execute function stamp();
--> CREATE TRIGGER

create function rank_of(grade, int[]) returns int language sql as 'select 1';
--> CREATE FUNCTION

create procedure purge(text) language sql as 'select 1';
--> CREATE PROCEDURE

create aggregate product(numeric) (sfunc = numeric_mul, stype = numeric, finalfunc = round);
--> CREATE AGGREGATE

create operator <%> (leftarg = bigint, rightarg = bigint, function = mod);
--> CREATE OPERATOR

create operator === (leftarg = int, rightarg = int, function = int4eq, restrict = eqsel, join = eqjoinsel);
--> CREATE OPERATOR

create cast (tsvector as int) with function length(tsvector);
--> CREATE CAST

create policy own on booking using (id > 0);
--> CREATE POLICY

create statistics related on customer, (id + 1) from booking;
--> CREATE STATISTICS

create text search configuration plain (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

create foreign data wrapper nothing;
--> CREATE FOREIGN DATA WRAPPER

create server nowhere foreign data wrapper nothing;
--> CREATE SERVER

create user mapping for public server nowhere;
--> CREATE USER MAPPING

create foreign table remote (a int) server nowhere;
--> CREATE FOREIGN TABLE

comment on table customer is 'buyers';
--> COMMENT

analyze customer;
--> ANALYZE

-- Built-in aggregates, methods, parsers and templates have no support functions in Sextant, so a required OID may be 0 there.
with keys as (
    select *, (select string_agg(format('p.%I = %s', pk, case when is_array and n = cardinality(fkcols) then 'item' else 'f.' || fk end), ' and ')
               from unnest(fkcols, pkcols) with ordinality pairs (fk, pk, n)) as matches,
        case when is_array then 'item' else 'f.' || fkcols[cardinality(fkcols)] end as last
    from pg_get_catalog_foreign_keys())
select fktable, fkcols from keys
where query_to_xml(format('select 1 from %s f %s where %s %s and not exists (select from %s p where %s)', fktable,
    case when is_array then format(', unnest(f.%I) item', fkcols[cardinality(fkcols)]) end, last,
    case when is_opt or fktable::text in ('pg_aggregate', 'pg_am', 'pg_ts_parser', 'pg_ts_template') then '<> 0' else 'is not null' end,
    pktable, matches), false, true, '')::text <> ''
order by fktable::text, fkcols;

select count(*), count(distinct fktable) from pg_get_catalog_foreign_keys();
--> 219|61

select s.typname, string_agg(concat_ws(' ', t.typname, castmethod, nullif(castfunc, 0)::regprocedure), ', ' order by t.typname)
from pg_cast join pg_type s on s.oid = castsource join pg_type t on t.oid = casttarget
where s.typname !~ '^(regcollation|pg_(ndistinct|dependencies|mcv_list)|_text|hours)$' and t.typname <> 'regcollation'
group by 1 order by 1;
--> bit|bit f "bit"(bit,integer,boolean), int4 f int4(bit), int8 f int8(bit), varbit b
--> bool|bpchar f text(boolean), citext f citext(boolean), int4 f int4(boolean), text f text(boolean), varchar f text(boolean)
--> box|circle f circle(box), lseg f lseg(box), point f point(box), polygon f polygon(box)
--> bpchar|bpchar f bpchar(character,integer,boolean), char f "char"(text), citext f citext(character), name f name(character), text f text(character), varchar f text(character), xml f xml(text)
--> char|bpchar f bpchar("char"), int4 f int4("char"), text f text("char"), varchar f text("char")
--> cidr|bpchar f text(inet), inet b, text f text(inet), varchar f text(inet)
--> circle|box f box(circle), point f point(circle), polygon f polygon(circle)
--> citext|bpchar b, text b, varchar b
--> date|timestamp f "timestamp"(date), timestamptz f timestamptz(date)
--> daterange|datemultirange f datemultirange(daterange)
--> float4|float8 f float8(real), int2 f int2(real), int4 f int4(real), int8 f int8(real), numeric f "numeric"(real)
--> float8|float4 f float4(double precision), int2 f int2(double precision), int4 f int4(double precision), int8 f int8(double precision), numeric f "numeric"(double precision)
--> hstore|json f hstore_to_json(hstore), jsonb f hstore_to_jsonb(hstore)
--> inet|bpchar f text(inet), cidr f cidr(inet), citext f citext(inet), text f text(inet), varchar f text(inet)
--> int2|float4 f float4(smallint), float8 f float8(smallint), int4 f int4(smallint), int8 f int8(smallint), numeric f "numeric"(smallint), oid f int4(smallint), regclass f int4(smallint), regconfig f int4(smallint), regdictionary f int4(smallint), regnamespace f int4(smallint), regoper f int4(smallint), regoperator f int4(smallint), regproc f int4(smallint), regprocedure f int4(smallint), regrole f int4(smallint), regtype f int4(smallint)
--> int4|bit f "bit"(integer,integer), bool f bool(integer), char f "char"(integer), float4 f float4(integer), float8 f float8(integer), int2 f int2(integer), int8 f int8(integer), money f money(integer), numeric f "numeric"(integer), oid b, regclass b, regconfig b, regdictionary b, regnamespace b, regoper b, regoperator b, regproc b, regprocedure b, regrole b, regtype b
--> int4range|int4multirange f int4multirange(int4range)
--> int8|bit f "bit"(bigint,integer), float4 f float4(bigint), float8 f float8(bigint), int2 f int2(bigint), int4 f int4(bigint), money f money(bigint), numeric f "numeric"(bigint), oid f oid(bigint), regclass f oid(bigint), regconfig f oid(bigint), regdictionary f oid(bigint), regnamespace f oid(bigint), regoper f oid(bigint), regoperator f oid(bigint), regproc f oid(bigint), regprocedure f oid(bigint), regrole f oid(bigint), regtype f oid(bigint)
--> int8range|int8multirange f int8multirange(int8range)
--> interval|interval f "interval"(interval,integer), time f "time"(interval)
--> json|jsonb i
--> jsonb|bool f bool(jsonb), float4 f float4(jsonb), float8 f float8(jsonb), int2 f int2(jsonb), int4 f int4(jsonb), int8 f int8(jsonb), json i, numeric f "numeric"(jsonb)
--> lseg|point f point(lseg)
--> macaddr|macaddr8 f macaddr8(macaddr)
--> macaddr8|macaddr f macaddr(macaddr8)
--> money|numeric f "numeric"(money)
--> name|bpchar f bpchar(name), text f text(name), varchar f "varchar"(name)
--> numeric|float4 f float4(numeric), float8 f float8(numeric), int2 f int2(numeric), int4 f int4(numeric), int8 f int8(numeric), money f money(numeric), numeric f "numeric"(numeric,integer)
--> numrange|nummultirange f nummultirange(numrange)
--> oid|int4 b, int8 f int8(oid), regclass b, regconfig b, regdictionary b, regnamespace b, regoper b, regoperator b, regproc b, regprocedure b, regrole b, regtype b
--> path|polygon f polygon(path)
--> pg_node_tree|text b
--> point|box f box(point)
--> polygon|box f box(polygon), circle f circle(polygon), path f path(polygon), point f point(polygon)
--> regclass|int4 b, int8 f int8(oid), oid b
--> regconfig|int4 b, int8 f int8(oid), oid b
--> regdictionary|int4 b, int8 f int8(oid), oid b
--> regnamespace|int4 b, int8 f int8(oid), oid b
--> regoper|int4 b, int8 f int8(oid), oid b, regoperator b
--> regoperator|int4 b, int8 f int8(oid), oid b, regoper b
--> regproc|int4 b, int8 f int8(oid), oid b, regprocedure b
--> regprocedure|int4 b, int8 f int8(oid), oid b, regproc b
--> regrole|int4 b, int8 f int8(oid), oid b
--> regtype|int4 b, int8 f int8(oid), oid b
--> text|bpchar b, char f "char"(text), citext b, name f name(text), regclass f regclass(text), varchar b, xml f xml(text)
--> time|interval f "interval"(time without time zone), time f "time"(time without time zone,integer), timetz f timetz(time without time zone)
--> timestamp|date f date(timestamp without time zone), time f "time"(timestamp without time zone), timestamp f "timestamp"(timestamp without time zone,integer), timestamptz f timestamptz(timestamp without time zone)
--> timestamptz|date f date(timestamp with time zone), time f "time"(timestamp with time zone), timestamp f "timestamp"(timestamp with time zone), timestamptz f timestamptz(timestamp with time zone,integer), timetz f timetz(timestamp with time zone)
--> timetz|time f "time"(time with time zone), timetz f timetz(time with time zone,integer)
--> tsrange|tsmultirange f tsmultirange(tsrange)
--> tstzrange|tstzmultirange f tstzmultirange(tstzrange)
--> tsvector|int4 f length(tsvector)
--> varbit|bit b, varbit f varbit(bit varying,integer,boolean)
--> varchar|bpchar b, char f "char"(text), citext b, name f name(character varying), regclass f regclass(text), text b, varchar f "varchar"(character varying,integer,boolean), xml f xml(text)
--> xid8|xid f xid(xid8)
--> xml|bpchar b, text b, varchar b

select castsource::regtype, casttarget::regtype from pg_cast where castfunc = 'text(boolean)'::regprocedure order by casttarget;
--> boolean|text
--> boolean|character
--> boolean|character varying

select "numeric"(1.256, 327686), "varchar"('abcdef', 7, true), bpchar('a', 7, false), "bit"(5, 4), "time"(time '10:00:00.26', 1);
--> 1.26|abc|a  |0101|10:00:00.3

select "varchar"('abcdef', 7, false);
--! 22001 value too long for type character varying(3)

select amname, opfname, string_agg(opcname, ' ' order by opcname)
from pg_opclass join pg_opfamily f on f.oid = opcfamily join pg_am a on a.oid = opfmethod
where opcname <> opfname group by 1, 2 order by 1, 2;
--> brin|datetime_bloom_ops|date_bloom_ops timestamp_bloom_ops timestamptz_bloom_ops
--> brin|datetime_minmax_multi_ops|date_minmax_multi_ops timestamp_minmax_multi_ops timestamptz_minmax_multi_ops
--> brin|datetime_minmax_ops|date_minmax_ops timestamp_minmax_ops timestamptz_minmax_ops
--> brin|float_bloom_ops|float4_bloom_ops float8_bloom_ops
--> brin|float_minmax_multi_ops|float4_minmax_multi_ops float8_minmax_multi_ops
--> brin|float_minmax_ops|float4_minmax_ops float8_minmax_ops
--> brin|integer_bloom_ops|int2_bloom_ops int4_bloom_ops int8_bloom_ops
--> brin|integer_minmax_multi_ops|int2_minmax_multi_ops int4_minmax_multi_ops int8_minmax_multi_ops
--> brin|integer_minmax_ops|int2_minmax_ops int4_minmax_ops int8_minmax_ops
--> brin|network_bloom_ops|inet_bloom_ops
--> brin|network_inclusion_ops|inet_inclusion_ops
--> brin|network_minmax_multi_ops|inet_minmax_multi_ops
--> brin|network_minmax_ops|inet_minmax_ops
--> btree|datetime_ops|date_ops timestamp_ops timestamptz_ops
--> btree|float_ops|float4_ops float8_ops
--> btree|integer_ops|int2_ops int4_ops int8_ops
--> btree|network_ops|cidr_ops inet_ops
--> btree|text_ops|name_ops varchar_ops
--> btree|text_pattern_ops|varchar_pattern_ops
--> gist|network_ops|inet_ops
--> hash|float_ops|float4_ops float8_ops
--> hash|integer_ops|int2_ops int4_ops int8_ops
--> hash|network_ops|cidr_ops inet_ops
--> hash|text_ops|name_ops varchar_ops
--> hash|text_pattern_ops|varchar_pattern_ops
--> spgist|network_ops|inet_ops

select pg_describe_object(classid, objid, 0) from pg_depend join pg_extension e on e.oid = refobjid
where extname = 'citext' and classid = 'pg_opfamily'::regclass order by 1;
--> operator family citext_ops for access method btree
--> operator family citext_ops for access method hash
--> operator family citext_pattern_ops for access method btree

select oid::regprocedure, prorettype::regtype, provolatile from pg_proc
where proname in ('eqsel', 'eqjoinsel', 'citextin', 'hstore_send', 'ltree_recv', 'query_to_xml') order by proname;
--> citextin(cstring)|citext|i
--> eqjoinsel(internal,oid,internal,smallint,internal)|double precision|s
--> eqsel(internal,oid,internal,integer)|double precision|s
--> hstore_send(hstore)|bytea|i
--> ltree_recv(internal)|ltree|i
--> query_to_xml(text,boolean,boolean,text)|xml|v

select oprcode::regprocedure, oprrest::regprocedure from pg_operator where oprname in ('<%>', '===') order by oprname;
--> mod(bigint,bigint)|-
--> int4eq(integer,integer)|eqsel(internal,oid,internal,integer)

select aggfinalfn::regprocedure from pg_aggregate where aggfnoid = 'product'::regproc;
--> round(numeric)

select attnum, atttypid::regtype, atttypmod from pg_attribute where attrelid = 'covering'::regclass order by 1;
--> 1|code|-1
--> 2|integer|-1
--> 3|code|-1
--> 4|grade|-1

select pg_get_statisticsobjdef_expressions(oid) from pg_statistic_ext where stxname = 'related';
--> {"(id + 1)"}

select address.*, pg_get_object_address(address.type, address.object_names, address.object_args)::text = found::text
from (values (1, 'table', '{customer}'::text[], '{}'::text[]), (2, 'table column', '{answers,customer,Odd.name}', '{}'),
    (3, 'index', '{covering}', '{}'), (4, 'sequence', '{booking_id_seq}', '{}'), (5, 'view', '{names}', '{}'),
    (6, 'materialized view', '{levels}', '{}'), (7, 'foreign table', '{remote}', '{}'),
    (8, 'default value', '{customer,level}', '{}'), (9, 'table constraint', '{customer,customer_pkey}', '{}'),
    (10, 'domain constraint', '{code}', '{filled}'), (11, 'trigger', '{event,stamped}', '{}'),
    (12, 'rule', '{names,quiet}', '{}'), (13, 'policy', '{booking,own}', '{}'),
    (14, 'function', '{rank_of}', '{grade,int4[]}'), (15, 'function', '{lower}', '{text}'),
    (16, 'procedure', '{answers,purge}', '{text}'), (17, 'aggregate', '{product}', '{numeric}'),
    (18, 'operator', '{<%>}', '{int8,int8}'), (19, 'cast', '{tsvector}', '{int}'), (20, 'type', '{grade[]}', '{}'),
    (21, 'type', '{int4}', '{}'), (22, 'collation', '{german}', '{}'), (23, 'statistics object', '{related}', '{}'),
    (24, 'operator class', '{btree,int4_ops}', '{}'), (25, 'operator family', '{hash,integer_ops}', '{}'),
    (26, 'text search configuration', '{plain}', '{}'), (27, 'schema', '{answers}', '{}'),
    (28, 'role', '{pg_monitor}', '{}'), (29, 'language', '{plpgsql}', '{}'), (30, 'extension', '{citext}', '{}'),
    (31, 'server', '{nowhere}', '{}'), (32, 'user mapping', '{public}', '{nowhere}'), (33, 'table', '{pg_class}', '{}'),
    (34, 'table', '{event}', '{}'), (35, 'function', '{stamp}', '{}')) given (n, type, names, args),
    pg_get_object_address(given.type, names, args) found, pg_identify_object_as_address(classid, objid, objsubid) address
order by n;
--> table|{answers,customer}|{}|t
--> table column|{answers,customer,Odd.name}|{}|t
--> index|{answers,covering}|{}|t
--> sequence|{answers,booking_id_seq}|{}|t
--> view|{answers,names}|{}|t
--> materialized view|{answers,levels}|{}|t
--> foreign table|{answers,remote}|{}|t
--> default value|{answers,customer,level}|{}|t
--> table constraint|{answers,customer,customer_pkey}|{}|t
--> domain constraint|{answers.code}|{filled}|t
--> trigger|{answers,event,stamped}|{}|t
--> rule|{answers,names,quiet}|{}|t
--> policy|{answers,booking,own}|{}|t
--> function|{answers,rank_of}|{answers.grade,integer[]}|t
--> function|{pg_catalog,lower}|{pg_catalog.text}|t
--> procedure|{answers,purge}|{pg_catalog.text}|t
--> aggregate|{answers,product}|{numeric}|t
--> operator|{answers,<%>}|{bigint,bigint}|t
--> cast|{pg_catalog.tsvector}|{integer}|t
--> type|{answers.grade[]}|{}|t
--> type|{integer}|{}|t
--> collation|{answers,german}|{}|t
--> statistics object|{answers,related}|{}|t
--> operator class|{btree,pg_catalog,int4_ops}|{}|t
--> operator family|{hash,pg_catalog,integer_ops}|{}|t
--> text search configuration|{answers,plain}|{}|t
--> schema|{answers}|{}|t
--> role|{pg_monitor}|{}|t
--> language|{plpgsql}|{}|t
--> extension|{citext}|{}|t
--> server|{nowhere}|{}|t
--> user mapping|{public}|{nowhere}|t
--> table|{pg_catalog,pg_class}|{}|t
--> table|{answers,event}|{}|t
--> function|{answers,stamp}|{}|t

select pg_get_object_address('view', '{customer}', '{}');
--! 42809 "customer" is not a view

select pg_get_object_address('table', '{missing}', '{}');
--! 42P01 relation "missing" does not exist

select pg_get_object_address('schema', '{missing}', '{}');
--! 3F000 schema "missing" does not exist

select pg_get_object_address('table', '{}', '{}');
--! 22023 name list length must be at least 1

select pg_get_object_address('table', '{NULL}', '{}');
--! 22023 name or argument lists may not contain nulls

create table copied (like customer including identity);
--> CREATE TABLE

select max_value from pg_sequences where sequencename = 'copied_id_seq';
--> 2147483647

select attname, attalign, attbyval from pg_attribute where attrelid = 'customer'::regclass and attnum > 0 order by attnum;
--> id|i|t
--> name|i|f
--> code|i|f
--> home|d|f
--> level|i|t
--> Odd.name|i|f

select proname, provolatile from pg_proc
where proname in ('anytextcat', 'date_eq_timestamptz', 'timestamptz_eq', 'json_agg') order by 1;
--> anytextcat|s
--> date_eq_timestamptz|s
--> json_agg|s
--> timestamptz_eq|i
