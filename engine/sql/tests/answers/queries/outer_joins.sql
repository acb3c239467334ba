-- Also run with partitions.
create table a (id int, x text, n int);
--> CREATE TABLE

-- Also run with partitions.
create table b (id int, y text, n int);
--> CREATE TABLE

insert into a values (1, 'a1', 1), (2, 'a2', null), (3, 'a3', 3), (null, 'a0', 9);
--> INSERT 0 4

insert into b values (1, 'b1', 1), (1, 'b1b', 7), (4, 'b4', 3), (null, 'b0', 9);
--> INSERT 0 4

select * from a full join b on a.id = b.id order by a.x, b.y;
--> -|a0|9|-|-|-
--> 1|a1|1|1|b1|1
--> 1|a1|1|1|b1b|7
--> 2|a2|-|-|-|-
--> 3|a3|3|-|-|-
--> -|-|-|-|b0|9
--> -|-|-|4|b4|3

select * from a full join b using (id) order by x, y;
--> -|a0|9|-|-
--> 1|a1|1|b1|1
--> 1|a1|1|b1b|7
--> 2|a2|-|-|-
--> 3|a3|3|-|-
--> -|-|-|b0|9
--> 4|-|-|b4|3

select id, a.id, b.id from a full join b using (id) order by x, y;
--> -|-|-
--> 1|1|1
--> 1|1|1
--> 2|2|-
--> 3|3|-
--> -|-|-
--> 4|-|4

select * from a natural full join b order by x, y;
--> -|9|a0|-
--> 1|1|a1|b1
--> 2|-|a2|-
--> 3|3|a3|-
--> -|9|-|b0
--> 1|7|-|b1b
--> 4|3|-|b4

select count(*) from a full join b on a.id = b.id and a.n = b.n;
--> 7

select * from a full join b on a.id = b.id and a.x = 'a1' order by x, y;
--> -|a0|9|-|-|-
--> 1|a1|1|1|b1|1
--> 1|a1|1|1|b1b|7
--> 2|a2|-|-|-|-
--> 3|a3|3|-|-|-
--> -|-|-|-|b0|9
--> -|-|-|4|b4|3

select * from a full join b on a.id = b.id where b.y is null or a.x is null order by x, y;
--> -|a0|9|-|-|-
--> 2|a2|-|-|-|-
--> 3|a3|3|-|-|-
--> -|-|-|-|b0|9
--> -|-|-|4|b4|3

select * from a full join (select * from b where false) c on a.id = c.id order by x;
--> -|a0|9|-|-|-
--> 1|a1|1|-|-|-
--> 2|a2|-|-|-|-
--> 3|a3|3|-|-|-

select * from a join b using (id, n);
--> 1|1|a1|b1

select * from a join b using (n) order by n, y;
--> 1|1|a1|1|b1
--> 3|3|a3|4|b4
--> 9|-|a0|-|b0

select * from a left join b using (n, id) order by x, y;
--> 9|-|a0|-
--> 1|1|a1|b1
--> -|2|a2|-
--> 3|3|a3|-

select * from a right join b using (n) order by y;
--> 9|-|a0|-|b0
--> 1|1|a1|1|b1
--> 7|-|-|1|b1b
--> 3|3|a3|4|b4

select j.id, a.x from a join b using (id) as j order by y;
--> 1|a1
--> 1|a1

select j.* from a join b using (id) as j;
--> 1
--> 1

select a.* from a join b using (n) order by x;
--> -|a0|9
--> 1|a1|1
--> 3|a3|3

select * from (a join b using (id)) as j order by y;
--> 1|a1|1|b1|1
--> 1|a1|1|b1b|7

select * from (a join b using (id)) as j(k, l) order by y;
--> 1|a1|1|b1|1
--> 1|a1|1|b1b|7

select id from a join b using (id) join (select 1 as id) c using (id);
--> 1
--> 1

select * from a join b using (nothing);
--! 42703 column "nothing" specified in USING clause does not exist in left table

select * from a x(i) join b using (id);
--! 42703 column "id" specified in USING clause does not exist in left table

-- Semi and anti joins.
select x from a where exists (select 1 from b where b.id = a.id) order by x;
--> a1

select x from a where not exists (select 1 from b where b.id = a.id) order by x;
--> a0
--> a2
--> a3

select x from a where exists (select 1 from b where b.id = a.id and b.n > a.n) order by x;
--> a1

select x from a where not exists (select 1 from b where b.n = a.n and b.y > a.x) order by x;
--> a2

select x from a where exists (select 1 from b c join a d on c.n = d.n where c.id = a.id) order by x;
--> a1

select x from a where id in (select id from b where b.n = a.n) order by x;
--> a1

select count(*) from generate_series(1, 3000) g where not exists (select 1 from generate_series(1, 3000, 3) h where h = g);
--> 2000

-- Whole rows.
select a from a order by x;
--> (,a0,9)
--> (1,a1,1)
--> (2,a2,)
--> (3,a3,3)

select count(a), count(a.*) from a;
--> 4|4

select a.x, a is null, a is not null from a order by x;
--> a0|f|f
--> a1|f|t
--> a2|f|f
--> a3|f|t

select row(a.*, 1) from a order by x limit 1;
--> (,a0,9,1)

select (a).x, (a.*).n from a order by 1;
--> a0|9
--> a1|1
--> a2|-
--> a3|3

select (r).* from (select a as r from a) s order by x;
--> -|a0|9
--> 1|a1|1
--> 2|a2|-
--> 3|a3|3

select s from (select id, n from a) s order by s.id;
--> (1,1)
--> (2,)
--> (3,3)
--> (,9)

select row_number from (select 1 as row_number) z;
--> 1

select (select a) from a order by x limit 1;
--> (,a0,9)

select a.x from a where a = row(1, 'a1'::text, 1);
--> a1

-- ORDER BY and FETCH FIRST.
values (1, 'x'), (3, 'y'), (2, 'z') order by -column1;
--> 3|y
--> 2|z
--> 1|x

select id from a union select id from b order by id + 1;
--! 0A000 invalid UNION/INTERSECT/EXCEPT ORDER BY clause
--. DETAIL: Only result column names can be used, not expressions or functions.
--. HINT: Add the expression/function to every SELECT, or move the UNION into a FROM clause.

select n from b order by n fetch first 1 row with ties;
--> 1

select n from b order by n desc offset 1 fetch first 2 rows with ties;
--> 7
--> 3

select id from b order by id fetch first 1 row with ties;
--> 1
--> 1

select id from b fetch first 1 row with ties;
--! 42601 WITH TIES cannot be specified without ORDER BY clause

select count(*) from a tablesample system (100);
--> 4

select count(*) from a tablesample bernoulli (0);
--> 0

select count(*) from a tablesample bernoulli (101);
--! 2202H sample percentage must be between 0 and 100

-- Few rows look theirs up in an index, many are hashed.
-- Also run with partitions.
create table big (id int primary key, k int, v text);
--> CREATE TABLE

create index on big (k);
--> CREATE INDEX

insert into big select g, g % 50, 'v' || g from generate_series(1, 3000) g;
--> INSERT 0 3000

select a.id, big.v from a join big on big.id = a.id order by 1;
--> 1|v1
--> 2|v2
--> 3|v3

select a.id, big.v from a left join big on big.id = a.id + 2998 order by 1;
--> 1|v2999
--> 2|v3000
--> 3|-
--> -|-

select count(*), sum(big.id) from a join big on big.k = a.id and big.id > a.n;
--> 118|177236

select x.id, y.v from big x join big y on y.id = x.id + 1 join big z on z.id = y.id * 2 where x.id < 4 order by 1;
--> 1|v2
--> 2|v3
--> 3|v4

select count(*), sum(y.id) from big x join big y on y.id = x.id + 1;
--> 2999|4501499

select id from big where id < 60 and exists (select 1 from big y where y.k = big.id and y.v like '%99') order by id;
--> 49

select count(*) from big where not exists (select 1 from big y where y.id = big.id + 1);
--> 1

select a.id from a where not exists (select 1 from big where big.id = a.id) order by 1;
--> -
