create type pair as (a int, b text);;
create type nest as (p pair, list int[]);;
create domain bounded as int check (value between -20 and 200);;
create domain required as text not null default 'none';;
create domain amount as numeric(8, 1) check (value <> 3);;
create domain short_list as int[] check (cardinality(value) < 7);;
create domain sound_pair as pair check ((value).a <> 4);;
create table items (id int primary key, qty int check (qty < 500), label varchar(30), price numeric(9, 2));;
create table watched (like items including all);;
create sequence counter;;
create sequence calls;;
create function note(tag int, value anyelement) returns anyelement language plpgsql as $$
begin
  raise notice 'note %: %', tag, value;
  return value;
end $$;;
create function restock(wanted int) returns int language sql as $$
  update items set qty = qty + 1 where id = wanted returning qty
$$;;
create procedure start_over() language plpgsql set client_min_messages = warning as $$
begin
  drop schema if exists generated cascade;
  create schema generated;
  delete from items;
  delete from watched;
  insert into items select g, nullif(g * 2, 6), 'item ' || g, g * 1.25 from generate_series(1, 4) g;
  insert into watched select * from items;
  perform setval('calls', 1), setval('counter', 10), nextval('counter');
  perform set_config('app.mode', 'start', false);
end $$;;
set search_path = generated, answers;;
set plan_cache_mode = force_generic_plan;;
