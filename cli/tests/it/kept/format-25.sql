-- The kept data folder of format 25 has compressed values, wide rows, long keys, merged pages, a stored
-- visibility map, a truncated commit table, a prepared transaction, and garbage that is not purged yet.
create table counter as select 0 as n;
do $$ begin
    for step in 1..9000 loop
        begin
            update counter set n = n + 1;
            if step % 10 = 0 then raise 'rolled back'; end if;
        exception when raise_exception then end;
        if step % 100 = 0 then commit; end if;
    end loop;
end $$;
create table documents (id int primary key, body text, plain text, doc jsonb);
alter table documents alter plain set storage external;
insert into documents select n, repeat('größe ', 500 * n * n * n) || n, repeat('p', 5000),
    (select jsonb_object_agg('k' || k, repeat('v', 50) || k) from generate_series(1, 400 * n) k)
    from generate_series(1, 5) n;
select format('create table wide as select %s', string_agg(format('%s::bigint as c%s', n, n), ', '))
    from generate_series(1, 900) n \gexec
create table long_keys (id int, key text unique);
create index on long_keys using hash (key);
insert into long_keys select n, repeat('k', 20000) || n from generate_series(1, 9) n;
create table sparse (id int primary key, filler text);
insert into sparse select n, repeat('s', 100) from generate_series(1, 3000) n;
delete from sparse where id % 25 <> 0;
vacuum sparse;
create table garbage (id int primary key, filler text);
insert into garbage select n, repeat('g', 200) from generate_series(1, 2000) n;
select pg_sleep(30);
begin;
update counter set n = n + 1;
select from long_keys where id < 4 for update;
prepare transaction 'kept';
-- From here on, another session had a temporary table, and held a snapshot until the engine was killed.
delete from garbage where id > 10;
begin;
insert into garbage select n, repeat('g', 200) from generate_series(3001, 4000) n;
rollback;
