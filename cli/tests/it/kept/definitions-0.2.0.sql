-- Played by release 0.2.0: one definition of every kind, many of which it stored with unresolved names.
create role tenant;
create schema app;
create extension hstore;
create collation app.bytes from "C";
create type app.mood as enum ('sad', 'ok');
create type app.point2 as (x int, y int);
create sequence app.tickets;
create function app.positive(int) returns bool immutable language sql as 'select $1 > 0';
create function weight(numeric) returns int immutable language sql as 'select 1';
create function weight(text) returns int immutable language sql as 'select 2';
create function near(int, int) returns bool immutable language sql as 'select abs($1 - $2) < 2';
create operator === (leftarg = int, rightarg = int, function = near);
create function app.plus(int, int) returns int immutable language sql as 'select $1 + $2';
create aggregate app.total(int) (sfunc = app.plus, stype = int, initcond = '0');
create function app.rank_of(app.mood) returns int immutable language sql as $$select case when $1 = 'ok' then 1 else 0 end$$;
create cast (app.mood as int) with function app.rank_of;
create domain app.amount as int default 1 check (app.positive(value));
create table app.items (
    id int primary key,
    owner text default current_setting('app.owner', true),
    name varchar(20) collate app.bytes,
    mood app.mood default 'ok',
    amount app.amount,
    at app.point2 check ((at).x >= 0),
    tags hstore,
    ticket bigint default nextval('app.tickets'),
    kind int default weight(1),
    twice int generated always as (id * 2) stored,
    low int default 0,
    high int default 1,
    check (low === high)
);
create unique index items_by_name on app.items (lower(name));
create index items_ok on app.items (id) where mood = 'ok';
create statistics app.items_range on low, high from app.items;
create table app.log (id int, what text);
create table app.notes (item int references app.items, day date) partition by range (item);
create table app.notes_rest partition of app.notes default;
create view app.summary as select lower(name) as name, mood::int as rank, app.total(amount) over () from app.items;
create materialized view app.moods as select mood, count(*) from app.items where mood <> 'sad' group by mood;
create rule logged as on delete to app.items do also insert into app.log values (old.id, lower(old.name));
create function app.touch() returns trigger language plpgsql as 'begin new.amount = new.amount + 1; return new; end';
create trigger touched before update of name on app.items for each row when (new.mood = 'ok') execute function app.touch();
alter table app.items enable row level security;
create policy own on app.items using (owner = current_setting('app.owner'));
create function app.logged(k int) returns bigint return (select count(*) from app.log where id = k);
create procedure app.forget(k int) begin atomic delete from app.log where id = k; end;
create function app.noted() returns event_trigger language plpgsql as 'begin end';
create event trigger noted on sql_drop execute function app.noted();
comment on table app.items is 'every kind';
grant usage, create on schema app to tenant;
grant select on app.items to tenant;
insert into app.items (id, owner, name, at) values (1, 'ann', 'One', (1, 2)), (2, 'bob', 'Two', (3, 4));
insert into app.log values (7, 'old'), (8, 'older');
analyze app.items;
