-- The kept data folder holds every kind of object that release 0.2.0 stored in pg_description or pg_proc, in two databases. Played once, by
-- commit d182b5f.
create role maker login;
create schema ext;
grant usage, create on schema ext to maker;
create extension hstore;
comment on extension hstore is 'pairs';
set role maker;
create extension pgcrypto schema ext;
reset role;

create collation by_number (provider = icu, locale = 'und-u-kn-true');
create collation bytes from "C";
comment on collation by_number is 'numbers by value';
create table part (id int primary key, name text, kind int);
insert into part select n, 'part ' || n, n % 7 from generate_series(1, 200) n;
create index part_by_number on part (name collate by_number);
create statistics part_pairs (ndistinct) on id, kind from part;
create statistics part_lengths on (length(name)), kind from part;
comment on table part is 'parts';
analyze part;

create function near(int, int) returns boolean immutable language sql as 'select abs($1 - $2) < 2';
create operator ~~~ (leftarg = int, rightarg = int, function = near, commutator = ~~~);
comment on operator ~~~ (int, int) is 'nearly equal';
create function half(int) returns int immutable language sql as 'select $1 / 2';
create operator ext.%% (rightarg = int, function = half);
alter operator ext.%% (none, int) owner to maker;
create type mood as enum ('sad', 'fine');
create function rank_of(mood) returns int immutable language sql as $$select ($1 = 'fine')::int$$;
create cast (mood as int) with function rank_of(mood) as assignment;
create aggregate total(int) (sfunc = int4pl, stype = int, initcond = '0');

create table log (what text);
create table item (id int, part int references part);
create rule log_large as on insert to item where new.id > 100 do also insert into log values ('large ' || new.id);
create rule keep as on delete to item do instead nothing;
alter table item disable rule keep;
alter table item disable trigger all;

create table day (n int) partition by list (n);
create table day_1 partition of day default;
create function note_day() returns trigger language plpgsql as $$ begin insert into log values ('day'); return new; end $$;
create trigger noted after insert on day for each row execute function note_day();
alter table day_1 disable trigger noted;

create function note_view() returns event_trigger language plpgsql as $$ begin insert into log values (tg_tag); end $$;
create event trigger views on ddl_command_end when tag in ('CREATE VIEW') execute function note_view();

create database shop template template0 locale 'en_US';
comment on database shop is 'sells';
\connect shop
create extension citext;
create table ware (name text primary key);
insert into ware values ('b'), ('A'), ('a'), ('B'), ('ä');
analyze ware;
