-- The first seeds of the routine generator. Recording this file generates its statements again.
-- Not run in mode literal: without rewrites, queries call functions for other rows.
-- Not run in mode partitioned: the routines report the names of tables and constraints.
create type pair as (a int, b text);
--> CREATE TYPE

create type nest as (p pair, list int[]);
--> CREATE TYPE

create domain bounded as int check (value between -20 and 200);
--> CREATE DOMAIN

create domain required as text not null default 'none';
--> CREATE DOMAIN

create domain amount as numeric(8, 1) check (value <> 3);
--> CREATE DOMAIN

create domain short_list as int[] check (cardinality(value) < 7);
--> CREATE DOMAIN

create domain sound_pair as pair check ((value).a <> 4);
--> CREATE DOMAIN

-- Also run with partitions.
create table items (id int primary key, qty int check (qty < 500), label varchar(30), price numeric(9, 2));
--> CREATE TABLE

create table watched (like items including all);
--> CREATE TABLE

create sequence counter;
--> CREATE SEQUENCE

create sequence calls;
--> CREATE SEQUENCE

create function note(tag int, value anyelement) returns anyelement language plpgsql as $$
begin
  raise notice 'note %: %', tag, value;
  return value;
end $$;
--> CREATE FUNCTION

create function restock(wanted int) returns int language sql as $$
  update items set qty = qty + 1 where id = wanted returning qty
$$;
--> CREATE FUNCTION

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
end $$;
--> CREATE PROCEDURE

set search_path = generated, answers;
--> SET

set plan_cache_mode = force_generic_plan;
--> SET

call start_over();
--> CALL

create function f1(x anyelement) returns anyelement language plpgsql as $$
<<l2>>
declare
  found boolean default found;
  n text := (select note(3, (note(4, (note(5, ('it''s')::text))::text))::text));
  x smallint := (note(6, (row(restock(3), 'Bc')::pair)::pair)).a;
begin
  if nextval('calls') > 25 then return 0.5; end if;
  begin
    insert into items (id, qty) select nextval('counter'), note(7, g) from generate_series(2, 3) g;
    raise notice '8: % % %', found, found, n;
  exception when others then
    raise notice '9: % %', sqlstate, sqlerrm;
  end;
  begin
    raise notice '10: % % %', found, x, n;
    n := n || left(current_setting('app.mode'), 3) || l2.x;
  exception when others then
    raise notice '11: % %', sqlstate, sqlerrm;
  end;
  begin
    perform set_config('app.mode', 'mode 12', true);
    select 4 into x;
  exception when others then
    raise notice '13: % %', sqlstate, sqlerrm;
  end;
  raise notice '14: % % %', found, found, n;
  return note(15, (note(16, ((0.91 + 12.83))::numeric))::numeric);
end $$;
--> CREATE FUNCTION

select f1(9), f1(11.54), f1(82::bigint);
--> 14|13.74|14
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 14: f f <NULL>
--. NOTICE: note 16: 13.74
--. NOTICE: note 15: 13.74
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 14: f f <NULL>
--. NOTICE: note 16: 13.74
--. NOTICE: note 15: 13.74
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 14: f f <NULL>
--. NOTICE: note 16: 13.74
--. NOTICE: note 15: 13.74

select f1(4::bounded), f1(9.5::amount);
--> 14|13.7
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 14: f f <NULL>
--. NOTICE: note 16: 13.74
--. NOTICE: note 15: 13.74
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 14: f f <NULL>
--. NOTICE: note 16: 13.74
--. NOTICE: note 15: 13.74

do $$
<<l18>>
declare
  n text := note(19, (note(20, ((note(21, (row((3 * 8 % 50), 'x y ')::pair)::pair)).b)::text))::text);
  a int[] default array[9, 0, 1];
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    insert into items (id, qty) select nextval('counter'), note(25, g) from generate_series(2, 3) g;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = message_text;
      raise notice '26: % %', code, more;
    end;
  end;
  raise notice '27: % %', 8, l18.n;
  return ;
end $$;
--> DO
--. NOTICE: note 21: (24,"x y ")
--. NOTICE: note 20: x y
--. NOTICE: note 19: x y
--. NOTICE: note 25: 2
--. NOTICE: note 25: 3
--. NOTICE: 27: 8 x y

create function f28(x pair) returns pair language plpgsql as $$
<<l29>>
declare
  total int[] := array[0, 5, 6];
  y text := left(total::text, 20);
  a boolean;
begin
  if nextval('calls') > 25 then return f28.x; end if;
  begin
    perform 9.85;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = message_text;
      raise notice '30: % %', code, more;
    end;
  end;
  begin
    f28.x := row(x.a, l29.y)::pair;
    select left(('' || (note(31, ((select count(*)::int from items))::int) * greatest(x.a, (37 * 7 % 50)) % 50)) || ('Bc' || ((case when exists (select from items s where s.id = 2) then 18 else (note(32, (row(37, x.b)::pair)::pair)).a end) * x.a % 50)), 20) into x.b;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '33: % %', found, processed;
    end;
  exception when others then
    raise notice '34: % %', sqlstate, sqlerrm;
  end;
  raise notice '35: % % %', total, found, a;
  return x;
end $$;
--> CREATE FUNCTION

select g, f28((note(36, (note(37, (f28((row(7, 'né')::pair)::pair))::pair))::pair))::pair) from generate_series(1, 2) g;
--> 1|(7,44Bc26)
--> 2|(7,44Bc26)
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>
--. NOTICE: note 37: (7,44Bc26)
--. NOTICE: note 36: (7,44Bc26)
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>
--. NOTICE: note 37: (7,44Bc26)
--. NOTICE: note 36: (7,44Bc26)
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>

select f28((f28((note(38, ((case when ((note(39, (2)::int) <= 15) and (note(40, (1)::int) < note(41, (29)::int))) then row(6, 'Bc')::pair else row(4, '12')::pair end))::pair))::pair))::pair);
--> (6,44Bc8)
--. NOTICE: note 39: 2
--. NOTICE: note 40: 1
--. NOTICE: note 41: 29
--. NOTICE: note 38: (6,Bc)
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>
--. NOTICE: note 31: 16
--. NOTICE: 33: t 1
--. NOTICE: 35: {0,5,6} t <NULL>

create function f42(x varchar) returns varchar language plpgsql set app.mode = 'inside' as $$
<<l43>>
declare
  val varchar(8) := 'x y ';
  x boolean default (note(44, (coalesce(note(45, (note(46, (5)::int))::int), length('12')))::int) in (8, 4, 0));
begin
  if nextval('calls') > 25 then return left(format('%s/%L', row(2, '')::pair, 'né'), 20); end if;
  begin
    perform set_config('app.mode', 'mode 47', true);
  exception when others then
    raise notice '48: % %', sqlstate, sqlerrm;
  end;
  begin
    perform note(49, id) from items where id < 2 order by id limit 3;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '50: % %', found, processed;
    end;
  exception when others then
    raise notice '51: % %', sqlstate, sqlerrm;
  end;
  raise notice '52: % % %', found, x, found;
  return x;
end $$;
--> CREATE FUNCTION

select * from f42(('x y ')::text);
--> false
--. NOTICE: note 46: 5
--. NOTICE: note 45: 5
--. NOTICE: note 44: 5
--. NOTICE: note 49: 1
--. NOTICE: 50: t 1
--. NOTICE: 52: t f t

select f42((left(concat_ws('-', row((currval('counter')::int + note(53, ((4 - 2))::int)), note(54, (coalesce(f42(('a')::text), ''))::text))::pair, (case when (note(55, (note(56, (note(57, (6)::int))::int))::int) in (9, 27, 7)) then coalesce(note(58, ((38 + 1))::int), 1) else 4 end)), 20))::text);
--> false
--. NOTICE: note 53: 2
--. NOTICE: note 46: 5
--. NOTICE: note 45: 5
--. NOTICE: note 44: 5
--. NOTICE: note 49: 1
--. NOTICE: 50: t 1
--. NOTICE: 52: t f t
--. NOTICE: note 54: false
--. NOTICE: note 57: 6
--. NOTICE: note 56: 6
--. NOTICE: note 55: 6
--. NOTICE: note 46: 5
--. NOTICE: note 45: 5
--. NOTICE: note 44: 5
--. NOTICE: note 49: 1
--. NOTICE: 50: t 1
--. NOTICE: 52: t f t

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 23|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)","(16,2,,)","(17,3,,)","(18,2,,)","(19,3,,)","(20,2,,)","(21,3,,)","(22,2,,)","(23,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1() returns trigger language plpgsql as $$
<<l2>>
declare
  x int[];
  total required := '';
begin
  if nextval('calls') > 25 then return new; end if;
  begin
    raise notice '3: % % %', new, new, total;
  exception when others then
    raise notice '4: % %', sqlstate, sqlerrm;
  end;
  raise notice '5: % % %', tg_table_name, found, found;
  raise info '6: % % %', pg_typeof(tg_name), tg_name is null, to_json(tg_name);
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger f1 before insert or update or delete on watched for each row execute function f1('one', 2);
--> CREATE TRIGGER

update watched set qty = note(7, (6)::int), price = price + 1 where id = 4 returning *;
--> 4|6|item 4|6.00
--. NOTICE: note 7: 6
--. NOTICE: 3: (4,6,"item 4",6.00) (4,6,"item 4",6.00)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"

insert into watched values (nextval('counter'), note(8, (1)::int), substr(note(9, ('x y ')::text), coalesce(abs(note(10, (note(11, (7)::int))::int)) % 4, 1), 3), note(12, ((note(13, (9)::int) * 1.19))::numeric)) returning *;
--> 12|1|y |10.71
--. NOTICE: note 8: 1
--. NOTICE: note 9: x y
--. NOTICE: note 11: 7
--. NOTICE: note 10: 7
--. NOTICE: note 13: 9
--. NOTICE: note 12: 10.71
--. NOTICE: 3: (12,1,"y ",10.71) (12,1,"y ",10.71)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"

update watched set qty = note(14, (6)::int), price = price + 1 where id = 2 returning *;
--> 2|6|item 2|3.50
--. NOTICE: note 14: 6
--. NOTICE: 3: (2,6,"item 2",3.50) (2,6,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"

create function f15(a int, b text default 'd') returns int[] language plpgsql as $$
<<l16>>
declare
  rec sound_pair := row(2, '12')::pair;
  total smallint := rec.a;
  b boolean := (rec.a < length(left(b || '', 20)));
begin
  if nextval('calls') > 25 then return array[6, null]; end if;
  begin
    select l16.rec.a::int as id, 'a'::text as label into rec;
    rec.b := rec.b || left(rec.b, 3) || note(17, (f15.a)::int);
  exception when others then
    raise notice '18: % %', sqlstate, sqlerrm;
  end;
  begin
    if (note(19, (6)::int) >= length(rec.b)) then
      if (total is null) then
        if (select note(20, ((rec.a > rec.a))::boolean)) then
          raise notice '21: % % %', total, found, total;
          raise notice '22: % %', row((least(coalesce(a, 2), (3 / nullif(total, 0))) / nullif(total, 0)), left('né' || '12', 20))::pair, l16.b;
        elsif (total between note(23, (note(24, ((7.94 / 2))::numeric))::numeric)::int and total) then
          raise notice '25: % % %', b, b, a;
        else
          raise notice '26: % % %', a, total, total;
        end if;
        total := nextval('counter')::int;
      end if;
      <<l27>> foreach a in array coalesce((note(28, (note(29, ((case a when 0 then '[0:1]={4,5}'::int[] when 2 then array[5, null] else array[3, null] end))::int[]))::int[]))[:3], '{}') loop
        if ((a is null) or (note(30, (2.5)::numeric) = trunc(note(31, ((select note(32, (20.93)::numeric)))::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12))) then
          raise warning '33: % 100%%', note(34, (row(currval('counter')::int, ('' || rec.a))::pair)::pair) using detail = concat('d', note(35, (trunc((select note(36, (6.5)::numeric)) * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric)), hint = 'h';
        elsif (not (not (a is null))) then
          raise notice '37: % %', left(concat_ws('-', 6, row((select s.qty from items s where s.id = 3), rec.b)::pair), 20), l16.total;
        else
          raise notice '38: % % %', b, a, b;
        end if;
      end loop;
    end if;
    rec.b := rec.b || length(rec.b) || right(rec.b, 1);
  exception when others then
    raise notice '39: % %', sqlstate, sqlerrm;
  end;
  begin
    perform row(restock(total), left(format('%s/%L', 7.29, l16.rec.b), 20))::pair;
    <<l40>> declare
    begin
      raise notice '41: % % %', found, a, rec;
      insert into items values (nextval('counter'), note(42, (restock(2))::int), 'a', note(43, (note(44, (note(45, (9.62)::numeric))::numeric))::numeric));
      select id, label::text from items where id >= 4 order by id limit 3 into strict rec.a, rec.b;
    exception when data_exception then
      raise notice '46: % %', sqlstate, sqlerrm;
      select id, label::text from items where id >= 2 order by id limit 3 into rec.a, rec.b;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '47: % %', found, processed;
      end;
    when others or assert_failure then
      raise notice '48: % %', sqlstate, sqlerrm;
      select note(49, id) as id, label::text from items order by items.id desc limit 3 into rec.a, rec.b;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '50: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '51: % %', found, processed;
      end;
      rec := '(8,text)';
    end;
  exception when others then
    raise notice '52: % %', sqlstate, sqlerrm;
  end;
  raise notice '53: % % %', b, total, rec;
  return note(54, (array(select s.qty from items s order by s.id limit 3))::int[]);
end $$;
--> CREATE FUNCTION

select * from f15(note(55, ((length(note(56, (note(57, ('a')::text))::text)) + cardinality(f15(9))))::int), note(58, ((case when ((not exists (select from items s where s.id = 2)) or (not (note(59, ((((case when (note(60, (5)::int) = 6) then 0 else 39 end) + coalesce(note(61, (1)::int), 18)) + 23))::int) > 35))) then (select note(62, ('')::text)) else left('Bc' || 'né', 20) end))::text));
--> {2,4,NULL}
--. NOTICE: note 57: a
--. NOTICE: note 56: a
--. NOTICE: note 17: 9
--. NOTICE: note 19: 6
--. NOTICE: note 29: {3,NULL}
--. NOTICE: note 28: {3,NULL}
--. NOTICE: note 30: 2.5
--. NOTICE: note 32: 20.93
--. NOTICE: note 31: 20.93
--. NOTICE: 38: f 3 f
--. NOTICE: note 34: (12,2)
--. NOTICE: note 36: 6.5
--. NOTICE: note 35: 0.520000004738
--. WARNING: 33: (12,2) 100%
--. DETAIL: d0.520000004738
--. HINT: h
--. NOTICE: 41: t <NULL> (2,aa939)
--. NOTICE: note 42: 6
--. NOTICE: note 45: 9.62
--. NOTICE: note 44: 9.62
--. NOTICE: note 43: 9.62
--. NOTICE: 48: P0003 query returned more than one row
--. NOTICE: note 49: 4
--. NOTICE: 52: 23514 value for domain sound_pair violates check constraint "sound_pair_check"
--. NOTICE: 53: f 2 (2,aa939)
--. NOTICE: note 54: {2,4,NULL}
--. NOTICE: note 55: 4
--. NOTICE: note 60: 5
--. NOTICE: note 61: 1
--. NOTICE: note 59: 63
--. NOTICE: note 58: Bcné
--. NOTICE: note 17: 4
--. NOTICE: note 19: 6
--. NOTICE: note 29: {3,NULL}
--. NOTICE: note 28: {3,NULL}
--. NOTICE: note 30: 2.5
--. NOTICE: note 32: 20.93
--. NOTICE: note 31: 20.93
--. NOTICE: 38: t 3 t
--. NOTICE: note 34: (13,2)
--. NOTICE: note 36: 6.5
--. NOTICE: note 35: 0.520000004738
--. WARNING: 33: (13,2) 100%
--. DETAIL: d0.520000004738
--. HINT: h
--. NOTICE: 41: t <NULL> (2,aa434)
--. NOTICE: note 42: 6
--. NOTICE: note 45: 9.62
--. NOTICE: note 44: 9.62
--. NOTICE: note 43: 9.62
--. NOTICE: 48: P0003 query returned more than one row
--. NOTICE: note 49: 4
--. NOTICE: 52: 23514 value for domain sound_pair violates check constraint "sound_pair_check"
--. NOTICE: 53: t 2 (2,aa434)
--. NOTICE: note 54: {2,4,NULL}

begin;
--> BEGIN

select f15(note(63, ((select note(64, (note(65, (5.5)::numeric))::numeric)))::numeric)::int, note(0, null::text));
--> {2,4,NULL}
--. NOTICE: note 65: 5.5
--. NOTICE: note 64: 5.5
--. NOTICE: note 63: 5.5
--. NOTICE: note 0: <NULL>
--. NOTICE: note 17: 6
--. NOTICE: note 19: 6
--. NOTICE: note 29: {3,NULL}
--. NOTICE: note 28: {3,NULL}
--. NOTICE: note 30: 2.5
--. NOTICE: note 32: 20.93
--. NOTICE: note 31: 20.93
--. NOTICE: 38: <NULL> 3 <NULL>
--. NOTICE: note 34: (14,2)
--. NOTICE: note 36: 6.5
--. NOTICE: note 35: 0.520000004738
--. WARNING: 33: (14,2) 100%
--. DETAIL: d0.520000004738
--. HINT: h
--. NOTICE: 41: t <NULL> (2,aa636)
--. NOTICE: note 42: 6
--. NOTICE: note 45: 9.62
--. NOTICE: note 44: 9.62
--. NOTICE: note 43: 9.62
--. NOTICE: 48: P0003 query returned more than one row
--. NOTICE: note 49: 4
--. NOTICE: 52: 23514 value for domain sound_pair violates check constraint "sound_pair_check"
--. NOTICE: 53: <NULL> 2 (2,aa636)
--. NOTICE: note 54: {2,4,NULL}

rollback;
--> ROLLBACK

create function f66(x anyelement) returns anyelement language plpgsql strict as $$
<<l67>>
declare
  x numeric = (13.18 + note(68, (note(69, (3.5)::numeric))::numeric));
  r pair := note(70, ((select note(71, (row(7, '12')::pair)::pair)))::pair);
  total numeric(10, 2) := 15.31;
begin
  if nextval('calls') > 25 then return (note(72, (r.a)::int) * 1.19); end if;
  delete from watched where id = 4;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '73: % %', found, processed;
  end;
  declare c74 refcursor; begin
    open c74 for select id, label::text from items where id >= 3 order by id limit 3;
    fetch relative 2 from c74 into r;
    raise notice '75: % %', found, row(r);
    raise notice '76: % % %', r, x, x;
    fetch next from c74 into r.a, r.b;
    raise notice '77: % %', found, row(r.a, r.b);
    fetch relative 2 from c74 into r.a, r.b;
    raise notice '78: % %', found, row(r.a, r.b);
    close c74;
  end;
  begin
    insert into watched (id, qty) values (2, r.a) on conflict (id) do update set qty = excluded.qty + 1 returning qty, label into r;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = constraint_name;
      raise notice '79: % %', code, more;
    end;
  end;
  raise notice '80: % % %', r, total, x;
  return note(81, ((select sum(note(82, h))::int from generate_series(1, 2) h))::int);
end $$;
--> CREATE FUNCTION

select f66(8), f66(19.90), f66(58::bigint);
--> 3|3|3
--. NOTICE: note 69: 3.5
--. NOTICE: note 68: 3.5
--. NOTICE: note 71: (7,12)
--. NOTICE: note 70: (7,12)
--. NOTICE: 3: <NULL> <NULL>
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 73: t 1
--. NOTICE: 75: t ("(4,""item 4"")")
--. NOTICE: 76: (4,"item 4") 16.68 16.68
--. NOTICE: 77: f (,)
--. NOTICE: 78: f (,)
--. NOTICE: 3: (2,,,) (2,,,)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 3: (2,,"item 2",3.50) (2,,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 80: (,"item 2") 15.31 16.68
--. NOTICE: note 82: 1
--. NOTICE: note 82: 2
--. NOTICE: note 81: 3
--. NOTICE: note 69: 3.5
--. NOTICE: note 68: 3.5
--. NOTICE: note 71: (7,12)
--. NOTICE: note 70: (7,12)
--. NOTICE: 73: f 0
--. NOTICE: 75: t ("(4,""item 4"")")
--. NOTICE: 76: (4,"item 4") 16.68 16.68
--. NOTICE: 77: f (,)
--. NOTICE: 78: f (,)
--. NOTICE: 3: (2,,,) (2,,,)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 3: (2,,"item 2",3.50) (2,,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 80: (,"item 2") 15.31 16.68
--. NOTICE: note 82: 1
--. NOTICE: note 82: 2
--. NOTICE: note 81: 3
--. NOTICE: note 69: 3.5
--. NOTICE: note 68: 3.5
--. NOTICE: note 71: (7,12)
--. NOTICE: note 70: (7,12)
--. NOTICE: 73: f 0
--. NOTICE: 75: t ("(4,""item 4"")")
--. NOTICE: 76: (4,"item 4") 16.68 16.68
--. NOTICE: 77: f (,)
--. NOTICE: 78: f (,)
--. NOTICE: 3: (2,,,) (2,,,)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 3: (2,,"item 2",3.50) (2,,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 80: (,"item 2") 15.31 16.68
--. NOTICE: note 82: 1
--. NOTICE: note 82: 2
--. NOTICE: note 81: 3

select f66(9::bounded), f66(4.5::amount);
--! 23514 value for domain amount violates check constraint "amount_check"
--. NOTICE: note 69: 3.5
--. NOTICE: note 68: 3.5
--. NOTICE: note 71: (7,12)
--. NOTICE: note 70: (7,12)
--. NOTICE: 73: f 0
--. NOTICE: 75: t ("(4,""item 4"")")
--. NOTICE: 76: (4,"item 4") 16.68 16.68
--. NOTICE: 77: f (,)
--. NOTICE: 78: f (,)
--. NOTICE: 3: (2,,,) (2,,,)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 3: (2,,"item 2",3.50) (2,,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 80: (,"item 2") 15.31 16.68
--. NOTICE: note 82: 1
--. NOTICE: note 82: 2
--. NOTICE: note 81: 3
--. NOTICE: note 69: 3.5
--. NOTICE: note 68: 3.5
--. NOTICE: note 71: (7,12)
--. NOTICE: note 70: (7,12)
--. NOTICE: 73: f 0
--. NOTICE: 75: t ("(4,""item 4"")")
--. NOTICE: 76: (4,"item 4") 16.68 16.68
--. NOTICE: 77: f (,)
--. NOTICE: 78: f (,)
--. NOTICE: 3: (2,,,) (2,,,)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 3: (2,,"item 2",3.50) (2,,"item 2",3.50)
--. NOTICE: 5: watched f f
--. INFO: 6: name f "f1"
--. NOTICE: 80: (,"item 2") 15.31 16.68
--. NOTICE: note 82: 1
--. NOTICE: note 82: 2
--. NOTICE: note 81: 3

create procedure f83(a int, inout x int[], out b text) language plpgsql as $$
<<l84>>
declare
  val items.label%type := '';
  p pair := note(85, ((case f83.a when (select s.qty from items s where s.id = 4) then row(6, 'x y ')::pair when 2 then row(a, (note(86, (row(8, 'a')::pair)::pair)).b)::pair else row(6, 'Bc')::pair end))::pair);
  rec pair := row(2, '')::pair;
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    raise notice '87: % % %', x, found, x;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '88: % %', code, more;
    end;
  end;
  raise notice '89: % % %', rec, b, p;
  return ;
end $$;
--> CREATE PROCEDURE

call f83(40, '{}'::int[], null);
--> {}|-
--. NOTICE: note 85: (6,Bc)
--. NOTICE: 87: {} f {}
--. NOTICE: 89: (2,"") <NULL> (6,Bc)

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 15|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,,\"item 2\",3.50)","(3,,\"item 3\",3.75)","(12,1,\"y \",10.71)"}

call start_over();
--> CALL

create function f1(x anyelement) returns anyelement language plpgsql as $$
<<l2>>
declare
  b text not null := 'it''s';
  y pair;
  val int := 5;
begin
  if nextval('calls') > 25 then return x; end if;
  begin
    x := x;
  exception when others then
    raise notice '3: % %', sqlstate, sqlerrm;
  end;
  y.a := (select note(4, (3)::int));
  raise notice '5: % %', coalesce(val, (y.a + 4)), l2.val;
  raise notice '6: % %', note(7, (note(8, ('[0:1]={4,5}'::int[])::int[]))::int[]), f1.x;
  return 13.30;
end $$;
--> CREATE FUNCTION

select f1(6), f1(0.5), f1(120::bigint);
--> 13|13.30|13
--. NOTICE: note 4: 3
--. NOTICE: 5: 5 5
--. NOTICE: note 8: [0:1]={4,5}
--. NOTICE: note 7: [0:1]={4,5}
--. NOTICE: 6: [0:1]={4,5} 6
--. NOTICE: note 4: 3
--. NOTICE: 5: 5 5
--. NOTICE: note 8: [0:1]={4,5}
--. NOTICE: note 7: [0:1]={4,5}
--. NOTICE: 6: [0:1]={4,5} 0.5
--. NOTICE: note 4: 3
--. NOTICE: 5: 5 5
--. NOTICE: note 8: [0:1]={4,5}
--. NOTICE: note 7: [0:1]={4,5}
--. NOTICE: 6: [0:1]={4,5} 120

select f1(6::bounded), f1(16.46::amount);
--> 13|13.3
--. NOTICE: note 4: 3
--. NOTICE: 5: 5 5
--. NOTICE: note 8: [0:1]={4,5}
--. NOTICE: note 7: [0:1]={4,5}
--. NOTICE: 6: [0:1]={4,5} 6
--. NOTICE: note 4: 3
--. NOTICE: 5: 5 5
--. NOTICE: note 8: [0:1]={4,5}
--. NOTICE: note 7: [0:1]={4,5}
--. NOTICE: 6: [0:1]={4,5} 16.5

create function f9() returns trigger language plpgsql as $$
<<l10>>
declare
  x pair := note(11, (row(9, '12')::pair)::pair);
  n constant int[] := (note(12, (note(13, (array[4, 6, 2])::int[]))::int[]))[4:0];
begin
  if nextval('calls') > 25 then return coalesce(new, old); end if;
  begin
    raise notice '14: % % %', n, old, x;
  exception when others then
    raise notice '15: % %', sqlstate, sqlerrm;
  end;
  raise info '16: % % %', pg_typeof(tg_name), tg_name is null, to_json(tg_name);
  return null;
end $$;
--> CREATE FUNCTION

create trigger f9 before insert or update or delete on watched for each row execute function f9('one', 2);
--> CREATE TRIGGER

update watched set qty = (note(17, (3)::int) + note(18, ((select note(19, (32)::int)))::int)), price = price + 1 where id = 4 returning *;
--. NOTICE: note 17: 3
--. NOTICE: note 19: 32
--. NOTICE: note 18: 32
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} (4,8,"item 4",5.00) (9,12)
--. INFO: 16: name f "f9"

delete from watched where id = 3 returning *;
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} (3,,"item 3",3.75) (9,12)
--. INFO: 16: name f "f9"

insert into watched values (nextval('counter'), note(20, (note(21, (5)::int))::int), (select note(22, (current_setting('app.mode'))::text)), 1.5) returning *;
--. NOTICE: note 21: 5
--. NOTICE: note 20: 5
--. NOTICE: note 22: start
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} <NULL> (9,12)
--. INFO: 16: name f "f9"

update watched set label = (select note(23, ('it''s')::text)) where id = 1 returning *;
--. NOTICE: note 23: it's
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} (1,2,"item 1",1.25) (9,12)
--. INFO: 16: name f "f9"

create function f24(a int, b text default 'd') returns pair language plpgsql as $$
<<l25>>
declare
  b varchar(8) := 'a';
  a int[];
begin
  if nextval('calls') > 25 then return note(26, (row((coalesce(note(27, (8)::int), (4 - 4)) / nullif(note(28, (note(29, (restock(3))::int))::int), 0)), note(30, ('Bc')::text))::pair)::pair); end if;
  perform set_config('app.mode', 'mode 32', true);
  begin
    perform ('12' || f24.a);
    select note(33, ((select note(34, ((8 + 9))::int)))::int) into f24.a;
  exception when others then
    raise notice '35: % %', sqlstate, sqlerrm;
  end;
  raise notice '36: % % %', b, found, a;
  return row((note(37, (note(38, (note(39, (row(0, 'x y ')::pair)::pair))::pair))::pair)).a, b)::pair;
end $$;
--> CREATE FUNCTION

select g, f24(length(note(40, (left(left(format('%s/%L', round((4.5 + 2.5) * 6.5 % 1000, 0), 'a'), 20) || 'Bc', 20))::text)), left(format('%s/%L', array[(6 - note(41, (nextval('counter')::int)::int)), (case when (g <> cardinality(note(42, ((note(43, ((note(44, (array[2, 2, 0])::int[]))[4:3])::int[]))[0:4])::int[]))) then 3 else (case note(45, ((case when (note(46, (6)::int) > 10) then 3 else 29 end))::int) when 7 then 8 when 2 then note(47, (2)::int) else 8 end) end)]::int[], (select note(48, (upper('it''s'::text))::text))), 20)) from generate_series(1, 2) g;
--> 1|(0,a)
--> 2|(0,a)
--. NOTICE: note 40: 46/'a'Bc
--. NOTICE: note 41: 13
--. NOTICE: note 44: {2,2,0}
--. NOTICE: note 43: {}
--. NOTICE: note 42: {}
--. NOTICE: note 48: IT'S
--. NOTICE: note 34: 17
--. NOTICE: note 33: 17
--. NOTICE: 36: a t <NULL>
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: note 37: (0,"x y ")
--. NOTICE: note 40: 46/'a'Bc
--. NOTICE: note 41: 14
--. NOTICE: note 44: {2,2,0}
--. NOTICE: note 43: {}
--. NOTICE: note 42: {}
--. NOTICE: note 34: 17
--. NOTICE: note 33: 17
--. NOTICE: 36: a t <NULL>
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: note 37: (0,"x y ")

select * from f24(note(49, ((9 + note(50, (9)::int)))::int), note(0, null::text));
--> 0|a
--. NOTICE: note 50: 9
--. NOTICE: note 49: 18
--. NOTICE: note 0: <NULL>
--. NOTICE: note 34: 17
--. NOTICE: note 33: 17
--. NOTICE: 36: a t <NULL>
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: note 37: (0,"x y ")

create function f51() returns trigger language plpgsql as $$
<<l52>>
declare
  rec sound_pair := note(53, (row(9, 'x y ')::pair)::pair);
  y pair := row(7, '12')::pair;
  found text default new.label;
begin
  if nextval('calls') > 25 then return old; end if;
  begin
    new.label := new.label || left((y).b, 3) || (select count(*)::int from items);
  exception when others then
    raise notice '54: % %', sqlstate, sqlerrm;
  end;
  raise notice '55: % %', 3.17, l52.y;
  return new;
end $$;
--> CREATE FUNCTION

create trigger f51 after insert or update of qty on watched for each row when (note(0, new.qty) > 2) execute function f51('one', 2);
--> CREATE TRIGGER

insert into watched (id, label) values (4, note(56, (left((f24(length('it''s'))).b || note(57, ('a')::text), 20))::text)) on conflict do nothing returning *;
--. NOTICE: note 34: 17
--. NOTICE: note 33: 17
--. NOTICE: 36: a t <NULL>
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: note 37: (0,"x y ")
--. NOTICE: note 57: a
--. NOTICE: note 56: aa
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} <NULL> (9,12)
--. INFO: 16: name f "f9"

insert into watched values (nextval('counter'), (select note(58, ((f24(note(59, (0)::int))).a)::int)), (note(60, (note(61, (row(8, 'né')::pair)::pair))::pair)).b, note(62, (3.5)::numeric)) returning *;
--. NOTICE: note 59: 0
--. NOTICE: note 34: 17
--. NOTICE: note 33: 17
--. NOTICE: 36: a t <NULL>
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: note 37: (0,"x y ")
--. NOTICE: note 58: 0
--. NOTICE: note 61: (8,né)
--. NOTICE: note 60: (8,né)
--. NOTICE: note 62: 3.5
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} <NULL> (9,12)
--. INFO: 16: name f "f9"

update watched set qty = (case (select note(63, (note(64, (24)::int))::int)) when cardinality(note(65, (array[0, null])::int[])) then (select note(66, (note(67, (2)::int))::int)) when 2 then 33 else 9 end), price = price + 1 where id = 4 returning *;
--. NOTICE: note 64: 24
--. NOTICE: note 63: 24
--. NOTICE: note 65: {0,NULL}
--. NOTICE: note 11: (9,12)
--. NOTICE: note 13: {4,6,2}
--. NOTICE: note 12: {4,6,2}
--. NOTICE: 14: {} (4,8,"item 4",5.00) (9,12)
--. INFO: 16: name f "f9"

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 15|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

do $$
<<l2>>
declare
  y record := row(note(3, ((select note(4, (note(5, (4)::int))::int)))::int), note(6, (note(7, ((note(8, (row(5, '')::pair)::pair)).b)::text))::text))::pair;
  line nest := row(row(y.a, '')::pair, array[note(9, (l2.y.a)::int), y.a]::int[]);
  p pair := row(5, 'x y ')::pair;
begin
  if nextval('calls') > 25 then return ; end if;
  if p.a % 5 = 0 then return ; end if;
  raise notice '10: % % %', p, y, y;
  return ;
end $$;
--> DO
--. NOTICE: note 5: 4
--. NOTICE: note 4: 4
--. NOTICE: note 3: 4
--. NOTICE: note 8: (5,"")
--. NOTICE: note 7:
--. NOTICE: note 6:
--. NOTICE: note 9: 4

create procedure f11(inout x pair) language plpgsql as $$
<<l12>>
declare
  found numeric = note(13, (note(14, (note(15, (9.32)::numeric))::numeric))::numeric);
  b int[] := (select note(16, (note(17, (array(select s.qty from items s order by s.id limit 3))::int[]))::int[]));
  n int[] = b;
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    perform note(18, (row(5, 6, '', 2.5)::items)::items);
    n := n || (note(19, ((select note(20, (b)::int[])))::int[]))[1:2];
  exception when others then
    raise notice '21: % %', sqlstate, sqlerrm;
  end;
  if ((x.b::text <> note(22, (left(b::text, 20))::text) collate "C") or (f11.x.a between 7 and x.a)) then
    if note(23, ((31 + 8))::int) % 5 = 0 then return ; end if;
    b := b || note(24, (cardinality(b))::int)::int;
  elsif (x.a < (note(25, ((case note(26, (nextval('counter')::int)::int) when currval('counter')::int then x when 2 then x else row(2, 'x y ')::pair end))::pair)).a) then
    x := '(11,text)';
  else
    perform left(b::text, 20);
  end if;
  raise notice '27: % % %', b, x, b;
  return ;
end $$;
--> CREATE PROCEDURE

call f11(row(0, 'x y ')::pair);
--> (0,"x y ")
--. NOTICE: note 15: 9.32
--. NOTICE: note 14: 9.32
--. NOTICE: note 13: 9.32
--. NOTICE: note 17: {2,4,NULL}
--. NOTICE: note 16: {2,4,NULL}
--. NOTICE: note 18: (5,6,"",2.50)
--. NOTICE: note 20: {2,4,NULL}
--. NOTICE: note 19: {2,4,NULL}
--. NOTICE: note 22: {2,4,NULL}
--. NOTICE: note 23: 39
--. NOTICE: note 24: 3
--. NOTICE: 27: {2,4,NULL,3} (0,"x y ") {2,4,NULL,3}

create function f28() returns trigger language plpgsql as $$
<<l29>>
declare
  x smallint := tg_nargs;
  n alias for x;
begin
  if nextval('calls') > 25 then return new; end if;
  raise notice '30: % % %', x, tg_op, tg_op;
  raise notice '31: % % %', tg_name, n, n;
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger f28 before insert or update or delete on watched for each row execute function f28('one', 2);
--> CREATE TRIGGER

update watched set qty = 2, price = price + 1 where id = 2 returning *;
--> 2|2|item 2|3.50
--. NOTICE: 30: 2 UPDATE UPDATE
--. NOTICE: 31: f28 2 2

update watched set qty = coalesce(note(32, (note(33, (19)::int))::int), note(34, (cardinality((select note(35, (array[1, 5]::int[])::int[]))))::int)), price = price + 1 where id = 3 returning *;
--> 3|19|item 3|4.75
--. NOTICE: note 33: 19
--. NOTICE: note 32: 19
--. NOTICE: 30: 2 UPDATE UPDATE
--. NOTICE: 31: f28 2 2

update watched set label = note(36, ('it''s')::text) where id = 3 returning *;
--> 3|19|it's|4.75
--. NOTICE: note 36: it's
--. NOTICE: 30: 2 UPDATE UPDATE
--. NOTICE: 31: f28 2 2

create function f37(a int, inout b text, out n numeric) language plpgsql as $$
<<l38>>
declare
  x nest := row((case when (note(39, ((length((select note(40, ('x y ')::text))) / nullif(a, 0)))::int) <> a) then note(41, (row(1, 'x y ')::pair)::pair) else (case a when note(42, (40)::int) then row(2, 'Bc')::pair when 2 then note(43, (row(3, '')::pair)::pair) else row(5, '')::pair end) end), array[3, note(44, ((34 / nullif(a, 0)))::int)]::int[]);
  total int := a;
  a boolean;
begin
  if nextval('calls') > 25 then return ; end if;
  l38.x.list[1] := total;
  begin
    x.list[1] := 16;
  exception when others then
    raise notice '45: % %', sqlstate, sqlerrm;
  end;
  begin
    if ((note(46, (total)::int) > 4) or (f37.a <= ((total + (x.p).a) * note(47, ((select count(*)::int from items))::int) % 50))) then
      update items set label = '' where id = 1 returning qty, label into n, b;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '48: % %', found, processed;
      end;
      total := 6;
    elsif (not ((l38.total <= (total + note(49, ((3 * 36 % 50))::int))) or ((note(50, (7)::int) <= cardinality(x.list)) or ((select note(51, ((1 + (note(52, (note(53, (x.p)::pair))::pair)).a))::int)) <> total)))) then
      if (note(54, (note(55, ((case when (total <= 30) then 6.5 else f37.n end))::numeric))::numeric) is distinct from 14.74) then
        declare v56 pair := note(57, (row((x.p).a, b)::pair)::pair); begin
          call f11(v56);
          raise notice '58: %', v56;
        end;
        declare rec record; begin
          <<l59>> for rec in select note(60, g) as id, b::text as label from generate_series(1, 1) g loop
            raise notice '61: % %', 'a', l38.total;
            raise notice '62: % %', rec.id, l38.a;
          end loop;
          raise notice '63: % % %', a, n, a;
        end;
      elsif (not (note(64, (total)::int) >= length(left(left(format('%s/%L', 34, note(65, ('x y ')::text)), 20) || (case total when (31 - total) then '' when 2 then left(concat_ws('-', 'x y ', (note(66, ((case when found then note(67, (note(68, (row(2, 'a')::pair)::pair))::pair) else coalesce(note(69, (row(1, 'x y ')::pair)::pair), row((17 / nullif(total, 0)), 'it''s')::pair) end))::pair)).a), 20) else 'a' end), 20)))) then
        x.list := x.list[2:];
      else
        declare turn70 int := 0; begin
          <<l70>> while turn70 < 3 and (total <> total) is not false loop
            turn70 := turn70 + 1;
            raise notice '71: % %', 3, l38.total;
            raise notice '72: % % %', a, b, b;
          end loop l70;
        end;
      end if;
    else
      x.p.a := (select sum(note(73, h))::int from generate_series(1, 2) h);
    end if;
    declare c74 refcursor; begin
      open c74 for execute format('select note(75, g), %L::text from generate_series(1, 1) g', upper(b::text));
      fetch relative 2 from c74 into n, b;
      raise notice '76: % %', found, row(n, b);
      fetch relative 2 from c74 into n, b;
      raise notice '77: % %', found, row(n, b);
      close c74;
    end;
  exception when others then
    raise notice '78: % %', sqlstate, sqlerrm;
  end;
  raise notice '79: % % %', a, a, total;
  return ;
end $$;
--> CREATE FUNCTION

select f37(qty, note(0, null::text)) from items order by id desc limit 2;
--> (,)
--> (,)
--. NOTICE: note 0: <NULL>
--. NOTICE: note 40: x y
--. NOTICE: note 39: 0
--. NOTICE: note 41: (1,"x y ")
--. NOTICE: note 44: 4
--. NOTICE: note 46: 8
--. NOTICE: 48: t 1
--. NOTICE: note 75: 1
--. NOTICE: 76: f (,)
--. NOTICE: 77: f (,)
--. NOTICE: 79: <NULL> <NULL> 6
--. NOTICE: note 0: <NULL>
--. NOTICE: note 40: x y
--. NOTICE: note 39: <NULL>
--. NOTICE: note 42: 40
--. NOTICE: note 44: <NULL>
--. NOTICE: note 46: <NULL>
--. NOTICE: note 47: 4
--. NOTICE: note 49: 8
--. NOTICE: note 50: 7
--. NOTICE: note 53: (5,"")
--. NOTICE: note 52: (5,"")
--. NOTICE: note 51: 6
--. NOTICE: note 73: 1
--. NOTICE: note 73: 2
--. NOTICE: note 75: 1
--. NOTICE: 76: f (,)
--. NOTICE: 77: f (,)
--. NOTICE: 79: <NULL> <NULL> <NULL>

select f37(((note(80, (note(81, (row((0 - 31), left(format('%s/%L', note(82, ((currval('counter')::int * 1.19))::numeric), upper((select note(83, ('x y ')::text))::text)), 20))::pair)::pair))::pair)).a + greatest((select note(84, (17)::int)), note(85, (6)::int))), null);
--> (,)
--. NOTICE: note 82: 13.09
--. NOTICE: note 83: x y
--. NOTICE: note 81: (-31,"13.09/'X Y '")
--. NOTICE: note 80: (-31,"13.09/'X Y '")
--. NOTICE: note 84: 17
--. NOTICE: note 85: 6
--. NOTICE: note 40: x y
--. NOTICE: note 39: 0
--. NOTICE: note 41: (1,"x y ")
--. NOTICE: note 44: -2
--. NOTICE: note 46: -14
--. NOTICE: note 47: 4
--. NOTICE: 48: t 1
--. NOTICE: note 75: 1
--. NOTICE: 76: f (,)
--. NOTICE: 77: f (,)
--. NOTICE: 79: <NULL> <NULL> 6

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 11|start|{"(1,2,\"\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,2,\"item 2\",3.50)","(3,19,it's,4.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1(a int, inout b text, out n amount) language plpgsql as $$
<<l2>>
declare
  total int;
  b text := left(format('%s/%L', exists (select from items s where s.id = 5), b), 20);
begin
  if nextval('calls') > 25 then return ; end if;
  insert into items (id, qty) select nextval('counter'), note(3, g) from generate_series(2, 3) g;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '4: % %', found, processed;
  end;
  if (f1.b is distinct from left(b::text, 20)) then
    select note(5, g) as id, 'it''s'::text as label from generate_series(1, 0) g into a, b;
  elsif (note(6, (cardinality((select note(7, ('[0:1]={4,5}'::int[])::int[]))))::int) = l2.total) then
    declare c8 refcursor; begin
      open c8 for select id, label::text from items where id >= 3 order by id limit 3;
      <<l9>> foreach total in array coalesce((note(10, (array[21, 1]::int[])::int[]))[:3], '{}') loop
        raise info '11: % % %', pg_typeof(a), a is null, to_json(a);
        raise notice '12: % % %', total, found, total;
      end loop;
      move relative 2 from c8;
      close c8;
    end;
  else
    perform round(note(13, (note(14, (3.5)::numeric))::numeric) * 0.5 % 1000, 2);
  end if;
  raise info '15: % % %', pg_typeof(found), found is null, to_json(found);
  return ;
end $$;
--> CREATE FUNCTION

select g, f1(b => left(note(16, ((select note(17, ('x y ')::text)))::text) || note(18, (note(19, ('it''s')::text))::text), 20), a => coalesce(note(20, (2)::int), (note(21, (1)::int) + cardinality((select note(22, ((select note(23, (array(select s.qty from items s order by s.id limit 3))::int[])))::int[])))))) from generate_series(1, 2) g;
--> 1|("x y it's",)
--> 2|("x y it's",)
--. NOTICE: note 20: 2
--. NOTICE: note 17: x y
--. NOTICE: note 16: x y
--. NOTICE: note 19: it's
--. NOTICE: note 18: it's
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. INFO: 15: boolean f false
--. NOTICE: note 20: 2
--. NOTICE: note 16: x y
--. NOTICE: note 19: it's
--. NOTICE: note 18: it's
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. INFO: 15: boolean f false

begin;
--> BEGIN

select f1((note(24, (note(25, (6)::int))::int) + (case note(26, (note(27, (4)::int))::int) when 18 then (9 + 9) when 2 then 9 else 3 end)), note(0, null::text));
--> (,)
--. NOTICE: note 25: 6
--. NOTICE: note 24: 6
--. NOTICE: note 27: 4
--. NOTICE: note 26: 4
--. NOTICE: note 0: <NULL>
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. INFO: 15: boolean f false

rollback;
--> ROLLBACK

create function f28(x anyelement, y anyelement) returns anyelement language plpgsql strict as $$
<<l29>>
declare
  r alias for $2;
  rec items%rowtype := (select note(30, (note(31, (note(32, (row(3, 6, 'né', 6.5)::items)::items))::items))::items));
begin
  if nextval('calls') > 25 then return y; end if;
  raise notice '33: % % %', x, x, x;
  <<l34>> declare
    line alias for $0;
    b int := l29.rec.qty;
  begin
    select (l29.rec.qty > l29.rec.qty) into f28.found;
    assert ((rec.id <= rec.qty) and (rec.price < round(6.5 * 8.5 % 1000, 3))), '12';
  exception when raise_exception or no_data_found then
    raise notice '35: % %', sqlstate, sqlerrm;
    if rec.id % 5 = 0 then return coalesce(line, (case when (note(36, (rec.id)::int) <> 8) then coalesce(x, y) else (case when (((r is null) and (note(37, (array[rec.id, (case when (rec.qty < greatest(note(38, (28)::int), rec.qty)) then 4 else 2 end)]::int[])::int[]) is distinct from (select note(39, (array[5, nextval('counter')::int]::int[])::int[])))) or (rec.qty <> note(40, (l29.rec.qty)::int))) then line else y end) end)); end if;
    select * into rec.label, rec.price from f1(cardinality((select note(41, (array[4, null])::int[]))), l29.rec.label);
  when others or assert_failure then
    raise notice '42: % %', sqlstate, sqlerrm;
    declare c43 refcursor; begin
      open c43 for select note(44, id) as id, label::text from items order by items.id desc limit 3;
      fetch next from c43 into rec.price, rec.label;
      raise notice '45: % %', found, row(rec.price, rec.label);
      <<l46>> declare
      begin
        raise notice '47: % %', (rec.id <> note(48, (25)::int)), f28.x;
        raise unique_violation using message = concat('m', array[24, rec.qty]::int[]), constraint = 'own';
      exception when division_by_zero then
        raise notice '49: % %', sqlstate, sqlerrm;
      when others or assert_failure then
        declare code text; more text; begin
          get stacked diagnostics code = returned_sqlstate, more = table_name;
          raise notice '50: % %', code, more;
        end;
        raise notice '51: % % %', y, x, rec;
        raise info '52: % % %', pg_typeof(rec), rec is null, to_json(rec);
      end;
      fetch next from c43 into rec.price, rec.label;
      raise notice '53: % %', found, row(rec.price, rec.label);
      rec.qty := rec.qty + b;
      close c43;
    end;
    if (rec.id = 6) then
      rec.label := rec.label || length(rec.label) || right(rec.label, 1);
    elsif exists (select from items s where s.id = 1) then
      select * into rec.label, rec.price from f1(1, 'Bc');
    else
      update items set qty = (select s.qty from items s where s.id = 5), price = price + 1 where id = 3 returning qty, label into b, rec.label;
    end if;
  end;
  raise notice '54: % %', note(55, (1)::int), l29.r;
  return l29.r;
end $$;
--> CREATE FUNCTION

select f28((note(56, (note(57, ((case when (note(58, (substr('Bc', coalesce(abs(4) % 4, 1), 3))::text)::text > note(59, (('a' || (select s.qty from items s where s.id = 1)))::text) collate "C") then array[1, null] else array[2, null] end))::int[]))::int[]))::int[], (note(60, (f28((array[note(61, ((4 - (case when ((exists (select from items s where s.id = 6) or exists (select from items s where s.id = 5)) and exists (select from items s where s.id = 3)) then 4 else 7 end)))::int), note(62, (3.67)::numeric)::int]::int[])::int[], '{}'::int[]::int[]))::int[]))::int[]);
--> {}
--. NOTICE: note 58: Bc
--. NOTICE: note 59: a2
--. NOTICE: note 57: {2,NULL}
--. NOTICE: note 56: {2,NULL}
--. NOTICE: note 61: -3
--. NOTICE: note 62: 3.67
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: {-3,4} {-3,4} {-3,4}
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 {}
--. NOTICE: note 60: {}
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: {2,NULL} {2,NULL} {2,NULL}
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 {}

begin;
--> BEGIN

select f28((row((case when (not (note(63, (restock(1))::int) = any (((note(64, (f28((note(65, (array[7, 1, 5])::int[]))::int[], array[6, 5, 5]::int[]))::int[]))[coalesce(abs(note(66, (least(5, 12))::int)) % 4, 1):3])::int[]))) then note(67, (0)::int) else length(f28((upper(substr('Bc', 1, 3)::text))::text, ''::text)) end), note(68, (note(69, ('a')::text))::text))::pair)::pair, ((case when (note(70, ((f28(((9.5 + 16.0))::numeric, 4.5::numeric) - 2.5))::numeric) <> ((note(71, (0.5)::numeric) / 3) - (note(72, (1.5)::numeric) - note(73, (0.89)::numeric)))) then (select note(74, (row((select note(75, (note(76, (2)::int))::int)), (select note(77, (note(78, (left(format('%s/%L', 3.3, ''), 20))::text))::text)))::pair)::pair)) else row(17, left(format('%s/%L', f28((11.73)::numeric, 1.5::numeric), note(79, ('x y ')::text)), 20))::pair end))::pair);
--> (2,3.3/'')
--. NOTICE: note 63: 3
--. NOTICE: note 65: {7,1,5}
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: {7,1,5} {7,1,5} {7,1,5}
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 {6,5,5}
--. NOTICE: note 64: {6,5,5}
--. NOTICE: note 66: 5
--. NOTICE: note 67: 0
--. NOTICE: note 69: a
--. NOTICE: note 68: a
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: 25.5 25.5 25.5
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 4.5
--. NOTICE: note 70: 2.0
--. NOTICE: note 71: 0.5
--. NOTICE: note 72: 1.5
--. NOTICE: note 73: 0.89
--. NOTICE: note 76: 2
--. NOTICE: note 75: 2
--. NOTICE: note 78: 3.3/''
--. NOTICE: note 77: 3.3/''
--. NOTICE: note 74: (2,3.3/'')
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: (0,a) (0,a) (0,a)
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 (2,3.3/'')

commit;
--> COMMIT

select f28((note(80, (row(((select note(81, (6)::int)) - nextval('counter')::int), substr(f28((('a' || cardinality(note(82, (((case when (not (exists (select from items s where s.id = 4) and exists (select from items s where s.id = 4))) then (case when ((exists (select from items s where s.id = 2) and exists (select from items s where s.id = 3)) and (not exists (select from items s where s.id = 6))) then 9 else 2 end) else 7 end)::int || array[(case when ((exists (select from items s where s.id = 4) and exists (select from items s where s.id = 6)) and exists (select from items s where s.id = 1)) then length('né') else 7 end), (greatest(0, 18) * (3 * 4 % 50) % 50)]::int[]))::int[]))))::text, 'a'::text), 2, 3))::pair)::pair))::pair, (note(83, (row(note(84, (9)::int), note(85, ('x y ')::text))::pair)::pair))::pair);
--> (9,"x y ")
--. NOTICE: note 81: 6
--. NOTICE: note 82: {7,7,16}
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: a3 a3 a3
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 a
--. NOTICE: note 80: (-12,"")
--. NOTICE: note 84: 9
--. NOTICE: note 85: x y
--. NOTICE: note 83: (9,"x y ")
--. NOTICE: note 32: (3,6,né,6.50)
--. NOTICE: note 31: (3,6,né,6.50)
--. NOTICE: note 30: (3,6,né,6.50)
--. NOTICE: 33: (-12,"") (-12,"") (-12,"")
--. NOTICE: note 55: 1
--. NOTICE: 54: 1 (9,"x y ")

create function f86(a int, b text) returns int language plpgsql immutable
set search_path = answers as $$
<<l87>>
declare
  x pair := row(4, 'Bc')::pair;
  a int[] := '[0:1]={4,5}'::int[];
begin
  a := ((cardinality(a) / nullif(x.a, 0)) + 19)::int || a;
  null;
  null;
  return (8.52 + 7.5);
end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table f86_keys (id int, label text, key int generated always as (f86(id, label)) stored);
--> CREATE TABLE

create index on f86_keys (f86(id + 1, label));
--> CREATE INDEX

insert into f86_keys values (38, 'x y '), (7, null) returning *;
--> 38|x y |16
--> 7|-|16

create function f88(x int, depth int default 2) returns int language plpgsql as $$
begin
  perform set_config('app.mode', 'mode 89', false);
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '90: % %', found, processed;
  end;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '91: % %', found, processed;
  end;
  if depth > 0 then x := x + f88(0, depth - 1) - x % 3; end if;
  x := nextval('counter')::int;
  return x;
end $$;
--> CREATE FUNCTION

select f88(27);
--> 21
--. NOTICE: 90: t 1
--. NOTICE: 91: t 1
--. NOTICE: 90: t 1
--. NOTICE: 91: t 1
--. NOTICE: 90: t 1
--. NOTICE: 91: t 1

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 21|mode 89|{"(1,3,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1(a int, b text default 'd') returns setof pair
language plpgsql as $$
<<l2>>
declare
  y numeric := (note(3, (trunc(3.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric) / 5);
  line items%rowtype := note(4, (note(5, (note(6, (row(3, 8, '12', 5.47)::items)::items))::items))::items);
  val varchar;
begin
  if nextval('calls') > 25 then return ; end if;
  line.label := line.label || left('it''s', 3) || line.id;
  begin
    line.qty := line.qty + (5 - line.qty);
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = constraint_name;
      raise notice '7: % %', code, more;
    end;
  end;
  insert into items (id, qty) select nextval('counter'), note(8, g) from generate_series(2, 3) g;
  raise warning '9: % 100%%', row(7, 'Bc')::pair using detail = concat('d', note(10, ('[0:1]={4,5}'::int[])::int[])), hint = 'h';
  return ;
end $$;
--> CREATE FUNCTION

select f1(b => left((select note(11, (left('' || 'it''s', 20))::text)) || left(substr('x y ', 3, 3) || (note(12, (row(6, '12')::pair)::pair)).b, 20), 20), a => (select note(13, (0)::int)));
--. NOTICE: note 13: 0
--. NOTICE: note 11: it's
--. NOTICE: note 12: (6,12)
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 8: 2
--. NOTICE: note 8: 3
--. NOTICE: note 10: [0:1]={4,5}
--. WARNING: 9: (7,Bc) 100%
--. DETAIL: d[0:1]={4,5}
--. HINT: h

begin;
--> BEGIN

select f1((case note(14, (note(15, ((select note(16, (23)::int)))::int))::int) when note(17, (cardinality(note(18, ((select note(19, (array[7, 8, 9])::int[])))::int[])))::int) then note(20, ((23 + 6))::int) when 2 then (coalesce(note(21, (9)::int), 8) + note(22, (2)::int)) else 23 end), note(23, (note(24, ('Bc')::text))::text));
--. NOTICE: note 16: 23
--. NOTICE: note 15: 23
--. NOTICE: note 14: 23
--. NOTICE: note 19: {7,8,9}
--. NOTICE: note 18: {7,8,9}
--. NOTICE: note 17: 3
--. NOTICE: note 24: Bc
--. NOTICE: note 23: Bc
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 8: 2
--. NOTICE: note 8: 3
--. NOTICE: note 10: [0:1]={4,5}
--. WARNING: 9: (7,Bc) 100%
--. DETAIL: d[0:1]={4,5}
--. HINT: h

rollback;
--> ROLLBACK

create procedure f25(inout x int) language plpgsql as $$
<<l26>>
declare
  a text := note(27, (left(x::text, 20))::text);
  total int;
  x bounded := 8;
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    update items set label = upper(('it''s' || 1)::text) where id = 2;
    execute format('select note(28, g), %L::text from generate_series(1, 0) g', a) into total, a;
  exception when others then
    raise notice '29: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l30>> declare
      total numeric := trunc(note(31, (0.5)::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12);
    begin
      raise notice '32: % % %', x, a, found;
      execute 'select id, label || $2 from items where id > $1 order by id limit 3' using coalesce(l26.x, x), l26.a::text into x, a;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '33: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '34: % %', found, processed;
      end;
      raise warning '35: % 100%%', l26.total using detail = concat('d', note(36, ('{}'::int[])::int[])), hint = 'h';
    end l30;
    if (total in (7, 5, 2)) then
      a := 'it''s';
    elsif (total in (37, 5, 0)) then
      declare y record; begin
        <<l37>> for y in select note(38, id) as id, label::text from items order by items.id desc limit 3 loop
          perform note(39, (left(concat_ws('-', (7 - note(40, (22)::int)), note(41, ((select note(42, (row(1, 'né')::pair)::pair)))::pair)), 20))::text);
          y.label := left(substr(left('12' || '', 20), 2, 3) || (note(43, (note(44, (row(5, '12')::pair)::pair))::pair)).b, 20);
        end loop;
        raise notice '45: % % %', a, found, a;
      end;
    else
      raise notice '46: % % %', a, found, x;
    end if;
  exception when others then
    raise notice '47: % %', sqlstate, sqlerrm;
  end;
  raise notice '48: % % %', total, found, found;
  return ;
end $$;
--> CREATE PROCEDURE

call f25(8);
--> 8
--. NOTICE: note 27: 8
--. NOTICE: note 31: 0.5
--. NOTICE: 32: 8 <NULL> t
--. NOTICE: 33: t 2
--. NOTICE: 34: t 2
--. NOTICE: note 36: {}
--. WARNING: 35: <NULL> 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: 46: <NULL> t 12
--. NOTICE: 48: <NULL> t t

create function f49() returns trigger language plpgsql as $$
<<l50>>
declare
  x boolean := (tg_nargs = old.id);
  line record := row(length(tg_op), tg_op)::pair;
begin
  if nextval('calls') > 25 then return coalesce(new, old); end if;
  begin
    old.qty := coalesce(old.id, note(51, (line.a)::int));
    new.price := null;
  exception when others then
    raise notice '52: % %', sqlstate, sqlerrm;
  end;
  old.price := 12.80;
  <<l53>> for old.qty, new.label in select (9 * 1 % 50)::int as id, note(54, (l50.line.b)::text)::text as label loop
    exit when (old.qty in (9, 6, 6));
  end loop;
  raise notice '55: % % %', new, tg_name, new;
  return new;
end $$;
--> CREATE FUNCTION

create trigger f49 after insert or update or delete on watched for each row execute function f49('one', 2);
--> CREATE TRIGGER

delete from watched where id = 4 returning *;
--> 4|8|item 4|5.00
--. NOTICE: note 54: DELETE
--. NOTICE: 55: (,,DELETE,) f49 (,,DELETE,)

insert into watched (id, label) values (3, note(56, (note(57, ((note(58, (row(9, 'né')::pair)::pair)).b)::text))::text)) on conflict do nothing returning *;
--. NOTICE: note 58: (9,né)
--. NOTICE: note 57: né
--. NOTICE: note 56: né

update watched set qty = 14, price = price + 1 where id = 4 returning *;

create function f59(a int, b text default 'd') returns setof int
language plpgsql strict as $$
<<l60>>
declare
  val bounded := coalesce(a, 9);
  n text;
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    n := left(n || left(coalesce(b, '') || n, 20), 20);
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = message_text;
      raise notice '61: % %', code, more;
    end;
  end;
  case a % 4 when 0, 1 then
    perform note(62, id) from items where id < a order by id limit 3;
    a := a + f59.a;
  when 0 then
    raise warning '63: % 100%%', note(64, (array[6, 5, 9])::int[]) using detail = concat('d', note(65, ((select s from items s where s.id = 5))::items)), hint = 'h';
  else
    case when (a is null) then
      raise notice '66: % % %', val, a, n;
    when (not (note(67, ((select note(68, (trunc(14.83 * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric)))::numeric) > (a * 1.19))) is not false then
      <<l69>> for a in reverse 3 .. coalesce(abs(note(70, (length(note(71, (left(b::text, 20))::text)))::int)) % 4, 1) loop
        raise notice '72: % % %', b, a, n;
        raise notice '73: % % %', found, a, val;
      end loop;
    end case;
  end case;
  raise notice '74: % % %', found, found, found;
  return ;
end $$;
--> CREATE FUNCTION

select f59(9, note(75, (note(76, (current_setting('app.mode'))::text))::text));
--. NOTICE: note 76: start
--. NOTICE: note 75: start
--. NOTICE: note 62: 1
--. NOTICE: note 62: 2
--. NOTICE: note 62: 3
--. NOTICE: 74: t t t

select f59(note(77, ((select sum(note(78, h))::int from generate_series(1, 2) h))::int), null);
--. NOTICE: note 78: 1
--. NOTICE: note 78: 2
--. NOTICE: note 77: 3

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 15|start|{"(1,2,\"item 1\",1.25)","(2,4,IT'S1,2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,2,,)","(13,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)"}

call start_over();
--> CALL

create function f1(a int, b text) returns int language plpgsql immutable
set search_path = answers as $$
<<l2>>
declare
  y text not null := 'it''s';
  line record := row(a, 'né')::pair;
  b int[] = (line.a::int || array[0, null]);
begin
  case 22 % 4 when 0, 1 then
    <<l3>> for total in 4 .. 3 loop
      <<l4>> declare
        p record := row(a, line.b)::pair;
        rec items%rowtype := row(3, 6, '', 5.5)::items;
      begin
        null;
        null;
      end l4;
    end loop;
  when (line.a / nullif(a, 0)) then
    y := y || left(line.b, 3) || 7;
  else
    if f1.a % 5 = 0 then return 9.5; end if;
  end case;
  y := y || length(y) || right(y, 1);
  begin
    line.b := line.b || left(left('12' || 'né', 20), 3) || 6;
    if ((line is not null) and (l2.line.a between length(left(concat_ws('-', line.b, (y::text <= '12' collate "C")), 20)) and cardinality(b))) then
      <<l5>> declare
        y items;
      begin
        <<l6>> foreach y.qty in array coalesce((b)[:3], '{}') loop
          null;
        end loop;
        b[line.a % 2][1] := 1 / (coalesce(a, 1) * 0);
      exception when division_by_zero then
        null;
        if (not (l5.y.id > (line.a - (cardinality(l2.b) + coalesce(l5.y.id, 4))))) then
          null;
        end if;
      when others or assert_failure then
        null;
        null;
      end;
    end if;
  exception when others then
    null;
  end;
  null;
  return (7.86 + trunc(5.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12));
end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table f1_keys (id int, label text, key int generated always as (f1(id, label)) stored);
--> CREATE TABLE

create index on f1_keys (f1(id + 1, label));
--> CREATE INDEX

insert into f1_keys values (3, '12'), (8, null) returning *;
--> 3|12|8
--> 8|-|8

create function f7(a int, b text default 'd') returns numeric language plpgsql as $$
<<l8>>
declare
  total int = length(f7.b);
  x items%rowtype := (select s from items s where s.id = 5);
  y items%rowtype := x;
begin
  if nextval('calls') > 25 then return (select note(9, (27)::int)); end if;
  begin
    if total % 5 = 0 then return (3.35 / 1); end if;
    raise notice '10: % %', x.price, l8.y;
  exception when others then
    raise notice '11: % %', sqlstate, sqlerrm;
  end;
  raise notice '12: % %', note(13, (row(3, 'x y ')::pair)::pair), f7.a;
  return x.price;
end $$;
--> CREATE FUNCTION

select f7(note(14, (1)::int), note(15, (note(16, ((select note(17, ('')::text)))::text))::text));
--> 3.3500000000000000
--. NOTICE: note 14: 1
--. NOTICE: note 17:
--. NOTICE: note 16:
--. NOTICE: note 15:

select f7((case when note(18, ((note(19, (0)::int) in (8, 34, 1)))::boolean) then note(20, (lastval()::int)::int) else greatest(nextval('counter')::int, 21) end), note(0, null::text));
--> -
--. NOTICE: note 19: 0
--. NOTICE: note 18: f
--. NOTICE: note 0: <NULL>
--. NOTICE: 10: <NULL> <NULL>
--. NOTICE: note 13: (3,"x y ")
--. NOTICE: 12: (3,"x y ") 21

create function f21(x int, depth int default 2) returns int language plpgsql as $$
begin
  raise notice '22: % %', note(23, ((x::int || note(24, ('[0:1]={4,5}'::int[])::int[])))::int[]), f21.x;
  declare c25 refcursor; begin
    open c25 for select n.qty as id, n.label::text from items n where n.id = 3;
    <<l26>> declare
      b bounded := x;
      x short_list default array[coalesce(note(27, (((select note(28, (6)::int)) - restock(2)))::int), b), f21.x]::int[];
    begin
      x := x || (array[0, null])[1:2];
      b := (select sum(note(29, h))::int from generate_series(1, 2) h) / (b * 0);
    exception when raise_exception or no_data_found then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
        raise notice '30: % %', code, more;
      end;
      declare line record; begin
        <<l31>> for line in select id, label::text from items where id >= b order by id limit 3 loop
          raise notice '32: % % %', line, b, x;
          raise notice '33: % % %', line, found, line;
        end loop;
        raise info '34: % % %', pg_typeof(b), b is null, to_json(b);
      end;
      <<l35>> for found in coalesce(abs(l26.b) % 4, 1) .. 3 loop
        raise info '36: % % %', pg_typeof(x), x is null, to_json(x);
        raise notice '37: % %', note(38, (left('12' || current_setting('app.mode'), 20))::text), l26.x;
      end loop;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = table_name;
        raise notice '39: % %', code, more;
      end;
    end;
    if (x >= least(30, (length((select note(40, ((select note(41, ('x y ')::text)))::text))) * 6 % 50))) then
      f21.found := (x = x);
    end if;
    move relative 2 from c25;
    <<l42>> for found in 0 .. 3 by 1 loop
      found := (1.18 - round(20.34 * 1.5 % 1000, 2));
      found := found + 5;
    end loop;
    close c25;
  end;
  if depth > 0 then x := x + f21(x, depth - 1) - x % 3; end if;
  declare c43 refcursor; begin
    open c43 for execute 'select id, label || $2 from items where id > $1 order by id limit 3' using 8, current_setting('app.mode')::text;
    if (x >= x) then
      declare c44 scroll cursor (low int) for select id, label || 8 as label from items where id > low order by id limit 3; begin
        c44 := null;
        open c44(low := x - 2);
        raise notice '45: % % %', found, found, found;
        raise notice '46: % % %', found, x, x;
        move prior from c44;
        close c44;
      end;
    elsif (found is not null) then
      x := null;
    else
      perform note(47, ((select s from items s where s.id = 2))::items);
    end if;
    move next from c43;
    move next from c43;
    close c43;
  end;
  raise notice '48: % %', f7(0)::int, f21.x;
  return x;
end $$;
--> CREATE FUNCTION

select f21(9);
--> 27
--. NOTICE: note 24: [0:1]={4,5}
--. NOTICE: note 23: [0:2]={9,4,5}
--. NOTICE: 22: [0:2]={9,4,5} 9
--. NOTICE: note 28: 6
--. NOTICE: note 27: 1
--. NOTICE: note 29: 1
--. NOTICE: note 29: 2
--. NOTICE: 39: 22012
--. NOTICE: note 41: x y
--. NOTICE: note 40: x y
--. NOTICE: note 24: [0:1]={4,5}
--. NOTICE: note 23: [0:2]={9,4,5}
--. NOTICE: 22: [0:2]={9,4,5} 9
--. NOTICE: note 28: 6
--. NOTICE: note 27: 0
--. NOTICE: note 29: 1
--. NOTICE: note 29: 2
--. NOTICE: 39: 22012
--. NOTICE: note 41: x y
--. NOTICE: note 40: x y
--. NOTICE: note 24: [0:1]={4,5}
--. NOTICE: note 23: [0:2]={9,4,5}
--. NOTICE: 22: [0:2]={9,4,5} 9
--. NOTICE: note 28: 6
--. NOTICE: note 27: -1
--. NOTICE: note 29: 1
--. NOTICE: note 29: 2
--. NOTICE: 39: 22012
--. NOTICE: note 41: x y
--. NOTICE: note 40: x y
--. NOTICE: 45: t t t
--. NOTICE: 46: t 9 9
--. NOTICE: 10: <NULL> <NULL>
--. NOTICE: note 13: (3,"x y ")
--. NOTICE: 12: (3,"x y ") 0
--. NOTICE: 48: <NULL> 9
--. NOTICE: 45: t t t
--. NOTICE: 46: t 18 18
--. NOTICE: 10: <NULL> <NULL>
--. NOTICE: note 13: (3,"x y ")
--. NOTICE: 12: (3,"x y ") 0
--. NOTICE: 48: <NULL> 18
--. NOTICE: 45: t t t
--. NOTICE: 46: t 27 27
--. NOTICE: 10: <NULL> <NULL>
--. NOTICE: note 13: (3,"x y ")
--. NOTICE: 12: (3,"x y ") 0
--. NOTICE: 48: <NULL> 27

create function f49() returns trigger language plpgsql as $$
<<l50>>
declare
  b amount;
  y constant text := 'x y ';
  x smallint := old.qty;
begin
  if nextval('calls') > 25 then return coalesce(new, old); end if;
  begin
    if (((select note(51, (new.id)::int)) = new.price::int) and ((x >= 3) or (old is not null))) then
      select count(*), sum(price) into x, b from items;
    elsif (new.id > 4) then
      old.price := (((x + (8 + 1)) - (case when (old.qty <> old.id) then old.id else nextval('counter')::int end)) * 1.19);
    else
      insert into items (id, qty) select nextval('counter'), note(52, g) from generate_series(2, 3) g;
    end if;
    old.price := (4 * 1.19);
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = constraint_name;
      raise notice '53: % %', code, more;
    end;
  end;
  raise notice '54: % % %', new, found, tg_table_name;
  return null;
end $$;
--> CREATE FUNCTION

create trigger f49 before insert or update or delete on watched for each row execute function f49('one', 2);
--> CREATE TRIGGER

update watched set qty = 0, price = price + 1 where id = 3 returning *;
--. NOTICE: note 51: 3
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. NOTICE: 54: (3,0,"item 3",4.75) t watched

update watched set qty = 35, price = price + 1 where id = 1 returning *;
--. NOTICE: note 51: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. NOTICE: 54: (1,35,"item 1",2.25) t watched

insert into watched (id, label) values (2, 'a') on conflict do nothing returning *;
--. NOTICE: note 51: 2
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. NOTICE: 54: (2,,a,) t watched

insert into watched values (nextval('counter'), cardinality(note(55, ((select note(56, (note(57, ((case when ((exists (select from items s where s.id = 6) or exists (select from items s where s.id = 3)) or (exists (select from items s where s.id = 1) and exists (select from items s where s.id = 5))) then '{}'::int[] else array[2, null] end))::int[]))::int[])))::int[])), note(58, (note(59, ('Bc')::text))::text), (((select note(60, (6.5)::numeric)) / 1) / 4)) returning *;
--. NOTICE: note 57: {}
--. NOTICE: note 56: {}
--. NOTICE: note 55: {}
--. NOTICE: note 59: Bc
--. NOTICE: note 58: Bc
--. NOTICE: note 60: 6.5
--. NOTICE: note 51: 19
--. NOTICE: 54: (19,0,Bc,1.63) f watched

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 20|start|{"(1,2,\"item 1\",1.25)","(2,7,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(13,2,,)","(14,3,,)","(15,2,,)","(16,3,,)","(17,2,,)","(18,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1(x anyelement) returns anyelement language plpgsql as $$
<<l2>>
declare
  n varchar(8) := 'Bc';
  r record := row((case when (n::text < n collate "C") then note(4, (0)::int) else coalesce(note(5, (note(6, (8)::int))::int), 4) end), (note(7, (row(1, 'né')::pair)::pair)).b)::pair;
  b int[] := (select note(8, (array[r.a, (case r.a when 2 then r.a when 2 then note(9, (7)::int) else 33 end)]::int[])::int[]));
begin
  if nextval('calls') > 25 then return round(15.91 * 3.5 % 1000, 1); end if;
  perform note(10, id) from items where id < 4 order by id limit 3;
  begin
    x := (((select s.qty from items s where s.id = 3) * 1.19) / 4);
  exception when others then
    raise notice '11: % %', sqlstate, sqlerrm;
  end;
  raise info '12: % % %', pg_typeof(found), found is null, to_json(found);
  return 16.31;
end $$;
--> CREATE FUNCTION

select f1(23), f1(14.73), f1(65::bigint);
--> 16|16.31|16
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 1
--. NOTICE: note 10: 2
--. NOTICE: note 10: 3
--. INFO: 12: boolean f true
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 1
--. NOTICE: note 10: 2
--. NOTICE: note 10: 3
--. INFO: 12: boolean f true
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 1
--. NOTICE: note 10: 2
--. NOTICE: note 10: 3
--. INFO: 12: boolean f true

select f1(8::bounded), f1(10.15::amount);
--> 16|16.3
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 1
--. NOTICE: note 10: 2
--. NOTICE: note 10: 3
--. INFO: 12: boolean f true
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 1
--. NOTICE: note 10: 2
--. NOTICE: note 10: 3
--. INFO: 12: boolean f true

create procedure f13(inout x int[]) language plpgsql as $$
<<l14>>
declare
  n int[];
  y varchar := 'Bc';
  found int[] = array[(39 * cardinality(x) % 50), (select note(15, (x[coalesce(abs((select note(16, (7)::int))) % 4, 1)])::int))]::int[];
begin
  if nextval('calls') > 25 then return ; end if;
  begin
    update items set qty = note(17, (note(18, ((select note(19, (3)::int)))::int))::int), price = price + 1 where id = 3;
    insert into items values (nextval('counter'), 27, y, (note(20, (note(21, (coalesce(note(22, (17)::int), 8))::int))::int) * 1.19));
  exception when others then
    raise notice '23: % %', sqlstate, sqlerrm;
  end;
  declare turn24 int := 0; begin
    <<l24>> while turn24 < 3 and ((select note(25, ((1 - (case note(26, (note(27, (5)::int))::int) when note(28, (4)::int) then (6 - 2) when 2 then note(29, (5)::int) else 9 end)))::int)) > 4) is not false loop
      turn24 := turn24 + 1;
      found := found || note(30, (x[3])::int)::int;
    end loop l24;
  end;
  raise info '31: % % %', pg_typeof(x), x is null, to_json(x);
  return ;
end $$;
--> CREATE PROCEDURE

call f13('{}'::int[]);
--> {}
--. NOTICE: note 16: 7
--. NOTICE: note 15: <NULL>
--. NOTICE: note 19: 3
--. NOTICE: note 18: 3
--. NOTICE: note 17: 3
--. NOTICE: note 22: 17
--. NOTICE: note 21: 17
--. NOTICE: note 20: 17
--. NOTICE: note 27: 5
--. NOTICE: note 26: 5
--. NOTICE: note 28: 4
--. NOTICE: note 25: -8
--. INFO: 31: integer[] f []

create function f32(a int, inout b text, out n numeric) language plpgsql as $$
<<l33>>
declare
  total boolean;
  y record := row(a, b)::pair;
  a boolean := (note(34, (coalesce(a, a))::int) <= (a + 9));
begin
  if nextval('calls') > 25 then return ; end if;
  y.b := y.b || left((note(35, (row(f32.a, (note(36, (row(l33.y.a, (case when (b::text = 'né' collate "C") then 'x y ' else 'né' end))::pair)::pair)).b)::pair)::pair)).b, 3) || greatest((y.a / nullif(y.a, 0)), 2);
  raise notice '37: % % %', found, found, a;
  return ;
end $$;
--> CREATE FUNCTION

select f32((((3 + 18) / nullif(note(38, (note(39, (1)::int))::int), 0)) * 25 % 50), 'né');
--> (né,)
--. NOTICE: note 39: 1
--. NOTICE: note 38: 1
--. NOTICE: note 34: 25
--. NOTICE: note 36: (25,"x y ")
--. NOTICE: note 35: (25,"x y ")
--. NOTICE: 37: f f t

select f32(note(40, (9)::int), note(41, ((select note(42, ('')::text)))::text));
--> ("",)
--. NOTICE: note 40: 9
--. NOTICE: note 42:
--. NOTICE: note 41:
--. NOTICE: note 34: 9
--. NOTICE: note 36: (9,né)
--. NOTICE: note 35: (9,né)
--. NOTICE: 37: f f t

create function f43(x anyelement) returns anyelement language plpgsql set app.mode = 'inside' as $$
<<l44>>
declare
  b numeric := 2.2;
  p pair;
  val int := ((select note(45, (p.a)::int)) + p.a);
begin
  if nextval('calls') > 25 then return (p).a; end if;
  p.b := p.b || left('', 3) || (lastval()::int - 6);
  raise notice '46: % % %', p, x, p;
  raise notice '47: % %', (p.a = greatest(cardinality(note(48, (note(49, (note(50, ('{}'::int[])::int[]))::int[]))::int[])), 18)), l44.val;
  return 15.67;
end $$;
--> CREATE FUNCTION

select f43(8), f43(3.5), f43(74::bigint);
--> 16|15.67|16
--. NOTICE: note 45: <NULL>
--. NOTICE: 46: (,) 8 (,)
--. NOTICE: note 50: {}
--. NOTICE: note 49: {}
--. NOTICE: note 48: {}
--. NOTICE: 47: <NULL> <NULL>
--. NOTICE: note 45: <NULL>
--. NOTICE: 46: (,) 3.5 (,)
--. NOTICE: note 50: {}
--. NOTICE: note 49: {}
--. NOTICE: note 48: {}
--. NOTICE: 47: <NULL> <NULL>
--. NOTICE: note 45: <NULL>
--. NOTICE: 46: (,) 74 (,)
--. NOTICE: note 50: {}
--. NOTICE: note 49: {}
--. NOTICE: note 48: {}
--. NOTICE: 47: <NULL> <NULL>

select f43(5::bounded), f43(9.5::amount);
--> 16|15.7
--. NOTICE: note 45: <NULL>
--. NOTICE: 46: (,) 5 (,)
--. NOTICE: note 50: {}
--. NOTICE: note 49: {}
--. NOTICE: note 48: {}
--. NOTICE: 47: <NULL> <NULL>
--. NOTICE: note 45: <NULL>
--. NOTICE: 46: (,) 9.5 (,)
--. NOTICE: note 50: {}
--. NOTICE: note 49: {}
--. NOTICE: note 48: {}
--. NOTICE: 47: <NULL> <NULL>

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 12|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,3,\"item 3\",4.75)","(4,8,\"item 4\",5.00)","(12,27,Bc,20.23)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}
