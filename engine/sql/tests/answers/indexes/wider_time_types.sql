-- Indexes serve comparisons with a wider time type, also where local time jumps.
-- Also run with partitions.
create table times (t timestamp, d date);
--> CREATE TABLE

insert into times select t, t from unnest('{2021-03-14, 2021-11-07, 2011-12-30}'::timestamp[]) s, generate_series(s - interval '1 day', s + interval '2 days', '30 min') t;
--> INSERT 0 435

insert into times values ('infinity', 'infinity'), ('-infinity', '-infinity'), (null, null);
--> INSERT 0 3

create index on times (t);
--> CREATE INDEX

create index on times (d);
--> CREATE INDEX

set timezone = 'America/New_York';
--> SET

select (select count(*) from times where t::timestamptz < v),
  (select count(*) from times where t::timestamptz <= v),
  (select count(*) from times where t::timestamptz = v),
  (select count(*) from times where t::timestamptz >= v),
  (select count(*) from times where t::timestamptz > v),
  (select count(*) from times where t::timestamptz in (v, v + interval '24 hours'))
from unnest('{2021-03-14 07:00Z, 2021-03-14 07:30Z, 2021-11-07 04:00Z, 2021-11-07 05:30Z, 2021-11-07 06:30Z, infinity, -infinity, null}'::timestamptz[]) v order by v;
--> 0|1|1|437|436|1
--> 198|200|2|239|237|3
--> 200|202|2|237|235|3
--> 339|340|1|98|97|2
--> 341|341|0|96|96|1
--> 342|343|1|95|94|2
--> 436|437|1|1|0|1
--> 0|0|0|0|0|0

select (select count(*) from times where d::timestamptz < v),
  (select count(*) from times where d::timestamptz <= v),
  (select count(*) from times where d::timestamptz = v),
  (select count(*) from times where d::timestamptz >= v),
  (select count(*) from times where d::timestamptz > v),
  (select count(*) from times where d::timestamptz in (v, v + interval '24 hours'))
from unnest('{2021-03-14 07:00Z, 2021-03-14 07:30Z, 2021-11-07 04:00Z, 2021-11-07 05:30Z, 2021-11-07 06:30Z, infinity, -infinity, null}'::timestamptz[]) v order by v;
--> 0|1|1|437|436|1
--> 242|242|0|195|195|0
--> 242|242|0|195|195|0
--> 339|387|48|98|50|48
--> 387|387|0|50|50|0
--> 387|387|0|50|50|0
--> 436|437|1|1|0|1
--> 0|0|0|0|0|0

set timezone = 'Pacific/Apia';
--> SET

select (select count(*) from times where t::timestamptz < v),
  (select count(*) from times where t::timestamptz <= v),
  (select count(*) from times where t::timestamptz = v),
  (select count(*) from times where t::timestamptz >= v),
  (select count(*) from times where t::timestamptz > v),
  (select count(*) from times where t::timestamptz in (v, v + interval '24 hours'))
from unnest('{2011-12-30 09:30Z, 2011-12-30 10:00Z, 2011-12-31 02:00Z}'::timestamptz[]) v order by v;
--> 48|49|1|389|388|3
--> 49|51|2|388|386|3
--> 113|115|2|324|322|2

select (select count(*) from times where d::timestamptz < v),
  (select count(*) from times where d::timestamptz <= v),
  (select count(*) from times where d::timestamptz = v),
  (select count(*) from times where d::timestamptz >= v),
  (select count(*) from times where d::timestamptz > v),
  (select count(*) from times where d::timestamptz in (v, v + interval '24 hours'))
from unnest('{2011-12-30 09:30Z, 2011-12-30 10:00Z, 2011-12-31 02:00Z}'::timestamptz[]) v order by v;
--> 49|49|0|388|388|0
--> 49|145|96|388|292|97
--> 145|145|0|292|292|0

set timezone = 'UTC';
--> SET

select (select count(*) from times where t::timestamp < v),
  (select count(*) from times where t::timestamp <= v),
  (select count(*) from times where t::timestamp = v),
  (select count(*) from times where t::timestamp >= v),
  (select count(*) from times where t::timestamp > v),
  (select count(*) from times where t::timestamp in (v, v + interval '24 hours'))
from unnest('{2021-03-14, 2021-03-14 12:00, infinity}'::timestamp[]) v order by v;
--> 194|195|1|243|242|2
--> 218|219|1|219|218|2
--> 436|437|1|1|0|1

select (select count(*) from times where d::timestamp < v),
  (select count(*) from times where d::timestamp <= v),
  (select count(*) from times where d::timestamp = v),
  (select count(*) from times where d::timestamp >= v),
  (select count(*) from times where d::timestamp > v),
  (select count(*) from times where d::timestamp in (v, v + interval '24 hours'))
from unnest('{2021-03-14, 2021-03-14 12:00, infinity}'::timestamp[]) v order by v;
--> 194|242|48|243|195|96
--> 242|242|0|195|195|0
--> 436|437|1|1|0|1
