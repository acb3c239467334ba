\echo Use "CREATE EXTENSION tally" to load this file. \quit

create table tallies (name citext primary key, n int not null, is_standard bool not null default false);
insert into tallies values ('standard', 0, true);
select pg_extension_config_dump('tallies', 'where not is_standard');

create function bump(citext) returns int language sql as $$
    insert into @extschema@.tallies values ($1, 1) on conflict (name) do update set n = tallies.n + 1 returning n
$$;
create function old() returns int language sql as 'select 0';
