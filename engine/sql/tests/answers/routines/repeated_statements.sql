-- A long INSERT buffers the rows of its BEFORE trigger, which must still see all earlier rows.
-- Also run with partitions.
create table entries (id int primary key, seen bigint);
--> CREATE TABLE

create function count_earlier() returns trigger language plpgsql as $$
begin
    if new.id = 1090 then raise exception 'row % is refused', new.id; end if;
    if new.id % 7 = 0 then return null; end if;
    if new.id % 300 in (0, 1) then select count(*) into new.seen from entries where id < new.id; end if;
    return new;
end $$;
--> CREATE FUNCTION

create trigger count_earlier before insert on entries for each row execute function count_earlier();
--> CREATE TRIGGER

insert into entries select generate_series(1, 700);
--> INSERT 0 600

select * from entries where seen is not null or id > 697 order by id;
--> 1|0
--> 300|257
--> 600|514
--> 601|515
--> 698|-
--> 699|-

-- The duplicate comes before the trigger's error.
insert into entries select case g when 1080 then 1070 else g end from generate_series(1001, 1100) g;
--! 23505 duplicate key value violates unique constraint "entries_pkey"
--. DETAIL: Key (id)=(1070) already exists.

do $$
begin
    insert into entries select generate_series(1001, 1100);
exception when raise_exception then
    insert into entries select generate_series(1001, 1050);
end $$;
--> DO

select count(*), max(id) from entries;
--> 642|1049

-- A default is computed only after the previous row's trigger and RETURNING list.
-- Also run with partitions.
create table tickets (id serial, own bigint);
--> CREATE TABLE

insert into tickets (own) select generate_series(1, 3) returning id, lastval();
--> 1|1
--> 2|2
--> 3|3

create function own_number() returns trigger language plpgsql as $$
begin new.own := currval('tickets_id_seq'); return new; end $$;
--> CREATE FUNCTION

create trigger own_number before insert on tickets for each row execute function own_number();
--> CREATE TRIGGER

insert into tickets (own) select g from generate_series(1, 3) g returning *;
--> 4|4
--> 5|5
--> 6|6

insert into tickets (own) values (0), (0), (0) on conflict do nothing returning *;
--> 7|7
--> 8|8
--> 9|9

-- A lookup skips the entries of a row's former keys, and finds both rows of a deferred key.
-- Also run with partitions.
create table seats (id int unique deferrable initially deferred, guest text);
--> CREATE TABLE

insert into seats select g, 'guest ' || g from generate_series(1, 500) g;
--> INSERT 0 500

do $$
declare moved int;
begin
    for i in 1..3 loop
        update seats set id = id + 1 where id = i;
        get diagnostics moved = row_count;
        raise notice '% % %', moved, exists (select from seats where id = i),
            (select guest from seats where id = i + 1 and guest like '% 1');
    end loop;
    delete from seats where id = 4;
end $$;
--> DO
--. NOTICE: 1 f guest 1
--. NOTICE: 2 f guest 1
--. NOTICE: 3 f guest 1

-- A statement takes its lock again after a rollback has released it.
do $$
begin
    for i in 1..3 loop
        begin
            update seats set guest = null where id = 10;
            raise exception '%', (select count(*) from pg_locks
                where relation = 'seats'::regclass and mode = 'RowExclusiveLock');
        exception when raise_exception then
            raise notice '%', sqlerrm;
        end;
    end loop;
end $$;
--> DO
--. NOTICE: 1
--. NOTICE: 1
--. NOTICE: 1

-- Each statement's row triggers read its own transition table, whether that is small or large.
create table batches (n int);
--> CREATE TABLE

create function report_batch() returns trigger language plpgsql as $$
begin
    if new.n <= 2 then raise notice '%', (select count(*) from added where n > new.n); end if;
    return null;
end $$;
--> CREATE FUNCTION

create trigger report_batch after insert on batches referencing new table as added
for each row execute function report_batch();
--> CREATE TRIGGER

do $$
declare size int;
begin
    foreach size in array array[3, 4, 100, 200, 5] loop
        insert into batches select generate_series(1, size);
    end loop;
end $$;
--> DO
--. NOTICE: 2
--. NOTICE: 1
--. NOTICE: 3
--. NOTICE: 2
--. NOTICE: 99
--. NOTICE: 98
--. NOTICE: 199
--. NOTICE: 198
--. NOTICE: 4
--. NOTICE: 3

-- A long UPDATE buffers its rows, which grow, shrink or change their key. A trigger sees all earlier ones.
-- Also run with partitions.
create table notes (id int primary key, body text, seen bigint);
--> CREATE TABLE

insert into notes select g, repeat('a', g % 50) from generate_series(1, 1500) g;
--> INSERT 0 1500

create function count_updated() returns trigger language plpgsql as $$
begin
    if new.body = 'refused' and new.id = 700 then raise exception 'refused'; end if;
    if new.id = 1400 then select count(*) into new.seen from notes where body like 'b%'; end if;
    return new;
end $$;
--> CREATE FUNCTION

create trigger count_updated before update on notes for each row execute function count_updated();
--> CREATE TRIGGER

do $$
declare earlier cursor for select md5(string_agg(notes::text, '' order by id)) from notes; digest text;
begin
    open earlier;
    update notes set body = 'b' || repeat(id::text, id % 17), id = case id % 99 when 0 then -id else id end;
    begin
        update notes set body = 'refused';
    exception when raise_exception then
        update notes set body = left(body, 20) || 'c' where id % 5 > 0;
    end;
    fetch earlier into digest;
    raise notice '%', digest;
end $$;
--> DO
--. NOTICE: c310073f51e5c7f5fb0e45758b97b149

select md5(string_agg(notes::text, '' order by id)), max(seen) from notes;
--> 66ce5379808fdb1e4a5dcda975e5318a|1399
