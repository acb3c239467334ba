-- The operand of CASE, NULLIF and IN is computed once.
create sequence s;
--> CREATE SEQUENCE

select case nextval('s') when 5 then 'a' when 6.0 then 'b' when 1 then 'c' end, currval('s');
--> c|1

select nullif(nextval('s'), 0), nullif(nextval('s'), 3), currval('s');
--> 2|-|3

select nextval('s') in (1.5, 4::float8, a), currval('s') from (values (1)) as v (a);
--> t|4

select case nextval('s')::text when n::text then n else -n end from generate_series(5, 7) as n;
--> 5
--> 6
--> 7

select case nullif(nextval('s'), 8) when null then 'null' when 8 then 'eight' else 'other' end;
--> other

select count(*) from (select case floor(random() * 2) when 0 then 1 when 1 then 2 end as x from generate_series(1, 200)) as q where x is null;
--> 0

select count(*) from (select nullif(floor(random() * 2), 0) as x from generate_series(1, 200)) as q where x = 0;
--> 0

create function next() returns bigint language plpgsql as $$ begin return nextval('s'); end $$;
--> CREATE FUNCTION

select case next() when 0 then 0 when (select count(*) + 8) then next() end, currval('s');
--> 10|10

-- A sequence that has to reserve values while rows are grouped or sorted.
select nextval('s') % 2, count(*) from generate_series(1, 100) group by 1 order by 1;
--> 0|50
--> 1|50

select sum(nextval('s')) from generate_series(1, 100);
--> 16050

select max(n) from (select sum(nextval('s')) over () as n from generate_series(1, 100)) as q;
--> 26050

select count(*) from (select n from generate_series(1, 100) as n order by nextval('s')) as q;
--> 100

select count(*) from (select distinct nextval('s') from generate_series(1, 100)) as q;
--> 100

select nextval('s') % 1000 as n from generate_series(1, 2) order by nextval('s') % 1000;
--> 511
--> 512

select sum(nextval('s')) = sum(nextval('s')), sum(random()) = sum(random()) from generate_series(1, 3);
--> f|f

select distinct sum(random()) over () = sum(random()) over () from generate_series(1, 2);
--> f
