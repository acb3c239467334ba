-- Rows that ORDER BY does not tell apart come as PostgreSQL's sort leaves them.
-- Not run in mode forced: a sort in temporary files leaves ties in another order, as it does in PostgreSQL.
create table numbers as select n, n % 4 as rest, n % 7 as seven, 'row ' || n as name from generate_series(0, 199) n;
--> SELECT 200

create index on numbers (n);
--> CREATE INDEX

select array_agg(n) from (select n from numbers where n < 10 order by rest) s;
--> {8,4,0,9,1,5,6,2,7,3}

select array_agg(n) from (select n from numbers order by seven limit 10) s;
--> {49,56,35,42,28,14,7,0,21,63}

select array_agg(n) from (select n from numbers order by seven desc, rest offset 5 limit 20) s;
--> {104,76,13,125,97,69,181,153,41,6,34,90,62,118,146,174,55,167,27,83}

select array_agg(n) from (select n from numbers where n between 20 and 90 order by rest desc) s;
--> {55,79,39,51,47,87,43,27,75,71,23,31,67,63,83,35,59,90,22,26,30,34,38,42,46,50,54,58,62,66,70,74,78,82,86,89,57,61,33,65,85,69,29,73,21,77,25,45,41,49,81,53,37,40,56,80,24,36,60,28,84,76,64,52,88,32,68,48,20,44,72}

select n, rank() over (order by rest), row_number() over (order by seven) from numbers where n < 12;
--> 4|1|10
--> 8|1|4
--> 0|1|1
--> 1|4|3
--> 5|4|11
--> 9|4|5
--> 6|7|12
--> 2|7|6
--> 10|7|7
--> 11|10|9
--> 3|10|8
--> 7|10|2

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
