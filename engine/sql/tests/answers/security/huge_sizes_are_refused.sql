-- A size that overflows, or exceeds the largest value, is refused before anything is allocated.
select repeat('abcd', 1073741824);
--! 54000 requested length too large

select lpad('a', 2147483647, 'é');
--! 54000 requested length too large

select rpad('a', 2147483647);
--! 54000 requested length too large

-- Sextant words this error differently.
select format('%2147483647s', 'a');
--! 54000 out of memory
--. DETAIL: Cannot enlarge string buffer containing 0 bytes by 2147483646 more bytes.

select format('%99999999999$s', 'a');
--! 22003 number is out of range

select substring('abc' from 2 for 2147483647), substring('abc' from -2147483648 for 2147483647), substring(b'101' from 2 for 2147483647);
--> bc||01

select right('abc', -2147483648), left('abc', -2147483648), split_part('a,b', ',', -2147483648);
--> ||

select b'101' << -2147483648, b'101' >> -2147483648;
--> 000|000

select 1::bit(2147483647);
--! 22023 length for type bit cannot exceed 83886080

select 'a'::char(2147483647);
--! 22023 length for type char cannot exceed 10485760

select round(1.5, -2147483648), trunc(1.5, -2147483648), length(round(1.5, 2147483647)::text);
--> 0|0|16385

select '1e2147483647'::numeric;
--! 22003 value overflows numeric format

select 10::numeric ^ 2147483647;
--! 22003 value overflows numeric format

select factorial(2147483647);
--! 22003 value overflows numeric format

select jsonb_set('[1]', '{-2147483648}', '2'), jsonb_insert('[1]', '{2147483647}', '2'), '[1]'::jsonb - (-2147483648)::int, '[1]'::jsonb -> (-2147483648)::int;
--> [2, 1]|[1, 2]|[1]|-

create function ends_cleanly(query text) returns bool language plpgsql as $$declare size int; begin execute format('select length((%s)::text)', query) into size; return size < 100; exception when data_exception or program_limit_exceeded then return true; end$$;
--> CREATE FUNCTION

select query, ends_cleanly(query) from unnest(array[$$format('%*s', -2147483648, 'a')$$, $$overlay('abc' placing 'x' from 2147483647 for 2147483647)$$, $$overlay('abc'::bytea placing 'x' from 2147483647 for 2147483647)$$, $$overlay(b'101' placing b'1' from 2147483647 for 2147483647)$$, $$polygon(2147483647, circle '<(0,0),1>')$$, $$to_char(2147483647, '9V9999999999')$$, $$'a' ~ '((a{255}){255}){255}'$$, $$array_prepend(0, '[-2147483648:-2147483648]={1}'::int[])$$]) query;
--> format('%*s', -2147483648, 'a')|t
--> overlay('abc' placing 'x' from 2147483647 for 2147483647)|t
--> overlay('abc'::bytea placing 'x' from 2147483647 for 2147483647)|t
--> overlay(b'101' placing b'1' from 2147483647 for 2147483647)|t
--> polygon(2147483647, circle '<(0,0),1>')|t
--> to_char(2147483647, '9V9999999999')|t
--> 'a' ~ '((a{255}){255}){255}'|t
--> array_prepend(0, '[-2147483648:-2147483648]={1}'::int[])|t

select regexp_instr('abc', 'b', 2147483647, 2147483647), regexp_substr('abc', '(b)', 1, 1, '', 2147483647);
--> 0|-

select '-92233720368547758.08'::money / -1;
--! 22003 money out of range

select sum(n) over (order by n rows between 9223372036854775807 following and 9223372036854775807 following), sum(n) over (order by n groups between current row and 9223372036854775807 following), sum(n) over (order by n rows between 9223372036854775807 preceding and 9223372036854775807 following) from generate_series(1, 3) n;
--> -|6|6
--> -|5|6
--> -|3|6

select lag(n, -2147483648) over w, lead(n, 2147483647) over w, nth_value(n, 2147483647) over w, ntile(2147483647) over w from generate_series(1, 2) n window w as (order by n);
--> -|-|-|1
--> -|-|-|2
