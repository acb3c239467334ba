select to_char(timestamp '2024-03-07 15:04:05.678901', 'YYYY-MM-DD HH24:MI:SS.US'), to_char(date '2024-03-07', 'FMDay, DDth FMMonth'), to_char(time '10:11:12', 'HH12:MI am');
--> 2024-03-07 15:04:05.678901|Thursday, 07th March|10:11 am

select to_char(interval '15h 2m 12s', 'HH24:MI:SS'), to_char(interval '-1 year', 'YYYY'), to_char(interval '100 days', 'DDD');
--> 15:02:12|-0001|100

select to_char(interval '1 day', 'Dy');
--! 22007 invalid format specification for an interval value
--. HINT: Intervals are not tied to specific calendar dates.

select to_char(125, '999'), to_char(125.8::real, '999D9'), to_char(-125.8, '999D99S'), to_char(1485, '9G999'), to_char(0.1, '0.9'), to_char(12.45, '99V9'), to_char(482, 'FMRN');
-->  125| 125.8|125.80-| 1,485| 0.1| 125|CDLXXXII

select to_char(1234567.891::float8, '9,999,999.99'), to_char('nan'::float8, '999.9'), to_char('infinity'::numeric, '999'), to_char(1e100::float8, '9.9EEEE');
-->  1,234,567.89| NaN| ###| 1.0e+100

select to_char(0, 'FM9.99'), to_char(100, 'FM999.'), to_char(12, 'FM0000'), to_char(-7, 'FM00'), to_char(7, 'SG9'), to_char(7, 'PL99'), to_char(-7, '99PR');
--> 0.|100|0012|-07|+7|+  7| <7>

select to_date('05 Dec 2000', 'DD Mon YYYY'), to_date('2011x12x18', 'YYYYxMMxDD'), to_date('3 4 21 01', 'W MM CC YY'), to_date('2458872', 'J'), to_date('44-02-01 BC', 'YYYY-MM-DD BC');
--> 2000-12-05|2011-12-18|2001-04-15|2020-01-23|0044-02-01 BC

select to_timestamp('2011-12-18 11:38 PM', 'YYYY-MM-DD HH12:MI PM') at time zone 'UTC' = timestamp '2011-12-18 23:38' as utc, to_timestamp('2011-12-18 11:38 +01:30', 'YYYY-MM-DD HH12:MI TZH:TZM') at time zone 'UTC';
--> t|2011-12-18 10:08:00

select to_date('2016-13-10', 'YYYY-MM-DD');
--! 22008 date/time field value out of range: "2016-13-10"

select to_date('2016 366', 'YYYY DDD'), to_date('0000-02-01', 'YYYY-MM-DD');
--> 2016-12-31|0001-02-01 BC

select to_date('2015 366', 'YYYY DDD');
--! 22008 date/time field value out of range: "2015 366"

select to_timestamp('2000-01-01 13:00 PM', 'YYYY-MM-DD HH12:MI PM');
--! 22007 hour "13" is invalid for the 12-hour clock
--. HINT: Use the 24-hour clock, or give an hour between 1 and 12.

select to_date('1-2-3', 'YYYY-IW-DD');
--! 22007 invalid combination of date conventions
--. HINT: Do not mix Gregorian and ISO week date conventions in a formatting template.

select to_number('12,454.8-', '99G999D9S'), to_number('$1,234.56', 'L9,999.99'), to_number('<12>', '99PR'), to_number('-1,5', '9G9');
--> -12454.8|1234.56|-12|-15

select to_char(1, '9S9S');
--! 42601 cannot use "S" twice

select to_char(1, '9.9.9');
--! 42601 multiple decimal points

select to_char(1234, '9999EEEE9');
--! 42601 "EEEE" must be the last pattern used
