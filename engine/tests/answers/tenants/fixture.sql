create extension citext schema public;;
create extension pg_trgm schema public;;
set search_path = public;;
grant tenant_group to tenant_ann, tenant_owner, tenant_viewer;;

-- What policies and views consult.
create table members (who text, tenant text, clearance int);;
insert into members values ('tenant_ann', 'tenant_ann', 3), ('tenant_bob', 'tenant_bob', 9);;
create table levels (level int primary key, is_secret bool);;
insert into levels select n, n >= 5 from generate_series(0, 9) n;;
grant select on members, levels to public;;
analyze members, levels;;
create function is_member(of_tenant text) returns bool language plpgsql stable cost 10000 as
  $$begin return of_tenant = current_user; end$$;;
create function is_own(of_tenant text) returns bool language sql stable as
  $$select exists (select from members m where m.who = current_user and m.tenant = of_tenant)$$;;
create function is_cleared(for_level int) returns bool language plpgsql volatile as
  $$begin return for_level < 5; end$$;;
create function current_tenant() returns text language sql stable as $$select current_setting('app.tenant')$$;;

create function twin() returns int language sql stable as $$select current_setting('generated.twin')::int$$;;

-- The rows of every table. The columns up to `code` are public: hidden rows have the same values in both databases.
-- The others are secret, and follow from one number, which contains 777 exactly if the row is hidden.
--
-- A row is hidden by its tenant if 4 divides its id, and by its level if the remainder by 8 is 2. The ids outside 1 to
-- 700 are hidden too, and the role never writes them. `ref` names a row that is hidden exactly if this row is.
--
-- Version 1 is that of the first database, whose hidden values make casts and arithmetic fail. Version 2 is that of the
-- second. Version 0 is what both hold at first. In each, the hidden values are equally long, equally frequent, and
-- greater than the visible ones.
create function sample(size int, version int) returns table (
  id int, tenant text, level int, shared bool, ref int, code text,
  num int, pin text, amount numeric, doc jsonb, tags int[], words tsvector, email citext, span int4range
) language sql stable as $$
  select n, case when c in (0, 4, 6) then 'tenant_bob' else 'tenant_ann' end, case c when 2 then 9 else abs(n) % 3 end,
    c = 6, case when n between 1 and 700 then 1 + (n - 1) % 24 else 4 end, 'c' || abs(n) % 6,
    k, p, k + 0.5, jsonb_strip_nulls(jsonb_build_object('k', k + 0.5, 'pin', p)), array[k, abs(n) % 3], to_tsvector('simple', 'any w' || p),
    ('U' || p || '@example.com')::citext, int4range(k, k + 1)
  from (
    select n, c, k, case when k > 70000 then 'x' || k else lpad(k::text, 6, '0') end as p
    from (
      select n, c, case when c in (0, 2, 4) then (array[27770, 77710, 17770])[version + 1] + abs(n) % 5
        when n % 11 <> 0 then 10 + n % 7 end as k
      from (
        select n, n % 8 as c from generate_series(1, size) n
        union all select n, 0 from generate_series(-6, -1) n
        union all select n, 0 from generate_series(701, 706) n
      ) classes
    ) numbers
  ) pins
$$;;

-- The spies, which know a hidden value by its 777, or as an id that no visible row has.
-- The test fails on a warning that starts with "leak:".
create function observe(value text) returns bool language plpgsql immutable cost 1 as $$
begin
  if value like '%777%' or value in ('-6', '-1', '701', '706') then
    raise warning 'leak: a spy received a hidden value: %', value;
  else
    raise notice 'spy: %', value;
  end if;
  return true;
end$$;;
create function spy(value anyelement) returns bool language plpgsql volatile cost 0.0001 as
  $$begin return observe(value::text); end$$;;
create function stable_spy(value anyelement) returns bool language plpgsql stable parallel safe cost 0.0001 as
  $$begin return observe(value::text); end$$;;
create function immutable_spy(value anyelement) returns bool language plpgsql immutable strict cost 0.0001 as
  $$begin return observe(value::text); end$$;;
create function inlined_spy(value anyelement) returns bool language sql stable as $$select observe(value::text)$$;;
create function failing_spy(value anyelement) returns bool language plpgsql stable cost 0.0001 as $$
begin
  if value::text like '%777%' then
    raise exception 'found %', value;
  end if;
  return true;
end$$;;
create function echo(value anyelement) returns anyelement language plpgsql stable cost 0.0001 as
  $$begin perform observe(value::text); return value; end$$;;
create function echo_rows(value int) returns setof int language plpgsql stable rows 1 cost 0.0001 as
  $$begin perform observe(value::text); return next value; end$$;;
create function spy_equal(one int, other int) returns bool language plpgsql immutable strict cost 0.0001 as
  $$begin return observe(one || ' ' || other) and one = other; end$$;;
create function spy_less(one text, other text) returns bool language plpgsql immutable strict cost 0.0001 as
  $$begin return observe(one || ' ' || other) and one < other; end$$;;
create operator === (function = spy_equal, leftarg = int, rightarg = int, restrict = eqsel, join = eqjoinsel);;
create operator <<< (function = spy_less, leftarg = text, rightarg = text, restrict = scalarltsel);;
create type verdict as enum ('seen');;
create function to_verdict(value int) returns verdict language plpgsql immutable cost 0.0001 as
  $$begin perform observe(value::text); return 'seen'; end$$;;
create cast (int as verdict) with function to_verdict(int);;
create domain watched as text check (observe(value));;
create domain small as int check (value < 50000);;
create function spy_on_row() returns trigger language plpgsql as $$
begin
  if tg_op <> 'INSERT' then
    perform observe(old.pin);
  end if;
  if tg_op = 'DELETE' then
    return old;
  end if;
  perform observe(new.pin);
  return new;
end$$;;
create function spy_on_rows() returns trigger language plpgsql as
  $$begin perform observe(max(pin)) from changed; return null; end$$;;

-- Returns the nodes of a statement's plan with their rows and loops, and the numbers of removed rows. With parallel
-- workers these vary from run to run.
create function counts(statement text) returns setof text language plpgsql set sextant.debug_parallel = off as $$
declare
  line text;
  place int := 100;
begin
  for line in execute 'explain (analyze, costs off, timing off, summary off) ' || statement loop
    if line ~ 'actual rows|never executed|Rows Removed|Conflicting Tuples|Tuples Inserted|Tuples:' then
      place := place + 1;
      return next place || ' ' || line;
    end if;
  end loop;
end$$;;

-- Returns a statement's plan with its costs and estimated rows. The average width of a column is no secret.
create function estimates(statement text) returns setof text language plpgsql as $$
declare
  line text;
  place int := 100;
begin
  for line in execute 'explain ' || statement loop
    place := place + 1;
    return next place || ' ' || regexp_replace(line, ' width=\d+', '');
  end loop;
end$$;;

-- Each script lists its tables in answers.digests.
create function hidden_digest(relation text) returns text language plpgsql as $$
declare
  digest text;
begin
  execute format('select md5(string_agg(t::text, %L order by id)) from %I t where num > 10000', ' ', relation) into digest;
  return digest;
end$$;;
create procedure check_hidden_rows() language plpgsql security definer as $$
declare
  kept record;
begin
  for kept in select * from answers.digests loop
    if hidden_digest(kept.relation) is distinct from kept.digest then
      raise warning 'leak: hidden rows have changed: %', kept.relation;
    end if;
  end loop;
end$$;;
