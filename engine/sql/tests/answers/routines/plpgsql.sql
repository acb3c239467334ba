-- PL/pgSQL: variables, control, errors.
create function fact(n int) returns numeric language plpgsql as $$
begin
  if n <= 1 then return 1; end if;
  return n * fact(n - 1);
end $$;
--> CREATE FUNCTION

select fact(5), fact(20);
--> 120|2432902008176640000

create function classify(n int) returns text language plpgsql as $$
declare
  word text := 'none';
begin
  if n < 0 then word := 'negative';
  elsif n = 0 then word := 'zero';
  else word := 'positive';
  end if;
  return word;
end $$;
--> CREATE FUNCTION

select classify(-1), classify(0), classify(1), classify(null);
--> negative|zero|positive|positive

create function loops() returns text language plpgsql as $$
declare
  t text := '';
  i int := 0;
begin
  for i in 1..3 loop t := t || i; end loop;
  t := t || '|';
  for i in reverse 10..1 by 4 loop t := t || i || ','; end loop;
  t := t || '|';
  while i < 3 loop
    i := i + 1;
    continue when i = 2;
    t := t || i;
  end loop;
  <<outer>>
  loop
    loop
      exit outer when true;
    end loop;
  end loop;
  foreach i in array array[7, 8] loop t := t || i; end loop;
  return t;
end $$;
--> CREATE FUNCTION

select loops();
--> 123|10,6,2,|1378

create table item (id int primary key, label text, qty int default 1);
--> CREATE TABLE

insert into item values (1, 'a', 5), (2, 'b', 7);
--> INSERT 0 2

create function over_rows() returns text language plpgsql as $$
declare
  r record;
  t text := '';
begin
  for r in select * from item order by id loop
    t := t || r.id || r.label || ' ';
  end loop;
  if not found then t := 'none'; end if;
  return t;
end $$;
--> CREATE FUNCTION

select over_rows();
--> 1a 2b 

create function lookup(which int) returns text language plpgsql as $$
declare
  one item%rowtype;
  l item.label%type;
begin
  select * into one from item where id = which;
  if not found then return 'missing'; end if;
  select label into l from item where id = which;
  return one.label || one.qty || l;
end $$;
--> CREATE FUNCTION

select lookup(1), lookup(9);
--> a5a|missing

create function must(which int) returns text language plpgsql as $$
declare l text;
begin
  select label into strict l from item where id >= which;
  return l;
exception
  when no_data_found then return 'nothing';
  when too_many_rows then return 'several';
end $$;
--> CREATE FUNCTION

select must(1), must(2), must(3);
--> several|b|nothing

create function safe_div(a int, b int) returns text language plpgsql as $$
begin
  return a / b;
exception when division_by_zero then
  return sqlstate || ' ' || sqlerrm;
end $$;
--> CREATE FUNCTION

select safe_div(6, 3), safe_div(1, 0);
--> 2|22012 division by zero

create function back() returns int language plpgsql as $$
declare n int;
begin
  begin
    insert into item values (10, 'x');
    insert into item values (10, 'again');
  exception when unique_violation then null;
  end;
  select count(*) into n from item;
  return n;
end $$;
--> CREATE FUNCTION

select back();
--> 2

select count(*) from item;
--> 2

create function shout(what text) returns void language plpgsql as $$
begin
  raise exception 'no % for %', 'luck', what using errcode = 'ZZ001', detail = 'more', hint = 'less';
end $$;
--> CREATE FUNCTION

select shout('you');
--! ZZ001 no luck for you
--. DETAIL: more
--. HINT: less

create function named() returns void language plpgsql as $$ begin raise unique_violation using message = 'twice'; end $$;
--> CREATE FUNCTION

select named();
--! 23505 twice

create function dynamic(t text, n int) returns bigint language plpgsql as $$
declare c bigint;
begin
  execute format('select count(*) from %I where id > $1', t) into c using n;
  return c;
end $$;
--> CREATE FUNCTION

select dynamic('item', 1);
--> 1

select dynamic('no such', 1);
--! 42P01 relation "no such" does not exist

create function series(n int) returns setof int language plpgsql as $$
begin
  for i in 1..n loop return next i * i; end loop;
  return query select id from item order by id;
  return;
end $$;
--> CREATE FUNCTION

select * from series(3);
--> 1
--> 4
--> 9
--> 1
--> 2

create function both_ways(inout a int, out b int) language plpgsql as $$ begin b := a * 2; a := a + 1; end $$;
--> CREATE FUNCTION

select * from both_ways(4);
--> 5|8

create function tabled(n int) returns table (k int, v text) language plpgsql as $$
begin
  for k in 1..n loop v := 'v' || k; return next; end loop;
  k := 0; v := 'last';
  return next;
end $$;
--> CREATE FUNCTION

select * from tabled(2);
--> -|v1
--> -|v2
--> 0|last

create function changes() returns text language plpgsql as $$
declare n int; m int;
begin
  update item set qty = qty + 1;
  get diagnostics n = row_count;
  delete from item where id = 99;
  m := case when found then 1 else 0 end;
  return n || ' ' || m;
end $$;
--> CREATE FUNCTION

select changes();
--> 2 0

create function cases(n int) returns text language plpgsql as $$
begin
  case n
    when 1, 2 then return 'low';
    when 3 then return 'three';
  end case;
end $$;
--> CREATE FUNCTION

select cases(2), cases(3);
--> low|three

select cases(4);
--! 20000 case not found
--. HINT: CASE statement is missing ELSE part.

create function arrays() returns int[] language plpgsql as $$
declare a int[] := '{1,2,3}'; r record;
begin
  a[2] := 20;
  a[5] := 50;
  select 1 as x, 2 as y into r;
  r.x := 9;
  return a || r.x;
end $$;
--> CREATE FUNCTION

select arrays();
--> {1,20,3,NULL,50,9}

create function constants() returns int language plpgsql as $$
declare c constant int := 1;
begin
  c := 2;
  return c;
end $$;
--! 22005 variable "c" is declared CONSTANT

create function not_nulls() returns int language plpgsql as $$
declare c int not null := 1;
begin
  c := null;
  return c;
end $$;
--> CREATE FUNCTION

select not_nulls();
--! 22004 null value cannot be assigned to variable "c" declared NOT NULL

create function no_return() returns int language plpgsql as $$ begin null; end $$;
--> CREATE FUNCTION

select no_return();
--! 2F005 control reached end of function without RETURN

create function ambiguous(id int) returns text language plpgsql as $$
declare l text;
begin
  select label into l from item where id = id;
  return l;
end $$;
--> CREATE FUNCTION

select ambiguous(1);
--! 42702 column reference "id" is ambiguous
--. DETAIL: It could refer to either a PL/pgSQL variable or a table column.

create function asserted(n int) returns int language plpgsql as $$ begin assert n > 0, 'must be positive'; return n; end $$;
--> CREATE FUNCTION

select asserted(1);
--> 1

select asserted(0);
--! P0004 must be positive

create function unread() returns int language plpgsql as $$ begin return 1 end $$;
--! 42601 syntax error at end of input

create function unread() returns int language plpgsql as $$ begin selekt 1; end $$;
--! 42601 syntax error at or near "selekt"

do $$ begin insert into item values (3, 'c'); end $$;
--> DO

select label from item where id = 3;
--> c

do $$ begin if not exists (select 1 from pg_type where typname = 'mood') then create type mood as enum ('ok', 'sad'); end if; end $$;
--> DO

select 'ok'::mood;
--> ok

create function cursors() returns text language plpgsql as $$
declare
  c cursor (low int) for select label from item where id >= low order by id;
  l text; t text := '';
begin
  open c(2);
  loop
    fetch c into l;
    exit when not found;
    t := t || l;
  end loop;
  close c;
  for r in c(1) loop t := t || '-' || r.label; end loop;
  return t;
end $$;
--> CREATE FUNCTION

select cursors();
--> bc-a-b-c

create function stacked() returns text language plpgsql as $$
declare s text; m text; c text;
begin
  insert into item values (1, 'dup');
  return 'no';
exception when others then
  get stacked diagnostics s = returned_sqlstate, m = message_text, c = constraint_name;
  return s || ' ' || m || ' ' || c;
end $$;
--> CREATE FUNCTION

select stacked();
--> 23505 duplicate key value violates unique constraint "item_pkey" item_pkey

create procedure put(a int, b text) language plpgsql as $$ begin insert into item values (a, b); end $$;
--> CREATE PROCEDURE

call put(50, 'fifty');
--> CALL

select label from item where id = 50;
--> fifty

create procedure gives(inout a int) language plpgsql as $$ begin a := a * 2; end $$;
--> CREATE PROCEDURE

call gives(4);
--> 8

select put(1, 'x');
--! 42809 put(integer, unknown) is a procedure
--. HINT: To call a procedure, use CALL.

call fact(3);
--! 42809 fact(integer) is not a procedure
--. HINT: To call a function, use SELECT.

call no_such(3);
--! 42883 procedure no_such(integer) does not exist
--. HINT: No procedure matches the given name and argument types. You might need to add explicit type casts.

drop procedure put;
--> DROP PROCEDURE

-- A function that is stable sees what its caller has written before the call.
-- Also run with partitions.
create table people (name text, id serial);
--> CREATE TABLE

create function id_of(wanted text) returns int language plpgsql stable as $$
begin
    return (select id from people where name = wanted);
end $$;
--> CREATE FUNCTION

create function id_made(wanted text) returns int language plpgsql as $$
declare
    found int := id_of(wanted);
begin
    if found is null then
        insert into people (name) values (wanted);
        found := id_of(wanted);
    end if;
    return found;
end $$;
--> CREATE FUNCTION

select id_made('one'), id_made('two'), id_made('one');
--> 1|2|1

-- What can be said of a body before it runs.
create procedure returns_value() language plpgsql as $$ begin return 1; end $$;
--! 42601 RETURN cannot have a parameter in a procedure

create procedure returns_output(inout a int) language plpgsql as $$ begin return 1; end $$;
--! 42804 RETURN cannot have a parameter in function with OUT parameters

create function returns_nothing() returns int language plpgsql as $$ begin return; end $$;
--! 42601 missing expression at or near ";"

create function returns_void() returns void language plpgsql as $$ begin return 1; end $$;
--! 42804 RETURN cannot have a parameter in function returning void

create function returns_rows() returns setof int language plpgsql as $$ begin return 1; end $$;
--! 42804 RETURN cannot have a parameter in function returning set
--. HINT: Use RETURN NEXT or RETURN QUERY.

create function next_of_columns() returns table (a int) language plpgsql as $$ begin return next 5; end $$;
--! 42804 RETURN NEXT cannot have a parameter in function with OUT parameters

create function next_of_one(out a int) language plpgsql as $$ begin return next; end $$;
--! 42804 cannot use RETURN NEXT in a non-SETOF function

create function query_of_one() returns int language plpgsql as $$ begin return query select 1; end $$;
--! 42804 cannot use RETURN QUERY in a non-SETOF function

create function exits() returns int language plpgsql as $$ begin exit; end $$;
--! 42601 EXIT cannot be used outside a loop, unless it has a label

create function continues() returns int language plpgsql as $$ begin continue; end $$;
--! 42601 CONTINUE cannot be used outside a loop

create function continues_block() returns int language plpgsql as $$ begin <<a>> begin continue a; end; end $$;
--! 42601 block label "a" cannot be used in CONTINUE

create function exits_unknown() returns int language plpgsql as $$ begin loop exit b; end loop; end $$;
--! 42601 there is no label "b" attached to any block or loop enclosing this statement

create function exits_itself() returns int language plpgsql as $$ begin loop exit exits_itself; end loop; end $$;
--> CREATE FUNCTION

-- Parameters without names, subscripts that queries say, and rows of a change that EXECUTE makes.
create function both(out int, out int) returns setof record language plpgsql as $$ begin $1 := 1; $2 := 2; return next; end $$;
--! 42601 syntax error at or near "both"

select * from both();
--! 42601 syntax error at or near "both"

create function subscripts() returns text[] language plpgsql as $$
declare words text[]; i int := 1;
begin
    words := array[array['a', 'b'], array['c', 'd']];
    words[(select i)][(select i + 1)] := (select 'e');
    return words;
end $$;
--> CREATE FUNCTION

select subscripts();
--> {{a,e},{c,d}}

-- Also run with partitions.
create table changed (a int);
--> CREATE TABLE

create function first_of_two() returns int language plpgsql as $$
declare a int;
begin
    execute 'insert into changed values (1), (2) returning a' into a;
    return a;
end $$;
--> CREATE FUNCTION

select first_of_two(), (select count(*) from changed);
--> 1|0
