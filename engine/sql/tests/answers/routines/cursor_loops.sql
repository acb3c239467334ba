-- FOR loops over cursors and queries, with and without transaction control in their bodies.
-- Also run with partitions.
create table jobs (id int primary key, runs int);
--> CREATE TABLE

insert into jobs select g * 10, 0 from generate_series(1, 4) g;
--> INSERT 0 4

-- Also run with partitions.
create table seen (n serial, what text);
--> CREATE TABLE

create function see(what text) returns text language sql as $$ insert into seen (what) values (what) returning what $$;
--> CREATE FUNCTION

create function report() returns text language sql as $$
  with gone as (delete from seen returning *) select string_agg(what, ' ' order by n) from gone $$;
--> CREATE FUNCTION

create procedure save() language plpgsql as $$ begin commit; end $$;
--> CREATE PROCEDURE

-- Each row arrives once, however the transaction ends.
do $$ declare c cursor for select id from jobs order by id; begin
  for r in c loop
    update jobs set runs = runs + 1 where id = r.id;
    if r.id = 10 then rollback; elsif r.id = 20 then call save(); else commit and chain; end if;
  end loop;
end $$;
--> DO

select * from jobs order by id;
--> 10|0
--> 20|1
--> 30|1
--> 40|1

-- Nested loops with arguments, EXIT and CONTINUE. A cursor can be opened again after its loop.
do $$ declare
  a cursor for select id from jobs order by id;
  b cursor (low int, high int) for select id from jobs where id between low and high order by id;
begin
  <<outermost>> for x in a loop
    for y in b(high := x.id + 20, low := x.id) loop
      perform see(x.id || '/' || y.id);
      call save();
      continue outermost when y.id = 20;
      exit outermost when y.id = 40;
    end loop;
  end loop;
  for x in a loop perform see(x.id::text); commit; exit; end loop;
  perform see(found::text);
  for x in b(1, 2) loop commit; end loop;
  perform see(found::text);
end $$;
--> DO

select report();
--> 10/10 10/20 20/20 30/30 30/40 10 true false

-- The rest of the query runs at the first COMMIT, and not before.
do $$ declare r record; begin
  for r in select see('q' || g) from generate_series(1, 4) g loop
    perform see('body');
    if r.see = 'q2' then commit; end if;
  end loop;
end $$;
--> DO

select report();
--> q1 body q2 body q3 q4 body body

do $$ declare r record; begin
  -- Nothing is committed automatically.
  for r in select see('q' || g) from generate_series(1, 4) g loop exit; end loop;
end $$;
--> DO

select report();
--> q1

-- A loop keeps the rows of its snapshot, even those that are rolled back.
do $$ declare c cursor for select id from jobs order by id; ids text := ''; begin
  insert into jobs values (50, 0);
  for r in c loop delete from jobs; rollback; ids := ids || r.id || ';'; end loop;
  perform see(ids);
end $$;
--> DO

select report();
--> 10;20;30;40;50;

-- The rows are read before ON COMMIT takes effect, and may exceed work_mem.
set work_mem = '64kB';
--> SET

do $$ declare c cursor for select * from scratch; total bigint := 0; begin
  create temp table scratch on commit drop as select g, repeat('x', 100) pad from generate_series(1, 3000) g;
  for r in c loop
    total := total + r.g + length(r.pad);
    if r.g % 1000 = 1 then commit; end if;
  end loop;
  perform see(total::text);
end $$;
--> DO

reset work_mem;
--> RESET

select report();
--> 4801500

-- A nested DO commits, and the loop is over a dynamic query.
do $$ declare n int; begin
  for n in execute 'select id from jobs where id > $1 order by id' using 10 loop
    perform see(n::text);
    do 'begin commit; end';
  end loop;
end $$;
--> DO

select report();
--> 20 30 40

-- WHERE CURRENT OF works until the first COMMIT.
do $$ declare c cursor for select id from jobs order by id for update; begin
  for r in c loop update jobs set runs = r.id where current of c; end loop;
  commit;
  for r in c loop update jobs set runs = -1 where current of c; commit; end loop;
end $$;
--! 24000 cursor "c" is held from a previous transaction

select * from jobs order by id;
--> 10|-1
--> 20|20
--> 30|30
--> 40|40

-- The body can fetch from the cursor, but cannot close or reopen it.
do $$ declare c cursor for select id from jobs order by id; n int; begin
  for r in c loop commit; fetch c into n; perform see(r.id || '+' || n); end loop;
end $$;
--> DO

select report();
--> 10+20 30+40

do $$ declare c cursor for select id from jobs; begin for r in c loop close c; end loop; end $$;
--! 24000 cannot drop pinned portal "c"

do $$ declare c cursor for select id from jobs; begin for r in c loop commit; open c; end loop; end $$;
--! 42P03 cursor "c" already in use

-- COMMIT closes a cursor that no loop reads.
do $$ declare c cursor for select id from jobs; n int; begin open c; commit; fetch c into n; end $$;
--! 34000 cursor "c" does not exist

-- An exception inside the body keeps the cursor, and one that leaves the loop closes it.
do $$ declare c cursor for select id from jobs order by id; begin
  begin
    for r in c loop commit; end loop;
  exception when others then perform see(sqlstate);
  end;
  for r in c loop
    begin
      perform see((100 / (r.id - 20))::text);
    exception when division_by_zero then perform see('caught'); commit;
    end;
    commit;
  end loop;
end $$;
--> DO

select report();
--> 2D000 -10 caught 10 5

-- An error in the rest of the query fails the COMMIT.
create function checked(n int) returns int language plpgsql as $$ begin return 1 / (3 - n); end $$;
--> CREATE FUNCTION

do $$ declare c cursor for select checked(g) from generate_series(1, 4) g; begin
  for r in c loop perform see('lost'); commit; end loop;
end $$;
--! 22012 division by zero

select report(), (select count(*) from pg_cursors where name <> '');
--> -|0

-- A cursor's query gets its own arguments and variables, wherever the cursor is opened.
do $$ declare step int := 1; c cursor (n int) for select n + step as v; begin
  for r in c(100) loop perform see(r.v::text); end loop;
  for step in 7..8 loop
    for r in c(200) loop perform see(r.v::text); end loop;
  end loop;
  declare c cursor for select 'inner' as v; begin for r in c loop perform see(r.v); end loop; end;
  c := null;
  for r in c(300) loop perform see(r.v::text); commit; end loop;
  perform see((c is null)::text);
end $$;
--> DO

select report();
--> 101 201 201 inner 301 true
