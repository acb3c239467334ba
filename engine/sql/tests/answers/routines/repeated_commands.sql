-- Commands of EXECUTE that differ only in their values share a plan, and still behave like their own text.
-- Also run with partitions.
create table items (id int primary key, code varchar(4), amount numeric(6, 2), small smallint, day date);
--> CREATE TABLE

create function run_each(command text, variadic inputs text[]) returns setof text language plpgsql as $$
declare input text; n int := 0; result record; changed int;
begin
    foreach input in array inputs loop
        n := n + 1;
        begin
            execute format(command, input, n) into result;
            get diagnostics changed = row_count;
            return next changed || ' ' || result::text;
        exception when others then
            return next sqlstate || ' ' || sqlerrm;
        end;
    end loop;
end $$;
--> CREATE FUNCTION

select run_each('insert into items (code, id) values (%L, %s) returning id, code',
    'a', 'b', 'c', 'd', 'it''s', 'too long', 'e     ', null, '$1', 'a\b', '');
--> 1 (1,a)
--> 1 (2,b)
--> 1 (3,c)
--> 1 (4,d)
--> 1 (5,it's)
--> 22001 value too long for type character varying(4)
--> 1 (7,"e   ")
--> 1 (8,)
--> 1 (9,$1)
--> 1 (10,"a\\b")
--> 1 (11,"")

select run_each('update items set amount = %s where id = %s returning amount',
    '1.5', '2.5', '3.5', '4.5', '5.555', '6.5', '99999.5', '8', '-9.5', '1e1', '.5');
--> 1 (1.50)
--> 1 (2.50)
--> 1 (3.50)
--> 1 (4.50)
--> 1 (5.56)
--> 0 ()
--> 22003 numeric field overflow
--> 1 (8.00)
--> 1 (-9.50)
--> 1 (10.00)
--> 1 (0.50)

select run_each('update items set small = %L where id = %s returning small',
    '1', '2', '3', '4', ' 5 ', 'six', '70000', '-8');
--> 1 (1)
--> 1 (2)
--> 1 (3)
--> 1 (4)
--> 1 (5)
--> 22P02 invalid input syntax for type smallint: "six"
--> 22003 value "70000" is out of range for type smallint
--> 1 (-8)

select run_each('update items set small = %L where id = 0 returning small', '1', '2', '3', '4', '5', 'six');
--> 0 ()
--> 0 ()
--> 0 ()
--> 0 ()
--> 0 ()
--> 22P02 invalid input syntax for type smallint: "six"

select run_each('update items set day = %L where id = 1 returning day',
    '2020-01-01', '2020-01-02', '2020-01-03', '2020-01-04', '2020-01-05', '2020-02-30', 'epoch');
--> 1 (2020-01-01)
--> 1 (2020-01-02)
--> 1 (2020-01-03)
--> 1 (2020-01-04)
--> 1 (2020-01-05)
--> 22008 date/time field value out of range: "2020-02-30"
--> 1 (1970-01-01)

select run_each('select code, amount from items where id = %s;',
    '1', '2', '3', '4', '5', '6', '7.0', '4294967297', '''7''', '3 + 4');
--> 1 (a,1.50)
--> 1 (b,2.50)
--> 1 (c,3.50)
--> 1 (d,4.50)
--> 1 (it's,5.56)
--> 0 (,)
--> 1 ("e   ",)
--> 0 (,)
--> 1 ("e   ",)
--> 1 ("e   ",)

select run_each('select pg_typeof(%1$s), 7 / %1$s, -%1$s * 2',
    '1', '2', '3', '4', '5', '0', '2147483647', '2147483648', '2.0');
--> 1 (integer,7,-2)
--> 1 (integer,3,-4)
--> 1 (integer,2,-6)
--> 1 (integer,1,-8)
--> 1 (integer,1,-10)
--> 22012 division by zero
--> 22003 integer out of range
--> 22003 integer out of range
--> 1 (numeric,3.5000000000000000,-4.0)

select run_each('select 1.23456::numeric(9, %s)', '0', '1', '2', '3', '4', '5');
--> 1 (1)
--> 1 (1.2)
--> 1 (1.23)
--> 1 (1.235)
--> 1 (1.2346)
--> 1 (1.23456)

select run_each('select id, -id from items where small = small order by %s', '1', '01', '001', '0001', '2');
--> 6 (1,-1)
--> 6 (1,-1)
--> 6 (1,-1)
--> 6 (1,-1)
--> 6 (8,-8)

select run_each('insert into items (id) values (%s) on conflict do nothing returning id',
    '20', '21', '22', '23', '24', '1', '25');
--> 1 (20)
--> 1 (21)
--> 1 (22)
--> 1 (23)
--> 1 (24)
--> 0 ()
--> 1 (25)

select run_each('delete from items where id = %s returning id', '20', '21', '22', '23', '24', '26', '25');
--> 1 (20)
--> 1 (21)
--> 1 (22)
--> 1 (23)
--> 1 (24)
--> 0 ()
--> 1 (25)

-- A shared plan follows DDL.
do $$
declare result text;
begin
    for i in 1..8 loop
        if i = 7 then alter table items alter code type text using 'new ' || id; end if;
        execute 'select code from items where id = ' || i into result;
        raise notice '%', result;
    end loop;
end $$;
--> DO
--. NOTICE: a
--. NOTICE: b
--. NOTICE: c
--. NOTICE: d
--. NOTICE: it's
--. NOTICE: <NULL>
--. NOTICE: new 7
--. NOTICE: new 8

-- An expression with nextval locks its sequence again after a rollback, and follows DDL.
create sequence tickets;
--> CREATE SEQUENCE

do $$
declare ticket int;
begin
    for i in 1..4 loop
        if i = 3 then alter sequence tickets increment 10; end if;
        begin
            ticket := nextval('tickets');
            raise notice '% %', ticket, exists (select from pg_locks where relation = 'tickets'::regclass);
            raise exception 'undo';
        exception when raise_exception then
            null;
        end;
    end loop;
end $$;
--> DO
--. NOTICE: 1 t
--. NOTICE: 2 t
--. NOTICE: 12 t
--. NOTICE: 22 t

-- Functions in FROM return whole batches.
create function squares(n int) returns table (root int, square text) language plpgsql as $$
begin
    for i in 1..n loop
        root := i;
        square := i * i;
        return next;
    end loop;
end $$;
--> CREATE FUNCTION

select n, (select sum(g) from generate_series(1, n) g), (select sum(square::int - root) from squares(n))
from unnest(array[0, 1, 255, 256, 257, 3000]) n order by 1;
--> 0|-|-
--> 1|1|0
--> 255|32640|5527040
--> 256|32896|5592320
--> 257|33153|5658112
--> 3000|4501500|8999999000

select * from rows from (generate_series(2147483646, 2147483647), squares(3)) with ordinality order by 4;
--> 2147483646|1|1|1
--> 2147483647|2|4|2
--> -|3|9|3

-- Every call has the styles of its SET clauses, with or without a statement, and its caller keeps its own.
create function shown() returns text language plpgsql as $$
begin
    return concat_ws(' ', current_setting('TimeZone'), current_setting('datestyle'), to_timestamp(0));
end $$;
--> CREATE FUNCTION

create function in_german() returns text language plpgsql set datestyle = german as $$ begin return shown(); end $$;
--> CREATE FUNCTION

create function in_tokyo(n int) returns text language plpgsql set timezone = 'asia/tokyo' as $$
begin
    if n = 4 then return (select setting from pg_settings where name = 'TimeZone'); end if;
    if n in (6, 7) then return in_german(); end if;
    if n = 9 then perform set_config('timezone', 'Europe/Paris', true); end if;
    return shown();
end $$;
--> CREATE FUNCTION

select n, in_tokyo(n), shown() from generate_series(1, 10) n order by 1;
--> 1|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 2|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 3|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 4|Asia/Tokyo|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 5|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 6|Asia/Tokyo German, DMY 01.01.1970 09:00:00 JST|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 7|Asia/Tokyo German, DMY 01.01.1970 09:00:00 JST|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 8|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 9|Europe/Paris ISO, MDY 1970-01-01 01:00:00+01|UTC ISO, MDY 1970-01-01 00:00:00+00
--> 10|Asia/Tokyo ISO, MDY 1970-01-01 09:00:00+09|UTC ISO, MDY 1970-01-01 00:00:00+00

-- Lookups of rare keys share a plan too.
create table parts as select g / 3 as kit, g as weight from generate_series(1, 1500) g;
--> SELECT 1500

create index on parts (kit);
--> CREATE INDEX

analyze parts;
--> ANALYZE

select array_agg(result) from run_each('select sum(weight) from parts where kit = %s',
    variadic array(select g::text from generate_series(488, 501) g)) result;
--> {"1 (4395)","1 (4404)","1 (4413)","1 (4422)","1 (4431)","1 (4440)","1 (4449)","1 (4458)","1 (4467)","1 (4476)","1 (4485)","1 (4494)","1 (1500)","1 ()"}

-- Bit operators in a loop keep the width and the sign of their type.
do $$
declare small int := -7; large bigint := -7;
begin
    for i in -2..70 loop
        small := small # (small << i) # (-99991 >> i) # (small >> 3 | i) # (i & -3);
        large := large # (large << i) # (-99999999991 >> i) # (large >> 3 | i) # (large & 12);
        if i % 14 = 0 then raise notice '% %', small, large; end if;
    end loop;
end $$;
--> DO
--. NOTICE: -134117738 -576460652303423497
--. NOTICE: 1192275121 9019171157938087032
--. NOTICE: -1878537651 -6910978700670174905
--. NOTICE: 214175151 7231306503146903431
--. NOTICE: 771737438 4295643639020863237
--. NOTICE: 1255947994 8355020554973588190
