-- Keys that a series of inserts has buffered for GIN indexes are found, and undone, like any others.
create table docs (id int primary key, tags int[], body jsonb);
--> CREATE TABLE

create index on docs using gin (tags);
--> CREATE INDEX

create index on docs using gin (body) where id % 2 = 0;
--> CREATE INDEX

create function tagged(tag int) returns bigint language plpgsql stable set enable_seqscan = off as $$
begin
    return (select count(*) from docs where tags @> array[tag]);
end $$;
--> CREATE FUNCTION

create function fill(low int, high int) returns text language plpgsql as $$
declare seen text := '';
begin
    for i in low..high loop
        insert into docs values (i, array[0, 1 + i % 7, 1 + i % 7], jsonb_build_object('k', i % 3));
        if i % 290 = 0 then seen := seen || tagged(0) || ' '; end if;
    end loop;
    return seen || 'done';
end $$;
--> CREATE FUNCTION

select fill(1, 700);
--> 290 580 done

select tagged(0), tagged(3);
--> 700|100

do $$
begin
    for i in 701..750 loop insert into docs values (i, '{50}', '{"k": 9}'); end loop;
    begin
        for i in reverse 800..750 loop insert into docs values (i, '{60}', '{"k": 9}'); end loop;
    exception when unique_violation then null;
    end;
    for i in 751..800 loop insert into docs values (i, '{70}', '{"k": 9}'); end loop;
end $$;
--> DO

select tagged(50), tagged(60), tagged(70), (select count(*) from docs where body @> '{"k": 9}' and id % 2 = 0);
--> 50|0|50|50

update docs set tags = tags[2:] || 80 where id <= 100;
--> UPDATE 100

select tagged(0), tagged(3), tagged(80);
--> 600|100|100
