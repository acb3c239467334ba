-- Rows that a series of inserts or a long DELETE has buffered are visible, and undone, like any others.
-- Also run with partitions.
create table log (n int check (n <> 9999), note text);
--> CREATE TABLE

create function logged() returns bigint language plpgsql stable as $$
begin
    return (select count(*) from log);
end $$;
--> CREATE FUNCTION

create function fill(low int, high int) returns text language plpgsql as $$
declare seen text := ''; changed int; earlier cursor for select count(*) from log; old bigint;
begin
    open earlier;
    for i in low..high loop
        insert into log values (i, case when i % 90 = 0 then repeat(md5(i::text), 1000) end);
        if i % 130 = 0 then seen := seen || logged() || ' '; end if;
    end loop;
    get diagnostics changed = row_count;
    fetch earlier into old;
    close earlier;
    return seen || changed || ' ' || old;
end $$;
--> CREATE FUNCTION

select fill(1, 600), logged();
--> 130 260 390 520 1 0|0

select count(*), sum(n), sum(length(note)) from log;
--> 600|180300|192000

select fill(9950, 10010);
--! 23514 new row for relation "log" violates check constraint "log_n_check"
--. DETAIL: Failing row contains (9999, null).

do $$
begin
    delete from log;
    for i in 1..40 loop insert into log select i; end loop;
    begin
        for i in 101..400 loop insert into log values (i); end loop;
        raise exception 'undo';
    exception when others then
        for i in 41..80 loop insert into log values (i); end loop;
    end;
    begin
        for i in 81..120 loop insert into log values (i); end loop;
    exception when others then null;
    end;
    begin
        for i in 9950..9999 loop insert into log values (i); end loop;
    exception when check_violation then raise notice '%', logged();
    end;
    for i in 121..160 loop insert into log values (i); end loop;
    commit;
    for i in 501..540 loop insert into log values (i); end loop;
    rollback;
    for i in 161..200 loop insert into log values (i); end loop;
end $$;
--> DO
--. NOTICE: 120

select count(*), sum(n) from log;
--> 200|20100

-- Also run with partitions.
create table items (id int primary key, note text);
--> CREATE TABLE

insert into items select g, case when g = 77 then repeat('x', 20000) end from generate_series(1, 2400) g;
--> INSERT 0 2400

create function audit() returns trigger language plpgsql as $$
begin
    insert into log select old.*;
    if old.id % 290 = 0 then raise notice '% %', logged(), (select count(*) from items); end if;
    if old.id = 2390 then raise exception 'kept'; end if;
    return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger audit before update or delete on items for each row execute function audit();
--> CREATE TRIGGER

delete from items where id <= 600;
--> DELETE 600
--. NOTICE: 490 2111
--. NOTICE: 780 1821

update items set note = 'new' where id <= 900;
--> UPDATE 300
--. NOTICE: 1070 1800

delete from items where id > 2300;
--! P0001 kept
--. NOTICE: 1120 1781

create or replace trigger audit after delete on items for each row execute function audit();
--> CREATE TRIGGER

delete from items where id between 901 and 1200 and id % 7 <> 0;
--> DELETE 257
--. NOTICE: 1323 1543

drop trigger audit on items;
--> DROP TRIGGER

create constraint trigger audit after delete on items initially deferred
for each row execute function audit();
--> CREATE TRIGGER

delete from items where id between 1300 and 1500;
--> DELETE 201
--. NOTICE: 1508 1342

select count(*), sum(n), count(note), (select sum(id) from items) from log;
--> 1558|976950|1|2149500

drop trigger audit on items;
--> DROP TRIGGER

-- A trigger may reuse the key of a row that its statement has deleted.
create function put_back() returns trigger language plpgsql as $$
begin
    if old.id > 2000 then insert into items values (old.id - 1, 'back'); end if;
    return old;
end $$;
--> CREATE FUNCTION

create trigger put_back before delete on items for each row execute function put_back();
--> CREATE TRIGGER

delete from items where id between 2000 and 2100;
--> DELETE 101

select count(*), sum(id) from items where note = 'back';
--> 100|204950
