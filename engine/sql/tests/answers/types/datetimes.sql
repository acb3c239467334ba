select '2024-07-01'::date + time '10:15', date '2024-07-01' + interval '1 month 2 hours', '2024-01-31'::timestamp + '1 month'::interval;
--> 2024-07-01 10:15:00|2024-08-01 02:00:00|2024-02-29 00:00:00

select timestamp '2024-03-01 12:00' - timestamp '2024-02-28 18:30', date '2024-03-01' - date '2024-02-28', time '10:00' - time '12:30';
--> 1 day 17:30:00|2|-02:30:00

select time '23:30' + interval '45 minutes', time '00:10' - interval '1 day 20 minutes', timetz '12:00+02' + interval '90 min';
--> 00:15:00|23:50:00|13:30:00+02

select time '04:05:06.789', time(0) '04:05:06.789', time '24:00', '04:05 PM'::time, 'allballs'::time;
--> 04:05:06.789|04:05:07|24:00:00|16:05:00|00:00:00

select timetz '04:05:06+02' < timetz '04:05:06+01', timetz '04:05+02' = timetz '03:05+01', timetz '12:00-05:30';
--> t|f|12:00:00-05:30

select '25:00'::time;
--! 22008 date/time field value out of range: "25:00"

select '10:00 foo'::time;
--! 22007 invalid input syntax for type time: "10:00 foo"

select extract(year from date '2024-07-01'), extract(week from date '2024-12-30'), extract(isoyear from date '2024-12-30'), extract(epoch from date '2024-07-01');
--> 2024|1|2025|1719792000

select extract(century from date '0001-12-31 BC'), extract(millennium from date '2001-01-01'), extract(decade from date '0004-12-31 BC'), extract(julian from timestamp '2024-07-01 06:00');
--> -1|3|-1|2460493.25000000000000000000

select extract(epoch from interval '1 year 2 days 3.5 seconds'), extract(hour from interval '30 hours'), extract(quarter from interval '5 months'), extract(second from time '10:11:12.5');
--> 31730403.500000|30|2|12.500000

select extract(timezone_hour from timetz '12:00-05:30'), extract(timezone_minute from timetz '12:00-05:30'), extract(epoch from timetz '12:00-05:30');
--> -5|-30|63000.000000

select extract(hour from date '2024-07-01');
--! 0A000 unit "hour" not supported for type date

select extract(fortnight from date '2024-07-01');
--! 22023 unit "fortnight" not recognized for type date

select extract(timezone from timestamp '2024-07-01');
--! 0A000 unit "timezone" not supported for type timestamp without time zone

select extract(day from date 'infinity'), extract(year from date 'infinity'), extract(epoch from timestamp '-infinity'), date_part('epoch', timestamp 'infinity');
--> -|Infinity|-Infinity|Infinity

select date_part('msec', time '10:11:12.5'), date_part('hour', date '2024-07-01'), date_part('dow', timestamp '2024-07-07');
--> 12500|0|0

select date_trunc('quarter', timestamp '2024-08-15 10:11'), date_trunc('millennium', timestamp '2024-08-15'), date_trunc('week', timestamp '2024-08-15'), date_trunc('decade', timestamp '0004-12-25 BC');
--> 2024-07-01 00:00:00|2001-01-01 00:00:00|2024-08-12 00:00:00|0011-01-01 00:00:00 BC

select date_trunc('hour', interval '3 days 02:47:33'), date_trunc('year', interval '17 months');
--> 3 days 02:00:00|1 year

select date_trunc('week', interval '3 days');
--! 0A000 unit "week" not supported for type interval
--. DETAIL: Months usually have fractional weeks.

select date_trunc('day', timestamptz '2024-07-01 00:30+00', 'America/New_York') at time zone 'UTC';
--> 2024-06-30 04:00:00

select date_bin('15 minutes', timestamp '2024-02-11 15:44:17', timestamp '2001-01-01'), date_bin('15 minutes', timestamp '2000-02-11 15:45:00', timestamp '2001-01-01 00:02:30'), date_bin('2 days', timestamp '2024-02-11', timestamp '2024-02-12');
--> 2024-02-11 15:30:00|2000-02-11 15:32:30|2024-02-10 00:00:00

select date_bin('1 month', timestamp '2024-02-11', timestamp '2001-01-01');
--! 0A000 timestamps cannot be binned into intervals containing months or years

select age(timestamp '2024-04-10', timestamp '1957-06-13'), age(timestamp '1957-06-13', timestamp '2024-04-10'), age(timestamp '2024-03-01', timestamp '2024-01-31');
--> 66 years 9 mons 27 days|-66 years -9 mons -27 days|1 mon 1 day

select timestamp '2024-07-01 12:00' at time zone 'Europe/Berlin' at time zone 'UTC', timestamptz '2024-07-01 12:00+00' at time zone interval '-08:00', timetz '12:00+00' at time zone 'UTC';
--> 2024-07-01 10:00:00|2024-07-01 04:00:00|12:00:00+00

select timestamptz '2024-07-01 12:00+00' at time zone interval '1 day';
--! 22023 interval time zone "1 day" must not include months or days

select (date '2024-01-01', date '2024-06-01') overlaps (date '2024-05-01', date '2024-12-01'), (timestamp '2024-01-01', interval '10 days') overlaps (timestamp '2024-01-11', interval '1 day'), (time '10:00', null::time) overlaps (time '10:00', time '11:00');
--> t|f|-

select (time '10:00', time '12:00') overlaps (time '11:00', interval '1 hour'), (time '12:00', time '10:00') overlaps (time '12:00', time '13:00');
--> t|f

select make_date(2024, 2, 29), make_date(-44, 3, 15), make_time(8, 15, 23.5), make_timestamp(2024, 7, 1, 8, 15, 23.5);
--> 2024-02-29|0044-03-15 BC|08:15:23.5|2024-07-01 08:15:23.5

select make_date(2023, 2, 29);
--! 22008 date field value out of range: 2023-02-29

select make_time(10, 55, 100.1);
--! 22008 time field value out of range: 10:55:100.1

select make_interval(1, 2, 3, 4, 5, 6, 7.8), make_interval(days => 10), make_interval(hours => 1, secs => 30), make_interval();
--> 1 year 2 mons 25 days 05:06:07.8|10 days|01:00:30|00:00:00

select make_date(day => 1, year => 2024, month => 7);
--> 2024-07-01

select isfinite(date 'infinity'), isfinite(timestamp '2024-01-01'), isfinite(interval '4 hours');
--> f|t|t

select to_timestamp(1284352323.5) at time zone 'UTC', to_timestamp('infinity'::float8);
--> 2010-09-13 04:32:03.5|infinity

select timestamp '2024-07-01 10:15'::time, timestamp '2024-07-01 10:15'::date, time '10:15'::interval, interval '26 hours'::time, '10:15'::time::text;
--> 10:15:00|2024-07-01|10:15:00|02:00:00|10:15:00

select date '2024-07-01' < timestamp '2024-07-01 00:00:01', date '2024-07-01' = timestamp '2024-07-01', date(timestamp '2024-07-01 10:00');
--> t|t|2024-07-01

select '1999-01-08'::date, 'January 8, 1999'::date, 'J2451187'::date, '1999 Jan 08'::date, 'epoch'::timestamp, '1995-08-06 infinity'::timestamp;
--> 1999-01-08|1999-01-08|1999-01-08|1999-01-08|1970-01-01 00:00:00|infinity

select greatest(time '10:00', time '11:00'), least(interval '1 month', interval '29 days'), interval '1 month' = interval '30 days';
--> 11:00:00|29 days|t

-- Also run with partitions.
create table times (id int primary key, t time, tz timetz, i interval, d interval day to minute, b bit(3), v bit varying(5), m money);
--> CREATE TABLE

insert into times values (1, '10:15', '10:15+02', '1 month', '1 day 2:03:04', b'101', b'11', 12.5), (2, '09:00', '09:00-05', '31 days', '5', b'010', b'', -3), (3, null, null, null, null, null, null, null);
--> INSERT 0 3

select * from times order by id;
--> 1|10:15:00|10:15:00+02|1 mon|1 day 02:03:00|101|11|$12.50
--> 2|09:00:00|09:00:00-05|31 days|00:05:00|010||-$3.00
--> 3|-|-|-|-|-|-|-

select id from times order by i, id;
--> 1
--> 2
--> 3

create index on times (i);
--> CREATE INDEX

create index on times (tz);
--> CREATE INDEX

create index on times (b);
--> CREATE INDEX

select id from times where i > interval '30 days';
--> 2

select id, t + i from times where tz > '09:00+02' order by tz;
--> 1|10:15:00
--> 2|09:00:00

select i, count(*) from times group by i order by i;
--> 1 mon|1
--> 31 days|1
--> -|1

update times set i = i * 2, m = m * 2 where id = 1;
--> UPDATE 1

select i, m, v || b from times where id = 1;
--> 2 mons|$25.00|11101

select array[interval '1 day', interval '1 week'], array[time '10:00'], array['1'::money];
--> {"1 day","7 days"}|{10:00:00}|{$1.00}

-- Abbreviations whose offset changed.
select timestamptz '2011-03-27 01:59:59 MSK', timestamptz '2011-03-27 02:00:00 MSK', timestamptz '2014-10-26 03:00:00 MSK', timestamptz '2005-07-01 12:00 MSK', timestamptz '2020-01-01 00:00 ANAT';
--> 2011-03-26 22:59:59+00|2011-03-26 22:00:00+00|2014-10-26 00:00:00+00|2005-07-01 09:00:00+00|2019-12-31 12:00:00+00

select timestamptz '2011-03-26 23:00 UTC' at time zone 'MSK', timestamp '2011-03-27 03:00' at time zone 'msk', timetz '2014-01-01 04:05 MSK';
--> 2011-03-27 03:00:00|2011-03-26 23:00:00+00|04:05:00+04

select to_timestamp('2020-01-01 12:34:56.12345', 'YYYY-MM-DD HH24:MI:SS.FF4'), to_timestamp('2020-01-01 23:59:59.96', 'YYYY-MM-DD HH24:MI:SS.FF1');
--> 2020-01-01 12:34:56.1235+00|2020-01-02 00:00:00+00

-- 'now' is when the transaction began.
begin;
--> BEGIN

-- Also run with partitions.
create table moments (at timestamptz, day date default 'today');
--> CREATE TABLE

insert into moments values ('now'), (now());
--> INSERT 0 2

select pg_sleep(0.01) is null;
--> f

insert into moments values ('now'), (clock_timestamp());
--> INSERT 0 2

select count(distinct at), count(*) filter (where at = 'now'), bool_and(day = 'today') from moments;
--> 2|3|t

rollback;
--> ROLLBACK
