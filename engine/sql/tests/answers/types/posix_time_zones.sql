-- POSIX time zone specifications with daylight saving time.

set timezone = 'cet-1cest,M3.5.0,M10.5.0/3'
--> SET

show timezone
--> CET-1CEST,M3.5.0,M10.5.0/3

select t::timestamptz::text, to_char(t::timestamptz, 'TZ'), extract(timezone from t::timestamptz)::int
from unnest(array['2027-01-04 12:00', '2027-07-04 12:00', '2027-03-28 01:59', '2027-03-28 02:30', '2027-10-31 02:30', '1850-07-04 12:00',
    '2500-07-04 12:00', '12000-07-04 12:00']) t
--> 2027-01-04 12:00:00+01|CET|3600
--> 2027-07-04 12:00:00+02|CEST|7200
--> 2027-03-28 01:59:00+01|CET|3600
--> 2027-03-28 03:30:00+02|CEST|7200
--> 2027-10-31 02:30:00+01|CET|3600
--> 1850-07-04 12:00:00+02|CEST|7200
--> 2500-07-04 12:00:00+02|CEST|7200
--> 12000-07-04 12:00:00+02|CEST|7200

select (timestamptz '2027-03-27 12:00' + interval '1 day')::text, date_trunc('day', timestamptz '2027-10-31 23:00')::text
--> 2027-03-28 12:00:00+02|2027-10-31 00:00:00+02

set timezone = 'AAA5BBB'
--> SET

select t::timestamptz::text, to_char(t::timestamptz, 'TZ')
from unnest(array['2027-03-14 06:59Z', '2027-03-14 07:00Z', '2027-11-07 05:59Z', '2027-11-07 06:00Z', '1990-03-20 12:00Z']) t
--> 2027-03-14 01:59:00-05|AAA
--> 2027-03-14 03:00:00-04|BBB
--> 2027-11-07 01:59:00-04|BBB
--> 2027-11-07 01:00:00-05|AAA
--> 1990-03-20 08:00:00-04|BBB

set timezone = 'UTC'
--> SET

select z, (timestamptz '2027-01-15 12:00' at time zone z)::text, (timestamp '2027-07-15 12:00' at time zone z)::text
from unnest(array['<+1030>-10:30<+11>-11,M10.1.0,M4.1.0', 'X3Y', 'AAA-2BBB,J60/0,J300/25', 'AAA4BBB2:30,59,299', 'IST-1GMT0,M10.5.0,M3.5.0/1',
    '<-02>2<-01>,M3.5.0/-1,M10.5.0/0', 'UTC+3']) z
--> <+1030>-10:30<+11>-11,M10.1.0,M4.1.0|2027-01-15 23:00:00|2027-07-15 01:30:00+00
--> X3Y|2027-01-15 09:00:00|2027-07-15 14:00:00+00
--> AAA-2BBB,J60/0,J300/25|2027-01-15 14:00:00|2027-07-15 09:00:00+00
--> AAA4BBB2:30,59,299|2027-01-15 08:00:00|2027-07-15 14:30:00+00
--> IST-1GMT0,M10.5.0,M3.5.0/1|2027-01-15 12:00:00|2027-07-15 11:00:00+00
--> <-02>2<-01>,M3.5.0/-1,M10.5.0/0|2027-01-15 10:00:00|2027-07-15 13:00:00+00
--> UTC+3|2027-01-15 09:00:00|2027-07-15 15:00:00+00

select timestamptz '2027-07-04 12:00 AAA5BBB'::text
--> 2027-07-04 16:00:00+00

select timestamptz '2027-07-04 12:00' at time zone 'AAA5BBB,M3.2.0'
--! 22023 time zone "AAA5BBB,M3.2.0" not recognized

select timestamptz '2027-07-04 12:00' at time zone 'AAA5BBB,M13.2.0,M11.1.0'
--! 22023 time zone "AAA5BBB,M13.2.0,M11.1.0" not recognized

set timezone = 'AAA5,M3.2.0,M11.1.0'
--! 22023 invalid value for parameter "TimeZone": "AAA5,M3.2.0,M11.1.0"
