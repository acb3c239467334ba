select interval '1 year 2 months 3 days 4 hours 5 minutes 6.789 seconds', interval '1-2 3 4:05:06', interval '-1 day +02:03', interval '1 day ago';
--> 1 year 2 mons 3 days 04:05:06.789|1 year 2 mons 3 days 04:05:06|-1 days +02:03:00|-1 days

select interval 'P1Y2M3DT4H5M6S', interval 'P0001-02-03T04:05:06', interval 'P00010203T040506', interval 'PT0S', interval '1.5 weeks', interval '1.5 months';
--> 1 year 2 mons 3 days 04:05:06|1 year 2 mons 3 days 04:05:06|1 year 2 mons 3 days 04:05:06|00:00:00|10 days 12:00:00|1 mon 15 days

select interval '2.5' day, interval '1 2:03' day to hour, interval '1 2:03' day to minute, interval '1:02' minute to second, interval '5' hour, interval '1-2' year to month;
--> 2 days|1 day 02:00:00|1 day 02:03:00|00:01:02|05:00:00|1 year 2 mons

select interval(2) '1.23456 seconds', interval '12.3456' second(2), interval '1 day 12.3456 seconds' second(0);
--> 00:00:01.23|00:00:12.35|1 day 00:00:12

select interval '1 fortnight';
--! 22007 invalid input syntax for type interval: "1 fortnight"

select interval '10000000000 years';
--! 22015 interval field value out of range: "10000000000 years"

select interval '1 day 2 days';
--! 22007 invalid input syntax for type interval: "1 day 2 days"

select interval '1 day' * 1.5, interval '1 month' / 2, 2 * interval '3 days 4 hours', interval '1 year' * 0.1, - interval '1 day 2 hours';
--> 1 day 12:00:00|15 days|6 days 08:00:00|1 mon 6 days|-1 days -02:00:00

select interval '1 day' / 0;
--! 22012 division by zero

select interval '1 month' + interval '1 day', interval '1 hour' - interval '90 minutes';
--> 1 mon 1 day|-00:30:00

select justify_hours(interval '50 hours'), justify_days(interval '65 days -2 hours'), justify_interval(interval '1 mon -1 hour');
--> 2 days 02:00:00|2 mons 5 days -02:00:00|29 days 23:00:00

select interval '178956970 years';
--> 178956970 years

select interval '1 month' > interval '29 days', interval '24 hours' = interval '1 day', interval '1 year' = interval '360 days';
--> t|t|t

select interval '-1 year 1 month', interval '-1 months +1 day 02:00', interval '1 month -1 day -00:00:01';
--> -11 mons|-1 mons +1 day 02:00:00|1 mon -1 days -00:00:01

select interval '1 month - 1 second', interval '2 days - 12:34:56', interval '- 3 days', interval '1 day -  2 hours + 1 minute';
--> 1 mon -00:00:01|2 days -12:34:56|-3 days|1 day -01:59:00
