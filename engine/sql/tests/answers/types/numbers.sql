select 2::numeric ^ 3, 2.5 ^ 3, 2::numeric ^ -3, 2::numeric ^ 0.5, 10.0 ^ 20, 1.0000001 ^ 10000000, 3.789 ^ 21.00, 12.3 ^ 45, 0.99 ^ 1000, 32.1 ^ 9.8;
--> 8.0000000000000000|15.6250000000000000|0.1250000000000000|1.4142135623730950|100000000000000000000.0000000000000000|2.7182816925449663|1409343026052.8716016316022141|11110408185131956285910790587176451918559153212268.0218236290731999|0.0000431712474107|580429286790711.10

select 0::numeric ^ 0, 0::numeric ^ 0.5, (-2.0) ^ 3, (-2.0) ^ 4, 0.1::numeric ^ 20;
--> 1.0000000000000000|0.0000000000000000|-8.0000000000000000|16.0000000000000000|0.0000000000000000

select 0::numeric ^ -1;
--! 2201F zero raised to a negative power is undefined

select (-2.0) ^ 0.5;
--! 2201F a negative number raised to a non-integer power yields a complex result

select sqrt(2::numeric), sqrt(0::numeric), sqrt(12345.678), sqrt(0.0001), sqrt(1e-7), sqrt(8015491789940783531003294973900307::numeric);
--> 1.414213562373095|0.000000000000000|111.1111065555555|0.01000000000000000|0.0003162277660168379|89529278953540018

select exp(1.0), exp(0.0), exp(100::numeric), exp(-10::numeric), exp(-5000::numeric), ln(2::numeric), ln(1.0001), ln(12345678901234567890::numeric), ln(0.00001234);
--> 2.7182818284590452|1.0000000000000000|26881171418161354484126255515800135873611119|0.00004539992976248485|0.0000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000|0.6931471805599453|0.00009999500033330834|43.959837789202521|-11.302664539487032

select log(100::numeric), log(2.0, 8.0), log(3, 12345.6789), log(1e20::numeric), log(0.5, 32);
--> 2.0000000000000000|3.0000000000000000|8.5754196374531306|20.000000000000000|-5.0000000000000000

select ln(0::numeric);
--! 2201E cannot take logarithm of zero

select exp(6000::numeric);
--! 22003 value overflows numeric format

select 'inf'::numeric + 1, 'inf'::numeric - 'inf', '-inf'::numeric * 2, 5 / 'inf'::numeric, 5 % 'inf'::numeric, 'inf'::numeric > 1e100, 'nan'::numeric > 'inf', -'inf'::numeric;
--> Infinity|NaN|-Infinity|0|5|t|t|-Infinity

select 'inf'::numeric ^ 2, 'inf'::numeric ^ -2, 0.5 ^ 'inf', 2 ^ 'inf'::numeric, sqrt('inf'::numeric), exp('-inf'::numeric), ln('inf'::numeric), floor('-inf'::numeric), round('inf'::numeric, 2);
--> Infinity|0|0|Infinity|Infinity|0|Infinity|-Infinity|Infinity

select 'inf'::numeric::int;
--! 0A000 cannot convert infinity to integer

select 'inf'::numeric(5,2);
--! 22003 numeric field overflow
--. DETAIL: A field with precision 5, scale 2 cannot hold an infinite value.

select 'inf'::numeric::float8, 'inf'::float8::numeric, 'inf'::numeric::text, 'nan'::numeric / 0;
--> Infinity|Infinity|Infinity|NaN

select 'inf'::numeric / 0;
--! 22012 division by zero

select gcd(24, 36), lcm(24, 36), gcd(1.5, 0.35), lcm(1.5, 0.35), gcd(0, 0), lcm(0, 5), gcd(-12::bigint, 18);
--> 12|72|0.05|10.50|0|0|6

select gcd((-2147483648)::int4, 0::int4);
--! 22003 integer out of range

select scale(8.4100), min_scale(8.4100), trim_scale(8.4100), sign(-8.4), sign(0.0), factorial(25), div(17.5, 3), div(-17.5, 3), mod(17.5, 3);
--> 4|2|8.41|-1|0|15511210043330985984000000|5|-5|2.5

select factorial(-1);
--! 22003 factorial of a negative number is undefined

select width_bucket(5.35, 0.024, 10.06, 5), width_bucket(11, 0, 10, 5), width_bucket(-1::float8, 0, 10, 5), width_bucket(3, 10, 0, 4), width_bucket(35, array[10, 20, 30, 40]);
--> 3|6|0|3|3

select width_bucket(5, 3, 3, 5);
--! 2201G lower bound cannot equal upper bound

select ~5, ~5::int2, 1 << 4, 256 >> 4, -1::bigint << 63, 1::int2 << 3, 6 & 3, 6 | 3, 6 # 3, 1 << 33;
--> -6|-6|16|16|-9223372036854775808|8|2|7|5|2

select |/ 25.0, ||/ 64.0, @ -5.0, @ -5, @ (-34.84)::float4, cbrt(8), power(2, 10), pow(2.0, 3);
--> 5|4|5.0|5|34.84|2|1024|8.0000000000000000

select sind(30), cosd(60), tand(45), cotd(45), asind(0.5), acosd(0.5), atand(1), atan2d(1, 1), sinh(0), acosh(1), atanh(0), cot(1) > 0.64;
--> 0.5|0.5|1|1|30|60|45|45|0|0|0|t

select sin('infinity'::float8);
--! 22003 input is out of range

select asin(2);
--! 22003 input is out of range

select 1e200::float8 ^ 2;
--! 22003 value out of range: overflow

select exp(-1000::float8);
--! 22003 value out of range: underflow

select 'nan'::float8 / 0, 'nan'::float4 / 0, round(2.5::float8), round(-2.5), round(1234.567, -2), trunc(1234.567, 1), ceil(-0.5), floor(-0.5);
--> NaN|NaN|2|-3|1200|1234.5|0|-1

select int4('5'), float8(5), text(5), int8(2.5::float8);
--> 5|5|5|2

select 'a'::"char", '\101'::"char", '\377'::"char", 65::"char", 'A'::"char"::int, 'é'::"char"::text, ''::"char" = '\000'::"char";
--> a|A|\377|A|65|\303|t

select 300::"char";
--! 22003 "char" out of range

select 123::oid = 123, (-1)::oid;
--> t|4294967295

select 'a  '::char(3) = 'a'::text, 'a  '::char(3) = 'a'::varchar, 'a '::text = 'a'::char(3), 'a'::char(3) = 'a  '::varchar, 'ab'::char(4) < 'abc'::text, 'a '::char(2) || 'b';
--> t|t|f|t|t|ab

select 5::bit(8), 44::bit(10), 44::bit(3), cast(-44 as bit(12)), b'1110'::bit(4)::integer, x'1F'::int, (-1)::bigint::bit(70);
--> 00000101|0000101100|100|111111010100|14|31|1111111111111111111111111111111111111111111111111111111111111111111111

select b'101' & b'110', b'101' | b'010', b'101' # b'110', ~b'10001', b'10001' << 3, b'10001' >> 2, b'10001' || b'011', b'10' || '11';
--> 100|111|011|01110|01000|00100|10001011|1011

select b'101' & b'1';
--! 22026 cannot AND bit strings of different sizes

select length(b'10101'), bit_length(b'10101'), octet_length(b'101010101'), position(b'11' in b'00110'), substring(b'110101' from 2 for 3), overlay(b'01010101' placing b'111' from 3), get_bit(b'0101', 1), set_bit(b'0101', 0, 1), bit_count(b'10111');
--> 5|5|2|3|101|01111101|1|1101|4

select get_bit(b'0101', 4);
--! 2202E bit index 4 out of valid range (0..3)

select '12'::bit(2);
--! 22P02 "2" is not a valid binary digit

select b'101'::bit(2), b'101'::bit(5), '101'::varbit(2), b'1' < b'10', b'01' < b'1';
--> 10|10100|10|t|t

select '12.34'::money + '1'::money, '100'::money / 3, '100'::money / 3::float8, 3 * '1.5'::money, '10'::money / '4'::money, '-1234567.89'::money, '($5)'::money, 12.345::money, '5.5'::money::numeric;
--> $13.34|$33.33|$33.33|$4.50|2.5|-$1,234,567.89|-$5.00|$12.35|5.50

select '10'::money / 0;
--! 22012 division by zero

select 'abc'::money;
--! 22P02 invalid input syntax for type money: "abc"

select round((1 - 2.25e-900) ^ 8e902 * 1e790);
--> 186179806

select 1::numeric ^ ('1e400'::numeric + 0.5), (-1)::numeric ^ '1e400'::numeric, 0.99999999999999999999 ^ 1e21, 1.5 ^ 2.5, 1.0000000001 ^ 1e11, 10.0 ^ -130.5;
--> 1.0000000000000000|1.0000000000000000|0.00004539992976248485|2.7556759606310754|22026.465783793484|0.00000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000003162277660168379

select pg_size_pretty(n) from (values (0::bigint), (10239), (10240), (-10240), (10485247), (10485248), (10736893952), (9223372036854775807), (-9223372036854775808)) v(n);
--> 0 bytes
--> 10239 bytes
--> 10 kB
--> -10 kB
--> 10239 kB
--> 10 MB
--> 10 GB
--> 8192 PB
--> -8192 PB

-- The items of an IN list get a common type before the comparison is chosen.
select n in (0.1, 1::float4), i in (16777217, 1::float4), n in (0.1, 1), i not in (2, 1.5) from (values (0.1, 16777217::bigint)) as v (n, i);
--> f|f|t|t

select bit '101', '101'::bit, bit(2) '101', bit varying '101';
--> 101|1|10|101

-- The constants of an IN list take their common type with the left operand, whatever the other items are.
select r in (2, 0.1, f), r not in (2, 0.1, f), r in (2, 3, f), r not in (2, 3, null, f) from (values (0.1::real, 5::float8)) v (r, f);
--> t|f|f|-
