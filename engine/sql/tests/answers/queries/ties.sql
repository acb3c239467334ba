-- Sorts with many equal keys. The order of ties is not defined, so no answer depends on it.
create table numbers as select n, n % 4 as rest, n % 7 as seven, 'row ' || n as name from generate_series(0, 199) n;
--> SELECT 200

create index on numbers (n);
--> CREATE INDEX

select array_agg(rest), sum(n) from (select n, rest from numbers where n < 10 order by rest) s;
--> {0,0,0,1,1,1,2,2,3,3}|45

select array_agg(seven), count(distinct n) from (select n, seven from numbers order by seven limit 35) s;
--> {0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,1,1,1,1,1}|35

select array_agg(seven * 10 + rest), count(distinct n) from (select * from numbers order by seven desc, rest offset 5 limit 20) s;
--> {60,60,61,61,61,61,61,61,61,62,62,62,62,62,62,62,63,63,63,63}|20

select array_agg(n) from (select n from numbers where n between 20 and 90 order by rest desc, name) s;
--> {23,27,31,35,39,43,47,51,55,59,63,67,71,75,79,83,87,22,26,30,34,38,42,46,50,54,58,62,66,70,74,78,82,86,90,21,25,29,33,37,41,45,49,53,57,61,65,69,73,77,81,85,89,20,24,28,32,36,40,44,48,52,56,60,64,68,72,76,80,84,88}

select n, rank() over (order by rest), row_number() over (order by seven, n desc) from numbers where n < 12 order by n;
--> 0|1|2
--> 1|4|4
--> 2|7|6
--> 3|10|8
--> 4|1|10
--> 5|4|11
--> 6|7|12
--> 7|10|1
--> 8|1|3
--> 9|4|5
--> 10|7|7
--> 11|10|9

-- What changes with every call is asked behind ORDER BY and LIMIT.
create sequence counter;
--> CREATE SEQUENCE

select n, nextval('counter') from numbers order by n desc limit 3;
--> 199|1
--> 198|2
--> 197|3

select currval('counter');
--> 3

select nextval('counter') as next, n from numbers limit 2;
--> 4|0
--> 5|1

select currval('counter');
--> 5

select n, nextval('counter') from numbers order by n desc offset 1 limit 1;
--> 198|7

select nextval('counter') + 100 as key from numbers where n < 3 order by key desc;
--> 110
--> 109
--> 108
