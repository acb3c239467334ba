-- The contents of the catalogs for one schema with many kinds of objects. The queries have every column but OIDs,
-- owners, sizes, transaction IDs, the TOAST table, the language, attalign and ev_qual.
-- Of a node tree they show whether it is NULL.
create type grade as enum ('low', 'high');
--> CREATE TYPE

create domain positive as numeric(8,2) not null default 1 check (value > 0);
--> CREATE DOMAIN

create type address as (street text, zip varchar(9));
--> CREATE TYPE

create type hours as range (subtype = time);
--> CREATE TYPE

create sequence invoice_numbers as int increment 5 cache 2;
--> CREATE SEQUENCE

create table customer (id bigint generated always as identity primary key, name text collate "C" not null unique, home address, level grade default 'low', tags text[], key uuid, born date, rate float8, seen timestamptz(3), active bool);
--> CREATE TABLE

create table invoice (id serial, customer bigint references customer on delete cascade deferrable, total positive, tax numeric generated always as (total / 5) stored, note varchar(20) check (note <> ''), during tsrange, exclude using gist (during with &&)) with (fillfactor = 80);
--> CREATE TABLE

create index invoice_note on invoice (lower(note) desc, customer) include (id) where total > 1;
--> CREATE INDEX

create table event (at date not null, body jsonb, primary key (at)) partition by range (at);
--> CREATE TABLE

create table event_old partition of event for values from (minvalue) to ('2020-01-01');
--> CREATE TABLE

create table note (body text);
--> CREATE TABLE

create table draft (saved bool) inherits (note);
--> CREATE TABLE

create view debtor with (security_barrier) as select customer, sum(total) as owed from invoice group by 1;
--> CREATE VIEW

create materialized view ranking as select * from debtor;
--> SELECT 0

create function net(gross numeric, rate numeric default 0.2, out net numeric) language sql immutable strict parallel safe as 'select gross / (1 + rate)';
--> CREATE FUNCTION

create function stamp() returns trigger language plpgsql security definer set search_path = answers as 'begin return new; end';
--> CREATE FUNCTION

create procedure purge(variadic ids int[]) language sql as 'select 1';
--> CREATE PROCEDURE

create aggregate product(numeric) (sfunc = numeric_mul, stype = numeric, initcond = '1');
--> CREATE AGGREGATE

create trigger stamped before update of note on invoice for each row execute function stamp('a');
--> CREATE TRIGGER

create policy own on invoice for select using (total > 0);
--> CREATE POLICY

create statistics related on customer, note from invoice;
--> CREATE STATISTICS

select relname, relnamespace::regnamespace, reltype::regtype, reloftype::regtype, relam, relfilenode = 0,
reltablespace, relallvisible, relhasindex, relisshared, relpersistence, relkind, relchecks, relhasrules,
relhastriggers, relhassubclass, relrowsecurity, relforcerowsecurity, relreplident, relispartition, relrewrite,
relacl, reloptions, relpartbound is null, relnatts, relispopulated
from pg_class where relnamespace = 'answers'::regnamespace
order by (relname)::text collate "C";
--> address|answers|address|-|0|t|0|0|f|f|p|c|0|f|f|f|f|f|n|f|0|-|-|t|2|t
--> customer|answers|customer|-|2|f|0|0|t|f|p|r|0|f|t|f|f|f|d|f|0|-|-|t|10|t
--> customer_id_seq|answers|-|-|0|f|0|0|f|f|p|S|0|f|f|f|f|f|n|f|0|-|-|t|3|t
--> customer_name_key|answers|-|-|403|f|0|0|f|f|p|i|0|f|f|f|f|f|n|f|0|-|-|t|1|t
--> customer_pkey|answers|-|-|403|f|0|0|f|f|p|i|0|f|f|f|f|f|n|f|0|-|-|t|1|t
--> debtor|answers|debtor|-|0|t|0|0|f|f|p|v|0|t|f|f|f|f|n|f|0|-|{security_barrier=true}|t|2|t
--> draft|answers|draft|-|2|f|0|0|f|f|p|r|0|f|f|f|f|f|d|f|0|-|-|t|2|t
--> event|answers|event|-|0|t|0|0|t|f|p|p|0|f|f|t|f|f|d|f|0|-|-|t|2|t
--> event_old|answers|event_old|-|2|f|0|0|t|f|p|r|0|f|f|f|f|f|d|t|0|-|-|f|2|t
--> event_old_pkey|answers|-|-|403|f|0|0|f|f|p|i|0|f|f|f|f|f|n|t|0|-|-|t|1|t
--> event_pkey|answers|-|-|403|t|0|0|f|f|p|I|0|f|f|t|f|f|n|f|0|-|-|t|1|t
--> invoice|answers|invoice|-|2|f|0|0|t|f|p|r|1|f|t|f|f|f|d|f|0|-|{fillfactor=80}|t|6|t
--> invoice_during_excl|answers|-|-|783|f|0|0|f|f|p|i|0|f|f|f|f|f|n|f|0|-|-|t|1|t
--> invoice_id_seq|answers|-|-|0|f|0|0|f|f|p|S|0|f|f|f|f|f|n|f|0|-|-|t|3|t
--> invoice_note|answers|-|-|403|f|0|0|f|f|p|i|0|f|f|f|f|f|n|f|0|-|-|t|3|t
--> invoice_numbers|answers|-|-|0|f|0|0|f|f|p|S|0|f|f|f|f|f|n|f|0|-|-|t|3|t
--> note|answers|note|-|2|f|0|0|f|f|p|r|0|f|f|t|f|f|d|f|0|-|-|t|1|t
--> ranking|answers|ranking|-|2|f|0|0|f|f|p|m|0|t|f|f|f|f|d|f|0|-|-|t|2|t

select attrelid::regclass::text || '.' || attname, attrelid::regclass, attname, attstattarget, attlen, attnum,
attndims, attstorage, attcompression, attnotnull, atthasdef, atthasmissing, attidentity, attgenerated,
attisdropped, attislocal, attinhcount, attcollation, attacl, attoptions, attfdwoptions, attmissingval,
attcacheoff, attbyval, atttypid::regtype, atttypmod
from pg_attribute where attnum > 0 and attrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (attrelid::regclass::text || '.' || attname)::text collate "C";
--> address.street|address|street|-1|-1|1|0|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|text|-1
--> address.zip|address|zip|-1|-1|2|0|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|character varying|13
--> customer.active|customer|active|-1|1|10|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|boolean|-1
--> customer.born|customer|born|-1|4|7|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|date|-1
--> customer.home|customer|home|-1|-1|3|0|x||f|f|f|||f|t|0|0|-|-|-|-|-1|f|address|-1
--> customer.id|customer|id|-1|8|1|0|p||t|f|f|a||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> customer.key|customer|key|-1|16|6|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|f|uuid|-1
--> customer.level|customer|level|-1|4|4|0|p||f|t|f|||f|t|0|0|-|-|-|-|-1|t|grade|-1
--> customer.name|customer|name|-1|-1|2|0|x||t|f|f|||f|t|0|950|-|-|-|-|-1|f|text|-1
--> customer.rate|customer|rate|-1|8|8|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|double precision|-1
--> customer.seen|customer|seen|-1|8|9|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|timestamp with time zone|3
--> customer.tags|customer|tags|-1|-1|5|1|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|text[]|-1
--> customer_id_seq.is_called|customer_id_seq|is_called|-1|1|3|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|boolean|-1
--> customer_id_seq.last_value|customer_id_seq|last_value|-1|8|1|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> customer_id_seq.log_cnt|customer_id_seq|log_cnt|-1|8|2|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> customer_name_key.name|customer_name_key|name|-1|-1|1|0|x||f|f|f|||f|t|0|950|-|-|-|-|-1|f|text|-1
--> customer_pkey.id|customer_pkey|id|-1|8|1|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> debtor.customer|debtor|customer|-1|8|1|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> debtor.owed|debtor|owed|-1|-1|2|0|m||f|f|f|||f|t|0|0|-|-|-|-|-1|f|numeric|-1
--> draft.body|draft|body|-1|-1|1|0|x||f|f|f|||f|f|1|100|-|-|-|-|-1|f|text|-1
--> draft.saved|draft|saved|-1|1|2|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|boolean|-1
--> event.at|event|at|-1|4|1|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|date|-1
--> event.body|event|body|-1|-1|2|0|x||f|f|f|||f|t|0|0|-|-|-|-|-1|f|jsonb|-1
--> event_old.at|event_old|at|-1|4|1|0|p||t|f|f|||f|f|1|0|-|-|-|-|-1|t|date|-1
--> event_old.body|event_old|body|-1|-1|2|0|x||f|f|f|||f|f|1|0|-|-|-|-|-1|f|jsonb|-1
--> event_old_pkey.at|event_old_pkey|at|-1|4|1|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|date|-1
--> event_pkey.at|event_pkey|at|-1|4|1|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|date|-1
--> invoice.customer|invoice|customer|-1|8|2|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> invoice.during|invoice|during|-1|-1|6|0|x||f|f|f|||f|t|0|0|-|-|-|-|-1|f|tsrange|-1
--> invoice.id|invoice|id|-1|4|1|0|p||t|t|f|||f|t|0|0|-|-|-|-|-1|t|integer|-1
--> invoice.note|invoice|note|-1|-1|5|0|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|character varying|24
--> invoice.tax|invoice|tax|-1|-1|4|0|m||f|t|f||s|f|t|0|0|-|-|-|-|-1|f|numeric|-1
--> invoice.total|invoice|total|-1|-1|3|0|m||f|f|f|||f|t|0|0|-|-|-|-|-1|f|positive|-1
--> invoice_during_excl.during|invoice_during_excl|during|-1|-1|1|0|x||f|f|f|||f|t|0|0|-|-|-|-|-1|f|tsrange|-1
--> invoice_id_seq.is_called|invoice_id_seq|is_called|-1|1|3|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|boolean|-1
--> invoice_id_seq.last_value|invoice_id_seq|last_value|-1|8|1|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> invoice_id_seq.log_cnt|invoice_id_seq|log_cnt|-1|8|2|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> invoice_note.customer|invoice_note|customer|-1|8|2|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> invoice_note.id|invoice_note|id|-1|4|3|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|integer|-1
--> invoice_note.lower|invoice_note|lower|-1|-1|1|0|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|text|-1
--> invoice_numbers.is_called|invoice_numbers|is_called|-1|1|3|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|boolean|-1
--> invoice_numbers.last_value|invoice_numbers|last_value|-1|8|1|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> invoice_numbers.log_cnt|invoice_numbers|log_cnt|-1|8|2|0|p||t|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> note.body|note|body|-1|-1|1|0|x||f|f|f|||f|t|0|100|-|-|-|-|-1|f|text|-1
--> ranking.customer|ranking|customer|-1|8|1|0|p||f|f|f|||f|t|0|0|-|-|-|-|-1|t|bigint|-1
--> ranking.owed|ranking|owed|-1|-1|2|0|m||f|f|f|||f|t|0|0|-|-|-|-|-1|f|numeric|-1

select typname, typnamespace::regnamespace, typtype, typispreferred, typisdefined, typdelim,
typrelid::regclass, typelem::regtype, typarray::regtype, typinput, typoutput, typreceive, typsend, typmodin,
typmodout, typstorage, typnotnull, typbasetype::regtype, typtypmod, typndims, typcollation, typdefaultbin is
null, typdefault, typacl, typsubscript, typanalyze, typbyval, typlen, typcategory, typalign
from pg_type where typnamespace = 'answers'::regnamespace
order by (typname)::text collate "C";
--> _address|answers|b|f|t|,|-|address|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _customer|answers|b|f|t|,|-|customer|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _debtor|answers|b|f|t|,|-|debtor|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _draft|answers|b|f|t|,|-|draft|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _event|answers|b|f|t|,|-|event|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _event_old|answers|b|f|t|,|-|event_old|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _grade|answers|b|f|t|,|-|grade|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|i
--> _hours|answers|b|f|t|,|-|hours|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _hours_multirange|answers|b|f|t|,|-|hours_multirange|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _invoice|answers|b|f|t|,|-|invoice|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _note|answers|b|f|t|,|-|note|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> _positive|answers|b|f|t|,|-|positive|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|i
--> _ranking|answers|b|f|t|,|-|ranking|-|array_in|array_out|array_recv|array_send|-|-|x|f|-|-1|0|0|t|-|-|array_subscript_handler|array_typanalyze|f|-1|A|d
--> address|answers|c|f|t|,|address|-|address[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> customer|answers|c|f|t|,|customer|-|customer[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> debtor|answers|c|f|t|,|debtor|-|debtor[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> draft|answers|c|f|t|,|draft|-|draft[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> event|answers|c|f|t|,|event|-|event[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> event_old|answers|c|f|t|,|event_old|-|event_old[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> grade|answers|e|f|t|,|-|-|grade[]|enum_in|enum_out|enum_recv|enum_send|-|-|p|f|-|-1|0|0|t|-|-|-|-|t|4|E|i
--> hours|answers|r|f|t|,|-|-|hours[]|range_in|range_out|range_recv|range_send|-|-|x|f|-|-1|0|0|t|-|-|-|range_typanalyze|f|-1|R|d
--> hours_multirange|answers|m|f|t|,|-|-|hours_multirange[]|multirange_in|multirange_out|multirange_recv|multirange_send|-|-|x|f|-|-1|0|0|t|-|-|-|multirange_typanalyze|f|-1|R|d
--> invoice|answers|c|f|t|,|invoice|-|invoice[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> note|answers|c|f|t|,|note|-|note[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d
--> positive|answers|d|f|t|,|-|-|positive[]|domain_in|numeric_out|domain_recv|numeric_send|-|-|m|t|numeric|524294|0|0|f|1|-|-|-|f|-1|N|i
--> ranking|answers|c|f|t|,|ranking|-|ranking[]|record_in|record_out|record_recv|record_send|-|-|x|f|-|-1|0|0|t|-|-|-|-|f|-1|C|d

select indexrelid::regclass::text, indexrelid::regclass, indrelid::regclass, indnatts, indnkeyatts,
indisunique, indnullsnotdistinct, indisprimary, indisexclusion, indimmediate, indisclustered, indisvalid,
indcheckxmin, indisready, indislive, indisreplident, indkey, indcollation, indclass, indoption, indexprs is
null, indpred is null
from pg_index where indrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (indexrelid::regclass::text)::text collate "C";
--> customer_name_key|customer_name_key|customer|1|1|t|f|f|f|t|f|t|f|t|t|f|2|950|3126|0|t|t
--> customer_pkey|customer_pkey|customer|1|1|t|f|t|f|t|f|t|f|t|t|f|1|0|3124|0|t|t
--> event_old_pkey|event_old_pkey|event_old|1|1|t|f|t|f|t|f|t|f|t|t|f|1|0|3122|0|t|t
--> event_pkey|event_pkey|event|1|1|t|f|t|f|t|f|t|f|t|t|f|1|0|3122|0|t|t
--> invoice_during_excl|invoice_during_excl|invoice|1|1|f|f|f|t|t|f|t|f|t|t|f|6|0|10078|0|t|t
--> invoice_note|invoice_note|invoice|3|2|f|f|f|f|t|f|t|f|t|t|f|0 2 1|100 0|3126 3124|3 0|f|f

select conname, connamespace::regnamespace, contype, condeferrable, condeferred, convalidated,
conrelid::regclass, contypid::regtype, conindid::regclass, conparentid = 0, confrelid::regclass, confupdtype,
confdeltype, confmatchtype, conislocal, coninhcount, conkey, confkey, confdelsetcols, conbin is null,
conexclop, conpfeqop, conppeqop, conffeqop, connoinherit
from pg_constraint where connamespace = 'answers'::regnamespace
order by (conname)::text collate "C";
--> customer_name_key|answers|u|f|f|t|customer|-|customer_name_key|t|-| | | |t|0|{2}|-|-|t|-|-|-|-|t
--> customer_pkey|answers|p|f|f|t|customer|-|customer_pkey|t|-| | | |t|0|{1}|-|-|t|-|-|-|-|t
--> event_old_pkey|answers|p|f|f|t|event_old|-|event_old_pkey|f|-| | | |f|1|{1}|-|-|t|-|-|-|-|f
--> event_pkey|answers|p|f|f|t|event|-|event_pkey|t|-| | | |t|0|{1}|-|-|t|-|-|-|-|t
--> invoice_customer_fkey|answers|f|t|f|t|invoice|-|customer_pkey|t|customer|a|c|s|t|0|{2}|{1}|-|t|-|{410}|{410}|{410}|t
--> invoice_during_excl|answers|x|f|f|t|invoice|-|invoice_during_excl|t|-| | | |t|0|{6}|-|-|t|{3888}|-|-|-|t
--> invoice_note_check|answers|c|f|f|t|invoice|-|-|t|-| | | |t|0|{5}|-|-|f|-|-|-|-|f
--> positive_check|answers|c|f|f|t|-|positive|-|t|-| | | |t|0|-|-|-|f|-|-|-|-|f

select proname, pronamespace::regnamespace, procost, prorows, provariadic::regtype, prosupport, prokind,
prosecdef, proleakproof, proisstrict, proretset, provolatile, proparallel, pronargs, pronargdefaults,
prorettype::regtype, proargtypes, proallargtypes, proargmodes, proargnames, proargdefaults is null,
protrftypes, prosrc, probin, prosqlbody is null, proconfig, proacl
from pg_proc where pronamespace = 'answers'::regnamespace and proname not like 'hours%'
order by (proname)::text collate "C";
--> net|answers|100|0|-|-|f|f|f|t|f|i|s|2|1|numeric|1700 1700|{1700,1700,1700}|{i,i,o}|{gross,rate,net}|f|-|select gross / (1 + rate)|-|t|-|-
--> product|answers|1|0|-|-|a|f|f|f|f|i|u|1|0|numeric|1700|-|-|-|t|-|aggregate_dummy|-|t|-|-
--> purge|answers|100|0|integer|-|p|f|f|f|f|v|u|1|0|void|1007|{1007}|{v}|{ids}|t|-|select 1|-|t|-|-
--> stamp|answers|100|0|-|-|f|t|f|f|f|v|u|0|0|trigger||-|-|-|t|-|begin return new; end|-|t|{search_path=answers}|-

select aggfnoid::text, aggfnoid, aggkind, aggnumdirectargs, aggtransfn, aggfinalfn, aggcombinefn, aggserialfn,
aggdeserialfn, aggmtransfn, aggminvtransfn, aggmfinalfn, aggfinalextra, aggmfinalextra, aggfinalmodify,
aggmfinalmodify, aggsortop, aggtranstype::regtype, aggtransspace, aggmtranstype::regtype, aggmtransspace,
agginitval, aggminitval
from pg_aggregate where aggfnoid::text = 'product'
order by (aggfnoid::text)::text collate "C";
--> product|product|n|0|numeric_mul|-|-|-|-|-|-|-|f|f|r|r|0|numeric|0|-|0|1|-

select tgname, tgrelid::regclass, tgparentid, tgfoid::regproc, tgtype, tgenabled, tgisinternal,
tgconstrrelid::regclass, tgconstrindid::regclass, tgconstraint = 0, tgdeferrable, tginitdeferred, tgnargs,
tgattr, tgargs, tgqual is null, tgoldtable, tgnewtable
from pg_trigger where not tgisinternal and tgrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (tgname)::text collate "C";
--> stamped|invoice|0|stamp|19|O|f|-|-|t|f|f|1|5|\x6100|t|-|-

select seqrelid::regclass::text, seqrelid::regclass, seqtypid::regtype, seqstart, seqincrement, seqmax,
seqmin, seqcache, seqcycle
from pg_sequence where seqrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (seqrelid::regclass::text)::text collate "C";
--> customer_id_seq|customer_id_seq|bigint|1|1|9223372036854775807|1|1|f
--> invoice_id_seq|invoice_id_seq|integer|1|1|2147483647|1|1|f
--> invoice_numbers|invoice_numbers|integer|1|5|2147483647|1|2|f

select inhrelid::regclass::text, inhrelid::regclass, inhparent::regclass, inhseqno, inhdetachpending
from pg_inherits where inhrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (inhrelid::regclass::text)::text collate "C";
--> draft|draft|note|1|f
--> event_old|event_old|event|1|f
--> event_old_pkey|event_old_pkey|event_pkey|1|f

select partrelid::regclass::text, partrelid::regclass, partstrat, partnatts, partdefid::regclass, partattrs,
partexprs is null, partclass, partcollation
from pg_partitioned_table where partrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (partrelid::regclass::text)::text collate "C";
--> event|event|r|1|-|1|t|3122|0

select ev_class::regclass::text, rulename, ev_class::regclass, ev_type, ev_enabled, is_instead, ev_action is
null
from pg_rewrite where ev_class in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (ev_class::regclass::text)::text collate "C";
--> debtor|_RETURN|debtor|1|O|t|f
--> ranking|_RETURN|ranking|1|O|t|f

select polname, polrelid::regclass, polcmd, polpermissive, polroles, polqual is null, polwithcheck is null
from pg_policy where polrelid in (select oid from pg_class where relnamespace = 'answers'::regnamespace)
order by (polname)::text collate "C";
--> own|invoice|r|t|{0}|f|t

select enumlabel, enumtypid::regtype, enumsortorder
from pg_enum where enumtypid in (select oid from pg_type where typnamespace = 'answers'::regnamespace)
order by (enumlabel)::text collate "C";
--> high|grade|2
--> low|grade|1

select rngtypid::regtype::text, rngtypid::regtype, rngsubtype::regtype, rngmultitypid::regtype, rngcollation,
rngsubopc, rngcanonical, rngsubdiff
from pg_range where rngtypid in (select oid from pg_type where typnamespace = 'answers'::regnamespace)
order by (rngtypid::regtype::text)::text collate "C";
--> hours|hours|time without time zone|hours_multirange|0|10038|-|-

select stxname, stxrelid::regclass, stxnamespace::regnamespace, stxstattarget, stxkeys, stxkind, stxexprs is
null
from pg_statistic_ext where stxnamespace = 'answers'::regnamespace
order by (stxname)::text collate "C";
--> related|invoice|answers|-1|2 5|{d,f,m}|t
