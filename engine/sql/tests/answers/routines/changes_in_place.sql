-- A variable that changes in place shares nothing with its copies, and a failed assignment leaves it alone.
create type pair as (a int, b text);
--> CREATE TYPE

do $$ declare a int[] := '{1}'; b int[]; s text := 'x'; t text; r pair := (1, 'x'); q pair; begin
  for i in 2..4 loop
    b := a; t := s; q := r;
    a := a || i; a[1] := -i; s := s || i || s; r.a := i;
  end loop;
  raise notice '% % % % % %', a, b, s, t, r, q;
end $$;
--> DO
--. NOTICE: {-4,2,3,4} {-3,2,3} x2x3x2x4x2x3x2x x2x3x2x (4,x) (3,x)

do $$ declare a int[] := '{1}'; s varchar(3) := 'x'; t text := 'y'; begin
  for i in reverse 2..0 loop
    begin a := array_append(a, 2 / i); exception when division_by_zero then null; end;
    begin s := s || i; exception when string_data_right_truncation then null; end;
    begin t := t || '-' || 2 / i; exception when division_by_zero then null; end;
  end loop;
  raise notice '% % %', a, s, t;
end $$;
--> DO
--. NOTICE: {1,1,2} x21 y-1-2

do $$ declare a int[]; s text := 'x'; begin
  for i in 1..3 loop a[4 - 2 * i] := i; s := s || nullif(i, 2); raise notice '% %', a, s; end loop;
end $$;
--> DO
--. NOTICE: [2:2]={1} x1
--. NOTICE: [0:2]={2,NULL,1} <NULL>
--. NOTICE: [-2:2]={3,NULL,2,NULL,1} <NULL>

do $$ declare a int[] := '{1,2,3}'; n int; begin
  foreach n in array a loop a[3] := 0; a := a || n; end loop; raise notice '%', a;
end $$;
--> DO
--. NOTICE: {1,2,0,1,2,3}

create function grows(a int[]) returns int[] language plpgsql as $$ begin a[1] := a[1] + 1; a := a || 0; return a; end $$;
--> CREATE FUNCTION

select grows(a), a, grows('{5}') from (values ('{1}'::int[]), ('{2}'), ('{3}')) v (a);
--> {2,0}|{1}|{6,0}
--> {3,0}|{2}|{6,0}
--> {4,0}|{3}|{6,0}

create domain short as int[] check (cardinality(value) < 3);
--> CREATE DOMAIN

create domain positive_pair as pair check ((value).a > 0);
--> CREATE DOMAIN

do $$ declare a short := '{}'; r positive_pair := (3, 'x'); begin
  for i in 1..3 loop
    begin a[i] := i; exception when check_violation then raise notice 'kept %', a; end;
    begin r.a := r.a - 1; exception when check_violation then raise notice 'kept %', r; end;
  end loop;
end $$;
--> DO
--. NOTICE: kept {1,2}
--. NOTICE: kept (1,x)

do $$ declare a int[] := '[0:1]={1,2}'; b int[]; n numeric(3, 1)[]; v varchar(2)[] not null := '{}'; begin
  a := 0 || a; b := a; a := array_prepend(-1, a); raise notice '% %', a, b;
  a := a[1:]; a := a[:2]; b := b[5:]; raise notice '% %', a, b;
  n := n || 1.26; n := 2.55 || n; n := n || array[3.01]; n[4] := 4.44; raise notice '%', n;
  begin v := v || 'abc'::varchar; exception when others then raise notice '% %', sqlerrm, v; end;
  begin v := v[1:b[1]]; exception when others then raise notice '% %', sqlerrm, v; end;
end $$;
--> DO
--. NOTICE: [0:3]={-1,0,1,2} [0:2]={0,1,2}
--. NOTICE: {0,1} {}
--. NOTICE: {2.6,1.3,3.0,4.4}
--. NOTICE: value too long for type character varying(2) {}
--. NOTICE: null value cannot be assigned to variable "v" declared NOT NULL {}

do $$ declare a short := '{}'; n int not null := 0; c cursor for select null::int; begin
  open c;
  begin fetch c into n; exception when others then raise notice '% %', sqlstate, found; end;
  begin a[a[1]] := 1 / n; exception when others then raise notice '%', sqlstate; end;
end $$;
--> DO
--. NOTICE: 22004 f
--. NOTICE: 22004

-- Several subscripts give a NULL array its dimensions, which then cannot grow.
do $$ declare a int[]; begin a[1][2] := 3; raise notice '%', a; a[2][2] := 1; end $$;
--! 2202E array subscript out of range
--. NOTICE: [1:1][2:2]={{3}}
