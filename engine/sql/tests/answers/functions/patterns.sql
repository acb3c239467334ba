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

select to_date('19 Aug 1987', 'DD Mon YYYY'), to_date('1993z07z24', 'YYYYzMMzDD'), to_date('2 9 20 64', 'W MM CC YY'), to_date('2440588', 'J'), to_date('212-10-06 BC', 'YYYY-MM-DD BC');
--> 1987-08-19|1993-07-24|1964-09-08|1970-01-01|0212-10-06 BC

select to_timestamp('24.07.1993 9:05 PM', 'DD.MM.YYYY HH12:MI PM') at time zone 'UTC' = timestamp '1993-07-24 21:05' as utc, to_timestamp('24.07.1993 9:05 +05:45', 'DD.MM.YYYY HH12:MI TZH:TZM') at time zone 'UTC';
--> t|1993-07-24 03:20:00

select to_date('07/24/1993', 'DD/MM/YYYY');
--! 22008 date/time field value out of range: "07/24/1993"

select to_date('366 of 1996', 'DDD "of" YYYY'), to_date('0000-09-15', 'YYYY-MM-DD');
--> 1996-12-31|0001-09-15 BC

select to_date('366 of 1900', 'DDD "of" YYYY');
--! 22008 date/time field value out of range: "366 of 1900"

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
