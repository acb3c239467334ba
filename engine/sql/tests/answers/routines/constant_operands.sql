-- NULLIF of a constant NULL skips the other operand of a strict operator.
create function noisy() returns int language plpgsql as $$ begin raise notice 'called'; return 1; end $$;
--> CREATE FUNCTION

select nullif(null::int, 3) + noisy();
--> -

-- CONTEXT names an expression or an inlined function that fails on constants.
create function broken() returns int language sql as 'select 1 / 0';
--> CREATE FUNCTION

do $$ declare n int := 0; place text; begin
  for i in 1..5 loop begin
    if i <= 2 then n := 1 / 0; elsif i = 3 then n := 1 / n; else select broken() into n; end if;
  exception when division_by_zero then
    get stacked diagnostics place = pg_exception_context; raise notice '%', split_part(place, E'\n', 1);
  end; end loop; end $$;
--> DO
--. NOTICE: PL/pgSQL assignment "n := 1 / 0"
--. NOTICE: PL/pgSQL assignment "n := 1 / 0"
--. NOTICE: PL/pgSQL function inline_code_block line 3 at assignment
--. NOTICE: SQL function "broken" during inlining
--. NOTICE: SQL function "broken" during inlining
