-- Also run with partitions.
create table events (id int primary key, at int, kind int);
--> CREATE TABLE

insert into events select n, n * 3 % 50, n % 4 from generate_series(1, 60) n;
--> INSERT 0 60

insert into events values (100, null, 1);
--> INSERT 0 1

create index on events (at);
--> CREATE INDEX

-- Also run with partitions.
create table spans (name text, first int, last int);
--> CREATE TABLE

insert into spans values ('a', 0, 10), ('b', 10, 12), ('c', 60, 70), ('d', null, 5), ('e', 40, 50);
--> INSERT 0 5

select name, count(id), min(at), max(at) from spans left join events on at >= first and at < last group by name order by name;
--> a|13|0|9
--> b|2|10|11
--> c|0|-|-
--> d|0|-|-
--> e|10|40|49

select name, count(*) from spans join events on at between first and last and kind = 1 group by name order by name;
--> a|3
--> b|1
--> e|2

select name from spans where exists (select from events where at > first and at <= last) order by name;
--> a
--> b
--> e

select name from spans where not exists (select from events where at > first and at <= last) order by name;
--> c
--> d

select day, count(id) from generate_series(0, 50, 10) day left join events on at >= day and at < day + 10 and kind > 1 group by day order by day;
--> 0|8
--> 10|7
--> 20|6
--> 30|4
--> 40|5
--> 50|0

select count(*) from events where at = any (array(select first + n from spans, generate_series(0, 9) n));
--> 36

select count(*) from events where at <> all (array(select first + n from spans, generate_series(0, 9) n where first is not null));
--> 24
