create sequence s;
--> CREATE SEQUENCE

-- Also run with partitions.
create table k (a int);
--> CREATE TABLE

insert into k values (1), (2), (3);
--> INSERT 0 3

with w as (select nextval('s') from generate_series(1, 100)) select * from w limit 1;
--> 1

select currval('s');
--> 1

with w as (select nextval('s') n from generate_series(1, 100)) select * from w where n % 5 = 0 limit 2;
--> 5
--> 10

select currval('s');
--> 10

with w as (select nextval('s') n from generate_series(1, 100)) select exists (select from w);
--> t

select currval('s');
--> 11

with w as (select nextval('s') n from generate_series(1, 100)) select (select n from w limit 1), (select count(*) from w);
--> 12|100

select currval('s');
--> 111

with w as materialized (select 10 / (2 - a) from k) select * from w limit 1;
--> 10

with w as materialized (select 10 / (2 - a) from k) select * from w limit 2;
--! 22012 division by zero

with w as (select a from k where pg_try_advisory_lock(4600 + a)) select * from w limit 1;
--> 1

select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid();
--> 1

select pg_advisory_unlock(4601);
--> t

with w as (select a, nextval('s') from k for update skip locked) select a from w limit 1;
--> 1

select currval('s');
--> 112

with recursive r (n) as (select 1 union all select n + 1 from r) select n <= 3 from r join k on n = a limit 1;
--> t

with recursive r (n) as (select 1 union all select n + 1 from r) select n > 0 from r left join k on n = a limit 1;
--> t

begin;
--> BEGIN

declare c cursor for with w as (select nextval('s') from generate_series(1, 100)) select * from w;
--> DECLARE CURSOR

fetch 2 from c;
--> 113
--> 114

select currval('s');
--> 114

commit;
--> COMMIT
