-- An operator sees the effects of its input row by row.
create sequence q;
--> CREATE SEQUENCE

-- Also run with partitions.
create table o (a bigint, b bigint default currval('q'));
--> CREATE TABLE

create function n(x int) returns int language plpgsql as $$ begin raise notice 'n %', x; return x; end $$;
--> CREATE FUNCTION

select x, currval('q') from (select nextval('q') x from generate_series(1, 3)) a;
--> 1|1
--> 2|2
--> 3|3

with a as (select nextval('q') x from generate_series(1, 3)) select x, lastval() from a;
--> 4|4
--> 5|5
--> 6|6

select currval('q') from generate_series(1, 3) g where nextval('q') > g;
--> 7
--> 8
--> 9

select sum(currval('q') - x) from (select nextval('q') x from generate_series(1, 3)) a;
--> 0

select current_setting('app.v') from generate_series(1, 3) g, set_config('app.v', g::text, true);
--> 1
--> 2
--> 3

select n(-x) from generate_series(1, 2) g, n(g) x;
--> -1
--> -2
--. NOTICE: n 1
--. NOTICE: n -1
--. NOTICE: n 2
--. NOTICE: n -2

select exists (select from generate_series(1, 50) g, n(g) x where x = 2);
--> t
--. NOTICE: n 1
--. NOTICE: n 2

insert into o (a) select nextval('q') from generate_series(1, 3) returning a, b;
--> 13|13
--> 14|14
--> 15|15

-- Several rows of VALUES run as they were written, and SET in the order of the columns.
insert into o (b, a) values (nextval('q'), currval('q')), (nextval('q'), currval('q')) returning a, b;
--> 16|16
--> 17|17

update o set b = currval('q'), a = nextval('q') returning a - b;
--> 0
--> 0
--> 0
--> 0
--> 0
