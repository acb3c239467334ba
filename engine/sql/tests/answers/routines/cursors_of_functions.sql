-- Cursors that functions open, and others read on.
create table item (id int primary key, label text);
--> CREATE TABLE

insert into item select n, 'item ' || n from generate_series(1, 6) n;
--> INSERT 0 6

create function opened(name refcursor) returns refcursor language plpgsql as $$
begin
  open name scroll for select id, label from item order by id;
  return name;
end $$;
--> CREATE FUNCTION

create function next_of(name refcursor) returns text language plpgsql as $$
declare r record;
begin
  fetch name into r;
  if not found then return 'no more'; end if;
  return r.id || ':' || r.label;
end $$;
--> CREATE FUNCTION

-- Gone with its transaction.
select opened('mine');
--> mine

select next_of('mine');
--! 34000 cursor "mine" does not exist

begin;
--> BEGIN

select opened('mine');
--> mine

select next_of('mine'), next_of('mine');
--> 1:item 1|2:item 2

select next_of('mine');
--> 3:item 3

savepoint before_second;
--> SAVEPOINT

select opened('second');
--> second

select next_of('second');
--> 1:item 1

rollback to before_second;
--> ROLLBACK

select next_of('second');
--! 34000 cursor "second" does not exist

rollback;
--> ROLLBACK

begin;
--> BEGIN

select opened('mine');
--> mine

select opened('mine');
--! 42P03 cursor "mine" already in use

rollback;
--> ROLLBACK

create function walk() returns text language plpgsql as $$
declare
  c scroll cursor for select id from item order by id;
  n int; t text := '';
begin
  open c;
  fetch last from c into n; t := t || ' last ' || n;
  fetch prior from c into n; t := t || ' prior ' || n;
  fetch first from c into n; t := t || ' first ' || n;
  fetch absolute 3 from c into n; t := t || ' third ' || n;
  fetch relative 2 from c into n; t := t || ' fifth ' || n;
  fetch relative -4 from c into n; t := t || ' first ' || n;
  fetch backward from c into n; t := t || ' none ' || coalesce(n::text, 'null') || found;
  move forward 2 in c; fetch c into n; t := t || ' then ' || n;
  move forward all in c; fetch c into n; t := t || ' end ' || found;
  move backward all in c; fetch next from c into n; t := t || ' again ' || n;
  close c;
  return t;
end $$;
--> CREATE FUNCTION

select walk();
-->  last 6 prior 5 first 1 third 3 fifth 5 first 1 none nullfalse then 3 end false again 1

create function backward() returns int language plpgsql as $$
declare
  c no scroll cursor for select id from item order by id;
  n int;
begin
  open c;
  fetch c into n; fetch c into n;
  fetch prior from c into n;
  return n;
end $$;
--> CREATE FUNCTION

select backward();
--! 55000 cursor can only scan forward
--. HINT: Declare it with SCROLL option to enable backward scan.

create function touch() returns int language plpgsql as $$
declare
  c cursor for select * from item order by id for update;
  d refcursor;
  r record;
begin
  for r in c loop
    if r.id % 2 = 0 then update item set label = 'even' where current of c; end if;
  end loop;
  open d for select * from item order by id;
  fetch d into r;
  delete from item where current of d;
  close d;
  return (select count(*) from item);
end $$;
--> CREATE FUNCTION

select touch();
--> 5

select * from item order by id;
--> 2|even
--> 3|item 3
--> 4|even
--> 5|item 5
--> 6|even

create function not_open() returns int language plpgsql as $$
declare c refcursor; n int;
begin
  fetch c into n;
  return n;
end $$;
--> CREATE FUNCTION

select not_open();
--! 22004 cursor variable "c" is null

create function many() returns int language plpgsql as $$
declare c refcursor; n int;
begin
  fetch forward 2 from c into n;
  return n;
end $$;
--! 0A000 FETCH statement cannot return multiple rows

create function unnamed() returns boolean language plpgsql as $$
declare c refcursor;
begin
  open c for select 1;
  return c::text like '<unnamed portal %>';
end $$;
--> CREATE FUNCTION

select unnamed();
--> t

select pg_typeof('x'::refcursor), 'x'::refcursor::text;
--> refcursor|x

-- Named arguments of a cursor may come in any order.
create function named_arguments() returns text language plpgsql as $$
declare c cursor (a int, b int) for select a - b as d; first int;
begin
    open c(b := 1, a := 10);
    fetch c into first;
    close c;
    for r in c(b := 2, a := 30) loop return first || ' ' || r.d; end loop;
end $$;
--> CREATE FUNCTION

select named_arguments();
--> 9 28

do $$ declare c cursor (a int, b int) for select a - b; begin open c(1, a := 2); end $$;
--! 42601 value for parameter "a" of cursor "c" specified more than once

do $$ declare c cursor (a int) for select a; begin open c(z := 2); end $$;
--! 42601 cursor "c" has no argument named "z"

do $$ declare line text; begin explain select * from generate_series(1, 2) order by 1 desc into line; end $$;
--> DO
