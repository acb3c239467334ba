-- NOT NULL constraints have names and rows in pg_constraint.
create table parcels (id int primary key, weight int not null, label text constraint has_label not null, note text);
--> CREATE TABLE

create view named as select conrelid::regclass::text as owner, conname, convalidated, connoinherit, conislocal, coninhcount, pg_get_constraintdef(oid) from pg_constraint where contype = 'n' and connamespace = 'answers'::regnamespace;
--> CREATE VIEW

select * from named order by 1, 2;
--> parcels|has_label|t|f|t|0|NOT NULL label
--> parcels|parcels_id_not_null|t|f|t|0|NOT NULL id
--> parcels|parcels_weight_not_null|t|f|t|0|NOT NULL weight

insert into parcels values (1, 2, 'a', null);
--> INSERT 0 1

insert into parcels values (2, 2, null, null);
--! 23502 null value in column "label" of relation "parcels" violates not-null constraint
--. DETAIL: Failing row contains (2, 2, null, null).

alter table parcels add constraint has_note not null note;
--! 23502 column "note" of relation "parcels" contains null values

alter table parcels add constraint has_note not null note not valid;
--> ALTER TABLE

insert into parcels values (2, 2, 'b', null);
--! 23502 null value in column "note" of relation "parcels" violates not-null constraint
--. DETAIL: Failing row contains (2, 2, b, null).

select id from parcels where note is null;
--> 1

select count(note), count(*) from parcels;
--> 0|1

alter table parcels validate constraint has_note;
--! 23502 column "note" of relation "parcels" contains null values

update parcels set note = 'fragile';
--> UPDATE 1

alter table parcels validate constraint has_note;
--> ALTER TABLE

alter table parcels rename constraint has_label to labelled;
--> ALTER TABLE

alter table parcels rename weight to grams;
--> ALTER TABLE

alter table parcels drop constraint parcels_id_not_null;
--! 42P16 column "id" is in a primary key

alter table parcels drop constraint parcels_weight_not_null;
--> ALTER TABLE

insert into parcels values (3, null, 'c', 'light');
--> INSERT 0 1

create table crates (size int, not null size no inherit) inherits (parcels);
--> CREATE TABLE

create table small_crates () inherits (crates);
--> CREATE TABLE

select * from named order by 1, 2;
--> crates|crates_size_not_null|t|t|t|0|NOT NULL size NO INHERIT
--> crates|has_note|t|f|f|1|NOT NULL note
--> crates|labelled|t|f|f|1|NOT NULL label
--> crates|parcels_id_not_null|t|f|f|1|NOT NULL id
--> parcels|has_note|t|f|t|0|NOT NULL note
--> parcels|labelled|t|f|t|0|NOT NULL label
--> parcels|parcels_id_not_null|t|f|t|0|NOT NULL id
--> small_crates|has_note|t|f|f|1|NOT NULL note
--> small_crates|labelled|t|f|f|1|NOT NULL label
--> small_crates|parcels_id_not_null|t|f|f|1|NOT NULL id

alter table crates drop constraint labelled;
--! 42P16 cannot drop inherited constraint "labelled" of relation "crates"

insert into small_crates values (4, 1, 'd', 'e', null);
--> INSERT 0 1

comment on constraint labelled on parcels is 'The courier needs it';
--> COMMENT

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'labelled' and conrelid = 'parcels'::regclass;
--> The courier needs it

create table copies (like parcels);
--> CREATE TABLE

alter table parcels alter label drop not null;
--> ALTER TABLE

select * from named order by 1, 2;
--> copies|has_note|t|f|t|0|NOT NULL note
--> copies|labelled|t|f|t|0|NOT NULL label
--> copies|parcels_id_not_null|t|f|t|0|NOT NULL id
--> crates|crates_size_not_null|t|t|t|0|NOT NULL size NO INHERIT
--> crates|has_note|t|f|f|1|NOT NULL note
--> crates|parcels_id_not_null|t|f|f|1|NOT NULL id
--> parcels|has_note|t|f|t|0|NOT NULL note
--> parcels|parcels_id_not_null|t|f|t|0|NOT NULL id
--> small_crates|has_note|t|f|f|1|NOT NULL note
--> small_crates|parcels_id_not_null|t|f|f|1|NOT NULL id

create table days (day date not null, n int) partition by range (day);
--> CREATE TABLE

create table days_1 partition of days for values from ('2027-01-01') to ('2027-02-01');
--> CREATE TABLE

alter table days alter n set not null;
--> ALTER TABLE

select * from named where owner like 'days%' order by 1, 2;
--> days|days_day_not_null|t|f|t|0|NOT NULL day
--> days|days_n_not_null|t|f|t|0|NOT NULL n
--> days_1|days_day_not_null|t|f|f|1|NOT NULL day
--> days_1|days_n_not_null|t|f|f|1|NOT NULL n

alter table days detach partition days_1;
--> ALTER TABLE

select * from named where owner like 'days%' order by 1, 2;
--> days|days_day_not_null|t|f|t|0|NOT NULL day
--> days|days_n_not_null|t|f|t|0|NOT NULL n
--> days_1|days_day_not_null|t|f|t|0|NOT NULL day
--> days_1|days_n_not_null|t|f|t|0|NOT NULL n

create unlogged table drafts (n int) partition by list (n);
--! 0A000 partitioned tables cannot be unlogged

create domain weight as int constraint has_weight not null;
--> CREATE DOMAIN

alter domain weight rename constraint has_weight to known;
--> ALTER DOMAIN

select conname, pg_get_constraintdef(oid) from pg_constraint where contypid = 'weight'::regtype;
--> known|NOT NULL

alter domain weight drop constraint known;
--> ALTER DOMAIN

select null::weight;
--> -

alter domain weight add constraint again not null;
--> ALTER DOMAIN

select null::weight;
--! 23502 domain weight does not allow null values

-- Also run with partitions.
create table letters (body text storage external compression pglz, note text storage plain);
--> CREATE TABLE

alter table letters alter note set storage default;
--> ALTER TABLE

select attname, attstorage, attcompression from pg_attribute where attrelid = 'letters'::regclass and attnum > 0 order by 1;
--> body|e|p
--> note|x|

-- A parallel restore relies on these dependencies to add a NOT VALID constraint after its table's rows.
create table berths (id int not null, ship text);
--> CREATE TABLE

alter table berths add constraint has_ship not null ship not valid;
--> ALTER TABLE

select pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend where classid = 'pg_constraint'::regclass and refobjid in ('berths'::regclass, 'weight'::regtype) order by 1;
--> constraint again|type weight|a
--> constraint berths_id_not_null on table berths|column id of table berths|a
--> constraint has_ship on table berths|column ship of table berths|a

select o.type, o.identity, (select refobjsubid from pg_depend where classid = 'pg_constraint'::regclass and objid = c.oid) from pg_constraint c, pg_identify_object('pg_constraint'::regclass, c.oid, 0) o where conname in ('has_ship', 'again') order by 1;
--> domain constraint|again on answers.weight|0
--> table constraint|has_ship on answers.berths|2
