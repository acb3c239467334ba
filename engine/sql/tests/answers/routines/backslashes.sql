-- With standard_conforming_strings off, the strings in bodies and dynamic commands have escapes.
set escape_string_warning = off;
--> SET

create function in_sql() returns text language sql as $$ select 'a\101' $$;
--> CREATE FUNCTION

create function fixed() returns text language plpgsql set standard_conforming_strings = on as $$
begin return 'a\101'; end $$;
--> CREATE FUNCTION

create function run(q text) returns text language plpgsql as $$ begin execute q into q; return q; end $$;
--> CREATE FUNCTION

select in_sql(), run($$select 'a\101'$$);
--> a\101|a\101

set standard_conforming_strings = off;
--> SET

create function quoted() returns text language plpgsql as $$
begin raise notice 'it\'s \\ %', 1; return'b\102'; end $$;
--> CREATE FUNCTION

select in_sql(), run($$select 'a\101'$$);
--> aA|aA

select quoted(), fixed();
--> bB|a\101
--. NOTICE: it's \ 1

do $$ begin raise notice 'c\103'; end $$;
--> DO
--. NOTICE: cC

drop function quoted;
--> DROP FUNCTION

reset standard_conforming_strings;
--> RESET

select in_sql();
--> a\101
