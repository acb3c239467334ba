-- How PL/pgSQL resolves names, and what it compiles for each set of argument types and each table.
-- Also run with partitions.
create table item (id int, label text);
--> CREATE TABLE

insert into item values (1, 'a'), (2, 'b');
--> INSERT 0 2

create function shadows(n int) returns text language plpgsql as $$
<<top>> declare n int := n + 1; found text := 'mine'; begin
  declare m int := n; n int := top.n * 10; begin
    perform from item;
    return concat_ws(' ', shadows.n, top.n, m, n, found, shadows.found);
  end;
end $$;
--> CREATE FUNCTION

select shadows(1), shadows(5);
--> 1 2 2 20 mine t|5 6 6 60 mine t

-- A scalar has no fields, so a qualified name belongs to the table.
do $$ declare i int := 2; s text; begin select i.label into s from item i where i.id = 2; raise notice '% %', i, s; end $$;
--> DO
--. NOTICE: 2 b

do $$ declare id int := 2; begin perform from item where id = 1; end $$;
--! 42702 column reference "id" is ambiguous
--. DETAIL: It could refer to either a PL/pgSQL variable or a table column.

-- A block starts with fresh variables each time.
do $$ begin for i in 1..2 loop declare n int; r record; begin raise notice '% %', n, r; n := i; r := row(i); end; end loop; end $$;
--> DO
--. NOTICE: <NULL> <NULL>
--. NOTICE: <NULL> <NULL>

create function half(x anyelement) returns anyelement language plpgsql as $$
declare y x%type; begin y := x / 2.0; return y; end $$;
--> CREATE FUNCTION

select half(5), half(5.0::float8), half(interval '1 hour'), half(7::int2);
--> 3|2.5|00:30:00|4

create table other (label int, extra date, id text);
--> CREATE TABLE

create function doubles() returns trigger language plpgsql as $$
begin new.label := new.label::text || new.label::text; raise notice '% %', pg_typeof(new.id), pg_typeof(tg_name); return new; end $$;
--> CREATE FUNCTION

create trigger doubles before insert on item for each row execute function doubles();
--> CREATE TRIGGER

create trigger doubles before insert on other for each row execute function doubles();
--> CREATE TRIGGER

insert into item values (3, 'c') returning *;
--> 3|cc
--. NOTICE: integer name

insert into other values (4, null, 'x') returning *;
--> 44|-|x
--. NOTICE: text name

create function finds_itself() returns trigger language plpgsql as $$
begin raise notice '% %', old.tableoid::regclass, (select label from other where ctid = old.ctid); return new; end $$;
--> CREATE FUNCTION

create trigger finds_itself before update on other for each row execute function finds_itself();
--> CREATE TRIGGER

update other set label = 1;
--> UPDATE 1
--. NOTICE: other 44

create procedure relabel(inout r item) language plpgsql as $$ begin r.label := 'new'; end $$;
--> CREATE PROCEDURE

do $$ declare r item := (7, 'old'); begin call relabel(r); raise notice '%', r; end $$;
--> DO
--. NOTICE: (7,new)

create function depth(n int) returns int language plpgsql as $$
declare mine int := n; begin if n = 0 then return 0; end if; return depth(n - 1) + mine; end $$;
--> CREATE FUNCTION

select depth(100);
--> 5050

create function stack() returns text language plpgsql as $$
declare s text; begin get diagnostics s = pg_context; return replace(s, e'\n', ' / '); end $$;
--> CREATE FUNCTION

do $$ begin raise notice '%', stack(); end $$;
--> DO
--. NOTICE: PL/pgSQL function stack() line 2 at GET DIAGNOSTICS / PL/pgSQL function inline_code_block line 1 at RAISE

create function or_else(a anyelement, b anyelement = null) returns anyelement language sql as 'select coalesce(b, a)';
--> CREATE FUNCTION

select or_else(1), or_else(1, 2), or_else('x'::text);
--> 1|2|x
