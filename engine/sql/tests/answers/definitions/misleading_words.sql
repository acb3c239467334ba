-- Words inside names, strings and comments do not change what a statement does.
create table items (id int primary key, note text);
--> CREATE TABLE

insert into items values (1, 'a'), (2, 'b');
--> INSERT 0 2

-- The name of a cursor may start like a query, and a comment may stand inside %TYPE.
create function walked() returns text language plpgsql as $$
declare
  selected cursor for select 1 as n;
  updates cursor (k int) for select k as n;
  table_rows cursor for select 3 as n;
  withdrawals cursor for select 4 as n;
  result items.note% /* 100% */ type := '';
begin
  for r in selected loop result := result || r.n; end loop;
  for r in updates(2) loop result := result || r.n; end loop;
  for r in table_rows loop result := result || r.n; end loop;
  for r in withdrawals loop result := result || r.n; end loop;
  return result;
end $$;
--> CREATE FUNCTION

select walked();
--> 1234

-- A function is recursive only if a call resolves to the function itself.
create function raw_weight(n int) returns int language plpgsql immutable as $$ begin return n * 2; end $$;
--> CREATE FUNCTION

create function weight(n int) returns int language plpgsql immutable as $$
begin return answers.raw_weight(n) + length('weight('); end $$;
--> CREATE FUNCTION

create function weight(t text) returns int language plpgsql immutable as $$
begin return answers.weight(ascii(t)); end $$;
--> CREATE FUNCTION

create unique index items_weight on items (weight(id), weight(note));
--> CREATE INDEX

select id, weight(note) from items where weight(id) = 11;
--> 2|203

create function fib(n int) returns int language plpgsql immutable as $$
begin if n < 2 then return n; end if; return FIB (n - 1) + "fib"(n - 2); end $$;
--> CREATE FUNCTION

select fib(10);
--> 55

-- Only the functions that CREATE TYPE made belong to a range type.
create type span as range (subtype = int);
--> CREATE TYPE

create function my_range_constructor(n int) returns span language sql return span(n, n + 1);
--> CREATE FUNCTION

create function unit_span() returns span language sql return my_range_constructor(0);
--> CREATE FUNCTION

drop function unit_span();
--> DROP FUNCTION

drop function span(int, int, text);
--! 2BP01 cannot drop function span(integer,integer,text) because type span requires it
--. HINT: You can drop type span instead.

-- A system column may be written with escapes.
select count(U&"ct\0069d") from items;
--> 2

-- An apostrophe in a comment does not hide a time that is fixed when the statement is prepared.
-- Also run with partitions.
create table moments (at timestamptz);
--> CREATE TABLE

set plan_cache_mode = force_custom_plan;
--> SET

prepare stamp(int) as insert into moments /* it's fixed */ select 'now'::timestamptz from items where id = $1;
--> PREPARE

execute stamp(1);
--> INSERT 0 1

execute stamp(2);
--> INSERT 0 1

select count(distinct at) from moments;
--> 1

reset plan_cache_mode;
--> RESET

create function ends() returns void language sql as 'commit/* it */work';
--> CREATE FUNCTION

select ends();
--! 0A000 COMMIT is not allowed in an SQL function
