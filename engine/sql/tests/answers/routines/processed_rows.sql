-- How many rows a routine's queries compute, and what a handler undoes.
create sequence s;
--> CREATE SEQUENCE

do $$ declare n bigint; c refcursor; begin
  select nextval('s') into n from generate_series(1, 100);
  raise notice 'SELECT INTO %', currval('s');
  begin select nextval('s') into strict n from generate_series(1, 100);
  exception when too_many_rows then raise notice 'STRICT %', currval('s'); end;
  execute 'select nextval(''s'') from generate_series(1, 100)' into n;
  raise notice 'EXECUTE INTO %', currval('s');
  open c for select nextval('s') from generate_series(1, 100);
  fetch c into n; move 2 from c; close c;
  raise notice 'FETCH %', currval('s');
end $$;
--> DO
--. NOTICE: SELECT INTO 1
--. NOTICE: STRICT 3
--. NOTICE: EXECUTE INTO 103
--. NOTICE: FETCH 106

create function stops_at(k int) returns bigint language plpgsql as $$
declare n bigint; begin
  perform setval('s', 1, false);
  for n in select nextval('s') from generate_series(1, 100) loop exit when n = k; end loop;
  return currval('s');
end $$;
--> CREATE FUNCTION

select stops_at(1), stops_at(11);
--> 10|60

-- Also run with partitions.
create table log (n int);
--> CREATE TABLE

create function logs_even(n int) returns int language plpgsql as $$
begin if n % 2 = 0 then insert into log values (n); end if; return n; end $$;
--> CREATE FUNCTION

-- The block's first write happens in a callee, and only in some rounds.
do $$ declare n int; begin
  for i in 1..12 loop
    begin n := logs_even(i) / (i % 3); exception when division_by_zero then null; end;
  end loop;
end $$;
--> DO

select n from log order by n;
--> 2
--> 4
--> 8
--> 10

do $$ declare s text; begin
  for i in 1..3 loop
    begin s := set_config('my.round', i::text, true); s := 1 / (3 - i); exception when others then null; end;
  end loop;
  raise notice '%', current_setting('my.round');
end $$;
--> DO
--. NOTICE: 2
