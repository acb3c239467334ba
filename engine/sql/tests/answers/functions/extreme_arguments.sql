-- Arguments at the ends of their ranges, and seeded hashes.
select 9e20 * 1e131060;
--! 22003 value overflows numeric format

select '{"a": 1}'::json #> '{}', '{"a": 1}'::json #>> '{}', json_extract_path('[1]', variadic '{}'), '"a"'::jsonb #>> '{}';
--> {"a": 1}|{"a": 1}|[1]|a

select hashint4extended(1, 0), hashint4extended(1, 7), hashint8extended(-1, 7), hashtextextended('a', 7);
--> -3670598878359251130|-6563890024097284161|8228280636233252028|6761863715122467050

select overlay('a' placing 'b' from 2147483647);
--! 22003 integer out of range

select asinh(1.7e308), acosh(1.7e308), to_char(1.2345e131071, '9.99EEEE'), box '(1,1),(1,1)' <^ box '(1,1),(1,1)';
--> 710.4199840737881|710.4199840737881| 1.23e+131071|t

select div(1e131060, 1e-300);
--! 22003 value overflows numeric format

select round(5.5e131071, -1000000), format_type(0, 1), row_security_active(0), parse_ident('a€b'), array_position('{}'::int[], 1, null);
--> 0|-|f|{a€b}|-

select date_bin('1 day', timestamp '4714-11-24 BC', '2024-02-29 12:30');
--! 22008 timestamp out of range

select timestamptz '4714-11-24 00:00+00 BC' at time zone 'America/Lima' is not null;
--! 22008 timestamp out of range

select (-1)::int8::oid;
--! 22003 OID out of range

select '{"a": 1}'::jsonb - '{{a}, {b}}'::text[];
--! 2202E wrong number of array subscripts

select 'a <16384> b'::tsquery, interval '2 millenniums';
--> 'a' <16384> 'b'|2000 years
