-- Arrays that move between routines, results without their unused columns, and SELECT INTO without a table.
create function push(a int[], x int) returns int[] language plpgsql as $$
begin
    if x = 13 then raise exception 'unlucky'; end if;
    if x % 4 = 0 then perform count(*) from pg_class; end if;
    if x % 5 = 0 then return x || a; end if;
    if x = 3 then return a || a; end if;
    return a || x;
end $$;
--> CREATE FUNCTION

create function slowly(x int) returns int language plpgsql as $$
begin
    return (select x from pg_class limit 1);
end $$;
--> CREATE FUNCTION

do $$
declare a int[]; copy int[]; b int[];
begin
    for i in 1..9 loop
        a := push(a, i);
        b := push(b, slowly(coalesce(cardinality(b), 0)));
        if i = 6 then copy := a; end if;
    end loop;
    raise notice '% % % %', a, copy, push(copy, 7), b;
    begin
        for i in 10..14 loop a := push(a, i); end loop;
    exception when others then raise notice '%', a;
    end;
end $$;
--> DO
--. NOTICE: {5,1,2,1,2,4,6,7,8,9} {5,1,2,1,2,4,6} {5,1,2,1,2,4,6,7} {10,0,1,2,0,1,2,6,7,8,9}
--. NOTICE: {10,5,1,2,1,2,4,6,7,8,9,11,12}

create aggregate pushed(int) (sfunc = push, stype = int[], initcond = '{0}');
--> CREATE AGGREGATE

select g % 2, pushed(g order by g) from generate_series(1, 12) g group by 1 order by 1;
--> 0|{10,0,2,4,6,8,12}
--> 1|{5,0,1,0,1,7,9,11}

select pushed(g) over (order by g) from generate_series(1, 7) g;
--> {0,1}
--> {0,1,2}
--> {0,1,2,0,1,2}
--> {0,1,2,0,1,2,4}
--> {5,0,1,2,0,1,2,4}
--> {5,0,1,2,0,1,2,4,6}
--> {5,0,1,2,0,1,2,4,6,7}

-- Also run with partitions.
create table wide (id int, kind text, amount numeric, note text);
--> CREATE TABLE

insert into wide select g, 'k' || g % 3, g / 4.0, md5(g::text) from generate_series(1, 3000) g;
--> INSERT 0 3000

create function wide_rows(low int) returns setof wide language plpgsql as $$
begin
    return next (0, 'first', 0, '')::wide;
    return query select * from wide where id >= low and note > '1';
    return query select id, note, amount, kind from wide where amount = 1;
    return next null::wide;
end $$;
--> CREATE FUNCTION

select count(*) from wide_rows(1);
--> 2795

select kind, sum(amount) filter (where id > 9) from wide_rows(5) group by 1 order by 1;
--> a87ff679a2f3e71d9181a67b7542122c|-
--> first|-
--> k0|348132.7500000000000000
--> k1|354770.5000000000000000
--> k2|348303.7500000000000000
--> -|-

select note, (select max(id) from wide where kind = w.kind) from wide_rows(2998) w where amount > 0 order by 1;
--> 71887f62f073a78511cbac56f8cab53f|2998
--> a36e841c5230a79c2102036d2e259848|2999
--> e93028bdc1aacdfb3687181f2031765d|3000
--> k1|-

select count(w), max(w::text) from wide_rows(2990) w;
--> 14|(4,a87ff679a2f3e71d9181a67b7542122c,1.00000000000000000000,k1)

select sum(n) from (select length(note) n from wide_rows(1) where id % 2 = 0 offset 0) s;
--> 45026

create function split(n int) returns text language plpgsql as $$
declare whole smallint; rest text; r record; rows int;
begin
    if n % 2 = 0 then select n as x into r; else select 0 as y, -n as x into r; end if;
    perform 1 where false;
    select 100000 / n, r.x into strict whole, rest;
    get diagnostics rows = row_count;
    return concat_ws(' ', whole, rest, found, rows);
end $$;
--> CREATE FUNCTION

select split(g) from generate_series(10, 14) g;
--> 10000 10 t 1
--> 9090 -11 t 1
--> 8333 12 t 1
--> 7692 -13 t 1
--> 7142 14 t 1

select split(g) from unnest(array[10, 12, 0]) g;
--! 22012 division by zero

select split(g) from unnest(array[10, 12, 2]) g;
--! 22003 smallint out of range

create index on wide (kind);
--> CREATE INDEX

-- A cursor that is expected to return one row still returns each of the others once.
create function rest_of(c refcursor) returns bigint language plpgsql as $$
declare total bigint := 0; n int;
begin
    loop
        fetch c into n;
        exit when not found;
        total := total + n;
    end loop;
    return total;
end $$;
--> CREATE FUNCTION

do $$
declare c refcursor; n bigint;
begin
    set local enable_seqscan = off;
    open c for select id from wide where kind = 'k1';
    fetch c into n;
    n := n + rest_of(c);
    close c;
    raise notice '%', n;
end $$;
--> DO
--. NOTICE: 1499500
