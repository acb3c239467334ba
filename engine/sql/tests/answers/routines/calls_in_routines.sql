create type pair as (a int, b text);
--> CREATE TYPE

create procedure times(inout n int, m int default 2) language plpgsql as $$ begin n := n * m; end $$;
--> CREATE PROCEDURE

create procedure split(whole text, out head text, out tail text) language sql as $$ select left(whole, 1), substr(whole, 2) $$;
--> CREATE PROCEDURE

create procedure filled(inout p pair) language plpgsql as $$ begin p.b := 'filled'; end $$;
--> CREATE PROCEDURE

create function calls(int) returns text language plpgsql as $$ declare n int := 4; h text; t text; p pair := (1, 'a'); begin call times(n); call times(m => 3, n => n); call times($1, n); call split('abc', tail => t, head => h); call times(p.a); call filled(p); return concat_ws(' ', n, $1, h, t, p, found); end $$;
--> CREATE FUNCTION

select calls(2);
--> 24 48 a bc (2,filled) f

do $$ begin call times(3); end $$;
--! 42601 procedure parameter "n" is an output parameter but corresponding argument is not writable

do $$ declare n constant int := 1; begin call times(n); end $$;
--! 22005 variable "n" is declared CONSTANT

create function left_alone() returns text language plpgsql as $$ declare found text := 'mine'; begin execute 'select 1'; return found; end $$;
--> CREATE FUNCTION

select left_alone();
--> mine
