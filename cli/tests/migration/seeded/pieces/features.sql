-- Parts of a schema. The first is in every run. In a write, $n grows by 10 each time, and its last digit belongs to one writer.

-- # base
create table ledger (id int primary key);
create type mood as enum ('sad', 'fine', 'très bien');
create type place as (name text, level int);
create domain price as numeric(12, 2) check (value >= 0);
create schema "Odd ""schema""; --";
create table items (id int primary key, amount int default 0, note text, spare text);
create function label(int) returns text language sql immutable as $$ select 'item ' || $1 $$;
create sequence tickets;
create table memos (id int primary key, n int);
insert into memos values (1, 1), (2, 2);
create table drafts (id int primary key);
insert into drafts values (1);
create table scraps (id int primary key);
insert into scraps values (1);
-- write:
insert into items (id, amount, note) values ($n, nextval('tickets'), label($n));
update items set amount = amount + 1 where id = $n - 10;
delete from items where id = $n - 30;

-- # foreign-keys
create table parent (id int primary key);
create table child (id int primary key, parent int references parent on update cascade on delete cascade deferrable initially deferred);
-- write:
insert into child values ($n, $n);
insert into parent values ($n);
update parent set id = -id where id = $n - 10;
delete from parent where id = 30 - $n;

-- # inheritance
create table animals (id int primary key, name text check (name <> ''));
create table birds (wings int default 2, primary key (id)) inherits (animals);
create table owls (primary key (id)) inherits (birds);
-- write:
insert into animals values ($n, 'any');
insert into birds values ($n, 'bird');
insert into owls values ($n, 'owl');
update only animals set name = 'only' where id = $n - 10;
update birds set wings = 3 where id = $n - 10;
delete from only birds where id = $n - 20;
delete from animals where id = $n - 40;

-- # keyless-child keyless
create table events (id int primary key, what text);
create table old_events () inherits (events);
-- write:
insert into old_events values ($n, 'twice'), ($n, 'twice');
update events set what = null where id = $n - 10;
delete from old_events where ctid = (select ctid from old_events where id = $n - 20 limit 1);

-- # nested-partitions
create table parts (id int, region text, note text, primary key (id, region)) partition by list (region);
create table parts_north (note text, region text not null, id int not null);
alter table parts attach partition parts_north for values in ('north');
create table parts_other partition of parts default partition by range (id);
create table parts_low partition of parts_other for values from (minvalue) to (50);
create table parts_high partition of parts_other for values from (50) to (maxvalue);
create index on parts (note);
-- write:
insert into parts values ($n, 'north', 'new');
update parts set region = 'south' where id = $n - 10;
delete from parts where id = $n - 30;

-- # hashed-by-enum
create table moods (id int, mood mood, primary key (id, mood)) partition by hash (mood);
create table moods_0 partition of moods for values with (modulus 2, remainder 0);
create table moods_1 partition of moods for values with (modulus 2, remainder 1);
-- write:
insert into moods values ($n, 'sad'), ($n, 'fine');
update moods set mood = 'très bien' where id = $n - 10 and mood = 'sad';
delete from moods where id = $n - 30;

-- # toast
create table documents (id int primary key, version int, body text, packed text);
alter table documents alter body set storage external;
-- write:
insert into documents values ($n, 1, repeat(md5('$n'), 300), repeat('x', 20000));
update documents set version = 2 where id = $n - 10;
update documents set id = -id where id = $n - 20;
delete from documents where id = 40 - $n;

-- # truncation
create table queue (id int primary key);
-- write:
lock queue;
do $$ begin if $n % 30 = 0 then truncate queue; end if; end $$;
insert into queue values ($n);

-- # unlogged
create unlogged table cache (id serial, n int, value text);
-- write:
insert into cache (n, value) values ($n, E'tab\tand \\ é');
update cache set value = null where n = $n - 10;
delete from cache where n = $n - 30;

-- # large-objects
create table files (id int primary key, content oid);
select lo_from_bytea(5000, 'shared'), lo_create(5001);
grant select on large object 5000 to reader;
comment on large object 5000 is 'it''s shared';
-- write:
insert into files values ($n, lo_from_bytea(0, convert_to(repeat('$n', 1500), 'UTF8')));
select lo_put(content, 2040, 'across two pages') from files where id = $n - 10;
select lo_unlink(content) from files where id = $n - 30;
delete from files where id = $n - 30;

-- # sequences
create sequence "Count down" increment -3 maxvalue 0;
create sequence wheel as smallint maxvalue 5 cycle;
create sequence unused start 7;
create table numbered (id int generated always as identity primary key, serial bigserial unique, down int8 unique, wheel int);
-- write:
insert into numbered (down, wheel) values (nextval('"Count down"'), nextval('wheel'));

-- # views
create table prices (id int primary key, cents int);
create view cheap with (security_barrier) as select id, cents from prices where cents < 100 with check option;
create view paths as select id, E'C:\\new\\' || cents as path, date '2020-03-04' as day, interval '-1 day -2 hours' as span from cheap;
create materialized view totals as select count(*) as prices from prices;
create unique index on totals (prices);
-- write:
insert into cheap values ($n, 1);
update cheap set cents = 2 where id = $n - 10;

-- # triggers
create table accounts (id int primary key, changes int default 0);
create table history (id serial primary key, account int, operation text);
create function note_change() returns trigger language plpgsql as $$
begin
  insert into history (account, operation) values (new.id, tg_op);
  new.changes := new.changes + 1;
  return new;
end $$;
create trigger noted before insert or update on accounts for each row execute function note_change();
create trigger resting after insert on accounts for each row execute function note_change();
alter table accounts disable trigger resting;
create rule deleted as on delete to accounts do also insert into history (account, operation) values (old.id, 'rule');
-- write:
insert into accounts values ($n);
update accounts set id = id where id = $n - 10;
delete from accounts where id = $n - 30;

-- # event-trigger
create table ddl_log (id serial primary key, tag text);
reset role;
create function log_ddl() returns event_trigger language plpgsql security definer as $$
begin
  insert into public.ddl_log (tag) values (tg_tag);
end $$;
create event trigger logged on ddl_command_end execute function log_ddl();

-- # grants
create table salaries (id int primary key, cents int);
grant select (id), update (cents) on salaries to reader;
grant select, insert on salaries to "Team ""A""" with grant option;
set role "Team ""A""";
grant insert on salaries to reader;
set role app;
revoke execute on function label from public;
grant usage on sequence tickets to reader;
alter default privileges grant select on tables to reader;
alter default privileges revoke execute on functions from public;
-- write:
insert into salaries values ($n, 1);

-- # row-security
create table secrets (id int primary key, tenant name);
alter table secrets enable row level security;
create policy own on secrets to reader using (tenant = current_user);
-- write:
insert into secrets values ($n, 'other');
update secrets set tenant = 'reader' where id = $n - 10;

-- # forced-row-security superuser way-back-to-15
create table mail (id int primary key, is_hidden bool);
alter table mail enable row level security, force row level security;
create policy shown on mail using (not is_hidden) with check (true);
-- write:
insert into mail values ($n, true), (-$n, false);
delete from mail where id = 20 - $n;
-- no way back: mail

-- # constraints
create table bookings (
  id int primary key, during int4range, exclude using gist (during with &&),
  code text default E'a\\1' check (code ~ E'^a\\\\\\d'), ratio float8 default 0.12345678901234568::float8, tags text[]
) with (fillfactor = 70);
alter table bookings add constraint positive check (id > 0) not valid;
create index on bookings (lower(code) desc) include (ratio) where id > 20;
create index on bookings using gin (tags);
comment on table bookings is E'café\n-- it''s \\ here';
-- write:
insert into bookings (id, during, tags) values ($n, int4range($n, $n + 1), '{a}');
delete from bookings where id = $n - 30;

-- # extensions
reset role;
create extension citext;
create extension hstore;
set role app;
create table users (name citext primary key, facts hstore);
-- write:
insert into users values ('User $n', 'a => 1, b => NULL');
update users set name = upper(name) where name = ('user ' || $n - 10)::citext;
delete from users where name = ('user ' || $n - 30)::citext;

-- # unicode utf8
create table "顧客" ("名前" text primary key default '🧭');
-- write:
insert into "顧客" values ('🧭 $n');
delete from "顧客" where "名前" = '🧭 ' || $n - 30;

-- # no-columns keyless
create table nothing ();
-- write:
insert into nothing default values;

-- # generated-key keyless
create table lines (kind int, n int, doubled int generated always as (2 * n) stored, note text, primary key (kind, doubled));
-- write:
insert into lines (kind, n) values (1, $n);
update lines set note = 'changed' where n = $n - 10;
delete from lines where n = $n - 20 and n > 30;
-- no way back: lines

-- # keyless-json keyless
create table loose (n int, doc json);
-- write:
insert into loose values ($n, '{"a":  1}');
update loose set doc = '[]' where n = $n - 10;
-- no way back: loose
