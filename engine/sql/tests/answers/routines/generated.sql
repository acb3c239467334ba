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
    n := left(n || n, 20);
  exception when others then
    raise notice '11: % %', sqlstate, sqlerrm;
  end;
  raise notice '12: % % %', n, x, found;
  return ((1 + l2.x) + x);
end $$;
--> CREATE FUNCTION

select f1(4), f1(13.18), f1(109::bigint);
--> -|-|-
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: it'sit's <NULL> f
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: it'sit's <NULL> f
--. NOTICE: note 5: it's
--. NOTICE: note 4: it's
--. NOTICE: note 3: it's
--. NOTICE: note 6: (,Bc)
--. NOTICE: note 7: 2
--. NOTICE: note 7: 3
--. NOTICE: 8: f f it's
--. NOTICE: 10: f <NULL> it's
--. NOTICE: 12: it'sit's <NULL> f

create procedure f13(a int, inout x int, out b text) language plpgsql as $$
<<l14>>
declare
  p items%rowtype := row(4, 2, 'it''s', 9.5)::items;
  line items%rowtype := row(7, 9, '12', 1.5)::items;
begin
  if nextval('calls') > 50 then return ; end if;
  raise notice '15: % % %', x, x, a;
  begin
    <<l16>> for total in reverse 3 .. 3 loop
      b := b || left('a', 3) || l14.line.id;
      delete from items where id = 4 returning qty, label into p.qty, p.label;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '17: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '18: % %', found, processed;
      end;
    end loop;
    <<l19>> declare
      val bounded := cardinality(note(20, (note(21, ((4::int || note(22, (array[1, null])::int[])))::int[]))::int[]));
    begin
      line.qty := line.qty + line.qty;
      raise notice '23: % % %', a, p, a;
      raise notice '24: % % %', b, a, line;
    end l19;
    p.label := b;
  exception when others then
    raise notice '25: % %', sqlstate, sqlerrm;
  end;
  begin
    p.price := p.price::int::text;
  exception when others then
    raise notice '26: % %', sqlstate, sqlerrm;
  end;
  raise notice '27: % %', 2.5, f13.x;
  return ;
end $$;
--> CREATE PROCEDURE

call f13(5, 9, null);
--> 9|-
--. NOTICE: 15: 9 9 5
--. NOTICE: 17: t 1
--. NOTICE: 18: t 1
--. NOTICE: note 22: {1,NULL}
--. NOTICE: note 21: {4,1,NULL}
--. NOTICE: note 20: {4,1,NULL}
--. NOTICE: 23: 5 (4,8,"item 4",9.50) 5
--. NOTICE: 24: <NULL> 5 (7,18,12,1.50)
--. NOTICE: 27: 2.5 9

create function f28(x anyelement, y anyelement) returns anyelement language plpgsql as $$
<<l29>>
declare
  total char(6) := 'a';
  a varchar(8) := 'it''s';
  y pair;
begin
  if nextval('calls') > 50 then return (case when (l29.y.a = l29.y.a) then x else note(30, note(31, x)) end); end if;
  l29.total := ('' || (note(32, ((select count(*)::int from items))::int) * greatest(y.a, (37 * 7 % 50)) % 50));
  if (found and note(33, ((note(34, ((y.a = note(35, (((0 + 9) + y.a))::int)))::boolean) is distinct from ((select note(36, (note(37, (((14 + 5) - y.a))::int))::int)) <> 1)))::boolean)) then
    <<l38>> declare
      x bigint := 0.5;
    begin
      <<l39>> declare
        found constant boolean := ((x > (l29.y.a * 1.19)) and (x = x));
        x items.price%type := x;
      begin
        raise notice '40: % % %', a, found, x;
        raise notice '41: % % %', x, a, found;
        raise notice '42: % % %', total, y, y;
        assert (y.a > (l29.y).a), 'x y ';
      exception when sqlstate '23000' then
        raise notice '43: % %', sqlstate, sqlerrm;
      when others or assert_failure then
        raise notice '44: % %', sqlstate, sqlerrm;
        raise notice '45: % %', left(found::text, 20), l39.found;
      end;
      raise info '46: % % %', pg_typeof(total), total is null, to_json(total);
    end l38;
    select note(47, (((y.a <> 8) or (x is not null)))::boolean) into found;
  elsif ((total is null) and ((total is null) and (not (note(48, (y.a)::int) >= y.a)))) then
    <<l49>> declare
      p pair[];
      b int[] = array(select s.qty from items s order by s.id limit 3);
    begin
      y := row((6.5 - note(50, ((9.5 - 9.53))::numeric)), 8);
      perform note(52, (total)::text);
      y.a := note(53, (round(note(54, ((length(left(y::text, 20)) * 1.19))::numeric) * 7.5 % 1000, 1))::numeric)::int / (y.a * 0);
    exception when raise_exception or no_data_found then
      raise notice '55: % %', sqlstate, sqlerrm;
      case l29.y.a % 4 when 0, 1 then
        raise notice '56: % % %', found, y, p;
        raise notice '57: % % %', p, a, a;
      when (p[1].a - note(58, (1)::int)) then
        raise warning '59: % 100%%', (select s from items s where s.id = 1) using detail = concat('d', 'it''s'), hint = 'h';
      else
        raise info '60: % % %', pg_typeof(b), b is null, to_json(b);
      end case;
    when others or assert_failure then
      raise notice '61: % %', sqlstate, sqlerrm;
      if note(62, ((f1((16.14)::numeric) < 5.12))::boolean) then
        raise notice '63: % %', (b)[coalesce(abs((select count(*)::int from items)) % 4, 1):coalesce(abs(y.a) % 4, 1)], l29.a;
        raise notice '64: % %', coalesce(y.a, y.a), f28.x;
        raise notice '65: % % %', found, y, p;
      elsif ((f1((note(66, (2.5)::numeric))::numeric) > 6.5) and (a::text > '12' collate "C")) then
        raise warning '67: % 100%%', row(8, 'it''s')::pair using detail = concat('d', ('a' || y.a)), hint = 'h';
      else
        raise notice '68: % % %', b, a, found;
      end if;
    end;
  else
    update items set price = price + 1 where id > 1;
  end if;
  <<l69>> declare
    b varchar;
    p alias for $2;
    y alias for $2;
  begin
    p := coalesce(coalesce(note(71, p), (case when (a is not null) then x else p end)), y);
    x := f28.y;
    l29.y.a := (l29.y.a / nullif(l29.y.a, 0));
    raise notice '72: % % %', x, found, x;
  end l69;
  <<l73>> declare
    x int[] := array(select s.qty from items s order by s.id limit 3);
    a numeric := note(74, (note(75, (9.5)::numeric))::numeric);
  begin
    raise notice '76: % %', least((case when ((a = 6.5) or (a < 3.48)) then 4 else l29.y.a end), note(77, (y.a)::int)), f28.x;
    insert into items (id, qty) select nextval('counter'), note(78, g) from generate_series(2, 3) g;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '79: % %', found, processed;
    end;
    update items set price = price + 1 where id > 1;
    insert into items (id) values (nextval('counter')), (1), (1);
  exception when division_by_zero then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '80: % %', code, more;
    end;
  when others or assert_failure then
    raise notice '81: % %', sqlstate, sqlerrm;
  end;
  raise notice '82: % % %', found, y, found;
  raise notice '83: % % %', found, y, y;
  return x;
end $$;
--> CREATE FUNCTION

select f28((1.78)::numeric, (8.5)::numeric);
--> 8.5
--. NOTICE: note 32: 9
--. NOTICE: note 71: 8.5
--. NOTICE: 72: 8.5 t 8.5
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> 8.5
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)

select g, f28(((note(84, (g)::int) > g))::boolean, ((g = any ((array(select s.qty from items s order by s.id limit 3))::int[])))::boolean) from generate_series(1, 2) g;
--> 1|f
--> 2|t
--. NOTICE: note 84: 1
--. NOTICE: note 32: 9
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: f t f
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> f
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)
--. NOTICE: note 84: 2
--. NOTICE: note 32: 9
--. NOTICE: note 71: t
--. NOTICE: 72: t t t
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> t
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)

select g, f28(((g::int || array[8, null]))::int[], (note(85, (note(86, (array[note(87, ((g / nullif(g, 0)))::int), g]::int[])::int[]))::int[]))::int[]) from generate_series(1, 2) g;
--> 1|{1,1}
--> 2|{1,2}
--. NOTICE: note 87: 1
--. NOTICE: note 86: {1,1}
--. NOTICE: note 85: {1,1}
--. NOTICE: note 32: 9
--. NOTICE: note 71: {1,1}
--. NOTICE: 72: {1,1} t {1,1}
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> {1,1}
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)
--. NOTICE: note 87: 1
--. NOTICE: note 86: {1,2}
--. NOTICE: note 85: {1,2}
--. NOTICE: note 32: 9
--. NOTICE: note 71: {1,2}
--. NOTICE: 72: {1,2} t {1,2}
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> {1,2}
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)

create function f88(x anyelement, y anyelement) returns anyelement language plpgsql as $$
<<l89>>
declare
  y boolean default (found and (((f28((f28(((note(90, (8)::int) / nullif(f28((5)::int, 3::int), 0)))::int, 2::int))::int, 9::int) < 7) or (note(91, (2)::int) >= note(92, (trunc(1.85 * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric)::int)) or (not (note(93, (note(94, (note(95, (0)::int))::int))::int) <> note(96, (note(97, ((select note(98, (5)::int)))::int))::int)))));
  line pair;
  rec pair;
  p alias for $0;
  b text;
begin
  if nextval('calls') > 50 then return x; end if;
  <<l99>> declare
    r pair := row(1, 'Bc')::pair;
  begin
    if (rec.a in (11, 2, 3)) then
      case greatest(3, line.a) % 4 when 0, 1 then
        raise notice '100: % %', 8, l89.b;
      when note(101, (line.a)::int) then
        raise notice '102: % % %', found, found, x;
      else
        raise notice '103: % % %', line, rec, rec;
      end case;
      perform note(104, id) from items where id < 2 order by id limit 3;
      r := row((select note(105, (18.93)::numeric)), ((restock(3) + nextval('counter')::int) + r.a));
    end if;
    select restock(rec.a)::int as id, b::text as label into strict rec.a, b;
  exception when data_exception then
    raise notice '106: % %', sqlstate, sqlerrm;
  when others or assert_failure then
    raise notice '107: % %', sqlstate, sqlerrm;
  end;
  begin
    perform '{}'::int[];
    if l89.rec.a % 5 = 0 then return x; end if;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '110: % %', code, more;
    end;
  end;
  declare c111 scroll cursor (low int) for select id, label || line.a as label from items where id > low order by id limit 3; begin
    c111 := null;
    open c111(low := 3 - 2);
    fetch relative -1 from c111 into line.a, line.b;
    raise notice '112: % %', found, row(line.a, line.b);
    case (1 + (note(113, (6)::int) + l89.rec.a)) % 4 when 0, 1 then
      rec.b := rec.b || left('', 3) || rec.a;
      line.a := line.a + line.a;
      <<l114>> declare
      begin
        raise notice '115: % % %', b, line, found;
        raise notice '116: % % %', rec, found, y;
        raise notice '117: % %', l89.rec.b, l89.p;
        line.a := (cardinality(f28(((case rec.a when nextval('counter')::int then note(118, (f28((array[4, 6, 3])::int[], array[9, null]::int[]))::int[]) when 2 then array[9, 2, 8] else array[4, 9, 2] end))::int[], array[8, 9, 2]::int[])) - least(6, rec.a)) / (l89.line.a * 0);
      exception when raise_exception or no_data_found then
        raise notice '119: % %', sqlstate, sqlerrm;
        raise notice '120: % % %', b, found, line;
        raise notice '121: % %', 'né', f88.x;
      when others or assert_failure then
        raise notice '122: % %', sqlstate, sqlerrm;
        raise notice '123: % % %', p, line, rec;
        raise notice '124: % % %', found, y, found;
      end;
    when rec.a then
      if line.a % 5 = 0 then return $1; end if;
    else
      if line.a % 5 = 0 then return p; end if;
    end case;
    close c111;
  end;
  declare y record; begin
    <<l125>> for y in select id, label::text from items where id >= 2 order by id limit 3 loop
      declare c126 scroll cursor (low int) for select id, label || 5 as label from items where id > low order by id limit 3; begin
        c126 := null;
        open c126(low := line.a - 2);
        fetch absolute coalesce(abs(5) % 4, 1) from c126 into rec.a, rec.b;
        raise notice '127: % %', found, row(rec.a, rec.b);
        perform ((line.a = rec.a) and (rec.a = greatest((select note(129, (((8 * 1.19) / 9))::numeric))::int, ((3 + 19) + restock(4)))));
        fetch absolute coalesce(abs(7) % 4, 1) from c126 into line.a, line.b;
        raise notice '130: % %', found, row(line.a, line.b);
        close c126;
      end;
    end loop;
    raise notice '131: % % %', rec, x, rec;
  end;
  raise info '132: % % %', pg_typeof(p), p is null, to_json(p);
  return x;
end $$;
--> CREATE FUNCTION

begin;
--> BEGIN

select f88((f88(((select s.qty from items s where s.id = 1))::int, 6::int))::int, (note(133, (note(134, ((select note(135, (1)::int)))::int))::int))::int);
--> 2
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) 2 (,)
--. INFO: 132: integer t <NULL>
--. NOTICE: note 135: 1
--. NOTICE: note 134: 1
--. NOTICE: note 133: 1
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) 2 (,)
--. INFO: 132: integer t <NULL>

commit;
--> COMMIT

begin;
--> BEGIN

select f88((f88((note(136, (note(137, ('x y ')::text))::text))::text, 'né'::text))::text, (left(left(concat_ws('-', note(138, ((select s.qty from items s where s.id = 2))::int), row(0, 'it''s')::pair), 20) || f88((left(format('%s/%L', (note(139, (note(140, (row(((case when ((exists (select from items s where s.id = 1) or (note(141, 5) between 4 and 3)) or ((note(142, 3) between 8 and 4) or (note(143, 22) between 0 and 8))) then 7 else 6 end) * 7 % 50), 'né')::pair)::pair))::pair)).a, 'né'), 20))::text, 'né'::text), 20))::text);
--> x y 
--. NOTICE: note 137: x y
--. NOTICE: note 136: x y
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) x y  (,)
--. INFO: 132: text t <NULL>
--. NOTICE: note 138: 4
--. NOTICE: note 140: (49,né)
--. NOTICE: note 139: (49,né)
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) 49/'né' (,)
--. INFO: 132: text t <NULL>
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) x y  (,)
--. INFO: 132: text t <NULL>

rollback;
--> ROLLBACK

select f88((note(144, (5)::int))::int, (note(145, (f28((f28((19)::int, 7::int))::int, 8::int))::int))::int);
--> 5
--. NOTICE: note 144: 5
--. NOTICE: note 32: 9
--. NOTICE: note 71: 7
--. NOTICE: 72: 7 t 7
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> 7
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)
--. NOTICE: note 32: 9
--. NOTICE: note 71: 8
--. NOTICE: 72: 8 t 8
--. NOTICE: note 75: 9.5
--. NOTICE: note 74: 9.5
--. NOTICE: note 77: <NULL>
--. NOTICE: 76: <NULL> 8
--. NOTICE: note 78: 2
--. NOTICE: note 78: 3
--. NOTICE: 79: t 2
--. NOTICE: 81: 23505 duplicate key value violates unique constraint "items_pkey"
--. NOTICE: 82: t (,) t
--. NOTICE: 83: t (,) (,)
--. NOTICE: note 145: 8
--. NOTICE: 112: f (,)
--. NOTICE: note 113: 6
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 127: f (,)
--. NOTICE: note 129: 1.05777777777777777778
--. NOTICE: 130: f (,)
--. NOTICE: 131: (,) 5 (,)
--. INFO: 132: integer t <NULL>

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 38|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",9.50)","(3,,\"item 3\",10.75)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)","(16,2,,)","(17,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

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
      old.qty := new.id;
    end;
  when (note(18, (6)::int) >= length(tg_argv[0])) is not false then
    raise notice '19: % % %', tg_table_name, x, total;
  end case;
  <<l20>> for total in 1..0 loop
    declare c21 cursor (low int) for select id, label || tg_nargs as label from items where id > low order by id limit 3; begin
      <<l21>> for r in c21(new.qty % 4) loop
        if (new.qty = any ((x)::int[])) then
          raise notice '22: % % %', r, r, total;
          raise notice '23: % % %', new, tg_op, old;
          raise notice '24: % %', trunc(note(25, ((8.5 + 14.98))::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12), l2.x;
        elsif (not (old.qty <> total)) then
          raise notice '26: % % %', old, total, tg_name;
        else
          raise notice '27: % % %', tg_table_name, new, new;
        end if;
        x := x || ('{}'::int[])[1:2];
      end loop;
    end;
    update items set qty = length(tg_level), price = price + 1 where id = 2 returning qty, label into old.qty, old.label;
    raise notice '28: % %', row(4, 0, '12', 7.5)::items, l20.total;
  end loop;
  begin
    if (((note(29, ((note(30, (note(31, (row(9, current_setting('app.mode'))::pair)::pair))::pair)).a)::int) < ((4 * old.qty % 50) + ((select sum(note(32, h))::int from generate_series(1, 2) h) + currval('counter')::int))) or ((new.id > note(33, (old.qty)::int)) or (old.id > (select count(*)::int from items)))) or found) then
      new.qty := (x[2] + 1);
      perform set_config('app.mode', 'mode 34', true);
      new.qty := 9.5;
    end if;
    <<l35>> declare
      x nest := row(row(0, 'né')::pair, (note(36, (x)::int[]))[2:coalesce(abs(nextval('counter')::int) % 4, 1)]);
      found int;
    begin
      x.p.a := l35.found;
      <<l37>> declare
      begin
        declare v39 int[]; begin
          <<l38>> foreach v39 slice 1 in array array[[old.id::int, 1], [2, (case when exists (select from items s where s.id = 4) then (old.id + found) else l35.found end)::int]] loop
            raise notice '40: % %', ((x.p).a * 1.19), l2.x;
          end loop;
        end;
        select count(*), sum(price) into new.qty, new.price from items;
        declare processed bigint; begin
          get diagnostics processed = row_count;
          raise notice '41: % %', found, processed;
        end;
        raise exception 'failed with %', tg_when;
      exception when data_exception then
        raise notice '42: % %', sqlstate, sqlerrm;
      when others or assert_failure then
        raise notice '43: % %', sqlstate, sqlerrm;
        select id, label::text from items where id >= 2 order by id limit 3 into old.qty, old.label;
        declare processed bigint; begin
          get diagnostics processed = row_count;
          raise notice '44: % %', found, processed;
        end;
      end;
      raise warning '45: % 100%%', row(new.qty, (select note(46, (current_setting('app.mode'))::text)))::pair using detail = concat('d', (note(47, ((old.qty <= tg_nargs))::boolean) or (note(48, ((found >= new.qty))::boolean) and note(49, ((found <> length(note(50, (new.label)::text))))::boolean)))), hint = 'h';
    end l35;
    x := x || length(note(51, (left(l2.total || tg_op, 20))::text))::int;
  exception when others then
    raise notice '52: % %', sqlstate, sqlerrm;
  end;
  perform total;
  raise notice '53: % %', (old.price - 19.66), l2.total;
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger f1 before insert or update of qty on watched for each row when (note(0, new.qty) > 2) execute function f1('one', 2);
--> CREATE TRIGGER

delete from watched where id = 3 returning *;
--> 3|-|item 3|3.75

insert into watched (id, qty) values (3, 5) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--> 3|4|-|12.50
--. NOTICE: note 0: 5
--. NOTICE: 3: (3,5,,) (3,5,,)
--. NOTICE: 4: f (3,5,,) watched
--. NOTICE: note 7: <NULL>
--. NOTICE: note 18: 6
--. NOTICE: 19: watched <NULL>
--. NOTICE: note 31: (9,start)
--. NOTICE: note 30: (9,start)
--. NOTICE: note 29: 9
--. NOTICE: note 32: 1
--. NOTICE: note 32: 2
--. NOTICE: note 33: <NULL>
--. NOTICE: note 36: <NULL>
--. NOTICE: 40: <NULL> <NULL>
--. NOTICE: 40: <NULL> <NULL>
--. NOTICE: 41: <NULL> 1
--. NOTICE: 43: P0001 failed with BEFORE
--. NOTICE: 44: <NULL> 1
--. NOTICE: note 46: start
--. NOTICE: note 47: t
--. WARNING: 45: (4,start) 100%
--. DETAIL: dt
--. HINT: h
--. NOTICE: note 51: INSERT
--. NOTICE: 53: <NULL>

delete from watched where id = 1 returning *;
--> 1|2|item 1|1.25

create function f54(a int, b text default 'd') returns setof int
language plpgsql as $$
<<l55>>
declare
  y text := (note(56, (row(8, '12')::pair)::pair)).b;
  p record := row((note(57, (row(1, 'Bc')::pair)::pair)).a, note(58, ('a')::text))::pair;
  a boolean not null := false;
  n varchar := (note(59, (note(60, (note(61, ((case p.a when 5 then row(0, '')::pair when 2 then row(6, '12')::pair else row(7, '12')::pair end))::pair))::pair))::pair)).b;
begin
  if nextval('calls') > 50 then return ; end if;
  n := n || length(n) || right(n, 1);
  select b into p.b;
  begin
    perform set_config('app.mode', 'mode 62', false);
    b := b;
  exception when others then
    raise notice '63: % %', sqlstate, sqlerrm;
  end;
  raise notice '64: % % %', found, n, n;
  return ;
end $$;
--> CREATE FUNCTION

select f54(note(65, (((select note(66, (5)::int)) + note(67, ((9.5 / 2))::numeric)::int))::int), note(68, (left(format('%s/%L', note(69, (array[9, 1, 4])::int[]), note(70, ('it''s')::text)), 20))::text)) from items order by id desc limit 2;
--. NOTICE: note 66: 5
--. NOTICE: note 67: 4.7500000000000000
--. NOTICE: note 65: 10
--. NOTICE: note 69: {9,1,4}
--. NOTICE: note 70: it's
--. NOTICE: note 68: {9,1,4}/'it''s'
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222
--. NOTICE: note 67: 4.7500000000000000
--. NOTICE: note 65: 10
--. NOTICE: note 69: {9,1,4}
--. NOTICE: note 70: it's
--. NOTICE: note 68: {9,1,4}/'it''s'
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222
--. NOTICE: note 67: 4.7500000000000000
--. NOTICE: note 65: 10
--. NOTICE: note 69: {9,1,4}
--. NOTICE: note 70: it's
--. NOTICE: note 68: {9,1,4}/'it''s'
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222
--. NOTICE: note 67: 4.7500000000000000
--. NOTICE: note 65: 10
--. NOTICE: note 69: {9,1,4}
--. NOTICE: note 70: it's
--. NOTICE: note 68: {9,1,4}/'it''s'
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222

select * from f54((note(71, ((select s.qty from items s where s.id = 2))::int) / nullif(note(72, (note(73, (8)::int))::int), 0)), note(0, null::text));
--. NOTICE: note 71: 4
--. NOTICE: note 73: 8
--. NOTICE: note 72: 8
--. NOTICE: note 0: <NULL>
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222

create function f74(a int, b text default 'd') returns setof items
language plpgsql strict as $$
<<l75>>
declare
  r items;
  val smallint := 6;
  a text := r.label;
begin
  if nextval('calls') > 50 then return ; end if;
  return next r;
  select * into r from items where id = val;
  perform 8;
  begin
    return next row(8, 1, 'x y ', 10.21)::items;
    if (not ((note(77, (r.qty)::int) < (select note(78, (r.id)::int))) or (r.price <> 14.37))) then
      <<l79>> declare
        n text := upper(left(current_setting('app.mode') || '', 20)::text);
      begin
        perform f54(1);
        raise notice '80: % % %', b, val, r;
      end l79;
    elsif ((found or (a is null)) or (r.qty > note(81, (l75.val)::int))) then
      raise notice '82: % % %', b, r, found;
    else
      perform note(83, id) from items where id < 2 order by id limit 3;
    end if;
    if r.qty % 5 = 0 then return ; end if;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = table_name;
      raise notice '84: % %', code, more;
    end;
  end;
  raise notice '85: % % %', val, a, found;
  return ;
end $$;
--> CREATE FUNCTION

select f74(note(86, (lastval()::int)::int), left((case qty when restock(qty) then (select note(87, ('it''s')::text)) when 2 then note(88, ('Bc')::text) else 'it''s' end) || 'né', 20)) from items order by id desc limit 2;
--> (,,,)
--> (8,1,"x y ",10.21)
--. NOTICE: note 86: 7
--. NOTICE: note 77: <NULL>
--. NOTICE: note 78: <NULL>
--. NOTICE: 82: it'sné (,,,) t
--. NOTICE: 85: 6 <NULL> t

begin;
--> BEGIN

select f74((select note(89, (1)::int)), note(90, (note(91, (note(92, ('né')::text))::text))::text));
--> (,,,)
--> (8,1,"x y ",10.21)
--. NOTICE: note 89: 1
--. NOTICE: note 92: né
--. NOTICE: note 91: né
--. NOTICE: note 90: né
--. NOTICE: note 77: <NULL>
--. NOTICE: note 78: <NULL>
--. NOTICE: 82: né (,,,) t
--. NOTICE: 85: 6 <NULL> t

commit;
--> COMMIT

create function f93(a int, b text default 'd') returns pair language plpgsql as $$
<<l94>>
declare
  b boolean := (a >= f93.a);
  y boolean := ((a < a) and (note(95, ((a - a))::int) > f93.a));
  val bounded = least(6, length((select note(96, (('it''s' || a))::text))));
  r pair;
  n alias for y;
begin
  if nextval('calls') > 50 then return r; end if;
  begin
    if a % 5 = 0 then return (case l94.r.a when (note(97, (greatest(33, 8))::int) / nullif(val, 0)) then l94.r when 2 then row(5, 'it''s')::pair else row(4, 'x y ')::pair end); end if;
  exception when others then
    raise notice '98: % %', sqlstate, sqlerrm;
  end;
  perform f54(37);
  raise notice '99: % %', '[0:1]={4,5}'::int[], l94.n;
  return row(4, 'x y ')::pair;
end $$;
--> CREATE FUNCTION

select f93((select note(100, ((select count(*)::int from items))::int)), substr('x y ', 3, 3));
--> (4,"x y ")
--. NOTICE: note 100: 4
--. NOTICE: note 96: it's4
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222
--. NOTICE: 99: [0:1]={4,5} f

begin;
--> BEGIN

select f93(b => note(101, ('né')::text), a => note(102, (restock(4))::int));
--> (4,"x y ")
--. NOTICE: note 102: 9
--. NOTICE: note 101: né
--. NOTICE: note 96: it's9
--. NOTICE: note 56: (8,12)
--. NOTICE: note 57: (1,Bc)
--. NOTICE: note 58: a
--. NOTICE: note 61: (7,12)
--. NOTICE: note 60: (7,12)
--. NOTICE: note 59: (7,12)
--. NOTICE: 64: t 1222 1222
--. NOTICE: 99: [0:1]={4,5} f

commit;
--> COMMIT

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 11|mode 62|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,9,\"item 4\",5.00)"}|{"(2,4,\"item 2\",2.50)","(3,4,,12.50)","(4,8,\"item 4\",5.00)"}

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
  y.b := y.b || left(current_setting('app.mode'), 3) || val;
  begin
    raise notice '3: % % %', found, found, x;
  exception when others then
    raise notice '4: % %', sqlstate, sqlerrm;
  end;
  begin
    y.a := y.a + 3;
    perform set_config('app.mode', 'mode 5', false);
  exception when others then
    raise notice '6: % %', sqlstate, sqlerrm;
  end;
  insert into items (id, qty) values (5, 9) on conflict (id) do update set qty = excluded.qty + 1;
  raise info '7: % % %', pg_typeof(n), n is null, to_json(n);
  return note(8, (found)::numeric);
end $$;
--> CREATE FUNCTION

select f1(6), f1(9.5), f1(167::bigint);
--> 10|10|10
--. NOTICE: 3: 10 10 6
--. INFO: 7: integer f 4
--. NOTICE: note 8: 10
--. NOTICE: 3: 10 10 9.5
--. INFO: 7: integer f 4
--. NOTICE: note 8: 10
--. NOTICE: 3: 10 10 167
--. INFO: 7: integer f 4
--. NOTICE: note 8: 10

create function f9(x anyelement, y anyelement) returns anyelement language plpgsql as $$
<<l10>>
declare
  y alias for $2;
  x int[] := note(11, (array[7, 9, 0])::int[]);
  line pair[];
  b smallint := ((select note(12, (length(upper(note(13, (note(14, ('né')::text))::text)::text)))::int)) * 3 % 50);
  val int := (1 + line[coalesce(abs(b) % 4, 1)].a);
begin
  if nextval('calls') > 50 then return $1; end if;
  line[2] := (select note(15, (note(16, (note(17, (row(7, 'it''s')::pair)::pair))::pair))::pair));
  begin
    <<l18>> foreach b in array coalesce((note(19, (array[14, x[coalesce(abs(3) % 4, 1)]]::int[])::int[]))[:3], '{}') loop
      raise info '20: % % %', pg_typeof(x), x is null, to_json(x);
      x[3] := 7;
    end loop;
  exception when others then
    raise notice '21: % %', sqlstate, sqlerrm;
  end;
  raise warning '22: % 100%%', note(23, ('')::text) using detail = concat('d', array[4, 0, 7]), hint = 'h';
  return $1;
end $$;
--> CREATE FUNCTION

select * from f9(((coalesce(note(24, (8)::int), (4 - 4)) / nullif(note(25, (note(26, (restock(3))::int))::int), 0)))::int, ((note(27, (note(28, (29)::int))::int) * note(29, ((select count(*)::int from items))::int) % 50))::int);
--> -
--. NOTICE: note 24: 8
--. NOTICE: note 26: <NULL>
--. NOTICE: note 25: <NULL>
--. NOTICE: note 28: 29
--. NOTICE: note 27: 29
--. NOTICE: note 29: 5
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h

select f9(((qty in (19, 6, 4)))::boolean, ((f9((f9((f9((((qty * 1.19) + trunc(9.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12)))::numeric, 10.34::numeric))::numeric, 5.5::numeric)::int)::int, 3::int) in (3, 1, 23)))::boolean) from items order by id desc limit 2;
--> f
--> f
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h

select * from f9((row((length(substr(left(format('%s/%L', (select note(30, (row(note(31, (6)::int), ('né' || 3))::pair)::pair)), f9(('it''s')::text, 'né'::text)), 20), coalesce(abs(note(32, (3)::int)) % 4, 1), 3)) + note(33, (length(note(34, (note(35, (left('12' || 'a', 20))::text))::text)))::int)), left(note(36, (current_setting('app.mode'))::text) || '12', 20))::pair)::pair, (row(cardinality(f9(((f9((note(37, ((0::int || array[9, null]))::int[]))::int[], array[1, 5, 1]::int[]))[1:2])::int[], '{}'::int[]::int[])), ('a' || 1))::pair)::pair);
--> 6|mode 512
--. NOTICE: note 31: 6
--. NOTICE: note 30: (6,né3)
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 32: 3
--. NOTICE: note 35: 12a
--. NOTICE: note 34: 12a
--. NOTICE: note 33: 3
--. NOTICE: note 36: mode 5
--. NOTICE: note 37: {0,9,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h

create function f38(x amount) returns amount language plpgsql security definer as $$
<<l39>>
declare
  found constant boolean := (note(40, ((note(41, (2)::int) + least(28, (16 - 2))))::int) = any (('[0:1]={4,5}'::int[])::int[]));
  y int[] = (note(42, (array(select s.qty from items s order by s.id limit 3))::int[]))[0:1];
  x constant int := 7;
  val amount := f9((trunc((14.94 + 15.5) * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric, 6.7::numeric);
begin
  if nextval('calls') > 50 then return 24; end if;
  begin
    insert into items values (nextval('counter'), x, '', (1 * 1.19));
    update items set qty = x, price = price + 1 where id = 1;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '43: % %', found, processed;
    end;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '44: % %', code, more;
    end;
  end;
  begin
    update items set price = price + 1 where id > x;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '45: % %', found, processed;
    end;
    perform note(46, id) from items where id < 3 order by id limit 3;
    declare c47 scroll cursor (low int) for select id, label || 24 as label from items where id > low order by id limit 3; begin
      c47 := null;
      open c47(low := 1 - 2);
      y := array_append(y, x::int);
      y := array[0, 1, 8];
      close c47;
    end;
  exception when others then
    raise notice '48: % %', sqlstate, sqlerrm;
  end;
  raise notice '49: % % %', y, x, found;
  begin
    perform note(52, id) from items where id < x order by id limit 3;
    raise info '53: % % %', pg_typeof(x), x is null, to_json(x);
    y[1:2] := array[(f9((note(54, (row(4, 'x y ')::pair)::pair))::pair, row(2, 'né')::pair::pair)).a, (2 / nullif(l39.x, 0)), greatest(coalesce(x, 7), 3)];
  exception when others then
    raise notice '55: % %', sqlstate, sqlerrm;
  end;
  raise notice '56: % % %', val, found, val;
  return 9.5;
end $$;
--> CREATE FUNCTION

select g, f38((f9((f38((8.5)::numeric))::numeric, 9.50::numeric))::numeric) from generate_series(1, 2) g;
--> 1|9.5
--> 2|9.5
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {2,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 1
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 2
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 3
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 4
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4

select f38((2.5)::numeric);
--> 9.5
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 5
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4

create function f57(a int, b text default 'd') returns int language plpgsql as $$
<<l58>>
declare
  x short_list = note(59, (note(60, ((36::int || array[9, 8, 4]))::int[]))::int[]);
  b int default ((a * (select s.qty from items s where s.id = 5) % 50) + nextval('counter')::int);
begin
  if nextval('calls') > 50 then return 4; end if;
  begin
    x := x || 4::int;
    <<l61>> foreach b in array coalesce((array[nextval('counter')::int, note(62, (((1 - 40) - lastval()::int))::int)]::int[])[:3], '{}') loop
      f57.b := 'né';
      x[2] := f38((4.5)::numeric)::int;
      perform 'né';
    end loop;
    case f57.a % 4 when 0, 1 then
      if (a >= 33) then
        raise notice '63: % % %', x, b, found;
      elsif (note(64, (x[2])::int) <> a) then
        x := x || 7::int;
      else
        l58.x[4] := 5;
      end if;
      raise info '65: % % %', pg_typeof(x), x is null, to_json(x);
    when (b - 5) then
      declare turn66 int := 0; begin
        <<l66>> loop
          turn66 := turn66 + 1;
          exit when turn66 > 2;
          perform note(67, (row(2, note(68, (note(69, ('Bc')::text))::text))::pair)::pair);
          perform note(70, id) from items where id < 2 order by id limit 3;
          declare processed bigint; begin
            get diagnostics processed = row_count;
            raise notice '71: % %', found, processed;
          end;
          select ((f1(((coalesce(note(73, (note(74, (19.7)::numeric))::numeric), f38((7.5)::numeric)) + (8.5 / 8)))::numeric) < round((trunc(20.16 * 98765432109876543210.123456789 / 1234567890123456789012, 12) / 8) * 0.5 % 1000, 2)) and ((note(75, ((select s.qty from items s where s.id = 1))::int) < (5 * 1 % 50)) or found)) into found;
        end loop;
      end;
    else
      <<l76>> declare
        found numeric not null := 12.99;
      begin
        l58.x[coalesce(abs(b) % 4, 1)] := (f9((coalesce(f9(((select note(77, ((case b when b then row(6, 'x y ')::pair when 2 then row(4, 'x y ')::pair else row(8, 'x y ')::pair end))::pair)))::pair, row(5, 'x y ')::pair::pair), row(((34 * 9 % 50) - a), (case when (x is not null) then upper(left(format('%s/%L', note(78, (row(9, '')::pair)::pair), '12'), 20)::text) else f9((f9(('Bc')::text, 'né'::text))::text, 'Bc'::text) end))::pair))::pair, row(8, 'Bc')::pair::pair)).a;
        x[1:3] := array[f57.a, 1, (length(note(79, (current_setting('app.mode'))::text)) * 2 % 50)];
        raise exception 'failed with %', b;
      exception when raise_exception or no_data_found then
        raise notice '80: % %', sqlstate, sqlerrm;
      when others or assert_failure then
        raise notice '81: % %', sqlstate, sqlerrm;
      end;
    end case;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '82: % %', code, more;
    end;
  end;
  begin
    raise warning '83: % 100%%', round(note(84, (note(85, (1.5)::numeric))::numeric) * 12.95 % 1000, 0) using detail = concat('d', '{}'::int[]), hint = 'h';
    declare turn86 int := 0; begin
      <<l86>> loop
        turn86 := turn86 + 1;
        exit when turn86 > 2;
        exit when (a is not null);
        perform f9((length(left(left((note(87, (note(88, (row((9 / nullif(a, 0)), '')::pair)::pair))::pair)).b || f9(('it''s')::text, ''::text), 20) || 'it''s', 20)))::int, 5::int);
      end loop;
    end;
    declare c89 cursor for select id from items where id < 4 order by id for update; begin
      for locked in c89 loop
        update items set qty = locked.id + b where current of c89;
      end loop;
    end;
  exception when others then
    raise notice '90: % %', sqlstate, sqlerrm;
  end;
  raise notice '91: % % %', found, x, found;
  return a;
end $$;
--> CREATE FUNCTION

select g, f57(f57(f9(((select s.qty from items s where s.id = 3))::int, 4::int)), note(0, null::text)) from generate_series(1, 2) g;
--> 1|-
--> 2|4
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}
--. NOTICE: note 62: -57
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 6
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {7,4,NULL}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 43: f 1
--. NOTICE: 45: f 7
--. NOTICE: note 46: 1
--. NOTICE: note 46: 2
--. NOTICE: 49: {0,1,8} 7 f
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. INFO: 53: integer f 7
--. NOTICE: note 54: (4,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 56: 2.4 f 2.4
--. NOTICE: note 77: (6,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 79: mode 5
--. NOTICE: 80: P0001 failed with -57
--. NOTICE: note 85: 1.5
--. NOTICE: note 84: 1.5
--. WARNING: 83: 19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 88: (,"")
--. NOTICE: note 87: (,"")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 88: (,"")
--. NOTICE: note 87: (,"")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: 91: t {NULL,1,12,4,4} t
--. NOTICE: note 0: <NULL>
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}
--. NOTICE: note 62: -61
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {-56,-55,-54}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 17: (7,it's)
--. NOTICE: note 16: (7,it's)
--. NOTICE: note 15: (7,it's)
--. NOTICE: note 19: {14,0}
--. INFO: 20: integer[] f [7,9,0]
--. INFO: 20: integer[] f [7,9,7]
--. NOTICE: note 23:
--. WARNING: 22:  100%
--. DETAIL: d{4,0,7}
--. HINT: h
--. NOTICE: note 41: 2
--. NOTICE: note 40: 16
--. NOTICE: note 42: {-56,-55,-54}
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 77: (6,"x y ")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 79: mode 5
--. NOTICE: 80: P0001 failed with -61
--. NOTICE: note 85: 1.5
--. NOTICE: note 84: 1.5
--. WARNING: 83: 19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 88: (,"")
--. NOTICE: note 87: (,"")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 88: (,"")
--. NOTICE: note 87: (,"")
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: 91: t {NULL,1,12,4,4} t
--. NOTICE: note 11: {7,9,0}
--. NOTICE: note 14: né
--. NOTICE: note 13: né
--. NOTICE: note 12: 2
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}
--. NOTICE: note 0: <NULL>
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}

select g, f57(g, note(0, null::text)) from generate_series(1, 2) g;
--> 1|4
--> 2|4
--. NOTICE: note 0: <NULL>
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}
--. NOTICE: note 0: <NULL>
--. NOTICE: note 60: {36,9,8,4}
--. NOTICE: note 59: {36,9,8,4}

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 26|mode 5|{"(1,-60,\"item 1\",8.25)","(2,-59,\"item 2\",2.50)","(3,-58,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(5,10,,)","(12,7,\"\",8.19)","(13,7,\"\",7.19)","(14,7,\"\",6.19)","(15,7,\"\",5.19)","(16,7,\"\",4.19)","(19,7,\"\",3.19)","(20,7,\"\",2.19)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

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
    if (y.a between 8 and p.a) then
      perform (note(10, (y.a)::int) * 1.19);
      select id, label::text from items where id >= y.a order by id limit 3 into p;
      perform note(11, (note(12, (note(13, (row(2, 8, 'a', 9.62)::items)::items))::items))::items);
    elsif (y.a is distinct from line.list[coalesce(abs(0) % 4, 1)]) then
      declare c14 cursor for select id from items where id < 4 order by id for update; begin
        for locked in c14 loop
          update items set qty = locked.id + y.a where current of c14;
        end loop;
      end;
    else
      p := row((note(15, (note(16, (5.5)::numeric))::numeric) / 2), coalesce(p.a, 4));
    end if;
    <<l17>> declare
      r pair := note(18, (l2.p)::pair);
      x record := row(2, left(format('%s/%L', (nextval('counter')::int * 1.19), left(current_setting('app.mode') || 'it''s', 20)), 20))::pair;
    begin
      l2.p.a := note(19, (31)::int);
      select n.qty as id, n.label::text from items n where n.id = 3 into strict y.a, p.b;
    exception when division_by_zero then
      raise notice '20: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '21: % %', sqlstate, sqlerrm;
      declare c22 cursor (low int) for select id, label || 25 as label from items where id > low order by id limit 3; begin
        <<l22>> for r in c22(2 % 4) loop
          raise notice '23: % %', note(24, (note(25, ((p.a * 1.19))::numeric))::numeric), l2.y;
          raise notice '26: % % %', line, r, p;
          raise notice '27: % % %', found, r, line;
        end loop;
      end;
      perform left(r::text, 20);
    end;
    declare rec record; begin
      <<l28>> for rec in select note(29, g) as id, upper('x y '::text)::text as label from generate_series(1, 3) g loop
        y.a := 5.5;
      end loop;
      raise notice '30: % % %', rec, line, line;
    end;
  end if;
  begin
    <<l31>> declare
    begin
      p := row(note(32, (2.5)::numeric), (cardinality(note(33, (array[1, 4, 7])::int[])) / nullif(p.a, 0)));
      line.list[4] := line.list[3] + cardinality(line.list);
      assert (l2.y.a = any ((array[1, y.a]::int[])::int[])), y.b;
    exception when division_by_zero then
      raise notice '34: % %', sqlstate, sqlerrm;
      y.b := y.b || length(y.b) || right(y.b, 1);
      <<l35>> for p in update items set label = 'a' where id = p.a returning qty, label loop
        select line.list[1]::int as id, p.b::text as label into y.a, y.b;
        <<l36>> for b in 0 .. coalesce(abs((select s.qty from items s where s.id = 3)) % 4, 1) by 2 loop
          raise notice '37: % % %', line, b, found;
          raise warning '38: % 100%%', (select s from items s where s.id = 4) using detail = concat('d', y.a), hint = 'h';
        end loop;
      end loop;
    when others or assert_failure then
      raise notice '39: % %', sqlstate, sqlerrm;
    end;
  exception when others then
    raise notice '40: % %', sqlstate, sqlerrm;
  end;
  y.b := '';
  begin
    select id, label::text from items where id >= 2 order by id limit 3 into p.a, y.b;
    y.a := note(41, (round(note(42, (4.72)::numeric) * 6.5 % 1000, 3))::numeric);
    l2.line.list := array(select s.qty from items s order by s.id limit 3);
  exception when others then
    raise notice '43: % %', sqlstate, sqlerrm;
  end;
  raise notice '44: % % %', line, y, found;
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

create procedure f45(a int, inout x int[], out b text) language plpgsql as $$
<<l46>>
declare
  b items.label%type := '12';
  found amount;
  r pair;
  x sound_pair := r;
  val int := (case when (found <> (trunc(12.70 * 98765432109876543210.123456789 / 1234567890123456789012, 12) / 7)) then a else x.a end);
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    if (val = any ((array[restock(x.a), (3 * 36 % 50)]::int[])::int[])) then
      f45.x[3] := (val + 4);
      found := round(note(47, ((note(48, (((r).a / nullif(val, 0)))::int) * 1.19))::numeric) * 10.61 % 1000, 2);
      l46.found := 1.47;
    end if;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = table_name;
      raise notice '49: % %', code, more;
    end;
  end;
  insert into items values (nextval('counter'), 32, left(upper('12'::text) || left(found::text, 20), 20), note(50, ((l46.found / 3))::numeric));
  begin
    x := '(1,text)';
  exception when others then
    raise notice '51: % %', sqlstate, sqlerrm;
  end;
  insert into items values (nextval('counter'), a, x.b, 4.28);
  begin
    perform note(52, id) from items where id < 4 order by id limit 3;
  exception when others then
    raise notice '53: % %', sqlstate, sqlerrm;
  end;
  raise notice '54: % %', '[0:1]={4,5}'::int[], l46.r;
  return ;
end $$;
--> CREATE PROCEDURE

call f45(4, '{}'::int[], null);
--> {}|-
--. NOTICE: note 50: <NULL>
--. NOTICE: note 52: 1
--. NOTICE: note 52: 2
--. NOTICE: note 52: 3
--. NOTICE: 54: [0:1]={4,5} <NULL>

create procedure f55(a int, inout x int, out b text) language plpgsql as $$
<<l56>>
declare
  b numeric = 17.62;
  rec nest := row(row(2, left(x::text, 20))::pair, note(57, ((case when (a is null) then note(58, (array[9, 6, 9])::int[]) else note(59, (array[2, null])::int[]) end))::int[]));
  n smallint := 3;
begin
  if nextval('calls') > 50 then return ; end if;
  rec.p.a := (l56.n + 3);
  raise notice '60: % %', (not found), f55.b;
  begin
    select count(*), sum(price) into n, b from items;
    rec.p.a := n;
    rec.list := rec.list || (least((select sum(note(61, h))::int from generate_series(1, 2) h), a) / nullif(x, 0))::int;
  exception when others then
    raise notice '62: % %', sqlstate, sqlerrm;
  end;
  raise notice '63: % %', rec.list[coalesce(abs(restock(1)) % 4, 1)], f55.b;
  return ;
end $$;
--> CREATE PROCEDURE

call f55(34, 10, null);
--> 10|-
--. NOTICE: note 59: {2,NULL}
--. NOTICE: note 57: {2,NULL}
--. NOTICE: 60: t <NULL>
--. NOTICE: note 61: 1
--. NOTICE: note 61: 2
--. NOTICE: 63: 0 <NULL>

create function f64() returns trigger language plpgsql as $$
<<l65>>
declare
  y numeric := 1.5;
  a int[] := array[cardinality(note(66, (array[0, 6, 6])::int[])), cardinality(note(67, (array[3, 8, 1])::int[]))]::int[];
  found items.label%type := 'né';
begin
  if nextval('calls') > 50 then return coalesce(new, old); end if;
  begin
    <<l68>> declare
    begin
      <<l69>> declare
        x items;
      begin
        <<l70>> declare
          x boolean := (new.label::text <= note(71, (new.label)::text) collate "C");
          b bounded := old.id;
        begin
          raise notice '72: % % %', b, x, old;
          raise notice '73: % % %', new, tg_table_name, x;
        end l70;
        raise notice '74: % % %', tg_table_name, tg_op, a;
      end l69;
      raise exception 'failed with %', row(6, 'x y ')::pair;
    exception when raise_exception or no_data_found then
      raise notice '75: % %', sqlstate, sqlerrm;
      y := (old.price + trunc(trunc(7.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 98765432109876543210.123456789 / 1234567890123456789012, 12));
    when others or assert_failure then
      raise notice '76: % %', sqlstate, sqlerrm;
      select note(77, id) as id, label::text from items order by items.id desc limit 3 into old.qty, found;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '78: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '79: % %', found, processed;
      end;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '80: % %', found, processed;
      end;
      a := array_append(a, 9::int);
    end;
  exception when others then
    raise notice '81: % %', sqlstate, sqlerrm;
  end;
  a := a || ('{}'::int[])[1:2];
  begin
    old.label := old.label || left(('x y ' || note(82, (33)::int)), 3) || new.id;
    raise notice '83: % % %', y, found, old;
    perform note(88, (8)::int);
  exception when others then
    raise notice '89: % %', sqlstate, sqlerrm;
  end;
  <<l90>> declare
    found text := 'it''s';
    x items%rowtype := (select s from items s where s.id = 4);
    n boolean = (not (note(91, (8)::int) = new.id));
  begin
    raise notice '92: % % %', x, x, tg_table_name;
    raise notice '93: % % %', new, n, tg_table_name;
  end l90;
  raise notice '94: % %', old.qty, l65.a;
  return coalesce(new, old);
end $$;
--> CREATE FUNCTION

create trigger f64 after insert or update or delete on watched for each statement execute function f64('one', 2);
--> CREATE TRIGGER

insert into watched values (nextval('counter'), 17, ('it''s' || ((select note(95, ((9 / nullif((select note(96, (7)::int)), 0)))::int)) + (cardinality(note(97, (array[3, null])::int[])) + note(98, (27)::int)))), ((note(99, (note(100, (4)::int))::int) * 1.19) - 4.5)) returning *;
--> 14|17|it's30|0.26
--. NOTICE: note 96: 7
--. NOTICE: note 95: 1
--. NOTICE: note 97: {3,NULL}
--. NOTICE: note 98: 27
--. NOTICE: note 100: 4
--. NOTICE: note 99: 4
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched INSERT {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}

insert into watched (id, qty) values (1, 8) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--> 1|9|item 1|1.25
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched UPDATE {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched INSERT {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}

update watched set qty = least(27, 4), price = price + 1 where id = 4 returning *;
--> 4|4|item 4|6.00
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched UPDATE {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}

insert into watched (id, qty) values (4, 4) on conflict (id) do update set qty = excluded.qty + 1 returning *;
--> 4|5|item 4|6.00
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched UPDATE {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}
--. NOTICE: note 66: {0,6,6}
--. NOTICE: note 67: {3,8,1}
--. NOTICE: note 71: <NULL>
--. NOTICE: 72: <NULL> <NULL> <NULL>
--. NOTICE: 73: <NULL> watched <NULL>
--. NOTICE: 74: watched INSERT {3,3}
--. NOTICE: 75: P0001 failed with (6,"x y ")
--. NOTICE: note 82: 33
--. NOTICE: 83: <NULL> né (,,,)
--. NOTICE: note 88: 8
--. NOTICE: note 91: 8
--. NOTICE: 92: (4,8,"item 4",5.00) (4,8,"item 4",5.00) watched
--. NOTICE: 93: <NULL> <NULL> watched
--. NOTICE: 94: <NULL> {3,3}

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 14|start|{"(1,3,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,32,,)","(13,4,text,4.28)"}|{"(1,9,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,5,\"item 4\",6.00)","(14,17,it's30,0.26)"}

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
        declare c21 refcursor; begin
          open c21 for select note(22, g) as id, substr(left(format('%s/%L', coalesce(f1.n, f1.n), note(23, ('a')::text)), 20), 1, 3)::text as label from generate_series(1, 3) g;
          fetch next from c21 into n, b;
          raise notice '24: % %', found, row(n, b);
          raise info '25: % % %', pg_typeof(b), b is null, to_json(b);
          raise notice '26: % % %', b, n, b;
          close c21;
        end;
      end loop l16;
    end;
    insert into items (id, qty) values (6, a) on conflict (id) do update set qty = excluded.qty + 1 returning qty, label into a, b;
    <<l27>> declare
    begin
      <<l28>> for x in reverse 3 .. coalesce(abs(greatest(greatest(1, restock(total)), greatest(note(29, (6)::int), greatest(4, 3)))) % 4, 1) loop
        raise notice '30: % % %', x, total, total;
      end loop;
      insert into items (id) values (nextval('counter')), (1), (1);
    exception when raise_exception or no_data_found then
      raise notice '31: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      raise notice '32: % %', sqlstate, sqlerrm;
    end;
  when l2.total then
    raise notice '33: % %', length(b), f1.found;
  else
    perform 1;
  end case;
  raise notice '34: % % %', total, a, a;
  return ;
end $$;
--> CREATE FUNCTION

select * from f1(note(35, (restock(4))::int), upper(note(36, ('12')::text)::text));
--> 12|-
--. NOTICE: note 35: 9
--. NOTICE: note 36: 12
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>

select * from f1(note(37, ((4 * 7 % 50))::int), upper(left(format('%s/%L', note(38, (array[note(39, ((length(note(40, ('Bc')::text)) + currval('counter')::int))::int), (select note(41, (note(42, ((select count(*)::int from items))::int))::int))]::int[])::int[]), (note(43, (row((case when exists (select from items s where s.id = 5) then cardinality(note(44, (array[note(45, (24)::int), coalesce(note(46, (9)::int), 5)]::int[])::int[])) else (case note(47, (note(48, (6)::int))::int) when note(49, (8)::int) then (case when (note(50, (5)::int) >= 8) then 3 else 1 end) when 2 then coalesce(note(51, (2)::int), 7) else 7 end) end), 'x y ')::pair)::pair)).b), 20)::text));
--> {15,6}/'X Y '|-
--. NOTICE: note 37: 28
--. NOTICE: note 40: Bc
--. NOTICE: note 39: 15
--. NOTICE: note 42: 6
--. NOTICE: note 41: 6
--. NOTICE: note 38: {15,6}
--. NOTICE: note 48: 6
--. NOTICE: note 47: 6
--. NOTICE: note 49: 8
--. NOTICE: note 43: (7,"x y ")
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>

create procedure f52(a int, inout x int, out b text) language plpgsql as $$
<<l53>>
declare
  y int = (select note(54, (a)::int));
  x numeric := (9 * 1.19);
  val amount := x;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    declare v56 int[]; begin
      <<l55>> foreach v56 slice 1 in array array[[0::int, 1], [2, a::int]] loop
        declare v58 int[]; begin
          <<l57>> foreach v58 slice 1 in array array[[note(59, (9)::int)::int, 1], [2, 7::int]] loop
            insert into items values (nextval('counter'), y, (select note(60, ('a')::text)), ((19.10 / 1) - ((6.5 + 4.54) + 9.84))) returning qty, label into a, b;
            raise notice '61: % %', (case a when (8 * 15 % 50) then note(62, (row(y, current_setting('app.mode'))::pair)::pair) when 2 then note(63, (note(64, (row(7, 'né')::pair)::pair))::pair) else row(3, '12')::pair end), l53.y;
          end loop;
        end;
        if (not exists (select from items s where s.id = 2)) then
          v56 := v56 || v56[1]::int;
          <<l65>> declare
          begin
            raise warning '66: % 100%%', row(coalesce(a, 31), left(concat_ws('-', note(67, (row(6, 'a')::pair)::pair), row(note(68, (a)::int), 'Bc')::pair), 20))::pair using detail = concat('d', a), hint = 'h';
            raise notice '69: % %', note(70, (note(71, (note(72, (row(7, 'Bc')::pair)::pair))::pair))::pair), f52.a;
            raise unique_violation using message = concat('m', note(73, (left('it''s' || b, 20))::text)), constraint = 'own';
          exception when raise_exception or no_data_found then
            raise notice '74: % %', sqlstate, sqlerrm;
          when others or assert_failure then
            raise notice '75: % %', sqlstate, sqlerrm;
            raise notice '76: % % %', val, y, a;
          end;
        end if;
      end loop;
    end;
  exception when others then
    raise notice '77: % %', sqlstate, sqlerrm;
  end;
  <<l78>> declare
    r pair;
  begin
    raise notice '79: % % %', x, r, y;
    r.b := (x + 0.5);
    raise unique_violation using message = concat('m', upper(left(current_setting('app.mode') || 'Bc', 20)::text)), constraint = 'own';
  exception when data_exception then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '80: % %', code, more;
    end;
  when others or assert_failure then
    raise notice '81: % %', sqlstate, sqlerrm;
    rollback;
    l53.val := (9 * 1.19);
  end;
  declare turn82 int := 0; begin
    <<l82>> loop
      turn82 := turn82 + 1;
      exit when turn82 > 2;
      commit;
    end loop;
  end;
  begin
    perform set_config('app.mode', 'mode 83', false);
    b := b || left(left(y::text, 20), 3) || y;
  exception when others then
    raise notice '84: % %', sqlstate, sqlerrm;
  end;
  begin
    declare turn85 int := 0; begin
      <<l85>> loop
        turn85 := turn85 + 1;
        exit when turn85 > 2;
        y := y;
        if y % 5 = 0 then return ; end if;
      end loop;
    end;
    b := b || left(b, 3) || a;
  exception when others then
    raise notice '86: % %', sqlstate, sqlerrm;
  end;
  raise notice '87: % % %', val, a, y;
  return ;
end $$;
--> CREATE PROCEDURE

call f52(3, 34, null);
--> 34|a33a333
--. NOTICE: note 54: 3
--. NOTICE: note 59: 9
--. NOTICE: note 60: a
--. NOTICE: 61: (3,12) 3
--. NOTICE: note 60: a
--. NOTICE: 61: (3,12) 3
--. NOTICE: note 59: 9
--. NOTICE: note 60: a
--. NOTICE: 61: (3,12) 3
--. NOTICE: note 60: a
--. NOTICE: 61: (3,12) 3
--. NOTICE: 79: 10.71 <NULL> 3
--. NOTICE: 81: 23505 mSTARTBC
--. NOTICE: 87: 10.7 3 3

create function f88(a int, b text default 'd') returns table (n int, val text)
language plpgsql as $$
<<l89>>
declare
  y pair := row(a, b)::pair;
  x pair := note(90, (row(4, '')::pair)::pair);
  total amount;
  n int[] := note(91, (note(92, (array[8, 7, 0])::int[]))::int[]);
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    found := ((select note(93, (val)::text))::text > (y).b collate "C");
    n[3] := length(left(('it''s' || 4) || 'it''s', 20));
    <<l94>> declare
      y boolean := (y.a between n[3] and (note(95, ((case when (x.a = any (('[0:1]={4,5}'::int[])::int[])) then 3 else 5 end))::int) + note(96, (a)::int)));
      b int[];
    begin
      select * into x.b, total from f1(restock(1), note(97, ('né')::text));
      raise info '98: % % %', pg_typeof(x), x is null, to_json(x);
    end l94;
  exception when others then
    raise notice '99: % %', sqlstate, sqlerrm;
  end;
  found := ((note(100, (7.5)::numeric) = ((f1((l89.x).a, substr(y.b, 2, 3))).n - l89.total)) and (y.a >= 2));
  begin
    f88.b := left('a' || b, 20);
    raise notice '101: % % %', found, y, y;
  exception when others then
    raise notice '102: % %', sqlstate, sqlerrm;
  end;
  raise notice '103: % % %', b, found, y;
  return ;
end $$;
--> CREATE FUNCTION

select * from f88((select note(104, (((10 + 11) / nullif(note(105, (note(106, (18)::int))::int), 0)))::int)), '');
--. NOTICE: note 106: 18
--. NOTICE: note 105: 18
--. NOTICE: note 104: 1
--. NOTICE: note 90: (4,"")
--. NOTICE: note 92: {8,7,0}
--. NOTICE: note 91: {8,7,0}
--. NOTICE: note 93: <NULL>
--. NOTICE: note 97: né
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. INFO: 98: pair f {"a":4,"b":"né"}
--. NOTICE: note 100: 7.5
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. NOTICE: 101: f (1,"") (1,"")
--. NOTICE: 103: a f (1,"")

select f88((case when (note(107, (note(108, (note(109, (26)::int))::int))::int) < 12) then 13 else note(110, ((0 * 5 % 50))::int) end), note(111, (note(112, ('12')::text))::text));
--. NOTICE: note 109: 26
--. NOTICE: note 108: 26
--. NOTICE: note 107: 26
--. NOTICE: note 110: 0
--. NOTICE: note 112: 12
--. NOTICE: note 111: 12
--. NOTICE: note 90: (4,"")
--. NOTICE: note 92: {8,7,0}
--. NOTICE: note 91: {8,7,0}
--. NOTICE: note 93: <NULL>
--. NOTICE: note 97: né
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. INFO: 98: pair f {"a":4,"b":"né"}
--. NOTICE: note 100: 7.5
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. NOTICE: 101: f (0,12) (0,12)
--. NOTICE: 103: a12 f (0,12)

do $$
<<l114>>
declare
  rec record := row(note(115, ((select note(116, (note(117, (4)::int))::int)))::int), current_setting('app.mode'))::pair;
  p items%rowtype := note(118, (note(119, (note(120, (row(3, 4, 'x y ', 11.95)::items)::items))::items))::items);
  line record := row((lastval()::int * note(121, ((note(122, (row(6, (note(123, (row(6, left(concat_ws('-', (case p.id when 6 then row(3, 'it''s')::pair when 2 then row(2, 'x y ')::pair else row(0, 'a')::pair end), array[4, null]), 20))::pair)::pair)).b)::pair)::pair)).a)::int) % 50), rec.b)::pair;
  x text := line.b;
  y items.price%type := trunc(note(124, ((11.40 + 19.12))::numeric) * 98765432109876543210.123456789 / 1234567890123456789012, 12);
begin
  if nextval('calls') > 50 then return ; end if;
  line.a := line.a + 6;
  declare c125 cursor (low int) for select id, label || rec.a as label from items where id > low order by id limit 3; begin
    <<l125>> for x in c125(note(126, (restock(p.qty))::int) % 4) loop
      if (note(127, (p.qty)::int) in (1, 6, 6)) then
        l114.y := (note(128, (9)::int) * 1.19);
        declare turn129 int := 0; begin
          <<l129>> loop
            turn129 := turn129 + 1;
            exit when turn129 > 2;
            raise notice '130: % % %', x, y, rec;
            raise notice '131: % % %', p, line, found;
          end loop;
        end;
        insert into items values (nextval('counter'), 1, 'Bc', (note(132, (3)::int) * 1.19));
      elsif ((found is distinct from (p.id <> 3)) and ((y is null) or ((note(133, (p.qty)::int) <> least(note(134, ((3 + 27))::int), p.id)) or (line.a = currval('counter')::int)))) then
        if (line.a = 7) then
          raise notice '135: % %', '12', l114.line;
          raise notice '136: % %', p.price, l114.y;
          raise notice '137: % % %', x, found, rec;
        end if;
      else
        <<l138>> declare
          y varchar = (select note(139, ('né')::text));
        begin
          raise notice '140: % %', trunc(8.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12), l114.rec;
          raise notice '141: % % %', p, found, x;
          p.qty := ((select note(142, (note(143, (note(144, (row(5, 'né')::pair)::pair))::pair))::pair))).a / (l125.x.id * 0);
        exception when sqlstate '23000' then
          raise notice '145: % %', sqlstate, sqlerrm;
        when others or assert_failure then
          raise notice '146: % %', sqlstate, sqlerrm;
          raise notice '147: % % %', found, found, line;
        end;
      end if;
      execute 'select id, label || $2 from items where id > $1 order by id limit 3' using 15, 'né'::text into line.a, line.b;
    end loop;
  end;
  begin
    declare v149 int[]; begin
      <<l148>> foreach v149 slice 1 in array array[[22::int, 1], [2, 2::int]] loop
        declare v151 int[]; begin
          <<l150>> foreach v151 slice 1 in array array[[v149[coalesce(abs(l114.p.id) % 4, 1)]::int, 1], [2, 7::int]] loop
            v149[3] := 33;
            l114.p.label := 'Bc';
          end loop;
        end;
        insert into items values (nextval('counter'), note(152, (v149[1])::int), (case line.a when (l114.p.qty - rec.a) then rec.b when 2 then 'né' else 'it''s' end), trunc(trunc((f1(rec.a, note(153, (rec.b)::text))).n * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 98765432109876543210.123456789 / 1234567890123456789012, 12)) returning qty, label into p.price, line.b;
        declare processed bigint; begin
          get diagnostics processed = row_count;
          raise notice '154: % %', found, processed;
        end;
        raise notice '155: % % %', found, x, v149;
      end loop;
    end;
  exception when others then
    raise notice '156: % %', sqlstate, sqlerrm;
  end;
  <<l157>> for y, p.label in select n.qty as id, n.label::text from items n where n.id = 1 loop
    rec.a := rec.a + p.id;
    <<l158>> for found in reverse 3 .. 3 loop
      raise notice '159: % % %', p, x, line;
    end loop;
  end loop;
  raise notice '160: % % %', p, line, p;
  return ;
end $$;
--> DO
--. NOTICE: note 117: 4
--. NOTICE: note 116: 4
--. NOTICE: note 115: 4
--. NOTICE: note 120: (3,4,"x y ",11.95)
--. NOTICE: note 119: (3,4,"x y ",11.95)
--. NOTICE: note 118: (3,4,"x y ",11.95)
--. NOTICE: note 123: (6,"(0,a)-{4,NULL}")
--. NOTICE: note 122: (6,"(0,a)-{4,NULL}")
--. NOTICE: note 121: 6
--. NOTICE: note 124: 30.52
--. NOTICE: note 126: 10
--. NOTICE: note 127: 4
--. NOTICE: note 133: 4
--. NOTICE: note 134: 30
--. NOTICE: note 127: 4
--. NOTICE: note 133: 4
--. NOTICE: note 134: 30
--. NOTICE: note 127: 4
--. NOTICE: note 133: 4
--. NOTICE: note 134: 30
--. NOTICE: note 152: 22
--. NOTICE: note 153: mode 83
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. NOTICE: 154: t 1
--. NOTICE: 155: t mode 83 {22,1,33}
--. NOTICE: note 152: 2
--. NOTICE: note 153: mode 83
--. NOTICE: note 3: 2
--. NOTICE: note 3: 3
--. NOTICE: 4: t 2
--. NOTICE: 34: <NULL> <NULL> <NULL>
--. NOTICE: 154: t 1
--. NOTICE: 155: t mode 83 {2,2,33}
--. NOTICE: 159: (3,4,"item 1",2.00) mode 83 (20,it's)
--. NOTICE: 160: (3,4,"item 1",2.00) (20,it's) (3,4,"item 1",2.00)

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 33|mode 83|{"(1,4,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,10,\"item 4\",5.00)","(12,2,,)","(13,3,,)","(14,2,,)","(15,3,,)","(20,2,,)","(21,3,,)","(22,2,,)","(23,3,,)","(24,2,,)","(25,3,,)","(26,2,,)","(27,3,,)","(28,22,it's,)","(29,2,,)","(30,3,,)","(31,2,it's,)","(32,2,,)","(33,3,,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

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
    b := y;
  exception when others then
    raise notice '10: % %', sqlstate, sqlerrm;
  end;
  begin
    <<l11>> declare
      found int[] := note(12, ('[0:1]={4,5}'::int[])::int[]);
      b amount = 7.9;
    begin
      found := array_append(found, f1.a::int);
      raise notice '13: % % %', val, val, val;
    end l11;
    b := b || length(b) || right(b, 1);
    raise info '14: % % %', pg_typeof(y), y is null, to_json(y);
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '15: % %', code, more;
    end;
  end;
  raise notice '16: % % %', b, rec, rec;
  return ;
end $$;
--> CREATE FUNCTION

select * from f1((note(17, (note(18, (5)::int))::int) - least((3 * 3 % 50), 1)), 'a');
--. NOTICE: note 18: 5
--. NOTICE: note 17: 5
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: note 12: [0:1]={4,5}
--. NOTICE: 13: <NULL> <NULL> <NULL>
--. INFO: 14: numeric f 0.05600000051020000000
--. NOTICE: 16: 0.05600000051020000000220 <NULL> <NULL>

select f1(note(19, (2)::int), note(0, null::text));
--. NOTICE: note 19: 2
--. NOTICE: note 0: <NULL>
--. NOTICE: note 3: 0.280000002551
--. NOTICE: note 6: (3,8,12,5.47)
--. NOTICE: note 5: (3,8,12,5.47)
--. NOTICE: note 4: (3,8,12,5.47)
--. NOTICE: note 9: 1
--. NOTICE: note 9: 2
--. NOTICE: note 9: 3
--. NOTICE: note 12: [0:1]={4,5}
--. NOTICE: 13: <NULL> <NULL> <NULL>
--. INFO: 14: numeric f 0.05600000051020000000
--. NOTICE: 16: 0.05600000051020000000220 <NULL> <NULL>

do $$
<<l21>>
declare
  val boolean;
  y amount default ((select note(22, (note(23, (0.5)::numeric))::numeric)) / 1);
begin
  if nextval('calls') > 50 then return ; end if;
  commit and chain;
  begin
    insert into items values (nextval('counter'), note(27, (3)::int), note(28, ((note(29, (note(30, (row(7, ('x y ' || 0))::pair)::pair))::pair)).b)::text), (round(9.5 * 0.5 % 1000, 1) - ((1.98 - 9.5) + (case when (note(31, (0.5)::numeric) is distinct from 8.5) then 3.5 else 3.5 end))));
    if note(32, ((20 * 1 % 50))::int) % 5 = 0 then return ; end if;
    raise notice '33: % % %', val, val, found;
  exception when others then
    raise notice '34: % %', sqlstate, sqlerrm;
  end;
  y := 23::text;
  raise notice '35: % % %', found, val, val;
  return ;
end $$;
--> DO
--. NOTICE: note 23: 0.5
--. NOTICE: note 22: 0.5
--. NOTICE: note 27: 3
--. NOTICE: note 30: (7,"x y 0")
--. NOTICE: note 29: (7,"x y 0")
--. NOTICE: note 28: x y 0
--. NOTICE: note 31: 0.5
--. NOTICE: note 32: 20

do $$
<<l37>>
declare
  n boolean := (note(38, (note(39, ((note(40, ((select sum(note(41, h))::int from generate_series(1, 2) h))::int) * 1.19))::numeric))::numeric) <> 8.5);
  y varchar(8) := '12';
  r sound_pair := row(8, 'it''s')::pair;
  x numeric(10, 2) = 1.43;
begin
  if nextval('calls') > 50 then return ; end if;
  r := '(0,text)';
  execute format('select note(42, g), %L::text from generate_series(1, 3) g', 'né') into r.a, r.b;
  declare processed bigint; begin
    get diagnostics processed = row_count;
    raise notice '43: % %', found, processed;
  end;
  y := r.b;
  begin
    perform row(8, note(44, (left('Bc' || r.b, 20))::text))::pair;
    raise info '45: % % %', pg_typeof(y), y is null, to_json(y);
    <<l46>> declare
      a varchar;
      y smallint := note(47, (4.88)::numeric)::int;
    begin
      declare c48 refcursor; begin
        open c48 for select note(49, (length(left(note(50, (note(51, ('a')::text))::text) || 'Bc', 20)))::int)::int as id, '12'::text as label;
        fetch next from c48 into x, r.b;
        raise notice '52: % %', found, row(x, r.b);
        fetch next from c48 into x, a;
        raise notice '53: % %', found, row(x, a);
        move relative 2 from c48;
        fetch relative 2 from c48 into x, a;
        raise notice '54: % %', found, row(x, a);
        close c48;
      end;
      raise exception 'failed with %', coalesce(l37.r, row(2, left(format('%s/%L', 11, (select note(55, (substr('it''s', coalesce(abs((r.a - r.a)) % 4, 1), 3))::text))), 20))::pair);
    exception when raise_exception or no_data_found then
      raise notice '56: % %', sqlstate, sqlerrm;
    when others or assert_failure then
      declare code text; more text; begin
        get stacked diagnostics code = returned_sqlstate, more = table_name;
        raise notice '57: % %', code, more;
      end;
      insert into items values (nextval('counter'), note(58, (l37.r.a)::int), note(59, ((case (select note(60, ((case when (note(61, (y)::int) <> greatest(r.a, greatest(31, 3))) then note(62, ((r).a)::int) else 7 end))::int)) when x::int then left(concat_ws('-', row(6, 'né')::pair, cardinality((select note(63, ((8::int || array[note(64, (8)::int), coalesce(y, 9)]::int[]))::int[])))), 20) when 2 then 'a' else '12' end))::text), trunc(x * 98765432109876543210.123456789 / 1234567890123456789012, 12));
      raise notice '65: % %', note(66, (trunc(trunc(6.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12) * 98765432109876543210.123456789 / 1234567890123456789012, 12))::numeric), l37.x;
    end;
  exception when others then
    raise notice '67: % %', sqlstate, sqlerrm;
  end;
  raise notice '68: % %', r, l37.x;
  return ;
end $$;
--> DO
--. NOTICE: note 41: 1
--. NOTICE: note 41: 2
--. NOTICE: note 40: 3
--. NOTICE: note 39: 3.57
--. NOTICE: note 38: 3.57
--. NOTICE: note 42: 1
--. NOTICE: note 42: 2
--. NOTICE: note 42: 3
--. NOTICE: 43: f 3
--. NOTICE: note 44: Bcné
--. INFO: 45: character varying f "né"
--. NOTICE: note 47: 4.88
--. NOTICE: note 51: a
--. NOTICE: note 50: a
--. NOTICE: note 49: 3
--. NOTICE: 52: t (3.00,12)
--. NOTICE: 53: f (,)
--. NOTICE: 54: f (,)
--. NOTICE: 56: P0001 failed with (1,12)
--. NOTICE: 68: (1,12) <NULL>

create function f69(x varchar) returns text language plpgsql as $$
<<l70>>
declare
  x int[] := array[5, 6, 4];
  a varchar := note(71, (note(72, ('x y ')::text))::text);
  line items%rowtype := (select note(73, (row(1, 7, 'it''s', 0.3)::items)::items));
  val constant short_list := x;
begin
  if nextval('calls') > 50 then return upper(left(substr('', 0, 3) || a, 20)::text); end if;
  begin
    execute 'select id, label || $2 from items where id > $1 order by id limit 3' using 6, a::text into line.price, line.label;
    x[3] := ((select count(*)::int from items) + note(74, ((1 * 8 % 50))::int));
  exception when others then
    raise notice '75: % %', sqlstate, sqlerrm;
  end;
  begin
    select id, label::text from items where id >= 4 order by id limit 3 into line.qty, line.label;
    line.label := 'Bc';
    raise notice '76: % % %', found, line, found;
  exception when others then
    raise notice '77: % %', sqlstate, sqlerrm;
  end;
  select 7.58 into line.price;
  raise notice '78: % %', round(l70.line.price * 20.79 % 1000, 3), f69.x;
  return val;
end $$;
--> CREATE FUNCTION

select f69((left(f69((note(79, ('x y ')::text))::text) || 'Bc', 20))::text);
--> {5,6,4}
--. NOTICE: note 79: x y
--. NOTICE: note 72: x y
--. NOTICE: note 71: x y
--. NOTICE: note 73: (1,7,it's,0.30)
--. NOTICE: note 74: 8
--. NOTICE: 76: t (1,4,Bc,12.00) t
--. NOTICE: 78: 157.588 x y
--. NOTICE: note 72: x y
--. NOTICE: note 71: x y
--. NOTICE: note 73: (1,7,it's,0.30)
--. NOTICE: note 74: 8
--. NOTICE: 76: t (1,4,Bc,12.00) t
--. NOTICE: 78: 157.588 {5,6,4}Bc

begin;
--> BEGIN

select f69((note(80, ('it''s')::text))::text);
--> {5,6,4}
--. NOTICE: note 80: it's
--. NOTICE: note 72: x y
--. NOTICE: note 71: x y
--. NOTICE: note 73: (1,7,it's,0.30)
--. NOTICE: note 74: 8
--. NOTICE: 76: t (1,4,Bc,12.00) t
--. NOTICE: 78: 157.588 it's

commit;
--> COMMIT

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 12|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(12,3,\"x y 0\",8.82)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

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
        line sound_pair := row(3, ('Bc' || 0))::pair;
      begin
        null;
        null;
        null;
        null;
      end l4;
      total := (36 + a);
    end loop;
  when line.a then
    line.b := line.b || left('', 3) || greatest(a, line.a);
  else
    b[2] := b[1] + cardinality(b);
  end case;
  begin
    if (line.a in (0, 1, 3)) then
      l2.b[coalesce(abs(2) % 4, 1)] := (case when (a < line.a) then line.a else 8 end);
    end if;
    null;
    b := array_append(b, 7::int);
  exception when others then
    null;
  end;
  if (line.b::text > left(a::text, 20) collate "C") then
    null;
    a := 2;
  end if;
  null;
  null;
  return 8.5;
end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table f1_keys (id int, label text, key int generated always as (f1(id, label)) stored);
--> CREATE TABLE

create index on f1_keys (f1(id + 1, label));
--> CREATE INDEX

insert into f1_keys values (10, 'x y '), (28, null) returning *;
--> 10|x y |9
--> 28|-|9

create function f5(x anyelement) returns anyelement language plpgsql as $$
<<l6>>
declare
  x boolean := (found and (x is null));
  n items.price%type := ((note(7, (19.70)::numeric) / 8) - 8.5);
begin
  if nextval('calls') > 50 then return note(8, (3)::int); end if;
  begin
    raise notice '9: % % %', x, found, n;
    perform row(note(10, (note(11, (note(12, (2)::int))::int))::int), 'né')::pair;
  exception when others then
    raise notice '13: % %', sqlstate, sqlerrm;
  end;
  x := ((select note(14, (5)::int)) >= nextval('counter')::int);
  n := note(15, (4)::int)::text;
  perform note(16, (note(17, (note(18, (0)::int))::int))::int);
  begin
    perform note(19, id) from items where id < 2 order by id limit 3;
    perform (note(20, (1)::int) = length(left(format('%s/%L', 'a', note(21, (note(22, ('Bc')::text))::text)), 20)));
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
      raise notice '23: % %', code, more;
    end;
  end;
  raise notice '24: % % %', found, n, n;
  return note(25, ((16 - (6 * 4 % 50)))::int);
end $$;
--> CREATE FUNCTION

select f5(9), f5(17.67), f5(133::bigint);
--> -8|-8|-8
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8

create procedure f26(inout x int[]) language plpgsql as $$
<<l27>>
declare
  x nest := row(note(28, (note(29, (note(30, (row(4, 'né')::pair)::pair))::pair))::pair), array[2, (select note(31, (note(32, (0)::int))::int))]::int[]);
  found boolean := (note(33, (note(34, ((28 / nullif(note(35, (x.list[1])::int), 0)))::int))::int) in (3, 22, 3));
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    x.p.a := least(note(36, (note(37, (4)::int))::int), note(38, (note(39, (8)::int))::int));
    raise notice '40: % % %', x, found, found;
  exception when others then
    raise notice '41: % %', sqlstate, sqlerrm;
  end;
  select '{}'::int[] into x.list;
  declare c42 cursor (low int) for select id, label || 2 as label from items where id > low order by id limit 3; begin
    <<l42>> for y in c42((5 + x.list[coalesce(abs((note(43, ((select note(44, (row(5, 'né')::pair)::pair)))::pair)).a) % 4, 1)]) % 4) loop
      delete from items where id = 3;
      perform y.id;
    end loop;
  end;
  x.list := array_append(x.list, (select s.qty from items s where s.id = 3)::int);
  <<l45>> declare
    total smallint := note(46, (5)::int);
    n int := 8;
  begin
    insert into items (id, qty) select nextval('counter'), note(54, g) from generate_series(2, 3) g;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '55: % %', found, processed;
    end;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '56: % %', found, processed;
    end;
    update items set qty = f5((note(57, (note(58, (5.93)::numeric))::numeric))::numeric)::int, price = price + 1 where id = 2;
    assert found, left('a' || left(format('%s/%L', note(59, ((select note(60, (row(7, 'a')::pair)::pair)))::pair), note(61, ('12')::text)), 20), 20);
  exception when data_exception then
    raise notice '62: % %', sqlstate, sqlerrm;
    x.list[coalesce(abs(9) % 4, 1)] := x.list[1] + cardinality(x.list);
    raise notice '63: % %', cardinality(x.list), l27.x;
  when others or assert_failure then
    raise notice '64: % %', sqlstate, sqlerrm;
    <<l65>> foreach total in array coalesce((x.list)[:3], '{}') loop
      n := n;
      declare c66 cursor (low int) for select id, label || 5 as label from items where id > low order by id limit 3; begin
        <<l66>> for line in c66(n % 4) loop
          raise notice '67: % % %', line, line, x;
        end loop;
      end;
      raise notice '68: % % %', found, total, n;
    end loop;
  end;
  raise notice '69: % %', array[1, 6, 0], f26.found;
  return ;
end $$;
--> CREATE PROCEDURE

call f26('{}'::int[]);
--> {}
--. NOTICE: note 30: (4,né)
--. NOTICE: note 29: (4,né)
--. NOTICE: note 28: (4,né)
--. NOTICE: note 32: 0
--. NOTICE: note 31: 0
--. NOTICE: note 35: 2
--. NOTICE: note 34: 14
--. NOTICE: note 33: 14
--. NOTICE: note 37: 4
--. NOTICE: note 36: 4
--. NOTICE: note 39: 8
--. NOTICE: note 38: 8
--. NOTICE: 40: ("(4,né)","{2,0}") f f
--. NOTICE: note 44: (5,né)
--. NOTICE: note 43: (5,né)
--. NOTICE: note 46: 5
--. NOTICE: note 54: 2
--. NOTICE: note 54: 3
--. NOTICE: 55: f 2
--. NOTICE: 56: f 2
--. NOTICE: note 58: 5.93
--. NOTICE: note 57: 5.93
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8
--. NOTICE: note 60: (7,a)
--. NOTICE: note 59: (7,a)
--. NOTICE: note 61: 12
--. NOTICE: 64: P0004 a(7,a)/'12'
--. NOTICE: 67: (1,"item 15") (1,"item 15") ("(4,né)",{NULL})
--. NOTICE: 67: (2,"item 25") (2,"item 25") ("(4,né)",{NULL})
--. NOTICE: 67: (3,"item 35") (3,"item 35") ("(4,né)",{NULL})
--. NOTICE: 68: f <NULL> 8
--. NOTICE: 69: {1,6,0} t

create function f70(a int, b text default 'd') returns setof items
language plpgsql as $$
<<l71>>
declare
  val int[] := note(72, (((8 * ((9 + 4) / nullif(a, 0)) % 50)::int || '[0:1]={4,5}'::int[]))::int[]);
  r nest := row(note(73, (note(74, (row(f70.a, (note(75, (row(3, 'a')::pair)::pair)).b)::pair)::pair))::pair), array(select s.qty from items s order by s.id limit 3));
  y boolean := ((not (note(76, (9.5)::numeric) <= f5((13.43)::numeric))) or (a in (31, 9, 9)));
  p pair := row(9, 'a')::pair;
  b alias for y;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    execute format('select note(77, g), %L::text from generate_series(1, 1) g', left('12' || note(78, (left(format('%s/%L', 8.40, 'x y '), 20))::text), 20)) into p.a, p.b;
    p := r.p;
  exception when others then
    declare code text; more text; begin
      get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
      raise notice '79: % %', code, more;
    end;
  end;
  begin
    r.list[2] := f70.a;
    insert into items (id, label) values (6, p.b) on conflict do nothing returning qty, label into a, p.b;
  exception when others then
    raise notice '80: % %', sqlstate, sqlerrm;
  end;
  raise notice '81: % %', note(82, (note(83, (note(84, (8.5)::numeric))::numeric))::numeric), l71.y;
  return ;
end $$;
--> CREATE FUNCTION

select f70(note(85, ((case when (not note(86, ((note(87, (length(substr('12', coalesce(abs(1) % 4, 1), 3)))::int) < note(88, (8)::int)))::boolean)) then 6 else note(89, (4)::int) end))::int), note(0, null::text));
--. NOTICE: note 87: 2
--. NOTICE: note 88: 8
--. NOTICE: note 86: t
--. NOTICE: note 89: 4
--. NOTICE: note 85: 4
--. NOTICE: note 0: <NULL>
--. NOTICE: note 72: [0:2]={24,4,5}
--. NOTICE: note 75: (3,a)
--. NOTICE: note 74: (4,a)
--. NOTICE: note 73: (4,a)
--. NOTICE: note 76: 9.5
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8
--. NOTICE: note 78: 8.40/'x y '
--. NOTICE: note 77: 1
--. NOTICE: note 84: 8.5
--. NOTICE: note 83: 8.5
--. NOTICE: note 82: 8.5
--. NOTICE: 81: 8.5 t

select f70(b => note(90, ('Bc')::text), a => 4);
--. NOTICE: note 90: Bc
--. NOTICE: note 72: [0:2]={24,4,5}
--. NOTICE: note 75: (3,a)
--. NOTICE: note 74: (4,a)
--. NOTICE: note 73: (4,a)
--. NOTICE: note 76: 9.5
--. NOTICE: note 7: 19.70
--. NOTICE: 9: f f -6.04
--. NOTICE: note 12: 2
--. NOTICE: note 11: 2
--. NOTICE: note 10: 2
--. NOTICE: note 14: 5
--. NOTICE: note 15: 4
--. NOTICE: note 18: 0
--. NOTICE: note 17: 0
--. NOTICE: note 16: 0
--. NOTICE: note 19: 1
--. NOTICE: note 20: 1
--. NOTICE: note 22: Bc
--. NOTICE: note 21: Bc
--. NOTICE: 24: t 4.00 4.00
--. NOTICE: note 25: -8
--. NOTICE: note 78: 8.40/'x y '
--. NOTICE: note 77: 1
--. NOTICE: note 84: 8.5
--. NOTICE: note 83: 8.5
--. NOTICE: note 82: 8.5
--. NOTICE: 81: 8.5 t

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 19|start|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(6,,a,)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}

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
  b := b;
  raise warning '12: % 100%%', note(13, (('né' || (r.a + 11)))::text) using detail = concat('d', note(14, ((b)[2:coalesce(abs(coalesce(r.a, 4)) % 4, 1)])::int[])), hint = 'h';
  return (r.a * r.a % 50);
end $$;
--> CREATE FUNCTION

select f1(7), f1(5.5), f1(70::bigint);
--> 14|14|14
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 7 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 14: {}
--. WARNING: 12: né19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 5.5 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 14: {}
--. WARNING: 12: né19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 70 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 14: {}
--. WARNING: 12: né19 100%
--. DETAIL: d{}
--. HINT: h

create procedure f15(a int, inout x pair, out b text) language plpgsql as $$
<<l16>>
declare
  val numeric := (select note(17, (note(18, ((16.31 / 8))::numeric))::numeric));
  y varchar(8) := 'it''s';
  found amount default (case when (a <= 6) then 14.21 else coalesce(note(19, (6.5)::numeric), (0.65 - 15.0)) end);
  r pair := x;
  x items%rowtype := row(8, 0, 'a', 8.39)::items;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    if (a > x.qty) then
      f15.x := r;
      case when (note(20, (l16.x.label)::text)::text <= left(concat_ws('-', 4, (case when note(21, (((l16.r.a <= note(22, ((r.a * l16.x.id % 50))::int)) or ((select note(23, (restock(x.id))::int)) >= (least(note(24, (9)::int), (6 + 9)) - x.id))))::boolean) then r else r end)), 20) collate "C") then
        a := found;
      when note(25, ((val <= f1((9.5)::numeric)))::boolean) is not false then
        if x.id % 5 = 0 then return ; end if;
      end case;
      declare rec record; begin
        <<l26>> for rec in select greatest((x.qty / nullif(x.qty, 0)), 2)::int as id, coalesce(b, upper(left(concat_ws('-', r, x.id), 20)::text))::text as label loop
          x.price := (((4 + 5) + r.a) + r.a)::text;
          select 5::int as id, (select note(27, ('')::text))::text as label into val, b;
          perform coalesce(r, r);
        end loop;
        raise notice '28: % %', current_setting('app.mode'), l16.y;
      end;
    end if;
    if (x.id < a) then
      <<l29>> foreach x.qty in array coalesce((array[8, 9, 8])[:3], '{}') loop
        <<l30>> declare
          p pair;
          total numeric := (((select s.qty from items s where s.id = 2) + a) * 1.19);
        begin
          raise warning '31: % 100%%', 15 using detail = concat('d', array[1, null]), hint = 'h';
          raise warning '32: % 100%%', left(concat_ws('-', note(33, ((case x.qty when l16.x.qty then (x.id::int || array[3, null]) when 2 then (restock(1)::int || array[8, 1, 7]) else '[0:1]={4,5}'::int[] end))::int[]), (case when (note(34, (p.b)::text) is distinct from left(p::text, 20)) then (9.5 + trunc(4.5 * 98765432109876543210.123456789 / 1234567890123456789012, 12)) else found end)), 20) using detail = concat('d', row(note(35, ((select sum(note(36, h))::int from generate_series(1, 2) h))::int), x.label)::pair), hint = 'h';
          raise exception 'failed with %', '[0:1]={4,5}'::int[];
        exception when sqlstate '23000' then
          raise notice '37: % %', sqlstate, sqlerrm;
          raise notice '38: % % %', r, a, found;
          raise notice '39: % % %', p, a, found;
        when others or assert_failure then
          raise notice '40: % %', sqlstate, sqlerrm;
          raise notice '41: % %', x.id, l16.val;
          raise notice '42: % % %', b, a, y;
        end;
        perform x.qty;
        x.qty := ((20 + 32) * 1.19);
      end loop;
    elsif ((not (note(43, ((note(44, ((select s.qty from items s where s.id = 3))::int) + 4))::int) = (x.qty + lastval()::int))) and (x.id = 0)) then
      if (note(45, (note(46, (cardinality((select note(47, (array[2, 6, 8])::int[]))))::int))::int) <= (r).a) then
        raise info '48: % % %', pg_typeof(y), y is null, to_json(y);
        declare c49 cursor for select id from items where id < 4 order by id for update; begin
          for locked in c49 loop
            update items set qty = locked.id + a where current of c49;
          end loop;
        end;
      end if;
    else
      b := b || left(substr(((select note(50, (r)::pair))).b, 3, 3), 3) || restock(1);
    end if;
  exception when others then
    raise notice '51: % %', sqlstate, sqlerrm;
  end;
  begin
    perform a;
    declare v53 int[]; begin
      <<l52>> foreach v53 slice 1 in array array[[32::int, 1], [2, (35 + (note(54, (25)::int) - x.qty))::int]] loop
        case when (l16.x.qty = nextval('counter')::int) then
          v53 := v53 || (v53)[1:2];
        when (note(55, (9)::int) > greatest(f15.x.a, r.a)) is not false then
          <<l56>> declare
            line items%rowtype := note(57, ((select s from items s where s.id = 4))::items);
          begin
            raise notice '58: % % %', v53, r, found;
            raise notice '59: % % %', val, y, found;
            raise notice '60: % %', '[0:1]={4,5}'::int[], l16.val;
            raise notice '61: % % %', b, b, a;
          end l56;
        end case;
        r.a := l16.val;
      end loop;
    end;
    if note(62, (2)::int) % 5 = 0 then return ; end if;
  exception when others then
    raise notice '63: % %', sqlstate, sqlerrm;
  end;
  begin
    perform row((note(64, (row(x.id, x.label)::pair)::pair)).a, (select note(65, (current_setting('app.mode'))::text)))::pair;
    raise notice '66: % % %', y, found, found;
    select left(format('%s/%L', note(67, (note(68, ('{}'::int[])::int[]))::int[]), (r).b), 20) into b;
  exception when others then
    raise notice '69: % %', sqlstate, sqlerrm;
  end;
  a := a + l16.found::int;
  raise notice '70: % % %', y, found, y;
  return ;
end $$;
--> CREATE PROCEDURE

call f15(16, row(2, '12')::pair, null);
--> (2,12)|{}/'12'
--. NOTICE: note 18: 2.0387500000000000
--. NOTICE: note 17: 2.0387500000000000
--. NOTICE: note 19: 6.5
--. NOTICE: note 20: a
--. NOTICE: note 22: 16
--. NOTICE: note 21: t
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc 9.5 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 14: {}
--. WARNING: 12: né19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 25: t
--. NOTICE: note 27:
--. NOTICE: 28: start it's
--. WARNING: 31: 15 100%
--. DETAIL: d{1,NULL}
--. HINT: h
--. NOTICE: note 33: {8,3,NULL}
--. NOTICE: note 34: <NULL>
--. NOTICE: note 36: 1
--. NOTICE: note 36: 2
--. NOTICE: note 35: 3
--. WARNING: 32: {8,3,NULL}-6.5 100%
--. DETAIL: d(3,a)
--. HINT: h
--. NOTICE: 40: P0001 failed with [0:1]={4,5}
--. NOTICE: 41: 8 5
--. NOTICE: 42:  16 it's
--. WARNING: 31: 15 100%
--. DETAIL: d{1,NULL}
--. HINT: h
--. NOTICE: note 33: {8,3,NULL}
--. NOTICE: note 34: <NULL>
--. NOTICE: note 36: 1
--. NOTICE: note 36: 2
--. NOTICE: note 35: 3
--. WARNING: 32: {8,3,NULL}-6.5 100%
--. DETAIL: d(3,a)
--. HINT: h
--. NOTICE: 40: P0001 failed with [0:1]={4,5}
--. NOTICE: 41: 8 5
--. NOTICE: 42:  16 it's
--. WARNING: 31: 15 100%
--. DETAIL: d{1,NULL}
--. HINT: h
--. NOTICE: note 33: {8,3,NULL}
--. NOTICE: note 34: <NULL>
--. NOTICE: note 36: 1
--. NOTICE: note 36: 2
--. NOTICE: note 35: 3
--. WARNING: 32: {8,3,NULL}-6.5 100%
--. DETAIL: d(3,a)
--. HINT: h
--. NOTICE: 40: P0001 failed with [0:1]={4,5}
--. NOTICE: 41: 8 5
--. NOTICE: 42:  16 it's
--. NOTICE: note 54: 25
--. NOTICE: note 55: 9
--. NOTICE: note 57: (4,8,"item 4",5.00)
--. NOTICE: 58: {32,1} (2,12) 6.5
--. NOTICE: 59: 5 it's 6.5
--. NOTICE: 60: [0:1]={4,5} 5
--. NOTICE: 61:   16
--. NOTICE: note 55: 9
--. NOTICE: note 57: (4,8,"item 4",5.00)
--. NOTICE: 58: {2,-2} (5,12) 6.5
--. NOTICE: 59: 5 it's 6.5
--. NOTICE: 60: [0:1]={4,5} 5
--. NOTICE: 61:   16
--. NOTICE: note 62: 2
--. NOTICE: note 64: (8,a)
--. NOTICE: note 65: start
--. NOTICE: 66: it's 6.5 6.5
--. NOTICE: note 68: {}
--. NOTICE: note 67: {}
--. NOTICE: 70: it's 6.5 it's

do $$
<<l72>>
declare
  val numeric := f1((round((7.5 - 13.98) * 7.5 % 1000, 1))::numeric);
  total items.price%type := val;
  a constant boolean := ((note(74, (note(75, (4)::int))::int) < (note(76, (note(77, (9)::int))::int) * coalesce((select note(78, (note(79, (3)::int))::int)), 8) % 50)) and note(80, ((note(81, (note(82, ((select s.qty from items s where s.id = 4))::int))::int) = least(note(83, (8)::int), 9)))::boolean));
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    val := 15::text;
    if (select note(84, ((select note(85, (((select sum(note(86, h))::int from generate_series(1, 2) h) / nullif((select note(87, ((case when found then 5 else 9 end))::int)), 0)))::int)))::int)) % 5 = 0 then return ; end if;
  exception when others then
    raise notice '88: % %', sqlstate, sqlerrm;
  end;
  update items set label = note(89, (note(90, ('12')::text))::text) where id = 3;
  begin
    <<l91>> for found in reverse 3 .. 3 loop
      if (found >= found) then
        <<l92>> declare
          total boolean;
        begin
          raise notice '93: % %', (select s from items s where s.id = 4), l72.total;
          assert a, 'Bc';
        exception when data_exception then
          declare code text; more text; begin
            get stacked diagnostics code = returned_sqlstate, more = pg_exception_hint;
            raise notice '94: % %', code, more;
          end;
          raise notice '95: % %', note(96, (coalesce(note(97, (note(98, ('[0:1]={4,5}'::int[])::int[]))::int[]), note(99, (array[1, null])::int[])))::int[]), l91.found;
          raise notice '100: % % %', total, total, val;
        when others or assert_failure then
          declare code text; more text; begin
            get stacked diagnostics code = returned_sqlstate, more = pg_exception_detail;
            raise notice '101: % %', code, more;
          end;
          raise notice '102: % % %', total, a, val;
        end;
      elsif ((note(103, (3)::int) <> 9) and (found >= l91.found)) then
        if (note(104, (((case when exists (select from items s where s.id = 1) then total else f1((0.5)::numeric) end) - 4.5))::numeric) = (round(total * 16.24 % 1000, 1) / 6)) then
          raise notice '105: % % %', total, a, val;
          raise info '106: % % %', pg_typeof(a), a is null, to_json(a);
          raise notice '107: % % %', found, a, found;
        elsif a then
          raise notice '108: % % %', a, a, val;
        else
          raise notice '109: % % %', total, found, val;
        end if;
      else
        perform note(110, (row(8, 8, 'a', 19.73)::items)::items);
      end if;
      perform note(111, id) from items where id < found order by id limit 3;
    end loop;
    case when (f1((total)::numeric) <> (8.5 + 4.5)) then
      insert into items (id, qty) select nextval('counter'), note(112, g) from generate_series(2, 3) g;
      declare processed bigint; begin
        get diagnostics processed = row_count;
        raise notice '113: % %', found, processed;
      end;
    when ((select note(114, (5)::int)) in (8, 4, 4)) is not false then
      perform (select s from items s where s.id = 2);
    end case;
    found := null;
  exception when others then
    raise notice '119: % %', sqlstate, sqlerrm;
  end;
  raise notice '120: % % %', found, val, total;
  return ;
end $$;
--> DO
--. NOTICE: note 6: 8
--. NOTICE: note 5: 8
--. NOTICE: note 7: (1,né)
--. NOTICE: note 8: {8,33}
--. NOTICE: note 10: 8
--. NOTICE: 11: Bc -48.6 (8,né)
--. NOTICE: note 13: né19
--. NOTICE: note 14: {}
--. WARNING: 12: né19 100%
--. DETAIL: d{}
--. HINT: h
--. NOTICE: note 75: 4
--. NOTICE: note 74: 4
--. NOTICE: note 77: 9
--. NOTICE: note 76: 9
--. NOTICE: note 79: 3
--. NOTICE: note 78: 3
--. NOTICE: note 82: 8
--. NOTICE: note 81: 8
--. NOTICE: note 83: 8
--. NOTICE: note 80: t
--. NOTICE: note 86: 1
--. NOTICE: note 86: 2
--. NOTICE: note 87: 9
--. NOTICE: note 85: 0
--. NOTICE: note 84: 0

create function f121(a int, b text default 'd') returns table (n int, val text)
language plpgsql as $$
<<l122>>
declare
  val boolean default (note(123, (note(124, (note(125, (2.5)::numeric))::numeric)::int)::int) < restock(2));
  found boolean := (a between n and (nextval('counter')::int + n));
  x short_list;
  a bounded default a;
begin
  if nextval('calls') > 50 then return ; end if;
  begin
    insert into items values (nextval('counter'), 9, 'it''s', 6.5);
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '126: % %', found, processed;
    end;
    declare processed bigint; begin
      get diagnostics processed = row_count;
      raise notice '127: % %', found, processed;
    end;
  exception when others then
    raise notice '128: % %', sqlstate, sqlerrm;
  end;
  begin
    raise warning '129: % 100%%', note(130, (n)::int) using detail = concat('d', note(131, (row(2, 8, '', 8.5)::items)::items)), hint = 'h';
    l122.x[3] := 2;
  exception when others then
    raise notice '132: % %', sqlstate, sqlerrm;
  end;
  raise notice '133: % % %', b, a, b;
  return ;
end $$;
--> CREATE FUNCTION

select f121(note(134, (note(135, ((7 * 9 % 50))::int))::int), 'x y ');
--. NOTICE: note 135: 13
--. NOTICE: note 134: 13
--. NOTICE: note 125: 2.5
--. NOTICE: note 124: 2.5
--. NOTICE: note 123: 3
--. NOTICE: 126: <NULL> 1
--. NOTICE: 127: <NULL> 1
--. NOTICE: note 130: <NULL>
--. NOTICE: note 131: (2,8,"",8.50)
--. WARNING: 129: <NULL> 100%
--. DETAIL: d(2,8,"",8.50)
--. HINT: h
--. NOTICE: 133: x y  13 x y

begin;
--> BEGIN

select f121(2, note(136, ('né')::text));
--. NOTICE: note 136: né
--. NOTICE: note 125: 2.5
--. NOTICE: note 124: 2.5
--. NOTICE: note 123: 3
--. NOTICE: 126: <NULL> 1
--. NOTICE: 127: <NULL> 1
--. NOTICE: note 130: <NULL>
--. NOTICE: note 131: (2,8,"",8.50)
--. WARNING: 129: <NULL> 100%
--. DETAIL: d(2,8,"",8.50)
--. HINT: h
--. NOTICE: 133: né 2 né

rollback;
--> ROLLBACK

select currval('counter'), current_setting('app.mode'), array(select i from items i order by id),
  array(select w from watched w order by id);
--> 17|start|{"(1,2,\"item 1\",1.25)","(2,5,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)","(15,9,it's,6.50)"}|{"(1,2,\"item 1\",1.25)","(2,4,\"item 2\",2.50)","(3,,\"item 3\",3.75)","(4,8,\"item 4\",5.00)"}
