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
  if nextval('calls') > 50 then return 0.5; end if;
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
  raise notice '12: % % %', n, found, found;
  return (note(13, (1.24)::numeric) + f1.x);
end $$;
--> CREATE FUNCTION

select f1(5), f1(4.5), f1(187::bigint);
--> 6|5.74|188
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: <NULL> f f
--. NOTICE: note 13: 1.24
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: <NULL> f f
--. NOTICE: note 13: 1.24
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: <NULL> f f
--. NOTICE: note 13: 1.24

select f1(8::bounded), f1(20.52::amount);
--> 9|21.7
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: <NULL> f f
--. NOTICE: note 13: 1.24
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: <NULL> f f
--. NOTICE: note 13: 1.24

create procedure f14(a int, inout x text, out b text) language plpgsql as $$
<<l15>>
declare
  n varchar(8) := 'Bc';
  y alias for n;
  b numeric not null := 9.5;
  x items;
  rec sound_pair;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    <<l16>> declare
      x nest := row(rec, note(17, (array[4, null])::int[]));
    begin
      select l15.x.qty::int as id, note(18, (note(19, (n)::text))::text)::text as label into rec.a, rec.b;
      rec.a := 'né'::text;
    exception when raise_exception or no_data_found then
      raise notice '20: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '21: % %', sqlstate, sqlerrm;
      select id, label::text from items where id >= a order by id limit 3 into b, rec.b;
      x.list := x.list || 1::int;
    end;
    <<l22>> for x.price, n in select 3::int as id, 'né'::text as label loop
      x.qty := (((1 * 1.19) / 7) / 6);
      raise warning '23: % 100%%', array[1, null] using detail = concat('d', x.label), hint = 'h';
    end loop;
  exception when others then
    raise notice '24: % %', sqlstate, sqlerrm;
  end;
  x.qty := x.qty + a;
  <<l25>> declare
    found text := 'a';
  begin
    perform 9.85;
    insert into items (id, qty) values (1, rec.a) on conflict (id) do update set qty = excluded.qty + 1 returning qty, label into rec.a, n;
    if (l15.rec.a = any ((note(26, (array(select s.qty from items s order by s.id limit 3))::int[]))::int[])) then
      x.qty := x.price;
      rec := row(8.72, (case when exists (select from items s where s.id = 2) then 18 else (note(27, (row(37, found)::pair)::pair)).a end));
    elsif exists (select from items s where s.id = 5) then
      select id, label::text from items where id >= 1 order by id limit 3 into rec.a, n;
    else
      raise notice '28: % % %', x, b, a;
    end if;
    select x.id::int as id, (case when (rec.a >= (a - rec.a)) then 'Bc' else 'né' end)::text as label into strict x.price, rec.b;
  exception when data_exception then
    raise notice '29: % %', sqlstate, sqlerrm;
    perform 16.83;
    <<l30>> declare
      found constant boolean := ((x.price > (l15.x.qty * 1.19)) and (x.price = b));
      x items.price%type := b;
    begin
      l15.rec := row((case note(31, (l15.x.id)::int) when 9 then l15.rec.a when 2 then l15.x.price::int else 2 end), sqlstate)::pair;
      y := y || length(y) || right(y, 1);
      <<l32>> for x, y in select note(33, id) as id, label::text from items order by items.id desc limit 3 loop
        raise notice '34: % % %', x, y, b;
        raise notice '35: % % %', y, n, x;
      end loop;
      y := y || 'lost' || 1 / (a * 0);
    exception when division_by_zero then
      raise notice '36: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '37: % %', sqlstate, sqlerrm;
      <<l38>> declare
        r items;
      begin
        raise notice '39: % %', r.id, l15.rec;
        raise notice '40: % % %', y, b, b;
        raise notice '41: % % %', x, r, r;
        r.qty := 'x y '::text;
      exception when raise_exception or no_data_found then
        raise notice '42: % %', sqlstate, sqlerrm;
      when others or assert_failure then
        raise notice '43: % %', sqlstate, sqlerrm;
      end;
    end;
  when others or assert_failure then
    raise notice '44: % %', sqlstate, sqlerrm;
    x := (select s from items s where s.id = 2);
    update items set price = price + 1 where id > 1;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '45: % %', found, processed;
    end;
  end;
  raise info '46: % % %', pg_typeof(b), b is null, to_json(b);
  return ;
end $$;
--> CREATE PROCEDURE

call f14(5, 'Bc', null);
--> Bc|-
--. NOTICE: note 17: {4,NULL}
--. NOTICE: note 19: Bc
--. NOTICE: note 18: Bc
--. NOTICE: 21: 22P02 invalid input syntax for type integer: "né"
--. WARNING: 23: {1,NULL} 100%
--. DETAIL: d
--. HINT: h
--. NOTICE: note 26: {NULL,4,NULL}
--. NOTICE: 28: (,5,,3.00) 12 5
--. INFO: 46: numeric f 12

create function f47(a int, b text default 'd') returns pair language plpgsql as $$
<<l48>>
declare
  y numeric := note(49, (note(50, (7.11)::numeric))::numeric);
  b int := a;
begin
  if nextval('calls') > 50 then return row(9, ('' || restock(b)))::pair; end if;
  begin
    if ((((note(51, ((9 + (case when (a = f47.a) then 3 else note(52, (1)::int) end)))::int) < cardinality(note(53, (note(54, (array[b, b]::int[])::int[]))::int[]))) and (a = b)) or (b > (select note(55, (4)::int)))) or (f47.a > coalesce(note(56, ((case when (b > b) then note(57, (14)::int) else b end))::int), 8))) then
      b := f47.a;
      perform note(58, id) from items where id < 1 order by id limit 3;
    elsif (note(59, (note(60, (note(61, ((b::int || array[3, 4, 1]))::int[]))::int[]))::int[]) is distinct from '{}'::int[]) then
      update items set price = price + 1 where id > 2;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '63: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '64: % %', found, processed;
      end;
    else
      <<l65>> declare
        line record := row(b, upper(note(66, (note(67, ('it''s')::text))::text)::text))::pair;
      begin
        b := b + line.a;
        assert found, left('it''s' || left('a' || upper('x y '::text), 20), 20);
      exception when data_exception then
        declare code text; more text; begin
          get stacked diagnostics code = returned_sqlstate, more = message_text;
          raise notice '68: % %', code, more;
        end;
        <<l69>> declare
        begin
          raise notice '70: % %', note(71, (array[4, f47.a]::int[])::int[]), l48.y;
          raise notice '72: % % %', b, line, b;
          insert into items (id) values (nextval('counter')), (1), (1);
        exception when data_exception then
          raise notice '73: % %', sqlstate, sqlerrm;
          raise info '74: % % %', pg_typeof(line), line is null, to_json(line);
          raise warning '75: % 100%%', length(left(format('%s/%L', (1 - nextval('counter')::int), left(b::text, 20)), 20)) using detail = concat('d', row(7, 0, 'it''s', 5.7)::items), hint = 'h';
        when others or assert_failure then
          declare code text; more text; begin
            get stacked diagnostics code = returned_sqlstate, more = table_name;
            raise notice '76: % %', code, more;
          end;
          raise notice '77: % % %', a, line, found;
          raise notice '78: % % %', line, a, found;
        end;
      when others or assert_failure then
        raise notice '79: % %', sqlstate, sqlerrm;
      end;
    end if;
    y := note(80, ((((case f47.a when b then 4 when 2 then note(81, (a)::int) else 26 end) * 1.19) - y))::numeric);
  exception when others then
    raise notice '82: % %', sqlstate, sqlerrm;
  end;
  begin
    perform cardinality(note(83, (note(84, (array[8, null])::int[]))::int[]));
    <<l85>> declare
    begin
      b := b + (note(86, ((select note(87, (row(a, left(left(format('%s/%L', 5.5, (note(88, (row(2, 'né')::pair)::pair)).b), 20) || (case when ((select note(89, (b)::int)) < note(90, (0)::int)) then 'x y ' else f47.b end), 20))::pair)::pair)))::pair)).a;
      a := ((b + 9) * 5 % 50) / (a * 0);
    exception when sqlstate '23000' then
      raise notice '91: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
        raise notice '92: % %', code, more;
      end;
    end;
  exception when others then
    raise notice '93: % %', sqlstate, sqlerrm;
  end;
  begin
    declare c94 cursor (low int) for select id, label || 38 as label from items where id > low order by id limit 3; begin
      <<l94>> for x in c94(nextval('counter')::int % 4) loop
        raise notice '95: % %', note(96, ('it''s')::text), l48.y;
        perform '12';
        if (select note(98, ((note(99, (8)::int) <> (select count(*)::int from items)))::boolean)) then
          raise notice '100: % % %', a, x, found;
        end if;
      end loop;
    end;
    y := a::text;
  exception when others then
    raise notice '101: % %', sqlstate, sqlerrm;
  end;
  insert into items (id, qty) select nextval('counter'), note(104, g) from generate_series(2, 3) g;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '105: % %', found, processed;
  end;
  b := b + nextval('counter')::int;
  raise notice '106: % % %', y, a, found;
  return note(107, (row(b, 'né')::pair)::pair);
end $$;
--> CREATE FUNCTION

select g, f47(g, note(0, null::text)) from generate_series(1, 2) g;
--> 1|(27,né)
--> 2|(33,né)
--. NOTICE: note 0: <NULL>
--. NOTICE: note 50: 7.11
--. NOTICE: note 49: 7.11
--. NOTICE: note 51: 12
--. NOTICE: note 54: {1,1}
--. NOTICE: note 53: {1,1}
--. NOTICE: note 55: 4
--. NOTICE: note 56: 1
--. NOTICE: note 61: {1,3,4,1}
--. NOTICE: note 60: {1,3,4,1}
--. NOTICE: note 59: {1,3,4,1}
--. NOTICE: 63: t 12
--. NOTICE: 64: t 12
--. NOTICE: note 80: -2.35
--. NOTICE: note 84: {8,NULL}
--. NOTICE: note 83: {8,NULL}
--. NOTICE: note 88: (2,né)
--. NOTICE: note 89: 1
--. NOTICE: note 90: 0
--. NOTICE: note 87: (1,)
--. NOTICE: note 86: (1,)
--. NOTICE: 92: 22012
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 1 (3,"item 338") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 1 (4,"item 438") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 1 (12,) t
--. NOTICE: note 104: 2
--. NOTICE: note 104: 3
--. NOTICE: 105: t 2
--. NOTICE: 106: 1 1 t
--. NOTICE: note 107: (27,né)
--. NOTICE: note 0: <NULL>
--. NOTICE: note 50: 7.11
--. NOTICE: note 49: 7.11
--. NOTICE: note 51: 12
--. NOTICE: note 54: {2,2}
--. NOTICE: note 53: {2,2}
--. NOTICE: note 55: 4
--. NOTICE: note 56: 2
--. NOTICE: note 61: {2,3,4,1}
--. NOTICE: note 60: {2,3,4,1}
--. NOTICE: note 59: {2,3,4,1}
--. NOTICE: 63: t 14
--. NOTICE: 64: t 14
--. NOTICE: note 80: -2.35
--. NOTICE: note 84: {8,NULL}
--. NOTICE: note 83: {8,NULL}
--. NOTICE: note 88: (2,né)
--. NOTICE: note 89: 2
--. NOTICE: note 90: 0
--. NOTICE: note 87: (2,)
--. NOTICE: note 86: (2,)
--. NOTICE: 92: 22012
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 2 (3,"item 338") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 2 (4,"item 438") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 2 (12,) t
--. NOTICE: note 104: 2
--. NOTICE: note 104: 3
--. NOTICE: 105: t 2
--. NOTICE: 106: 2 2 t
--. NOTICE: note 107: (33,né)

select * from f47(length((case note(108, (note(109, ((case note(110, (1)::int) when 0 then 6 when 2 then 31 else 7 end))::int))::int) when 35 then (case when ((select note(111, ((round(note(112, (4.62)::numeric) * 2.5 % 1000, 1) / 7))::numeric)) >= 18.46) then note(113, ('né')::text) else note(114, ('né')::text) end) when 2 then note(115, (note(116, ('a')::text))::text) else 'x y ' end)), null);
--> 41|né
--. NOTICE: note 110: 1
--. NOTICE: note 109: 7
--. NOTICE: note 108: 7
--. NOTICE: note 50: 7.11
--. NOTICE: note 49: 7.11
--. NOTICE: note 51: 12
--. NOTICE: note 54: {4,4}
--. NOTICE: note 53: {4,4}
--. NOTICE: note 55: 4
--. NOTICE: note 56: 4
--. NOTICE: note 61: {4,3,4,1}
--. NOTICE: note 60: {4,3,4,1}
--. NOTICE: note 59: {4,3,4,1}
--. NOTICE: 63: t 16
--. NOTICE: 64: t 16
--. NOTICE: note 80: -2.35
--. NOTICE: note 84: {8,NULL}
--. NOTICE: note 83: {8,NULL}
--. NOTICE: note 88: (2,né)
--. NOTICE: note 89: 4
--. NOTICE: note 90: 0
--. NOTICE: note 87: (4,)
--. NOTICE: note 86: (4,)
--. NOTICE: 92: 22012
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 4 (3,"item 338") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 4 (4,"item 438") t
--. NOTICE: note 96: it's
--. NOTICE: 95: it's -2.35
--. NOTICE: note 99: 8
--. NOTICE: note 98: t
--. NOTICE: 100: 4 (12,) t
--. NOTICE: note 104: 2
--. NOTICE: note 104: 3
--. NOTICE: 105: t 2
--. NOTICE: 106: 4 4 t
--. NOTICE: note 107: (41,né)

create procedure f117(inout x text) language plpgsql as $$
<<l118>>
declare
  found int := note(119, (greatest(3, (5 - 2)))::int);
  n numeric := 9.5;
  x pair;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    insert into items (id, label) values (1, note(120, ('')::text)) on conflict do nothing;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '121: % %', found, processed;
    end;
    found := 12.42;
  exception when others then
    raise notice '122: % %', sqlstate, sqlerrm;
  end;
  if (found > 6) then
    declare c123 cursor for select id from items where id < 4 order by id for update; begin
      for locked in c123 loop
        update items set qty = locked.id + 8 where current of c123;
      end loop;
    end;
    raise notice '124: % % %', found, n, found;
  end if;
  begin
    x.b := note(125, (x.b)::text);
    if (note(126, (coalesce(x.a, found))::int) <> l118.found) then
      raise notice '127: % % %', x, x, n;
    elsif (not exists (select from items s where s.id = 5)) then
      x.a := (cardinality(note(128, (note(129, (array[9, 9, 5])::int[]))::int[])) / nullif(found, 0));
    else
      perform (x.a::int || '[0:1]={4,5}'::int[]);
    end if;
    x.a := (least(found, 40) + restock(3));
  exception when others then
    raise notice '131: % %', sqlstate, sqlerrm;
  end;
  <<l132>> declare
    total int[] := (case when (x is null) then array(select s.qty from items s order by s.id limit 3) else (note(133, (note(134, ('{}'::int[])::int[]))::int[]))[1:coalesce(abs(coalesce(found, x.a)) % 4, 1)] end);
    v135 found%type := (x.a / nullif(l118.found, 0));
    r items;
  begin
    insert into items values (nextval('counter'), (l118.x).a, ('né' || 5), coalesce(f1(((10.52 / 1))::numeric), (((x).a * 1.19) / 4))) returning qty, label into r.price, r.label;
    select * into r from items where id = 4;
    raise notice '136: % % %', found, found, x;
  end l132;
  begin
    x.a := (x).a;
    <<l137>> declare
    begin
      select n.qty as id, n.label::text from items n where n.id = 2 into x.a, x.b;
      n := f1((2.5)::numeric);
      found := found + 8;
      select id, label::text from items where id >= 1 order by id limit 3 into strict x;
    exception when sqlstate '23000' then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = table_name;
        raise notice '138: % %', code, more;
      end;
    when others or assert_failure then
      raise notice '139: % %', sqlstate, sqlerrm;
    end;
    x.b := (note(140, ((length(current_setting('app.mode')) * 1.19))::numeric) + note(141, (n)::numeric));
  exception when others then
    raise notice '142: % %', sqlstate, sqlerrm;
  end;
  raise notice '143: % %', (select s.qty from items s where s.id = 4), f117.found;
  return ;
end $$;
--> CREATE PROCEDURE

call f117('né');
--> né
--. NOTICE: note 119: 3
--. NOTICE: note 120:
--. NOTICE: 121: 3 0
--. NOTICE: 124: 12 9.5 12
--. NOTICE: note 125: <NULL>
--. NOTICE: note 126: 12
--. NOTICE: note 129: {9,9,5}
--. NOTICE: note 128: {9,9,5}
--. NOTICE: note 134: {}
--. NOTICE: note 133: {}
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (13,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f 13 it's
--. NOTICE: 12: it'ssta13 f f
--. NOTICE: note 13: 1.24
--. NOTICE: 136: 12 12 (24,)
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (14,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f 14 it's
--. NOTICE: 12: it'ssta14 f f
--. NOTICE: note 13: 1.24
--. NOTICE: 139: P0003 query returned more than one row
--. NOTICE: note 140: 5.95
--. NOTICE: note 141: 3.74
--. NOTICE: 143: 8 t

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 38|start|{"(1,9,\"item 1\",1.25)","(2,10,\"item 2\",2.50)","(3,13,\"item 3\",6.75)","(4,8,\"item 4\",8.00)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)","(16,2,,)","(17,3,,)","(18,2,,)","(19,3,,)","(20,2,,)","(21,3,,)","(23,2,,)","(24,3,,)","(27,2,,)","(28,3,,)","(31,2,,)","(32,3,,)","(34,24,né5,11.76)","(35,2,,)","(36,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1() returns trigger language plpgsql as $$
<<l2>>
declare
  x int[];
  total required := '';
begin
  if nextval('calls') > 50 then return new; end if;
  begin
    raise notice '3: % % %', new, new, total;
    raise notice '4: % % %', found, new, tg_table_name;
    execute format('select note(5, g), %L::text from generate_series(1, 0) g', '12') into new.price, old.label;
  exception when others then
    raise notice '6: % %', sqlstate, sqlerrm;
  end;
  case when (new.qty <= (case when (old.id > new.id) then (tg_nargs + nextval('counter')::int) else note(7, (old.qty)::int) end)) then
    <<l8>> declare
      a boolean default (tg_nargs <= (old.qty / nullif(new.qty, 0)));
    begin
      execute 'select id, label || $2 from items where id > $1 order by id limit 3' using new.id, old.label::text into new.price, new.label;
      exit l8 when (old.qty in (0, 40, 1));
      update items set price = price + 1 where id > 2;
      total := total || 'lost' || 1 / (old.qty * 0);
    exception when raise_exception or no_data_found then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = constraint_name;
        raise notice '9: % %', code, more;
      end;
      <<l10>> for a in reverse 3 .. coalesce(abs((old.id + new.id)) % 4, 1) loop
        raise info '11: % % %', pg_typeof(a), a is null, to_json(a);
        raise notice '12: % % %', old, old, total;
      end loop;
      case ((select count(*)::int from items) + tg_nargs) % 4 when 0, 1 then
        raise notice '13: % % %', tg_table_name, total, found;
      when new.id then
        raise notice '14: % %', row(5, '12')::pair, l2.x;
      else
        raise notice '15: % %', (note(16, (row(9, 'x y ')::pair)::pair)).b, l8.a;
      end case;
    when others or assert_failure then
      raise notice '17: % %', sqlstate, sqlerrm;
      x := x[2:];
    end;
  when (new.id >= (31 - x[4])) is not false then
    perform note(18, (2)::int);
  end case;
  raise notice '19: % % %', found, x, tg_name;
  select id, label::text from items where id >= 2 order by id limit 3 into new.qty, new.label;
  begin
    update items set price = price + 1 where id > 3;
    raise notice '20: % % %', tg_op, tg_name, tg_table_name;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '21: % %', code, more;
    end;
  end;
  raise notice '22: % %', ((6 + (old.qty / nullif(note(23, (x[coalesce(abs(9) % 4, 1)])::int), 0))) * 1.19), l2.x;
  return new;
end $$;
--> CREATE FUNCTION

create trigger f1 before insert or update or delete on watched for each row execute function f1('one', 2);
--> CREATE TRIGGER

insert into watched (id, label) values (5, current_setting('app.mode')) on conflict do nothing returning *;
--> 5|2|item 2|-
--. NOTICE: 3: (5,,start,) (5,,start,)
--. NOTICE: 4: f (5,,start,) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>

insert into watched (id, label) values (6, left(concat_ws('-', note(24, (note(25, (note(26, (7)::int))::int))::int), 18), 20)) on conflict do nothing returning *;
--> 6|2|item 2|-
--. NOTICE: note 26: 7
--. NOTICE: note 25: 7
--. NOTICE: note 24: 7
--. NOTICE: 3: (6,,7-18,) (6,,7-18,)
--. NOTICE: 4: f (6,,7-18,) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>

insert into watched (id, qty) values (6, 1) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--> 6|2|item 2|-
--. NOTICE: 3: (6,1,,) (6,1,,)
--. NOTICE: 4: f (6,1,,) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: 3: (6,3,"item 2",) (6,3,"item 2",)
--. NOTICE: 4: f (6,3,"item 2",) watched
--. NOTICE: note 7: 2
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: UPDATE f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>

create function f27() returns trigger language plpgsql as $$
<<l28>>
declare
  val text not null := 'Bc';
  rec pair := note(29, (coalesce(note(30, ((case note(31, ((new.qty + length(current_setting('app.mode'))))::int) when old.id then row(6, 'x y ')::pair when 2 then row(6, '12')::pair else row(4, 'x y ')::pair end))::pair), row(new.qty, tg_op)::pair))::pair);
  b text := current_setting('app.mode');
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  val := 12.48;
  select count(*), sum(price) into old.qty, old.price from items;
  rec.a := 7;
  begin
    perform set_config('app.mode', 'mode 32', true);
  exception when others then
    raise notice '33: % %', sqlstate, sqlerrm;
  end;
  raise notice '34: % % %', b, tg_name, tg_table_name;
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger f27 after insert or update or delete on watched for each row execute function f27('one', 2);
--> CREATE TRIGGER

insert into watched (id, label) values (3, note(35, (note(36, (('x y ' || 19))::text))::text)) on conflict do nothing returning *;
--. NOTICE: note 36: x y 19
--. NOTICE: note 35: x y 19
--. NOTICE: 3: (3,,"x y 19",) (3,,"x y 19",)
--. NOTICE: 4: f (3,,"x y 19",) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>

update watched set qty = 0, price = price + 1 where id = 3 returning *;
--> 3|2|item 2|-
--. NOTICE: 3: (3,0,"item 3",4.75) (3,0,"item 3",4.75)
--. NOTICE: 4: f (3,0,"item 3",4.75) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: UPDATE f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: 7
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: start f27 watched

insert into watched values (nextval('counter'), 21, note(37, (note(38, (substr('', coalesce(abs(note(39, (((select count(*)::int from items) + (case when ((exists (select from items s where s.id = 2) or exists (select from items s where s.id = 6)) and (exists (select from items s where s.id = 5) and exists (select from items s where s.id = 5))) then 31 else 34 end)))::int)) % 4, 1), 3))::text))::text), trunc(trunc(note(40, (2.5)::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 98765432109876543210.123456789 / 1234567890123456789012, 12)) returning *;
--> 12|2|item 2|-
--. NOTICE: note 39: 38
--. NOTICE: note 38:
--. NOTICE: note 37:
--. NOTICE: note 40: 2.5
--. NOTICE: 3: (12,21,"",0.02) (12,21,"",0.02)
--. NOTICE: 4: f (12,21,"",0.02) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: 7
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: start f27 watched

delete from watched where id = 4 returning *;
--> 4|8|item 4|5.00
--. NOTICE: 3: <NULL> <NULL>
--. NOTICE: 4: f <NULL> watched
--. NOTICE: note 7: 8
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: DELETE f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: <NULL>
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: start f27 watched

create function f41(x int, depth int default 2) returns int language plpgsql as $$
begin
  insert into watched values (nextval('counter'), f41.x, note(42, (note(43, ('a')::text))::text), ((select note(44, ((6.53 + 13.43))::numeric)) / 4));
  if depth > 0 then x := x + f41(2, depth - 1) - x % 3; end if;
  raise notice '45: % %', (x is null), f41.x;
  return x;
end $$;
--> CREATE FUNCTION

select f41(6);
--> 8
--. NOTICE: note 43: a
--. NOTICE: note 42: a
--. NOTICE: note 44: 19.96
--. NOTICE: 3: (13,6,a,4.99) (13,6,a,4.99)
--. NOTICE: 4: f (13,6,a,4.99) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: 7
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: start f27 watched
--. NOTICE: note 43: a
--. NOTICE: note 42: a
--. NOTICE: note 44: 19.96
--. NOTICE: 3: (14,2,a,4.99) (14,2,a,4.99)
--. NOTICE: 4: f (14,2,a,4.99) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: 9
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: mode 32 f27 watched
--. NOTICE: note 43: a
--. NOTICE: note 42: a
--. NOTICE: note 44: 19.96
--. NOTICE: 3: (15,2,a,4.99) (15,2,a,4.99)
--. NOTICE: 4: f (15,2,a,4.99) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 31: 9
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: mode 32 f27 watched
--. NOTICE: 45: f 2
--. NOTICE: 45: f 2
--. NOTICE: 45: f 8

create function f46() returns trigger language plpgsql as $$
<<l47>>
declare
  x text := new.label;
  y text := l47.x;
  found bounded = new.id;
  line sound_pair;
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  case (line.a * lastval()::int % 50) % 4 when 0, 1 then
    raise notice '48: % % %', found, found, old;
    <<l49>> declare
      x numeric := ((line).a * 1.19);
      y numeric := x;
    begin
      select n.qty as id, n.label::text from items n where n.id = 2 into old.price, line.b;
      raise exception 'failed with %', (case when ((x = 3.5) or (note(50, ((5 * 1.19))::numeric) < 6.5)) then array[8, 0, 4] else coalesce(note(51, (note(52, (array[6, 9, 3])::int[]))::int[]), array[4, new.id]::int[]) end);
    exception when sqlstate '23000' then
      raise notice '53: % %', sqlstate, sqlerrm;
      perform (select note(54, (note(55, (note(56, (array[9, 1, 4])::int[]))::int[]))::int[]));
      execute format('select note(57, g), %L::text from generate_series(1, 3) g', left(x::text, 20)) into line;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '58: % %', found, processed;
      end;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = message_text;
        raise notice '59: % %', code, more;
      end;
      select note(60, id) as id, label::text from items order by items.id desc limit 3 into line;
    end;
  when found then
    raise notice '61: % % %', tg_name, old, tg_op;
  else
    update items set price = price + 1 where id > found;
  end case;
  if (new.qty > l47.found) then
    select count(*), sum(price) into line.a, old.price from items;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '62: % %', found, processed;
    end;
  elsif ((new.id > 25) or (found = any ((array[(old.price::int - l47.found), length(new.label)]::int[])::int[]))) then
    select count(*), sum(price) into old.qty, new.price from items;
  else
    perform note(63, ((select note(64, (line)::pair)))::pair);
  end if;
  raise notice '65: % % %', tg_table_name, found, old;
  return old;
end $$;
--> CREATE FUNCTION

create trigger f46 before insert or update or delete on watched for each row execute function f46('one', 2);
--> CREATE TRIGGER

delete from watched where id = 2 returning *;
--> 2|4|item 2|2.50
--. NOTICE: 3: <NULL> <NULL>
--. NOTICE: 4: f <NULL> watched
--. NOTICE: note 7: 4
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: DELETE f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 64: <NULL>
--. NOTICE: note 63: <NULL>
--. NOTICE: 65: watched <NULL> (2,4,"item 2",2.50)
--. NOTICE: note 31: <NULL>
--. NOTICE: note 30: (4,"x y ")
--. NOTICE: note 29: (4,"x y ")
--. NOTICE: 34: start f27 watched

insert into watched (id, qty) values (3, 0) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--. NOTICE: 3: (3,0,,) (3,0,,)
--. NOTICE: 4: f (3,0,,) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 64: <NULL>
--. NOTICE: note 63: <NULL>
--. NOTICE: 65: watched 3 <NULL>

insert into watched values (nextval('counter'), ((select note(66, (note(67, (4)::int))::int)) + note(68, (note(69, (37)::int))::int)), '', 6.5) returning *;
--. NOTICE: note 67: 4
--. NOTICE: note 66: 4
--. NOTICE: note 69: 37
--. NOTICE: note 68: 37
--. NOTICE: 3: (16,41,"",6.50) (16,41,"",6.50)
--. NOTICE: 4: f (16,41,"",6.50) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 2
--. NOTICE: 19: t <NULL> f1
--. NOTICE: 20: INSERT f1 watched
--. NOTICE: note 23: <NULL>
--. NOTICE: 22: <NULL> <NULL>
--. NOTICE: note 64: <NULL>
--. NOTICE: note 63: <NULL>
--. NOTICE: 65: watched 16 <NULL>

delete from watched where id = 2 returning *;

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 16|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",20.00)"}|{"(1,2,\"item 1\",1.25)","(3,2,\"item 2\",)","(5,2,\"item 2\",)","(6,2,\"item 2\",)","(12,2,\"item 2\",)","(13,2,\"item 2\",)","(14,2,\"item 2\",)","(15,2,\"item 2\",)"}

call start_over();
--> CALL

create function f1(x anyelement) returns anyelement language plpgsql as $$
<<l2>>
declare
  b text not null := 'it''s';
  y pair;
  val int := 5;
  n int := 4;
  found bigint := 9.5;
begin
  if nextval('calls') > 50 then return l2.y.a; end if;
  n := (select note(3, (3)::int));
  raise notice '4: % %', coalesce(y.a, (val + 4)), l2.b;
  begin
    declare x record; begin
      <<l5>> for x in select note(6, g) as id, left(left(concat_ws('-', y, 9), 20) || (l2.y).b, 20)::text as label from generate_series(1, 2) g loop
        raise notice '7: % % %', found, b, y;
        declare c8 refcursor; begin
          open c8 for execute format('select note(9, g), %L::text from generate_series(1, 3) g', b);
          move next from c8;
          fetch next from c8 into val, x.label;
          raise notice '10: % %', found, row(val, x.label);
          fetch next from c8 into found, b;
          raise notice '11: % %', found, row(found, b);
          fetch next from c8 into found, y.b;
          raise notice '12: % %', found, row(found, y.b);
          close c8;
        end;
        if (note(13, (greatest(16, (lastval()::int - (select note(14, (9)::int)))))::int) = 8) then
          perform set_config('app.mode', 'mode 15', true);
          insert into items values (nextval('counter'), note(16, (val)::int), y.b, trunc(trunc((12.9 / 8) * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 98765432109876543210.123456789 / 1234567890123456789012, 12));
          declare processed bigint; begin
            get diagnostics processed = row_count;
            raise notice '17: % %', found, processed;
          end;
        elsif f1.found then
          found := 9.5;
        else
          <<l18>> foreach val in array coalesce(((select note(19, (note(20, (array[(l2.n + val), length(note(21, (x.label)::text))]::int[])::int[]))::int[])))[:3], '{}') loop
            raise notice '22: % %', upper(left(concat_ws('-', x.label, note(23, ((val::int || '{}'::int[]))::int[])), 20)::text), f1.x;
          end loop;
        end if;
      end loop;
      raise notice '24: % % %', y, found, y;
    end;
  exception when others then
    raise notice '25: % %', sqlstate, sqlerrm;
  end;
  begin
    val := x;
    <<l26>> declare
      r pair;
    begin
      update items set qty = 8, price = price + 1 where id = 3;
      r.b := r.b || left(y.b, 3) || n;
      execute format('select note(27, g), %L::text from generate_series(1, 1) g', 'x y ') into y;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '28: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '29: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '30: % %', found, processed;
      end;
      insert into items (id) values (nextval('counter')), (1), (1);
    exception when sqlstate '23000' then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
        raise notice '31: % %', code, more;
      end;
    when others or assert_failure then
      raise notice '32: % %', sqlstate, sqlerrm;
      <<l33>> declare
        found int := restock(1);
      begin
        update items set label = note(34, (left(found::text, 20))::text) where id = 3 returning qty, label into found, y.b;
        r.a := ''::text;
      exception when data_exception then
        raise notice '35: % %', sqlstate, sqlerrm;
        declare x record; begin
          <<l36>> for x in select note(37, g) as id, left(format('%s/%L', (note(38, (f1.x)::numeric) - (9 * 1.19)), ''), 20)::text as label from generate_series(1, 3) g loop
            raise warning '39: % 100%%', array[3, null] using detail = concat('d', row(5, 'né')::pair), hint = 'h';
            raise warning '40: % 100%%', (7.87 / 6) using detail = concat('d', row(7, 2, 'né', 12.11)::items), hint = 'h';
          end loop;
          raise notice '41: % % %', found, x, x;
        end;
      when others or assert_failure then
        raise notice '42: % %', sqlstate, sqlerrm;
        insert into items (id, qty) select nextval('counter'), note(43, g) from generate_series(2, 3) g;
        exit l33 when (y is not null);
      end;
    end;
    found := found;
  exception when others then
    raise notice '44: % %', sqlstate, sqlerrm;
  end;
  raise info '45: % % %', pg_typeof(n), n is null, to_json(n);
  return (4.5 + 2.5);
end $$;
--> CREATE FUNCTION

select f1(37), f1(0.7), f1(11::bigint);
--> 7|7.0|7
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 37
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 37
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 37
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 37
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 0.7
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 0.7
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 0.7
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 0.7
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 11
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 11
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 11
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 11
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3

select f1(15::bounded), f1(3.5::amount);
--> 7|7.0
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 15
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 15
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 15
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 15
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 3.5
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 3.5
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 3.5
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 3.5
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3

create procedure f46(a int, inout x int, out b text) language plpgsql as $$
<<l47>>
declare
  y sound_pair := note(48, (row(cardinality(note(49, (array(select s.qty from items s order by s.id limit 3))::int[])), note(50, (substr(note(51, ('Bc')::text), 0, 3))::text))::pair)::pair);
  p record := row(note(52, ((6 - f46.x))::int), note(53, (note(54, ('Bc')::text))::text))::pair;
begin
  if nextval('calls') > 50 then return ; end if;
  perform note(55, id) from items where id < x order by id limit 3;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '56: % %', found, processed;
  end;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '57: % %', found, processed;
  end;
  begin
    <<l58>> declare
      y boolean := ((note(59, (a)::int) = any ((array[note(60, ((9 + x))::int), (y).a]::int[])::int[])) and (note(61, (((select note(62, (5.78)::numeric)) - (note(63, (5.5)::numeric) + 7.5)))::numeric) = 2.5));
    begin
      p.b := p.b || left(p.b, 3) || 1;
      raise notice '64: % % %', b, p, a;
    end l58;
    perform y;
    update items set qty = 0, price = price + 1 where id = a returning qty, label into y.a, p.b;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '65: % %', found, processed;
    end;
  exception when others then
    raise notice '66: % %', sqlstate, sqlerrm;
  end;
  raise notice '67: % % %', found, a, b;
  return ;
end $$;
--> CREATE PROCEDURE

call f46(3, 28, null);
--> 28|-
--. NOTICE: note 49: {2,4,NULL}
--. NOTICE: note 51: Bc
--. NOTICE: note 50: Bc
--. NOTICE: note 48: (3,Bc)
--. NOTICE: note 52: -22
--. NOTICE: note 54: Bc
--. NOTICE: note 53: Bc
--. NOTICE: note 55: 1
--. NOTICE: note 55: 2
--. NOTICE: note 55: 3
--. NOTICE: 56: t 3
--. NOTICE: 57: t 3
--. NOTICE: note 59: 3
--. NOTICE: note 60: 37
--. NOTICE: note 62: 5.78
--. NOTICE: note 63: 5.5
--. NOTICE: note 61: -7.22
--. NOTICE: 64: <NULL> (-22,BcBc1) 3
--. NOTICE: 65: t 1
--. NOTICE: 67: t 3 <NULL>

create function f68(x int[]) returns int[] language plpgsql as $$
<<l69>>
declare
  a int default 5;
  y int = (a + 9);
begin
  if nextval('calls') > 50 then return x; end if;
  begin
    if a % 5 = 0 then return array[y, note(70, ((0 * 1.19))::numeric)::int]::int[]; end if;
  exception when others then
    raise notice '71: % %', sqlstate, sqlerrm;
  end;
  begin
    a := a + cardinality(x);
    <<l72>> declare
      line items%rowtype := row(1, 6, 'Bc', 6.97)::items;
      total bigint := 7.27;
    begin
      raise notice '74: % %', (case l69.y when line.id then (select note(75, (note(76, (row(1, 'né')::pair)::pair))::pair)) when 2 then note(77, (note(78, (row(4, 'x y ')::pair)::pair))::pair) else row(2, 'né')::pair end), l69.a;
      line.label := 10.92;
      raise notice '79: % %', left(concat_ws('-', total, 'Bc'), 20), l69.a;
      raise exception 'failed with %', (x)[coalesce(abs((x[1] - line.id)) % 4, 1):1];
    exception when raise_exception or no_data_found then
      raise notice '80: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '81: % %', sqlstate, sqlerrm;
      x := x[1:coalesce(abs(line.id) % 4, 1)];
    end;
    if ((note(82, (greatest((x[coalesce(abs(7) % 4, 1)] / nullif(y, 0)), (l69.a - 7)))::int) <= y) or (x is null)) then
      x := x || a::int;
    end if;
  exception when others then
    raise notice '83: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l84>> declare
    begin
      x[1:2] := array[lastval()::int, ((select count(*)::int from items) * x[coalesce(abs((select sum(note(85, h))::int from generate_series(1, 2) h)) % 4, 1)] % 50), f1((1.5)::numeric)::int];
      raise notice '86: % % %', found, x, y;
      raise notice '87: % %', note(88, ((note(89, ((select s.qty from items s where s.id = 3))::int) * 1.19))::numeric), l69.y;
      raise unique_violation using message = concat('m', note(90, (left(found::text, 20))::text)), constraint = 'own';
    exception when sqlstate '23000' then
      raise notice '91: % %', sqlstate, sqlerrm;
      x[1] := (select s.qty from items s where s.id = 5);
      case l69.a % 4 when 0, 1 then
        if (a >= 33) then
          raise notice '92: % % %', a, y, found;
        elsif (note(93, (x[2])::int) <> a) then
          raise notice '94: % % %', x, a, a;
        else
          raise notice '95: % % %', y, y, found;
        end if;
        raise info '96: % % %', pg_typeof(found), found is null, to_json(found);
      when ((select note(97, (note(98, (note(99, (row(0, 'Bc')::pair)::pair))::pair))::pair))).a then
        perform note(100, id) from items where id < a order by id limit 3;
      else
        if f68.found then
          raise warning '101: % 100%%', note(102, (row(6, '12')::pair)::pair) using detail = concat('d', row(0, substr(current_setting('app.mode'), 2, 3))::pair), hint = 'h';
        end if;
      end case;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = table_name;
        raise notice '103: % %', code, more;
      end;
      declare p record; begin
        <<l104>> for p in select n.qty as id, n.label::text from items n where n.id = 3 loop
          select y::int as id, upper(left(p.label || left(format('%s/%L', row(x[0], '')::pair, 'a'), 20), 20)::text)::text as label into a, p.label;
        end loop;
        raise notice '105: % % %', y, a, y;
      end;
    end;
  exception when others then
    raise notice '106: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l107>> declare
    begin
      perform ('né' || note(109, (trunc(note(110, (trunc(0.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric)::int);
      a := a + 1;
      y := (note(113, (coalesce((select note(114, (note(115, ((case when exists (select from items s where s.id = 1) then row(4, 'x y ')::pair else row(2, '')::pair end))::pair))::pair)), note(116, (row(((34 * 9 % 50) - a), (case when (x is not null) then upper(left(format('%s/%L', row(3, '12')::pair, 'x y '), 20)::text) else note(117, (('12' || 2))::text) end))::pair)::pair)))::pair)).a / (y * 0);
    exception when division_by_zero then
      raise notice '118: % %', sqlstate, sqlerrm;
      <<l119>> for found in 2 .. 3 loop
        x := 2::int || x;
        x[1] := currval('counter')::int;
      end loop;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
        raise notice '120: % %', code, more;
      end;
    end;
    if a % 5 = 0 then return '[0:1]={4,5}'::int[]; end if;
    x := x[2:];
  exception when others then
    raise notice '121: % %', sqlstate, sqlerrm;
  end;
  begin
    if y % 5 = 0 then return (x)[1:4]; end if;
    <<l122>> declare
      y constant varchar := 'Bc';
    begin
      <<l123>> declare
        r pair := row(5, 'Bc')::pair;
        b smallint := length(left(left((note(124, (r)::pair)).b || ('a' || note(125, (r.a)::int)), 20) || r.b, 20));
      begin
        raise notice '126: % % %', b, r, x;
        raise notice '127: % %', row(8, 5, 'it''s', 20.41)::items, f68.found;
      end l123;
      raise info '128: % % %', pg_typeof(x), x is null, to_json(x);
    end l122;
    <<l129>> declare
      y boolean := (a <> coalesce(a, ((select s.qty from items s where s.id = 4) / nullif(note(130, (coalesce(a, 8))::int), 0))));
      b int[] := x;
    begin
      l129.b[coalesce(abs(note(131, (a)::int)) % 4, 1)] := (currval('counter')::int / nullif(note(132, (5)::int), 0));
      raise notice '133: % %', row(3, 8, 'x y ', 3.0)::items, l129.y;
    end l129;
  exception when others then
    raise notice '134: % %', sqlstate, sqlerrm;
  end;
  raise notice '135: % % %', found, a, found;
  return x;
end $$;
--> CREATE FUNCTION

select f68(((note(136, ((select s.qty from items s where s.id = 5))::int)::int || (note(137, (f68((array[1, 6, 2])::int[]))::int[]))[4:coalesce(abs(greatest(13, note(138, (note(139, (40)::int))::int))) % 4, 1)]))::int[]);
--> {14,0}
--. NOTICE: note 136: <NULL>
--. NOTICE: note 70: 0.00
--. NOTICE: note 137: {14,0}
--. NOTICE: note 139: 40
--. NOTICE: note 138: 40
--. NOTICE: note 70: 0.00

select f68((((select note(140, (f68((array(select s.qty from items s order by s.id limit 3))::int[]))::int[])))[3:4])::int[]) from items order by id desc limit 2;
--> {14,0}
--> {14,0}
--. NOTICE: note 70: 0.00
--. NOTICE: note 140: {14,0}
--. NOTICE: note 70: 0.00
--. NOTICE: note 70: 0.00

create procedure f141(inout x text) language plpgsql as $$
<<l142>>
declare
  found numeric := note(143, ((f1((2.5)::numeric) / 6))::numeric);
  y pair;
  total boolean default (y.a <> y.a);
begin
  if nextval('calls') > 50 then return ; end if;
  y.a := y.a + 6;
  <<l144>> for y.a, y.b in select id, label::text from items where id >= 2 order by id limit 3 loop
    declare c145 cursor for select id from items where id < 4 order by id for update; begin
      for locked in c145 loop
        update items set qty = locked.id + 28 where current of c145;
      end loop;
    end;
  end loop;
  found := 6.65;
  case lastval()::int % 4 when 0, 1 then
    select count(*), sum(price) into y.a, found from items;
    y.a := y.a + l142.y.a;
    perform ((select count(*)::int from items) - currval('counter')::int);
  when (found::int * y.a % 50) then
    <<l146>> declare
      b numeric := 6.5;
      y pair[];
    begin
      exit l146 when (l142.y.a <= 1);
      raise notice '147: % % %', b, total, b;
      found := null;
      assert (l142.y.a >= l142.y.a), left(concat_ws('-', row(note(148, (((select sum(note(149, h))::int from generate_series(1, 2) h) + least(34, 9)))::int), left(substr('Bc', 1, 3) || upper('12'::text), 20))::pair, (case note(150, ((y[coalesce(abs(25) % 4, 1)].a + 1))::int) when (note(151, (4)::int) + (coalesce(l142.y.a, 7) - (13 + 0))) then trunc((0.5 + 19.92) * 98765432109876543210.123456789 / 1234567890123456789012, 12) when 2 then ((3.5 + 2.5) + found) else 11.30 end)), 20);
    exception when division_by_zero then
      raise notice '152: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '153: % %', sqlstate, sqlerrm;
      total := (note(154, (l142.y.a)::int) > 8);
      <<l155>> declare
        b boolean default (x is null);
        x sound_pair := l142.y;
      begin
        raise notice '156: % % %', y, b, x;
        raise notice '157: % % %', total, found, found;
      end l155;
    end;
  else
    <<l158>> declare
      r pair;
      x smallint := r.a;
    begin
      y.b := y.b || left(r.b, 3) || (6 + 0);
      raise notice '159: % % %', y, y, r;
    end l158;
  end case;
  l142.y := row(y.a, y.b)::pair;
  raise notice '160: % % %', y, x, x;
  return ;
end $$;
--> CREATE PROCEDURE

call f141('né');
--> né
--. NOTICE: note 3: 3
--. NOTICE: 4: 9 it's
--. NOTICE: note 6: 1
--. NOTICE: note 6: 2
--. NOTICE: 7: 10 it's <NULL>
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: 10 (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 2.5
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 2.5
--. NOTICE: 7: <NULL> it's (,)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: 10: <NULL> (2,it's)
--. NOTICE: note 9: 3
--. NOTICE: 11: 3 (3,it's)
--. NOTICE: 12: <NULL> (,)
--. NOTICE: note 14: 9
--. NOTICE: note 13: 16
--. NOTICE: note 21: it's
--. NOTICE: note 20: {5,4}
--. NOTICE: note 19: {5,4}
--. NOTICE: note 23: {5}
--. NOTICE: 22: IT'S-{5} 2.5
--. NOTICE: note 23: {4}
--. NOTICE: 22: IT'S-{4} 2.5
--. NOTICE: 24: (,) <NULL> (,)
--. NOTICE: note 27: 1
--. NOTICE: 28: <NULL> 1
--. NOTICE: 29: <NULL> 1
--. NOTICE: 30: <NULL> 1
--. NOTICE: 31: 23505
--. INFO: 45: integer f 3
--. NOTICE: note 143: 1.1666666666666667
--. NOTICE: 159: (4,) (4,) <NULL>
--. NOTICE: 160: (4,) né né

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 17|start|{"(1,29,\"item 1\",1.25)","(2,30,\"item 2\",2.50)","(3,31,\"item 3\",4.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

do $$
<<l2>>
declare
  y record := row(note(3, ((select note(4, (note(5, (4)::int))::int)))::int), note(6, (note(7, ((note(8, (row(5, '')::pair)::pair)).b)::text))::text))::pair;
  line nest := row(row(y.a, '')::pair, array[note(9, (l2.y.a)::int), y.a]::int[]);
  p pair := row(5, 'x y ')::pair;
begin
  if nextval('calls') > 50 then return ; end if;
  if p.a % 5 = 0 then return ; end if;
  if exists (select from items s where s.id = 2) then
    if (p.a between (select sum(note(10, h))::int from generate_series(1, 2) h) and p.a) then
      perform (note(11, (y.a)::int) * 1.19);
      select id, label::text from items where id >= y.a order by id limit 3 into p;
      perform note(12, (note(13, (note(14, (row(2, 8, 'a', 9.62)::items)::items))::items))::items);
    elsif (y.a is distinct from line.list[coalesce(abs(0) % 4, 1)]) then
      declare c15 cursor for select id from items where id < 4 order by id for update; begin
        for locked in c15 loop
          update items set qty = locked.id + y.a where current of c15;
        end loop;
      end;
    else
      p := '(4,text)';
    end if;
    delete from items where id = 3 returning qty, label into p;
    raise notice '16: % % %', p, y, y;
  end if;
  select id, label::text from items where id >= 1 order by id limit 3 into y.a, y.b;
  begin
    insert into items values (nextval('counter'), 5, left(p.b || p.b, 20), 3.5);
    raise notice '17: % % %', p, p, y;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '18: % %', code, more;
    end;
  end;
  p.b := 18.22;
  raise notice '19: % % %', p, y, p;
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

create function f20(x int, depth int default 2) returns int language plpgsql as $$
begin
  update items set label = left(concat_ws('-', note(21, (note(22, ('it''s')::text))::text), 0), 20) where id = x;
  if depth > 0 then x := x + f20(5, depth - 1) - x % 3; end if;
  x := length('Bc');
  return x;
end $$;
--> CREATE FUNCTION

select f20(17);
--> 2

create function f23(x anyelement) returns anyelement language plpgsql as $$
<<l24>>
declare
  n boolean := ((note(25, (f23.x)::numeric) > x) and ((note(26, (note(27, ((select s.qty from items s where s.id = 4))::int))::int) >= (select s.qty from items s where s.id = 5)) or ((select note(28, (lastval()::int)::int)) > restock(4))));
  found boolean = (note(29, (2)::int) <= cardinality(note(30, (array[1, 4, 7])::int[])));
  b boolean := (not (note(31, (1)::int) between note(32, (((39 + 8) + greatest(9, 31)))::int) and (8 + least((select s.qty from items s where s.id = 2), length((select note(33, ('x y ')::text)))))));
  a int[] := note(34, (note(35, (array[4, 0, 0])::int[]))::int[]);
begin
  if nextval('calls') > 50 then return note(36, (10)::int); end if;
  <<l37>> declare
    b int := 3;
    v38 x%type := note(39, (round(x * 4.5 % 1000, 2))::numeric);
  begin
    insert into items values (nextval('counter'), a[coalesce(abs(b) % 4, 1)], 'né', 5.49);
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '40: % %', found, processed;
    end;
    raise unique_violation using message = concat('m', note(41, (note(42, (row(1, 7, 'x y ', 1.5)::items)::items))::items)), constraint = 'own';
  exception when raise_exception or no_data_found then
    raise notice '43: % %', sqlstate, sqlerrm;
    a := a[2:];
  when others or assert_failure then
    raise notice '44: % %', sqlstate, sqlerrm;
    declare c45 cursor for select id from items where id < 4 order by id for update; begin
      for locked in c45 loop
        update items set qty = locked.id + 26 where current of c45;
      end loop;
    end;
    a := a || (a)[1:2];
  end;
  a := array_append(a, 9::int);
  begin
    a := a || coalesce(note(46, (note(47, (5)::int))::int), note(48, ((13 + 12))::int))::int;
  exception when others then
    raise notice '49: % %', sqlstate, sqlerrm;
  end;
  raise notice '50: % % %', found, b, b;
  return (case when ((not note(51, ((note(52, (4)::int) = (1 + (note(53, (note(54, (row(0, 'x y ')::pair)::pair))::pair)).a)))::boolean)) or (note(55, ((note(56, (2)::int) - restock(3)))::int) > (note(57, (15)::int) * 6 % 50))) then note(58, ((2 / nullif((select note(59, (1)::int)), 0)))::int) else (select note(60, (37)::int)) end);
end $$;
--> CREATE FUNCTION

select f23(5), f23(11.79), f23(98::bigint);
--> 2|2|2
--. NOTICE: note 25: 5
--. NOTICE: note 29: 2
--. NOTICE: note 30: {1,4,7}
--. NOTICE: note 31: 1
--. NOTICE: note 32: 78
--. NOTICE: note 35: {4,0,0}
--. NOTICE: note 34: {4,0,0}
--. NOTICE: note 39: 22.50
--. NOTICE: 40: t 1
--. NOTICE: note 42: (1,7,"x y ",1.50)
--. NOTICE: note 41: (1,7,"x y ",1.50)
--. NOTICE: 44: 23505 m(1,7,"x y ",1.50)
--. NOTICE: note 47: 5
--. NOTICE: note 46: 5
--. NOTICE: 50: t t t
--. NOTICE: note 52: 4
--. NOTICE: note 54: (0,"x y ")
--. NOTICE: note 53: (0,"x y ")
--. NOTICE: note 51: f
--. NOTICE: note 59: 1
--. NOTICE: note 58: 2
--. NOTICE: note 25: 11.79
--. NOTICE: note 29: 2
--. NOTICE: note 30: {1,4,7}
--. NOTICE: note 31: 1
--. NOTICE: note 32: 78
--. NOTICE: note 35: {4,0,0}
--. NOTICE: note 34: {4,0,0}
--. NOTICE: note 39: 53.06
--. NOTICE: 40: t 1
--. NOTICE: note 42: (1,7,"x y ",1.50)
--. NOTICE: note 41: (1,7,"x y ",1.50)
--. NOTICE: 44: 23505 m(1,7,"x y ",1.50)
--. NOTICE: note 47: 5
--. NOTICE: note 46: 5
--. NOTICE: 50: t t t
--. NOTICE: note 52: 4
--. NOTICE: note 54: (0,"x y ")
--. NOTICE: note 53: (0,"x y ")
--. NOTICE: note 51: f
--. NOTICE: note 59: 1
--. NOTICE: note 58: 2
--. NOTICE: note 25: 98
--. NOTICE: note 29: 2
--. NOTICE: note 30: {1,4,7}
--. NOTICE: note 31: 1
--. NOTICE: note 32: 78
--. NOTICE: note 35: {4,0,0}
--. NOTICE: note 34: {4,0,0}
--. NOTICE: note 39: 441.00
--. NOTICE: 40: t 1
--. NOTICE: note 42: (1,7,"x y ",1.50)
--. NOTICE: note 41: (1,7,"x y ",1.50)
--. NOTICE: 44: 23505 m(1,7,"x y ",1.50)
--. NOTICE: note 47: 5
--. NOTICE: note 46: 5
--. NOTICE: 50: t t t
--. NOTICE: note 52: 4
--. NOTICE: note 54: (0,"x y ")
--. NOTICE: note 53: (0,"x y ")
--. NOTICE: note 51: f
--. NOTICE: note 59: 1
--. NOTICE: note 58: 2

select f23(1::bounded), f23(9.5::amount);
--> 2|2.0
--. NOTICE: note 25: 1
--. NOTICE: note 29: 2
--. NOTICE: note 30: {1,4,7}
--. NOTICE: note 31: 1
--. NOTICE: note 32: 78
--. NOTICE: note 35: {4,0,0}
--. NOTICE: note 34: {4,0,0}
--. NOTICE: note 39: 4.50
--. NOTICE: 40: t 1
--. NOTICE: note 42: (1,7,"x y ",1.50)
--. NOTICE: note 41: (1,7,"x y ",1.50)
--. NOTICE: 44: 23505 m(1,7,"x y ",1.50)
--. NOTICE: note 47: 5
--. NOTICE: note 46: 5
--. NOTICE: 50: t t t
--. NOTICE: note 52: 4
--. NOTICE: note 54: (0,"x y ")
--. NOTICE: note 53: (0,"x y ")
--. NOTICE: note 51: f
--. NOTICE: note 59: 1
--. NOTICE: note 58: 2
--. NOTICE: note 25: 9.5
--. NOTICE: note 29: 2
--. NOTICE: note 30: {1,4,7}
--. NOTICE: note 31: 1
--. NOTICE: note 32: 78
--. NOTICE: note 35: {4,0,0}
--. NOTICE: note 34: {4,0,0}
--. NOTICE: note 39: 42.75
--. NOTICE: 40: t 1
--. NOTICE: note 42: (1,7,"x y ",1.50)
--. NOTICE: note 41: (1,7,"x y ",1.50)
--. NOTICE: 44: 23505 m(1,7,"x y ",1.50)
--. NOTICE: note 47: 5
--. NOTICE: note 46: 5
--. NOTICE: 50: t t t
--. NOTICE: note 52: 4
--. NOTICE: note 54: (0,"x y ")
--. NOTICE: note 53: (0,"x y ")
--. NOTICE: note 51: f
--. NOTICE: note 59: 1
--. NOTICE: note 58: 2

create function f61() returns trigger language plpgsql as $$
<<l62>>
declare
  total int default (24 - currval('counter')::int);
  b numeric = 17.62;
  rec nest := row(row(2, left(old::text, 20))::pair, note(63, ((case when (tg_table_name is null) then note(64, (array[9, 6, 9])::int[]) else note(65, (array[2, null])::int[]) end))::int[]));
  n smallint := 3;
  val boolean := (old.price = l62.b);
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  begin
    if (total between (note(66, (row(coalesce(old.id, old.id), left(rec::text, 20))::pair)::pair)).a and (rec.p).a) then
      rec.list := rec.list || (rec.list)[1:2];
      rec.list := rec.list[2:];
      rec.p.a := (select sum(note(67, h))::int from generate_series(1, 2) h);
    end if;
    declare c68 refcursor; begin
      open c68 for execute format('select note(69, g), %L::text from generate_series(1, 1) g', upper(new.label::text));
      fetch relative 2 from c68 into old.price, new.label;
      raise notice '70: % %', found, row(old.price, new.label);
      fetch relative 2 from c68 into old.price, new.label;
      raise notice '71: % %', found, row(old.price, new.label);
      close c68;
    end;
  exception when others then
    raise notice '72: % %', sqlstate, sqlerrm;
  end;
  if (found and (not l62.val)) then
    perform row(2, '12')::pair;
    <<l73>> for y in 1..2 loop
      perform set_config('app.mode', 'mode 74', false);
    end loop;
    rec.list := rec.list[2:];
  elsif note(75, (((note(76, (28)::int) <> coalesce(old.qty, greatest((37 + 4), note(77, (5)::int)))) and ((old.id > length('né')) or (total <> old.id))))::boolean) then
    if note(78, (new.price::int)::int) % 5 = 0 then return new; end if;
  else
    insert into items (id, qty) select nextval('counter'), note(79, g) from generate_series(2, 3) g;
  end if;
  raise notice '80: % % %', new, tg_table_name, found;
  return null;
end $$;
--> CREATE FUNCTION

create trigger f61 before insert or update or delete on watched for each row execute function f61('one', 2);
--> CREATE TRIGGER

insert into watched (id, qty) values (3, 1) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--. NOTICE: note 65: {2,NULL}
--. NOTICE: note 63: {2,NULL}
--. NOTICE: note 66: (,"(""(2,)"",""{2,NULL}"")")
--. NOTICE: note 69: 1
--. NOTICE: 70: f (,)
--. NOTICE: 71: f (,)
--. NOTICE: note 76: 28
--. NOTICE: note 77: 5
--. NOTICE: note 75: <NULL>
--. NOTICE: note 79: 2
--. NOTICE: note 79: 3
--. NOTICE: 80: (3,1,,) watched t

insert into watched (id, label) values (2, upper('Bc'::text)) on conflict do nothing returning *;
--. NOTICE: note 65: {2,NULL}
--. NOTICE: note 63: {2,NULL}
--. NOTICE: note 66: (,"(""(2,)"",""{2,NULL}"")")
--. NOTICE: note 69: 1
--. NOTICE: 70: f (,)
--. NOTICE: 71: f (,)
--. NOTICE: note 76: 28
--. NOTICE: note 77: 5
--. NOTICE: note 75: <NULL>
--. NOTICE: note 79: 2
--. NOTICE: note 79: 3
--. NOTICE: 80: (2,,,) watched t

update watched set label = 'a' where id = 3 returning *;
--. NOTICE: note 65: {2,NULL}
--. NOTICE: note 63: {2,NULL}
--. NOTICE: note 66: (3,"(""(2,""""(3,,""""""""item ")
--. NOTICE: note 69: 1
--. NOTICE: 70: f (,)
--. NOTICE: 71: f (,)
--. NOTICE: note 76: 28
--. NOTICE: note 77: 5
--. NOTICE: note 75: t
--. NOTICE: note 78: 4
--. NOTICE: 80: (3,,,3.75) watched f

update watched set qty = (length(substr(left(concat_ws('-', note(81, ('it''s')::text), (select note(82, (note(83, ((select note(84, (row(6, 0, 'Bc', 8.5)::items)::items)))::items))::items))), 20), coalesce(abs(note(85, (9)::int)) % 4, 1), 3)) / nullif(note(86, (note(87, (7)::int))::int), 0)), price = price + 1 where id = 3 returning *;
--> 3|0|-|4.75
--. NOTICE: note 81: it's
--. NOTICE: note 84: (6,0,Bc,8.50)
--. NOTICE: note 83: (6,0,Bc,8.50)
--. NOTICE: note 82: (6,0,Bc,8.50)
--. NOTICE: note 85: 9
--. NOTICE: note 87: 7
--. NOTICE: note 86: 7
--. NOTICE: note 65: {2,NULL}
--. NOTICE: note 63: {2,NULL}
--. NOTICE: note 66: (3,"(""(2,""""(3,,""""""""item ")
--. NOTICE: note 69: 1
--. NOTICE: 70: f (,)
--. NOTICE: 71: f (,)
--. NOTICE: note 76: 28
--. NOTICE: note 77: 5
--. NOTICE: note 75: t
--. NOTICE: note 78: 5

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 20|start|{"(1,27,\"item 1\",1.25)","(2,28,\"item 2\",2.50)","(3,29,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(17,2,,)","(18,3,,)","(19,2,,)","(20,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,0,,4.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1(a int, inout b text, out n amount) language plpgsql as $$
<<l2>>
declare
  total int;
  b text := left(format('%s/%L', exists (select from items s where s.id = 5), b), 20);
begin
  if nextval('calls') > 50 then return ; end if;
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
  perform note(15, id) from items where id < a order by id limit 3;
  case f1.a % 4 when 0, 1 then
    declare turn16 int := 0; begin
      <<l16>> while turn16 < 3 and (total <= (note(17, (n::int)::int) / nullif(total, 0))) is not false loop
        turn16 := turn16 + 1;
        <<l18>> for total, b in select note(19, id) as id, label::text from items order by items.id desc limit 3 loop
          raise notice '20: % % %', n, a, a;
        end loop;
        b := b || length(b) || right(b, 1);
        b := b || left('12', 3) || (case when (not (total = any ((array[total, (select count(*)::int from items)]::int[])::int[]))) then (note(21, (4)::int) + 18) else (length(coalesce(b, b)) + 3) end);
      end loop l16;
    end;
    l2.total := total;
    raise info '22: % % %', pg_typeof(total), total is null, to_json(total);
  when (l2.total / nullif(total, 0)) then
    l2.b := 'a';
  else
    b := b || left('a', 3) || note(23, (a)::int);
  end case;
  raise notice '24: % % %', a, b, found;
  return ;
end $$;
--> CREATE FUNCTION

select f1(7, left(('Bc' || (case when ((select note(25, (note(26, ((length(note(27, ('it''s')::text)) * 1.19))::numeric)::int)::int)) in (5, 6, 4)) then (6 / nullif(note(28, (coalesce(note(29, (6)::int), 8))::int), 0)) else 5 end)) || ('né' || (select note(30, (7)::int))), 20));
--> (Bc1né7,)
--. NOTICE: note 27: it's
--. NOTICE: note 26: 4.76
--. NOTICE: note 25: 5
--. NOTICE: note 29: 6
--. NOTICE: note 28: 6
--. NOTICE: note 30: 7
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: note 23: <NULL>
--. NOTICE: 24: <NULL> <NULL> f

select f1((select note(31, (note(32, ((8 - 18))::int))::int)), (select note(33, (note(34, ('')::text))::text)));
--> ("",)
--. NOTICE: note 32: -10
--. NOTICE: note 31: -10
--. NOTICE: note 34:
--. NOTICE: note 33:
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: note 23: <NULL>
--. NOTICE: 24: <NULL> <NULL> f

create function f35(a int, b text default 'd') returns pair language sql as $$
  select a;
  select (note(36, (note(37, (note(38, (row(1, '')::pair)::pair))::pair))::pair))::pair $$;
--> CREATE FUNCTION

begin;
--> BEGIN

select f35(9, null);
--> (1,"")
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")

rollback;
--> ROLLBACK

create function f39(a int, b text default 'd') returns setof pair
language plpgsql as $$
<<l40>>
declare
  a constant numeric(10, 2) := trunc(note(41, (20.27)::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12);
  x pair[];
  n int[] = (select note(42, ('{}'::int[])::int[]));
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    <<l43>> declare
      y constant text := 'it''s';
      n constant text := '12';
      rec pair[];
    begin
      return next row(8, 'x y ')::pair;
      select rec[1].a into f39.a;
      perform 'a';
      raise notice '47: % % %', b, found, found;
    end l43;
    raise warning '48: % 100%%', b using detail = concat('d', (n)[3:coalesce(abs(7) % 4, 1)]), hint = 'h';
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = constraint_name;
      raise notice '49: % %', code, more;
    end;
  end;
  perform note(51, id) from items where id < 3 order by id limit 3;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '52: % %', found, processed;
  end;
  begin
    raise info '53: % % %', pg_typeof(b), b is null, to_json(b);
    select (f39.a >= note(62, (x[coalesce(abs(note(63, (3)::int)) % 4, 1)].a)::int)) into found;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '64: % %', found, processed;
    end;
    if exists (select from items s where s.id = 3) then
      declare c65 scroll cursor (low int) for select id, label || 4 as label from items where id > low order by id limit 3; begin
        c65 := null;
        open c65(low := 1 - 2);
        move relative 0 from c65;
        <<l66>> for b in 1..0 loop
          raise warning '67: % 100%%', upper(left(format('%s/%L', (note(68, (((2 / nullif(b, 0)) / nullif(b, 0)))::int) * 1.19), upper('x y '::text)), 20)::text) using detail = concat('d', array[2, b]::int[]), hint = 'h';
          raise notice '69: % % %', found, found, found;
        end loop;
        close c65;
      end;
      raise notice '70: % % %', b, b, found;
    elsif (f39.a = f39.a) then
      perform note(71, ((select s from items s where s.id = 1))::items);
    else
      update items set price = price + 1 where id > 4;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '72: % %', found, processed;
      end;
    end if;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = message_text;
      raise notice '73: % %', code, more;
    end;
  end;
  begin
    declare c74 refcursor; begin
      open c74 for execute format('select note(75, g), %L::text from generate_series(1, 2) g', b);
      <<l76>> for a in reverse 3 .. 3 loop
        return next note(77, (row(3, '12')::pair)::pair);
        a := a + (x[2].a / nullif(a, 0));
      end loop;
      move next from c74;
      perform 0.89;
      return next coalesce(note(78, (row(6, '')::pair)::pair), row(f39.a, note(79, ((select note(80, (b)::text)))::text))::pair);
      close c74;
    end;
    declare r record; begin
      <<l81>> for r in select note(82, id) as id, label::text from items order by items.id desc limit 3 loop
        case 1 % 4 when 0, 1 then
          <<l83>> for val in reverse 3 .. coalesce(abs(currval('counter')::int) % 4, 1) loop
            raise notice '84: % % %', b, n, x;
            raise notice '85: % % %', n, found, b;
            raise warning '86: % 100%%', 3.81 using detail = concat('d', row(6, 'it''s')::pair), hint = 'h';
          end loop;
        when (note(87, (x[1])::pair)).a then
          perform row(2, 2, 'né', 17.48)::items;
        else
          if (note(88, ((case when (r.id = any (('[0:1]={4,5}'::int[])::int[])) then (note(89, (2)::int) / nullif(note(90, (r.id)::int), 0)) else note(91, (3)::int) end))::int) between f39.a and note(92, (length(upper(r.label::text)))::int)) then
            raise warning '93: % 100%%', (case when found then row(1, 'it''s')::pair else (case when (r.id in (4, 3, 7)) then x[2] else row(9, 'x y ')::pair end) end) using detail = concat('d', a), hint = 'h';
            raise notice '94: % %', row(2, 8, '', 8.5)::items, l40.n;
          end if;
        end case;
        case r.id % 4 when 0, 1 then
          update items set qty = 9, price = price + 1 where id = 1;
          raise notice '95: % % %', r, n, x;
          perform 8;
        when r.id then
          perform array[greatest((r.id - f39.a), ((14 - 18) - r.id)), greatest((case when (r.id <= 5) then r.id else r.id end), (r.id * nextval('counter')::int % 50))]::int[];
        else
          b := b || left(left(concat_ws('-', ('12' || n[1]), f35(a::int)), 20), 3) || 5;
        end case;
      end loop;
      raise warning '96: % 100%%', row(9, 6, 'a', 3.5)::items using detail = concat('d', (a is not null)), hint = 'h';
    end;
  exception when others then
    raise notice '97: % %', sqlstate, sqlerrm;
  end;
  raise notice '98: % % %', b, n, b;
  raise notice '99: % %', round(trunc((20.53 + 3.5) * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 14.75 % 1000, 2), l40.x;
  return ;
end $$;
--> CREATE FUNCTION

select f39(24, null);
--> (8,"x y ")
--> (3,12)
--> (6,"")
--. NOTICE: note 41: 20.27
--. NOTICE: note 42: {}
--. NOTICE: 47: <NULL> t t
--. WARNING: 48: <NULL> 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 51: 1
--. NOTICE: note 51: 2
--. NOTICE: 52: t 2
--. INFO: 53: text t <NULL>
--. NOTICE: note 62: <NULL>
--. NOTICE: 64: <NULL> 1
--. NOTICE: 70: <NULL> <NULL> f
--. NOTICE: note 77: (3,12)
--. NOTICE: note 75: 1
--. NOTICE: note 78: (6,"")
--. NOTICE: note 82: 15
--. NOTICE: note 82: 14
--. NOTICE: note 82: 13
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: 95: (13,) {} <NULL>
--. WARNING: 96: (9,6,a,3.50) 100%
--. DETAIL: dt
--. HINT: h
--. NOTICE: 98: <NULL> {} <NULL>
--. NOTICE: 99: 28.36 <NULL>

select g, f39(3, note(0, null::text)) from generate_series(1, 2) g;
--> 1|(8,"x y ")
--> 1|(3,12)
--> 1|(6,"")
--> 2|(8,"x y ")
--> 2|(3,12)
--> 2|(6,"")
--. NOTICE: note 0: <NULL>
--. NOTICE: note 41: 20.27
--. NOTICE: note 42: {}
--. NOTICE: 47: <NULL> t t
--. WARNING: 48: <NULL> 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 51: 1
--. NOTICE: note 51: 2
--. NOTICE: 52: t 2
--. INFO: 53: text t <NULL>
--. NOTICE: note 62: <NULL>
--. NOTICE: 64: <NULL> 1
--. NOTICE: 70: <NULL> <NULL> f
--. NOTICE: note 77: (3,12)
--. NOTICE: note 75: 1
--. NOTICE: note 78: (6,"")
--. NOTICE: note 82: 15
--. NOTICE: note 82: 14
--. NOTICE: note 82: 13
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: 95: (13,) {} <NULL>
--. WARNING: 96: (9,6,a,3.50) 100%
--. DETAIL: dt
--. HINT: h
--. NOTICE: 98: <NULL> {} <NULL>
--. NOTICE: 99: 28.36 <NULL>
--. NOTICE: note 0: <NULL>
--. NOTICE: note 41: 20.27
--. NOTICE: note 42: {}
--. NOTICE: 47: <NULL> t t
--. WARNING: 48: <NULL> 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 51: 1
--. NOTICE: note 51: 2
--. NOTICE: 52: t 2
--. INFO: 53: text t <NULL>
--. NOTICE: note 62: <NULL>
--. NOTICE: 64: <NULL> 1
--. NOTICE: 70: <NULL> <NULL> f
--. NOTICE: note 77: (3,12)
--. NOTICE: note 75: 1
--. NOTICE: note 78: (6,"")
--. NOTICE: note 82: 15
--. NOTICE: note 82: 14
--. NOTICE: note 82: 13
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: note 38: (1,"")
--. NOTICE: note 37: (1,"")
--. NOTICE: note 36: (1,"")
--. NOTICE: 84: <NULL> {} <NULL>
--. NOTICE: 85: {} t <NULL>
--. WARNING: 86: 3.81 100%
--. DETAIL: d(6,it's)
--. HINT: h
--. NOTICE: 95: (13,) {} <NULL>
--. WARNING: 96: (9,6,a,3.50) 100%
--. DETAIL: dt
--. HINT: h
--. NOTICE: 98: <NULL> {} <NULL>
--. NOTICE: 99: 28.36 <NULL>

create function f100() returns trigger language plpgsql as $$
<<l101>>
declare
  p items%rowtype := note(102, (note(103, (row(8, 7, 'a', 3.42)::items)::items))::items);
  x bounded := 0;
begin
  if nextval('calls') > 50 then return null; end if;
  select n.qty as id, n.label::text from items n where n.id = 3 into new.price, old.label;
  old.price := (((note(104, (8)::int) + (case when (tg_when::text = note(105, ('a')::text) collate "C") then 4 else 1 end)) - old.qty) * 1.19);
  begin
    new.price := note(106, (restock(p.qty))::int)::text;
  exception when others then
    raise notice '107: % %', sqlstate, sqlerrm;
  end;
  raise notice '108: % %', note(109, ((note(110, (note(111, (array[0, 9, 7])::int[]))::int[]))[3:coalesce(abs(1) % 4, 1)])::int[]), l101.p;
  return new;
end $$;
--> CREATE FUNCTION

create trigger f100 before insert or update or delete on watched for each row execute function f100('one', 2);
--> CREATE TRIGGER

update watched set qty = 11, price = price + 1 where id = 1 returning *;
--> 1|11|item 1|-
--. NOTICE: note 103: (8,7,a,3.42)
--. NOTICE: note 102: (8,7,a,3.42)
--. NOTICE: note 104: 8
--. NOTICE: note 105: a
--. NOTICE: note 106: <NULL>
--. NOTICE: note 111: {0,9,7}
--. NOTICE: note 110: {0,9,7}
--. NOTICE: note 109: {}
--. NOTICE: 108: {} (8,7,a,3.42)

update watched set label = note(112, ((note(113, (row(currval('counter')::int, note(114, ('x y ')::text))::pair)::pair)).b)::text) where id = 4 returning *;
--> 4|8|x y |-
--. NOTICE: note 114: x y
--. NOTICE: note 113: (15,"x y ")
--. NOTICE: note 112: x y
--. NOTICE: note 103: (8,7,a,3.42)
--. NOTICE: note 102: (8,7,a,3.42)
--. NOTICE: note 104: 8
--. NOTICE: note 105: a
--. NOTICE: note 106: <NULL>
--. NOTICE: note 111: {0,9,7}
--. NOTICE: note 110: {0,9,7}
--. NOTICE: note 109: {}
--. NOTICE: 108: {} (8,7,a,3.42)

insert into watched values (nextval('counter'), cardinality(note(115, (array[note(116, (note(117, (9)::int))::int), 38]::int[])::int[])), left(note(118, (note(119, ('')::text))::text) || left(left('Bc' || 'né', 20) || ('Bc' || greatest(greatest((case (select note(120, (34)::int)) when 15 then 1 when 2 then 6 else 4 end), (select sum(note(121, h))::int from generate_series(1, 2) h)), 8)), 20), 20), 2.5) returning *;
--> 16|2|BcnéBc8|-
--. NOTICE: note 117: 9
--. NOTICE: note 116: 9
--. NOTICE: note 115: {9,38}
--. NOTICE: note 119:
--. NOTICE: note 118:
--. NOTICE: note 120: 34
--. NOTICE: note 121: 1
--. NOTICE: note 121: 2
--. NOTICE: note 103: (8,7,a,3.42)
--. NOTICE: note 102: (8,7,a,3.42)
--. NOTICE: note 104: 8
--. NOTICE: note 105: a
--. NOTICE: note 106: <NULL>
--. NOTICE: note 111: {0,9,7}
--. NOTICE: note 110: {0,9,7}
--. NOTICE: note 109: {}
--. NOTICE: 108: {} (8,7,a,3.42)

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 16|start|{"(1,9,\"item 1\",4.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)"}|{"(1,11,\"item 1\",)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"x y \",)","(16,2,BcnéBc8,)"}

call start_over();
--> CALL

create function f1(a int, b text default 'd') returns setof pair
language plpgsql as $$
<<l2>>
declare
  y numeric := (note(3, (trunc(3.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric) / 5);
  line items%rowtype := note(4, (note(5, (note(6, (row(3, 8, '12', 5.47)::items)::items))::items))::items);
  val varchar;
  x pair[];
  rec pair[];
begin
  if nextval('calls') > 50 then return ; end if;
  <<l7>> for line.price, b in execute format('select note(8, g), %L::text from generate_series(1, 0) g', 'it''s') loop
    return query select * from unnest(array[(row(3, 'it''s')::pair)::pair]);
  end loop;
  perform note(9, id) from items where id < 4 order by id limit 3;
  begin
    line.price := line.qty::text;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = message_text;
      raise notice '10: % %', code, more;
    end;
  end;
  return next row(7, 'Bc')::pair;
  raise notice '11: % % %', rec, b, a;
  return ;
end $$;
--> CREATE FUNCTION

select f1(note(12, ((case when ((select note(13, (note(14, (6)::int))::int)) <> (3 / nullif(note(15, (7)::int), 0))) then 28 else 35 end))::int), null);
--> (7,Bc)
--. NOTICE: note 14: 6
--. NOTICE: note 13: 6
--. NOTICE: note 15: 7
--. NOTICE: note 12: 28
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: 11: <NULL> <NULL> 28

select * from f1(note(16, (note(17, (note(18, (4)::int))::int))::int), upper(('12' || note(19, (cardinality(note(20, ((select note(21, (array[7, 8, 9])::int[])))::int[])))::int))::text));
--> 7|Bc
--. NOTICE: note 18: 4
--. NOTICE: note 17: 4
--. NOTICE: note 16: 4
--. NOTICE: note 21: {7,8,9}
--. NOTICE: note 20: {7,8,9}
--. NOTICE: note 19: 3
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: 11: <NULL> <NULL> 4

create function f22(a int, b text default 'd') returns setof pair
language plpgsql as $$
<<l23>>
declare
  rec pair := note(24, (note(25, (note(26, (row(7, 'x y ')::pair)::pair))::pair))::pair);
  total boolean;
  r items%rowtype := note(27, (note(28, (note(29, (row(8, 7, 'a', 8.5)::items)::items))::items))::items);
  b amount := l23.r.price;
  y items.price%type := (15.48 - 8.5);
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    update items set label = upper(('it''s' || 1)::text) where id = 2;
  exception when others then
    raise notice '30: % %', sqlstate, sqlerrm;
  end;
  if (a in (38, 5, 1)) then
    declare c31 scroll cursor (low int) for select id, label || rec.a as label from items where id > low order by id limit 3; begin
      c31 := null;
      open c31(low := 1 - 2);
      declare c32 cursor (low int) for select id, label || rec.a as label from items where id > low order by id limit 3; begin
        <<l32>> for p in c32(l23.r.id % 4) loop
          raise notice '33: % % %', a, r, p;
        end loop;
      end;
      fetch next from c31 into y, r.label;
      raise notice '34: % %', found, row(y, r.label);
      fetch next from c31 into rec;
      raise notice '35: % %', found, row(rec);
      close c31;
    end;
    <<l36>> declare
      r items%rowtype := r;
      n text;
      a amount := note(37, (((select s.qty from items s where s.id = 5) * 1.19))::numeric);
    begin
      select * into r from items where id = 3;
      return next row(restock(4), current_setting('app.mode'))::pair;
      raise info '38: % % %', pg_typeof(y), y is null, to_json(y);
    end l36;
    rec := row((case when (note(39, ((select s.qty from items s where s.id = 1))::int) < (select sum(note(40, h))::int from generate_series(1, 2) h)) then round(round(0.5 * 8.5 % 1000, 0) * 9.5 % 1000, 0) else 6.5 end), note(41, (r.price)::numeric)::int);
  end if;
  begin
    perform f1(lastval()::int);
    return next row((a / nullif(r.qty, 0)), left(b::text, 20))::pair;
    return next rec;
  exception when others then
    raise notice '42: % %', sqlstate, sqlerrm;
  end;
  begin
    if total then
      y := (case r.id when least(8, note(43, ((1 + 4))::int)) then 6.5 when 2 then r.price else 2.5 end);
      <<l44>> foreach rec.a in array coalesce((note(45, (array[8, 0, 8])::int[]))[:3], '{}') loop
        r.qty := cardinality(note(46, (note(47, ((select note(48, (array[2, null])::int[])))::int[]))::int[]));
        return next row(3, '')::pair;
        return next row(4, 'a')::pair;
      end loop;
      b := r.price;
    end if;
    r.label := null;
    if r.id % 5 = 0 then return ; end if;
  exception when others then
    raise notice '49: % %', sqlstate, sqlerrm;
  end;
  begin
    perform note(50, (rec)::pair);
    return query select * from unnest(array[(row(0, (select note(51, (l23.rec.b)::text)))::pair)::pair]);
    insert into items values (nextval('counter'), note(52, (f22.a)::int), note(53, ((case (select note(54, ((case when (note(55, (rec.a)::int) <> greatest(a, greatest(31, 3))) then note(56, ((rec).a)::int) else 7 end))::int)) when y::int then left(concat_ws('-', row(6, 'né')::pair, cardinality((select note(57, ((8::int || array[note(58, (8)::int), coalesce(r.id, 9)]::int[]))::int[])))), 20) when 2 then 'a' else '12' end))::text), trunc(r.price * 98765432109876543210.123456789 / 1234567890123456789012, 12));
  exception when others then
    raise notice '59: % %', sqlstate, sqlerrm;
  end;
  raise notice '60: % %', ((select sum(note(61, h))::int from generate_series(1, 2) h)::int || (case a when 5 then array[2, 9, 2] when 2 then (select note(62, ('[0:1]={4,5}'::int[])::int[])) else '{}'::int[] end)), l23.r;
  return ;
end $$;
--> CREATE FUNCTION

select f22(note(63, (((select note(64, (7)::int)) - note(65, (5)::int)))::int), note(66, ((select note(67, (note(68, ('Bc')::text))::text)))::text));
--> (0,8.5)
--> (7,"x y ")
--> (0,"x y ")
--. NOTICE: note 64: 7
--. NOTICE: note 65: 5
--. NOTICE: note 63: 2
--. NOTICE: note 68: Bc
--. NOTICE: note 67: Bc
--. NOTICE: note 66: Bc
--. NOTICE: note 26: (7,"x y ")
--. NOTICE: note 25: (7,"x y ")
--. NOTICE: note 24: (7,"x y ")
--. NOTICE: note 29: (8,7,a,8.50)
--. NOTICE: note 28: (8,7,a,8.50)
--. NOTICE: note 27: (8,7,a,8.50)
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: 11: <NULL> <NULL> 4
--. NOTICE: note 50: (7,"x y ")
--. NOTICE: note 51: x y
--. NOTICE: note 52: 2
--. NOTICE: note 55: 7
--. NOTICE: note 56: 7
--. NOTICE: note 54: 7
--. NOTICE: note 58: 8
--. NOTICE: note 57: {8,8,8}
--. NOTICE: note 53: (6,né)-3
--. NOTICE: note 61: 1
--. NOTICE: note 61: 2
--. NOTICE: note 62: [0:1]={4,5}
--. NOTICE: 60: [0:2]={3,4,5} (8,7,,8.50)

select * from f22(note(69, (13)::int), ('x y ' || 7));
--> 1|8.5
--> 7|x y 
--> 0|x y 
--. NOTICE: note 69: 13
--. NOTICE: note 26: (7,"x y ")
--. NOTICE: note 25: (7,"x y ")
--. NOTICE: note 24: (7,"x y ")
--. NOTICE: note 29: (8,7,a,8.50)
--. NOTICE: note 28: (8,7,a,8.50)
--. NOTICE: note 27: (8,7,a,8.50)
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: 11: <NULL> <NULL> 6
--. NOTICE: note 50: (7,"x y ")
--. NOTICE: note 51: x y
--. NOTICE: note 52: 13
--. NOTICE: note 55: 7
--. NOTICE: note 56: 7
--. NOTICE: note 54: 7
--. NOTICE: note 58: 8
--. NOTICE: note 57: {8,8,8}
--. NOTICE: note 53: (6,né)-3
--. NOTICE: note 61: 1
--. NOTICE: note 61: 2
--. NOTICE: 60: {3} (8,7,,8.50)

create function f70() returns trigger language plpgsql as $$
<<l71>>
declare
  found boolean;
  x pair := row(6, '12')::pair;
  p pair := row(((select count(*)::int from items) + note(73, ((1 * 8 % 50))::int)), tg_argv[0])::pair;
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  begin
    declare c74 cursor for select id from items where id < 4 order by id for update; begin
      for locked in c74 loop
        update items set qty = locked.id + new.qty where current of c74;
      end loop;
    end;
    old.label := old.label || left('Bc', 3) || lastval()::int;
    p.a := p.a + note(75, ((l71.x).a)::int);
  exception when others then
    raise notice '76: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l77>> for found in reverse 3 .. coalesce(abs(7) % 4, 1) loop
      perform set_config('app.mode', 'mode 78', true);
      if (note(79, (9)::int) = 20) then
        old.label := (p).b;
        perform note(80, (note(81, (note(82, (array[0, 5, 8])::int[]))::int[]))::int[]);
      elsif note(83, ((p is null))::boolean) then
        declare c84 refcursor; begin
          open c84 for select * from f22(((note(85, (note(86, (note(87, (x)::pair))::pair))::pair)).a + old.price::int)) s (id, label) limit 3;
          fetch next from c84 into p.a, new.label;
          raise notice '88: % %', found, row(p.a, new.label);
          fetch next from c84 into p;
          raise notice '89: % %', found, row(p);
          move next from c84;
          move next from c84;
          close c84;
        end;
      else
        perform row(1, old.label)::pair;
      end if;
      declare c90 refcursor; begin
        open c90 for select note(91, g) as id, 'né'::text as label from generate_series(1, 0) g;
        fetch relative 2 from c90 into new.price, old.label;
        raise notice '92: % %', found, row(new.price, old.label);
        fetch next from c90 into old.price, p.b;
        raise notice '93: % %', found, row(old.price, p.b);
        fetch next from c90 into x;
        raise notice '94: % %', found, row(x);
        fetch relative 2 from c90 into new.price, x.b;
        raise notice '95: % %', found, row(new.price, x.b);
        close c90;
      end;
    end loop;
    select count(*), sum(price) into old.qty, old.price from items;
    <<l96>> declare
      b text;
    begin
      raise notice '97: % % %', old, tg_op, b;
      perform (new.price > (new.price / 7));
      exit l96 when (tg_op is null);
      p.a := (greatest(tg_nargs, 5) + 17) / (note(98, (old.qty)::int) * 0);
    exception when division_by_zero then
      raise notice '99: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = table_name;
        raise notice '100: % %', code, more;
      end;
      <<l101>> for total in reverse 3 .. coalesce(abs(new.qty) % 4, 1) loop
        perform note(102, ((select note(103, (l71.x.a)::int)))::int);
      end loop;
      x := row(3, left(concat_ws('-', x.a, cardinality((select note(104, ('[0:1]={4,5}'::int[])::int[])))), 20))::pair;
    end;
  exception when others then
    raise notice '105: % %', sqlstate, sqlerrm;
  end;
  perform (select note(106, (note(107, ((case when ((not (x is distinct from row(2, '12')::pair)) and (l71.p.a <> old.price::int)) then '{}'::int[] else array[9, null] end))::int[]))::int[]));
  raise notice '108: % %', (note(109, (note(110, (new.id)::int))::int) = (coalesce(note(111, ((15 + 2))::int), (case (select note(112, (29)::int)) when 6 then 0 when 2 then 1 else 3 end)) + 5)), l71.x;
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create constraint trigger f70 after insert or update on watched initially deferred for each row execute function f70('one', 2);
--> CREATE TRIGGER

update watched set label = 'x y ' where id = 3 returning *;
--> 3|-|x y |3.75
--. NOTICE: note 73: 8
--. NOTICE: note 75: 6
--. NOTICE: note 79: 9
--. NOTICE: note 83: f
--. NOTICE: 92: 3 (,)
--. NOTICE: 93: 3 (,)
--. NOTICE: 94: 3 ("(,)")
--. NOTICE: 95: 3 (,)
--. NOTICE: 97: (3,6,,13.86) UPDATE <NULL>
--. NOTICE: note 98: 6
--. NOTICE: 99: 22012 division by zero
--. NOTICE: note 107: {9,NULL}
--. NOTICE: note 106: {9,NULL}
--. NOTICE: note 110: 3
--. NOTICE: note 109: 3
--. NOTICE: note 111: 17
--. NOTICE: 108: f (,)

update watched set qty = note(113, (note(114, (5)::int))::int), price = price + 1 where id = 2 returning *;
--> 2|5|item 2|3.50
--. NOTICE: note 114: 5
--. NOTICE: note 113: 5
--. NOTICE: note 73: 8
--. NOTICE: note 75: 6
--. NOTICE: note 79: 9
--. NOTICE: note 83: f
--. NOTICE: 92: 3 (,)
--. NOTICE: 93: 3 (,)
--. NOTICE: 94: 3 ("(,)")
--. NOTICE: 95: 3 (,)
--. NOTICE: 97: (2,6,,13.86) UPDATE <NULL>
--. NOTICE: note 98: 6
--. NOTICE: 99: 22012 division by zero
--. NOTICE: note 107: {9,NULL}
--. NOTICE: note 106: {9,NULL}
--. NOTICE: note 110: 2
--. NOTICE: note 109: 2
--. NOTICE: note 111: 17
--. NOTICE: 108: f (,)

insert into watched values (nextval('counter'), lastval()::int, left(note(115, (('Bc' || 4))::text) || note(116, ((select note(117, ('Bc')::text)))::text), 20), (13.65 / 2)) returning *;
--> 14|14|Bc4Bc|6.83
--. NOTICE: note 115: Bc4
--. NOTICE: note 117: Bc
--. NOTICE: note 116: Bc
--. NOTICE: note 73: 8
--. NOTICE: note 75: 6
--. NOTICE: note 79: 9
--. NOTICE: note 83: f
--. NOTICE: 92: 3 (,)
--. NOTICE: 93: 3 (,)
--. NOTICE: 94: 3 ("(,)")
--. NOTICE: 95: 3 (,)
--. NOTICE: 97: (,6,,13.86) INSERT <NULL>
--. NOTICE: note 98: 6
--. NOTICE: 99: 22012 division by zero
--. NOTICE: note 107: {9,NULL}
--. NOTICE: note 106: {9,NULL}
--. NOTICE: note 110: 14
--. NOTICE: note 109: 14
--. NOTICE: note 111: 17
--. NOTICE: 108: f (,)

insert into watched (id, label) values (5, note(118, ((case when exists (select from items s where s.id = 1) then note(119, ('a')::text) else 'a' end))::text)) on conflict do nothing returning *;
--> 5|-|a|-
--. NOTICE: note 119: a
--. NOTICE: note 118: a
--. NOTICE: note 73: 8
--. NOTICE: note 75: 6
--. NOTICE: note 79: 9
--. NOTICE: note 83: f
--. NOTICE: 92: 3 (,)
--. NOTICE: 93: 3 (,)
--. NOTICE: 94: 3 ("(,)")
--. NOTICE: 95: 3 (,)
--. NOTICE: 97: (,6,,13.86) INSERT <NULL>
--. NOTICE: note 98: 6
--. NOTICE: 99: 22012 division by zero
--. NOTICE: note 107: {9,NULL}
--. NOTICE: note 106: {9,NULL}
--. NOTICE: note 110: 5
--. NOTICE: note 109: 5
--. NOTICE: note 111: 17
--. NOTICE: 108: f (,)

create function f120(a int, b text default 'd') returns setof int[]
language plpgsql as $$
<<l121>>
declare
  y text;
  b varchar;
  total short_list;
  r items;
  val short_list := coalesce(l121.total, array[9, null]);
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    declare x record; begin
      <<l122>> for x in select id, label::text from items where id >= a order by id limit 3 loop
        <<l123>> declare
          b required := 'Bc';
          val short_list default '[0:1]={4,5}'::int[];
        begin
          return next array[7, 0, 5];
          perform row(33, r.label)::pair;
          val := nextval('counter')::int::int || val;
          assert note(124, ((found is null))::boolean), left(concat_ws('-', note(125, (r)::items), (r.id * 1.19)), 20);
        exception when data_exception then
          raise notice '126: % %', sqlstate, sqlerrm;
          perform current_setting('app.mode');
          insert into items (id, label) values (2, x.label) on conflict do nothing returning qty, label into a, b;
          declare processed bigint; begin
            get diagnostics processed = row_count;
            raise notice '127: % %', found, processed;
          end;
        when others or assert_failure then
          raise notice '128: % %', sqlstate, sqlerrm;
          update items set price = price + 1 where id > 2;
          return next total;
        end;
        if (note(129, (a)::int) = 4) then
          val := note(130, (total[coalesce(abs((0 - 0)) % 4, 1)])::int)::int || val;
          raise notice '131: % %', x.label, l121.y;
        end if;
        if exists (select from items s where s.id = 4) then
          val := val[2:2];
          return next (4::int || (case when (a is not null) then array(select s.qty from items s order by s.id limit 3) else array[1, length(left(('it''s' || coalesce(note(132, (r.id)::int), l121.r.id)) || left(concat_ws('-', (case when (f120.a >= r.price::int) then note(133, (note(134, (row(5, 'x y ')::pair)::pair))::pair) else note(135, (row(a, '')::pair)::pair) end), current_setting('app.mode')), 20), 20))]::int[] end));
        end if;
      end loop;
      raise notice '136: % % %', x, found, total;
    end;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '137: % %', code, more;
    end;
  end;
  begin
    found := ((note(138, ((0 + ((6 + 1) - 2)))::int) in (27, 0, 9)) or note(139, ((r.price < trunc(6.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12)))::boolean));
    total := total[1:4];
    declare turn140 int := 0; begin
      <<l140>> while turn140 < 3 and (select note(141, ((a is distinct from a))::boolean)) is not false loop
        turn140 := turn140 + 1;
        case when (not (a is distinct from (39 + l121.r.id))) then
          l121.total := l121.total;
        when (note(142, (f120.a)::int) <> greatest(restock(r.qty), 2)) is not false then
          raise notice '143: % % %', found, found, a;
        end case;
        <<l144>> declare
        begin
          r.qty := r.qty + r.id;
          raise exception 'failed with %', (l121.total)[1:coalesce(abs(restock(3)) % 4, 1)];
        exception when division_by_zero then
          declare code text; more text; begin
            get stacked diagnostics code = returned_sqlstate, more = constraint_name;
            raise notice '145: % %', code, more;
          end;
          return query select * from (select (coalesce(val, note(146, (array[2, 8, 0])::int[])))::int[]) s;
          return next (9::int || array[8, null]);
        when others or assert_failure then
          raise notice '147: % %', sqlstate, sqlerrm;
        end;
      end loop l140;
    end;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = table_name;
      raise notice '148: % %', code, more;
    end;
  end;
  raise notice '149: % % %', a, y, found;
  return ;
end $$;
--> CREATE FUNCTION

select f120(note(150, (qty)::int), note(151, ('')::text)) from items order by id desc limit 2;
--> {7,0,5}
--> -
--. NOTICE: note 150: 13
--. NOTICE: note 151:
--. NOTICE: note 124: f
--. NOTICE: note 125: <NULL>
--. NOTICE: 128: P0004
--. NOTICE: note 129: 13
--. NOTICE: 136: (13,"(6,né)-3") t <NULL>
--. NOTICE: note 138: 5
--. NOTICE: note 139: <NULL>
--. NOTICE: note 141: f
--. NOTICE: 149: 13 <NULL> <NULL>

select f120((((9 / nullif(note(152, (8)::int), 0)) + 5) + 2), left(note(153, ('né')::text) || left(format('%s/%L', array[1, 8, 3], substr('it''s', 2, 3)), 20), 20));
--> {7,0,5}
--> -
--> {4,NULL,NULL,NULL}
--> {7,0,5}
--> -
--> {4,NULL,NULL,NULL}
--. NOTICE: note 152: 8
--. NOTICE: note 153: né
--. NOTICE: note 124: f
--. NOTICE: note 125: <NULL>
--. NOTICE: 128: P0004
--. NOTICE: note 129: 8
--. NOTICE: note 124: f
--. NOTICE: note 125: <NULL>
--. NOTICE: 128: P0004
--. NOTICE: note 129: 8
--. NOTICE: 136: (13,"(6,né)-3") t <NULL>
--. NOTICE: note 138: 5
--. NOTICE: note 139: <NULL>
--. NOTICE: note 141: f
--. NOTICE: 149: 8 <NULL> <NULL>

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 17|start|{"(1,,\"item 1\",1.25)","(2,,IT'S1,2.50)","(3,,\"item 3\",6.75)","(4,8,\"item 4\",8.00)","(12,2,\"(6,né)-3\",3.68)","(13,13,\"(6,né)-3\",3.68)"}|{"(1,2,\"item 1\",1.25)","(2,5,\"item 2\",3.50)","(3,,\"x y \",3.75)","(4,8,\"item 4\",5.00)","(5,,a,)","(14,14,Bc4Bc,6.83)"}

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
        null;
        null;
      end l4;
      <<l5>> declare
        r sound_pair := row(a, line.b)::pair;
      begin
        null;
        null;
        null;
        total := y::text;
      exception when raise_exception or no_data_found then
        null;
      when others or assert_failure then
        null;
        null;
        null;
      end;
    end loop;
  when line.a then
    null;
  else
    y := y || length(y) || right(y, 1);
  end case;
  begin
    if f1.a % 5 = 0 then return a; end if;
  exception when others then
    null;
  end;
  null;
  begin
    null;
  exception when others then
    null;
  end;
  null;
  return line.a;
end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table f1_keys (id int, label text, key int generated always as (f1(id, label)) stored);
--> CREATE TABLE

create index on f1_keys (f1(id + 1, label));
--> CREATE INDEX

insert into f1_keys values (0, 'x y '), (32, null) returning *;
--> 0|x y |0
--> 32|-|32

create procedure f6(a int, inout x text, out b text) language plpgsql as $$
<<l7>>
declare
  y text;
  r items%rowtype := note(8, ((select s from items s where s.id = 4))::items);
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    case when (r.label::text <= f6.x collate "C") then
      r.qty := r.qty + a;
    when (r.id >= least(6, a)) is not false then
      a := (((select note(9, (9.86)::numeric)) / 9) / 6);
    end case;
    <<l10>> for found in 0 .. coalesce(abs(note(11, (f6.a)::int)) % 4, 1) by 2 loop
      raise notice '12: % % %', y, r, b;
    end loop;
  exception when others then
    raise notice '13: % %', sqlstate, sqlerrm;
  end;
  commit and chain;
  begin
    x := x || left(left(concat_ws('-', (select note(14, (substr('Bc', 2, 3))::text)), row((select note(15, (r.qty)::int)), '')::pair), 20), 3) || r.qty;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = table_name;
      raise notice '16: % %', code, more;
    end;
  end;
  raise notice '17: % % %', r, x, b;
  return ;
end $$;
--> CREATE PROCEDURE

call f6(23, 'né', null);
--> néc-(31|-
--. NOTICE: note 8: (4,8,"item 4",5.00)
--. NOTICE: note 11: 23
--. NOTICE: 12: <NULL> (4,31,"item 4",5.00) <NULL>
--. NOTICE: 12: <NULL> (4,31,"item 4",5.00) <NULL>
--. NOTICE: note 14: c
--. NOTICE: note 15: 31
--. NOTICE: 17: (4,31,"item 4",5.00) néc-(31 <NULL>

do $$
<<l19>>
declare
  val boolean := (note(20, ((note(21, (note(22, (22)::int))::int) + (select note(23, ((case when ((select note(24, (5)::int)) > 9) then 6 else 8 end))::int))))::int) >= note(25, (1)::int));
  a int := length(note(26, (note(27, ('Bc')::text))::text));
  n varchar not null := 'x y ';
  x pair[];
  b alias for n;
begin
  if nextval('calls') > 50 then return ; end if;
  select id, label::text from items where id >= a order by id limit 3 into a, n;
  select note(28, g) as id, note(29, ('né')::text)::text as label from generate_series(1, 2) g into a, b;
  begin
    <<l30>> declare
      y int[] := (select note(31, (note(32, ((case when ((not val) and (a < 7)) then '{}'::int[] else '{}'::int[] end))::int[]))::int[]));
      total smallint := 1;
      line nest := row(note(33, (note(34, (row(total, n)::pair)::pair))::pair), y);
    begin
      select ((note(35, (l19.a)::int) between total and (note(36, (36)::int) * 8 % 50)) or ((line.list is distinct from y) or (total > note(37, (note(38, ((note(39, (16.74)::numeric) - 16.56))::numeric)::int)::int)))) into val;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '40: % %', found, processed;
      end;
      if (total <> a) then
        delete from items where id = 3;
        perform note(42, (row(restock(4), n)::pair)::pair);
      elsif (l19.a < x[coalesce(abs(coalesce(note(43, (a)::int), total)) % 4, 1)].a) then
        <<l44>> for a, n in select n.qty as id, n.label::text from items n where n.id = 1 loop
          raise info '45: % % %', pg_typeof(val), val is null, to_json(val);
          raise notice '46: % % %', b, total, b;
          raise notice '47: % % %', found, x, found;
        end loop;
      else
        l19.a := a;
      end if;
      raise notice '48: % %', line.list, l19.n;
    end l30;
  exception when others then
    raise notice '49: % %', sqlstate, sqlerrm;
  end;
  b := null;
  begin
    <<l50>> declare
      total required := '';
      b bounded not null := 3;
    begin
      insert into items (id, qty) values (4, a) on conflict (id) do update set qty = excluded.qty + 1 returning qty, label into b, n;
      insert into items (id) values (nextval('counter')), (1), (1);
    exception when division_by_zero then
      raise notice '51: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = message_text;
        raise notice '52: % %', code, more;
      end;
      exit l50 when ((b > 1) or (l19.a in (1, 1, 5)));
      x[3] := (select note(53, (row(5, 'it''s')::pair)::pair));
    end;
    update items set qty = 14, price = price + 1 where id = a returning qty, label into a, b;
    if a % 5 = 0 then return ; end if;
  exception when others then
    raise notice '54: % %', sqlstate, sqlerrm;
  end;
  raise notice '55: % % %', val, b, b;
  return ;
end $$;
--! 22004 null value cannot be assigned to variable "n" declared NOT NULL
--. NOTICE: note 22: 22
--. NOTICE: note 21: 22
--. NOTICE: note 24: 5
--. NOTICE: note 23: 8
--. NOTICE: note 20: 30
--. NOTICE: note 25: 1
--. NOTICE: note 27: Bc
--. NOTICE: note 26: Bc
--. NOTICE: note 28: 1
--. NOTICE: note 29: né
--. NOTICE: note 32: {}
--. NOTICE: note 31: {}
--. NOTICE: note 34: (1,né)
--. NOTICE: note 33: (1,né)
--. NOTICE: note 35: 1
--. NOTICE: note 35: 1
--. NOTICE: note 36: 36
--. NOTICE: 40: t 1
--. NOTICE: 48: {} né

create procedure f56(inout x int[]) language plpgsql as $$
<<l57>>
declare
  x record := row(note(58, (note(59, ((select note(60, (1)::int)))::int))::int), left(concat_ws('-', row(length('né'), note(61, ((select note(62, ('it''s')::text)))::text))::pair, note(63, (note(64, ((select s from items s where s.id = 4))::items))::items)), 20))::pair;
  a int := l57.x.a;
  found amount := round((case when (l57.x.a = any (('{}'::int[])::int[])) then (5.5 + 6.5) else (6.5 / 9) end) * 4.5 % 1000, 0);
  total text := x.b;
begin
  if nextval('calls') > 50 then return ; end if;
  perform x.a;
  begin
    if (a is null) then
      select id, label::text from items where id >= 3 order by id limit 3 into a, total;
      l57.x.a := 6;
    end if;
  exception when others then
    raise notice '66: % %', sqlstate, sqlerrm;
  end;
  raise notice '67: % % %', found, x, x;
  return ;
end $$;
--> CREATE PROCEDURE

call f56(array[4, 6, 5]);
--! 23514 value for domain amount violates check constraint "amount_check"
--. NOTICE: note 60: 1
--. NOTICE: note 59: 1
--. NOTICE: note 58: 1
--. NOTICE: note 62: it's
--. NOTICE: note 61: it's
--. NOTICE: note 64: (4,8,"item 4",5.00)
--. NOTICE: note 63: (4,8,"item 4",5.00)

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 11|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

call start_over();
--> CALL

create function f1(x anyelement) returns anyelement language plpgsql as $$
<<l2>>
declare
  n varchar(8) := 'Bc';
  r record := row((case when (n::text < n collate "C") then note(4, (0)::int) else coalesce(note(5, (note(6, (8)::int))::int), 4) end), (note(7, (row(1, 'né')::pair)::pair)).b)::pair;
  b int[] := (select note(8, (array[r.a, (case r.a when 2 then r.a when 2 then note(9, (7)::int) else 33 end)]::int[])::int[]));
  y text = left(x::text, 20);
  val boolean = (l2.r.a <= note(10, (8)::int));
begin
  if nextval('calls') > 50 then return r.a; end if;
  raise notice '11: % % %', n, y, r;
  n := n || left(y, 3) || length((select note(12, (note(13, (('né' || (r.a + 11)))::text))::text)));
  raise warning '14: % 100%%', '[0:1]={4,5}'::int[] using detail = concat('d', (select s from items s where s.id = 4)), hint = 'h';
  return 11.72;
end $$;
--> CREATE FUNCTION

select f1(9), f1(14.1), f1(84::bigint);
--> 12|11.72|12
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 9 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 14.1 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 84 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h

select f1(8::bounded), f1(4.5::amount);
--> 12|11.7
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 8 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 4.5 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h

create function f15() returns trigger language plpgsql as $$
<<l16>>
declare
  x smallint := note(17, ((select note(18, (note(19, (6)::int))::int)))::int);
  found bounded := (l16.x - 6);
  y varchar(8) := 'it''s';
  a numeric := (new.price / 5);
  val items.price%type := coalesce(note(20, (6.5)::numeric), (coalesce(l16.a, 18.48) - (case old.qty when old.qty then 7.5 when 2 then 6.5 else 11.10 end)));
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  begin
    declare c21 cursor (low int) for select id, label || new.qty as label from items where id > low order by id limit 3; begin
      <<l21>> for line in c21((select s.qty from items s where s.id = 1) % 4) loop
        old.qty := old.qty + (note(22, (row(old.id, 'it''s')::pair)::pair)).a;
        new.label := new.label || length(new.label) || right(new.label, 1);
        <<l23>> declare
          r items%rowtype := note(24, (note(25, (row(5, 2, 'it''s', 4.70)::items)::items))::items);
          y boolean := (not (note(26, (coalesce(old.qty, tg_nargs))::int) <= (found + 9)));
        begin
          new.price := a;
          old.label := old.label || length(old.label) || right(old.label, 1);
          l16.val := 1.5;
          raise notice '27: % % %', x, r, val;
        end l23;
      end loop;
    end;
  exception when others then
    raise notice '28: % %', sqlstate, sqlerrm;
  end;
  begin
    old.label := 6.5;
  exception when others then
    raise notice '29: % %', sqlstate, sqlerrm;
  end;
  old.qty := (a + 18.46);
  <<l30>> declare
  begin
    if old.id = new.id then new := old; end if;
    case (((3 + 18) / nullif(note(31, (note(32, (1)::int))::int), 0)) * 25 % 50) % 4 when 0, 1 then
      y := y || left(new.label, 3) || cardinality(note(33, (note(34, (array[2, null])::int[]))::int[]));
      l16.x := (select note(35, (tg_nargs)::int));
    when l16.x then
      perform note(36, (row(3, 0, '', 3.5)::items)::items);
    else
      raise notice '37: % % %', x, x, old;
    end case;
    old.label := y;
    assert (found >= tg_nargs), ((select note(38, (note(39, (row(0, 'x y ')::pair)::pair))::pair))).b;
  exception when raise_exception or no_data_found then
    raise notice '40: % %', sqlstate, sqlerrm;
  when others or assert_failure then
    raise notice '41: % %', sqlstate, sqlerrm;
  end;
  raise notice '42: % % %', tg_name, tg_name, tg_op;
  return new;
end $$;
--> CREATE FUNCTION

create trigger f15 before insert or update of qty on watched for each row when (note(0, new.qty) > 2) execute function f15('one', 2);
--> CREATE TRIGGER

update watched set label = '12' where id = 3 returning *;
--> 3|-|12|3.75

insert into watched values (nextval('counter'), (select note(43, (note(44, (note(45, (14.1)::numeric))::numeric)::int)::int)), '12', (note(46, (f1((10.3)::numeric))::numeric) / 4)) returning *;
--> 12|14|122242|0.59
--. NOTICE: note 45: 14.1
--. NOTICE: note 44: 14.1
--. NOTICE: note 43: 14
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 10.3 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 12: né19
--. WARNING: 14: [0:1]={4,5} 100%
--. DETAIL: d(4,8,"item 4",5.00)
--. HINT: h
--. NOTICE: note 46: 11.72
--. NOTICE: note 0: 14
--. NOTICE: note 19: 6
--. NOTICE: note 18: 6
--. NOTICE: note 17: 6
--. NOTICE: note 20: 6.5
--. NOTICE: note 22: (,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 2
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 22: (,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 2
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 32: 1
--. NOTICE: note 31: 1
--. NOTICE: note 34: {2,NULL}
--. NOTICE: note 33: {2,NULL}
--. NOTICE: note 35: 2
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: 41: P0004 x y
--. NOTICE: 42: f15 f15 INSERT

insert into watched values (nextval('counter'), note(47, (4)::int), left(format('%s/%L', note(48, (note(49, (4)::int))::int), left(left(concat_ws('-', note(50, (coalesce(note(51, (row(9, 'a')::pair)::pair), row(5, '12')::pair))::pair), 23), 20) || note(52, ('it''s')::text), 20)), 20), 4.5) returning *;
--> 13|4|4/'(9,a)-23it''s'17'20'|0.90
--. NOTICE: note 47: 4
--. NOTICE: note 49: 4
--. NOTICE: note 48: 4
--. NOTICE: note 51: (9,a)
--. NOTICE: note 50: (9,a)
--. NOTICE: note 52: it's
--. NOTICE: note 0: 4
--. NOTICE: note 19: 6
--. NOTICE: note 18: 6
--. NOTICE: note 17: 6
--. NOTICE: note 20: 6.5
--. NOTICE: note 22: (,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 2
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 22: (,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 2
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 32: 1
--. NOTICE: note 31: 1
--. NOTICE: note 34: {2,NULL}
--. NOTICE: note 33: {2,NULL}
--. NOTICE: note 35: 2
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: 41: P0004 x y
--. NOTICE: 42: f15 f15 INSERT

create function f53(x anyelement, y anyelement) returns anyelement language plpgsql as $$
<<l54>>
declare
  total int[] := ((select note(55, (restock(1))::int))::int || array[0, note(56, (greatest(6, 6))::int)]::int[]);
  val boolean = (note(57, (note(58, (11.61)::numeric)::int)::int) <> note(59, (restock(1))::int));
  x int := cardinality(note(60, (array[((select note(61, (22)::int)) - (0 + 4)), nextval('counter')::int]::int[])::int[]));
  found short_list := array[8, null];
begin
  if nextval('calls') > 50 then return f53.x; end if;
  begin
    if x % 5 = 0 then return coalesce(coalesce(coalesce(y, y), y), y); end if;
    <<l62>> foreach x in array coalesce((array(select s.qty from items s order by s.id limit 3))[:3], '{}') loop
      <<l63>> for val in 1..3 loop
        declare c64 scroll cursor (low int) for select id, label || 9 as label from items where id > low order by id limit 3; begin
          c64 := null;
          open c64(low := 4 - 2);
          raise warning '65: % 100%%', coalesce(note(66, (row((val / nullif(val, 0)), 'it''s')::pair)::pair), note(67, (row(coalesce(note(68, (val)::int), x), note(69, ((case when (val < 8) then note(70, ('')::text) else left('12' || 'it''s', 20) end))::text))::pair)::pair)) using detail = concat('d', val), hint = 'h';
          raise notice '71: % % %', y, x, found;
          raise notice '72: % %', val, l54.val;
          close c64;
        end;
        raise notice '73: % % %', x, y, x;
        insert into items (id, qty) values (3, 9) on conflict (id) do update set qty = excluded.qty + 1;
        declare processed bigint; begin
          get diagnostics processed = row_count;
          raise notice '74: % %', found, processed;
        end;
      end loop;
      total := total || ((found)[coalesce(abs(found[coalesce(abs(l54.x) % 4, 1)]) % 4, 1):coalesce(abs(note(75, ((note(76, (note(77, (row(5, 'a')::pair)::pair))::pair)).a)::int)) % 4, 1)])[1:2];
    end loop;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = table_name;
      raise notice '78: % %', code, more;
    end;
  end;
  begin
    case total[3] % 4 when 0, 1 then
      l54.found[4] := 11;
      total[3] := total[1] + cardinality(total);
    when x then
      update items set price = price + 1 where id > 1;
    else
      val := (x is not null);
    end case;
    x := 0.5;
  exception when others then
    raise notice '79: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l80>> foreach x in array coalesce((total)[:3], '{}') loop
      declare c81 refcursor; begin
        open c81 for select n.qty as id, n.label::text from items n where n.id = 2;
        raise notice '82: % % %', x, val, y;
        move next from c81;
        l54.found[4] := 3;
        perform x;
        close c81;
      end;
    end loop;
  exception when others then
    raise notice '83: % %', sqlstate, sqlerrm;
  end;
  raise notice '84: % % %', found, found, total;
  return note(85, coalesce((case when (y is null) then y else y end), y));
end $$;
--> CREATE FUNCTION

select * from f53(('né')::text, (f53((note(86, (left('it''s' || 'a', 20))::text))::text, 'né'::text))::text);
--> né
--. NOTICE: note 86: it'sa
--. NOTICE: note 55: 3
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 4
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,14}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né <NULL> {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: <NULL> né <NULL>
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né <NULL> {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: <NULL> né <NULL>
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né <NULL> {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: <NULL> né <NULL>
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 3 f né
--. NOTICE: 82: 0 f né
--. NOTICE: 82: 6 f né
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {3,0,6,8,8,8}
--. NOTICE: note 85: né
--. NOTICE: note 55: 5
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 6
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,15}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né 6 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 6 né 6
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né 6 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 6 né 6
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né 6 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 6 né 6
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 né 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: né 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 né 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: né 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 né 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: né 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 né 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 5 t né
--. NOTICE: 82: 0 t né
--. NOTICE: 82: 6 t né
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {5,0,6,8,8,8}
--. NOTICE: note 85: né

select f53((note(87, (array[4, null])::int[]))::int[], (note(88, (array[8, 4]::int[])::int[]))::int[]);
--> {8,4}
--. NOTICE: note 87: {4,NULL}
--. NOTICE: note 88: {8,4}
--. NOTICE: note 55: 7
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 8
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,16}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: {8,4} 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 {8,4} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: {8,4} 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 {8,4} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: {8,4} 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 {8,4} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: {8,4} 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 {8,4} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: {8,4} 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 {8,4} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: {8,4} 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 {8,4} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: {8,4} 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 {8,4} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: {8,4} 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 {8,4} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: {8,4} 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 {8,4} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 7 t {8,4}
--. NOTICE: 82: 0 t {8,4}
--. NOTICE: 82: 6 t {8,4}
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {7,0,6,8,8,8}
--. NOTICE: note 85: {8,4}

select f53((note(89, ('12')::text))::text, (note(90, (substr(upper(''::text), coalesce(abs(f53(((note(91, (26)::int) - 7))::int, 8::int)) % 4, 1), 3))::text))::text);
--. NOTICE: note 89: 12
--. NOTICE: note 91: 26
--. NOTICE: note 55: 9
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 10
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,17}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 8 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 8 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 8 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 8 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 8 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 8 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 8 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 8 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 9 t 8
--. NOTICE: 82: 0 t 8
--. NOTICE: 82: 6 t 8
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {9,0,6,8,8,8}
--. NOTICE: note 85: 8
--. NOTICE: note 90:
--. NOTICE: note 55: 11
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 12
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,18}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71:  12 {8,NULL}
--. NOTICE: 72: 1 f
--. NOTICE: 73: 12  12
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71:  12 {8,NULL}
--. NOTICE: 72: 2 f
--. NOTICE: 73: 12  12
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71:  12 {8,NULL}
--. NOTICE: 72: 3 f
--. NOTICE: 73: 12  12
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71:  4 {8,NULL}
--. NOTICE: 72: 1 f
--. NOTICE: 73: 4  4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71:  4 {8,NULL}
--. NOTICE: 72: 2 f
--. NOTICE: 73: 4  4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71:  4 {8,NULL}
--. NOTICE: 72: 3 f
--. NOTICE: 73: 4  4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71:  10 {8,NULL}
--. NOTICE: 72: 1 f
--. NOTICE: 73: 10  10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71:  10 {8,NULL}
--. NOTICE: 72: 2 f
--. NOTICE: 73: 10  10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71:  10 {8,NULL}
--. NOTICE: 72: 3 f
--. NOTICE: 73: 10  10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 11 t
--. NOTICE: 82: 0 t
--. NOTICE: 82: 6 t
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {11,0,6,8,8,8}
--. NOTICE: note 85:

create function f92(a int, b text default 'd') returns text language plpgsql as $$
<<l93>>
declare
  r record := row(((2 / nullif(a, 0)) - a), '12')::pair;
  val int not null := 4;
  found items.price%type := (case when (note(94, ((1 + val))::int) between note(95, ((6 - currval('counter')::int))::int) and a) then note(96, (3.5)::numeric) else note(97, (note(98, (18.31)::numeric))::numeric) end);
  y sound_pair := f53((f53((note(99, (row(7, '12')::pair)::pair))::pair, row(9, '12')::pair::pair))::pair, row(6, '')::pair::pair);
  x nest := row(row((note(100, (row(l93.y.a, left(concat_ws('-', val, f53(('')::text, '12'::text)), 20))::pair)::pair)).a, '12')::pair, f53((array[1, 4, 2])::int[], '[0:1]={4,5}'::int[]::int[]));
begin
  if nextval('calls') > 50 then return r.b; end if;
  begin
    case (greatest(25, (3 - 13)) + note(101, (l93.val)::int)) % 4 when 0, 1 then
      l93.x.list := (x.list)[3:1];
      delete from items where id = 2;
    when val then
      if note(102, (6)::int) % 5 = 0 then return r.b; end if;
    else
      val := (4 * 1.19);
    end case;
    perform (found = (0.5 - found));
  exception when others then
    raise notice '103: % %', sqlstate, sqlerrm;
  end;
  begin
    x.list[2:2] := array[(select count(*)::int from items), a, found::int];
    <<l104>> for found, r.b in update watched set qty = (2 * ((case l93.val when 7 then 9 when 2 then 3 else 40 end) + (21 / nullif(a, 0))) % 50), price = price + 1 where id = 2 returning qty, label loop
      exit l104 when (val is not null);
    end loop;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '105: % %', code, more;
    end;
  end;
  raise notice '106: % % %', found, val, r;
  return x;
end $$;
--> CREATE FUNCTION

select f92(f53((note(107, (length(left(concat_ws('-', 16.98, f92(5)), 20)))::int))::int, 2::int), ((select note(108, (row(nextval('counter')::int, f92(10, left('x y ' || 'it''s', 20)))::pair)::pair))).b);
--> ("(6,12)",[2:2]={3})
--. NOTICE: note 94: 5
--. NOTICE: note 95: -12
--. NOTICE: note 94: 5
--. NOTICE: note 96: 3.5
--. NOTICE: note 99: (7,12)
--. NOTICE: note 55: 13
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 14
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,19}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 14 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 14 (9,12) 14
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 14 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 14 (9,12) 14
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 14 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 14 (9,12) 14
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 (9,12) 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 (9,12) 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 (9,12) 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 13 t (9,12)
--. NOTICE: 82: 0 t (9,12)
--. NOTICE: 82: 6 t (9,12)
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {13,0,6,8,8,8}
--. NOTICE: note 85: (9,12)
--. NOTICE: note 55: 15
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 16
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,20}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 16 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 16 (6,"") 16
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 16 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 16 (6,"") 16
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 16 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 16 (6,"") 16
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 (6,"") 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 (6,"") 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 (6,"") 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 15 t (6,"")
--. NOTICE: 82: 0 t (6,"")
--. NOTICE: 82: 6 t (6,"")
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {15,0,6,8,8,8}
--. NOTICE: note 85: (6,"")
--. NOTICE: note 55: 17
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 18
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,21}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 18 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 18 12 18
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 18 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 18 12 18
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 18 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 18 12 18
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 12 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 12 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 12 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 17 t 12
--. NOTICE: 82: 0 t 12
--. NOTICE: 82: 6 t 12
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {17,0,6,8,8,8}
--. NOTICE: note 85: 12
--. NOTICE: note 100: (6,4-12)
--. NOTICE: note 55: 19
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 20
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,22}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 20 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 20 [0:1]={4,5} 20
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 20 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 20 [0:1]={4,5} 20
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 20 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 20 [0:1]={4,5} 20
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 4 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 4 [0:1]={4,5} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 4 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 4 [0:1]={4,5} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 4 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 4 [0:1]={4,5} 4
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 19 t [0:1]={4,5}
--. NOTICE: 82: 0 t [0:1]={4,5}
--. NOTICE: 82: 6 t [0:1]={4,5}
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {19,0,6,8,8,8}
--. NOTICE: note 85: [0:1]={4,5}
--. NOTICE: note 101: 4
--. NOTICE: note 0: 38
--. NOTICE: note 19: 6
--. NOTICE: note 18: 6
--. NOTICE: note 17: 6
--. NOTICE: note 20: 6.5
--. NOTICE: note 22: (2,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 6
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 22: (2,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 8
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 22: (2,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 10
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 32: 1
--. NOTICE: note 31: 1
--. NOTICE: note 34: {2,NULL}
--. NOTICE: note 33: {2,NULL}
--. NOTICE: note 35: 2
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: 41: P0004 x y
--. NOTICE: 42: f15 f15 UPDATE
--. NOTICE: 106: 19.00 4 (-5,6.5)
--. NOTICE: note 107: 20
--. NOTICE: note 55: 21
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 22
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,23}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 2 22 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 22 2 22
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 2 22 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 22 2 22
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 2 22 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 22 2 22
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 2 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 2 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 2 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 2 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 2 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 2 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 2 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 2 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 2 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 2 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 2 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 2 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 21 t 2
--. NOTICE: 82: 0 t 2
--. NOTICE: 82: 6 t 2
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {21,0,6,8,8,8}
--. NOTICE: note 85: 2
--. NOTICE: note 94: 5
--. NOTICE: note 95: -18
--. NOTICE: note 94: 5
--. NOTICE: note 96: 3.5
--. NOTICE: note 99: (7,12)
--. NOTICE: note 55: 23
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 24
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,25}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 24 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 24 (9,12) 24
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 24 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 24 (9,12) 24
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 24 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 24 (9,12) 24
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 23 t (9,12)
--. NOTICE: 82: 0 t (9,12)
--. NOTICE: 82: 6 t (9,12)
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {23,0,6,8,8,8}
--. NOTICE: note 85: (9,12)
--. NOTICE: note 55: 25
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 26
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,26}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 26 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 26 (6,"") 26
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 26 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 26 (6,"") 26
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 26 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 26 (6,"") 26
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 25 t (6,"")
--. NOTICE: 82: 0 t (6,"")
--. NOTICE: 82: 6 t (6,"")
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {25,0,6,8,8,8}
--. NOTICE: note 85: (6,"")
--. NOTICE: note 55: 27
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 28
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,27}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 28 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 28 12 28
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 28 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 28 12 28
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 28 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 28 12 28
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 27 t 12
--. NOTICE: 82: 0 t 12
--. NOTICE: 82: 6 t 12
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {27,0,6,8,8,8}
--. NOTICE: note 85: 12
--. NOTICE: note 100: (6,4-12)
--. NOTICE: note 55: 29
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 30
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,28}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 30 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 30 [0:1]={4,5} 30
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 30 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 30 [0:1]={4,5} 30
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 30 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 30 [0:1]={4,5} 30
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 29 t [0:1]={4,5}
--. NOTICE: 82: 0 t [0:1]={4,5}
--. NOTICE: 82: 6 t [0:1]={4,5}
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {29,0,6,8,8,8}
--. NOTICE: note 85: [0:1]={4,5}
--. NOTICE: note 101: 4
--. NOTICE: note 0: 34
--. NOTICE: note 19: 6
--. NOTICE: note 18: 6
--. NOTICE: note 17: 6
--. NOTICE: note 20: 6.5
--. NOTICE: note 22: (2,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 21
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 22: (2,it's)
--. NOTICE: note 25: (5,2,it's,4.70)
--. NOTICE: note 24: (5,2,it's,4.70)
--. NOTICE: note 26: 23
--. NOTICE: 27: 6 (5,2,it's,4.70) 1.50
--. NOTICE: note 32: 1
--. NOTICE: note 31: 1
--. NOTICE: note 34: {2,NULL}
--. NOTICE: note 33: {2,NULL}
--. NOTICE: note 35: 2
--. NOTICE: note 39: (0,"x y ")
--. NOTICE: note 38: (0,"x y ")
--. NOTICE: 41: P0004 x y
--. NOTICE: 42: f15 f15 UPDATE
--. NOTICE: 106: 19.00 4 (-10,6.5)
--. NOTICE: note 108: (24,"(""(6,12)"",[2:2]={3})")
--. NOTICE: note 94: 5
--. NOTICE: note 95: -22
--. NOTICE: note 94: 5
--. NOTICE: note 98: 18.31
--. NOTICE: note 97: 18.31
--. NOTICE: note 99: (7,12)
--. NOTICE: note 55: 31
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 32
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,29}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 32 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 32 (9,12) 32
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 32 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 32 (9,12) 32
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 32 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 32 (9,12) 32
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 31 t (9,12)
--. NOTICE: 82: 0 t (9,12)
--. NOTICE: 82: 6 t (9,12)
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {31,0,6,8,8,8}
--. NOTICE: note 85: (9,12)
--. NOTICE: note 55: 33
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 34
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,30}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 34 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 34 (6,"") 34
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 34 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 34 (6,"") 34
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 34 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 34 (6,"") 34
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 33 t (6,"")
--. NOTICE: 82: 0 t (6,"")
--. NOTICE: 82: 6 t (6,"")
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {33,0,6,8,8,8}
--. NOTICE: note 85: (6,"")
--. NOTICE: note 55: 35
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 36
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,31}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 36 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 36 12 36
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 36 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 36 12 36
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 36 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 36 12 36
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 35 t 12
--. NOTICE: 82: 0 t 12
--. NOTICE: 82: 6 t 12
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {35,0,6,8,8,8}
--. NOTICE: note 85: 12
--. NOTICE: note 100: (6,4-12)
--. NOTICE: note 55: 37
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 38
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,32}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 38 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 38 [0:1]={4,5} 38
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 38 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 38 [0:1]={4,5} 38
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 38 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 38 [0:1]={4,5} 38
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 37 t [0:1]={4,5}
--. NOTICE: 82: 0 t [0:1]={4,5}
--. NOTICE: 82: 6 t [0:1]={4,5}
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {37,0,6,8,8,8}
--. NOTICE: note 85: [0:1]={4,5}
--. NOTICE: note 101: 4
--. NOTICE: note 0: 0
--. NOTICE: 106: 0.00 4 (-1,6.5)

select f92(b => 'né', a => 0);
--> ("(6,12)",[2:2]={3})
--. NOTICE: note 94: 5
--. NOTICE: note 95: -26
--. NOTICE: note 94: 5
--. NOTICE: note 98: 18.31
--. NOTICE: note 97: 18.31
--. NOTICE: note 99: (7,12)
--. NOTICE: note 55: 39
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 40
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,33}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 40 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 40 (9,12) 40
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 40 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 40 (9,12) 40
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 40 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 40 (9,12) 40
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (9,12) 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (9,12) 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (9,12) 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 39 t (9,12)
--. NOTICE: 82: 0 t (9,12)
--. NOTICE: 82: 6 t (9,12)
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {39,0,6,8,8,8}
--. NOTICE: note 85: (9,12)
--. NOTICE: note 55: 41
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 42
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,34}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 42 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 42 (6,"") 42
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 42 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 42 (6,"") 42
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 42 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 42 (6,"") 42
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 (6,"") 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: (6,"") 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 (6,"") 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 41 t (6,"")
--. NOTICE: 82: 0 t (6,"")
--. NOTICE: 82: 6 t (6,"")
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {41,0,6,8,8,8}
--. NOTICE: note 85: (6,"")
--. NOTICE: note 55: 43
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 44
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,35}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 44 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 44 12 44
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 44 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 44 12 44
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 44 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 44 12 44
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 12 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: 12 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 12 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 43 t 12
--. NOTICE: 82: 0 t 12
--. NOTICE: 82: 6 t 12
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {43,0,6,8,8,8}
--. NOTICE: note 85: 12
--. NOTICE: note 100: (6,4-12)
--. NOTICE: note 55: 45
--. NOTICE: note 56: 6
--. NOTICE: note 58: 11.61
--. NOTICE: note 57: 12
--. NOTICE: note 59: 46
--. NOTICE: note 61: 22
--. NOTICE: note 60: {18,36}
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 46 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 46 [0:1]={4,5} 46
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 46 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 46 [0:1]={4,5} 46
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 46 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 46 [0:1]={4,5} 46
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 10 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 10 [0:1]={4,5} 10
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d1
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 1 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d2
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 2 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 66: (1,it's)
--. WARNING: 65: (1,it's) 100%
--. DETAIL: d3
--. HINT: h
--. NOTICE: 71: [0:1]={4,5} 8 {8,NULL}
--. NOTICE: 72: 3 t
--. NOTICE: 73: 8 [0:1]={4,5} 8
--. NOTICE: 74: {8,NULL} 1
--. NOTICE: note 77: (5,a)
--. NOTICE: note 76: (5,a)
--. NOTICE: note 75: 5
--. NOTICE: 82: 45 t [0:1]={4,5}
--. NOTICE: 82: 0 t [0:1]={4,5}
--. NOTICE: 82: 6 t [0:1]={4,5}
--. NOTICE: 84: {8,NULL,NULL,3} {8,NULL,NULL,3} {45,0,6,8,8,8}
--. NOTICE: note 85: [0:1]={4,5}
--. NOTICE: note 101: 4
--. NOTICE: note 0: <NULL>
--. NOTICE: 106: <NULL> 4 (,6.5)

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 36|start|{"(1,46,\"item 1\",1.25)","(3,10,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}|{"(1,2,\"item 1\",1.25)","(2,,6.5,4.50)","(3,,12,3.75)","(4,8,\"item 4\",5.00)","(12,14,122242,0.59)","(13,4,\"4/'(9,a)-23it''s'17'20'\",0.90)"}
