-- An aggregate belongs to the innermost query whose rows it looks at.
-- Also run with partitions.
create table a (n int, k int);
--> CREATE TABLE

-- Also run with partitions.
create table b (m int);
--> CREATE TABLE

insert into a values (1, 1), (2, 1), (3, 2), (null, 2);
--> INSERT 0 4

insert into b values (1), (2), (6);
--> INSERT 0 3

select (select max(a.n)) from a;
--> 3

select (select max(n + m) from b) from a order by 1;
--> 7
--> 8
--> 9
--> -

select (select count(*) filter (where n > 1) from (values (1)) v(x)) from a;
--> 2

select k, (select sum(a.n)) from a group by k order by k;
--> 1|3
--> 2|3

select k, (select sum(a.n) + b.m from b where b.m = 1) from a group by k order by k;
--> 1|4
--> 2|4

select k from a group by k having exists (select 1 from b where sum(a.n) = b.m);

select k, (select m from b where m = count(a.n)) from a group by k order by k;
--> 1|2
--> 2|1

select (select max((select b.m from b where b.m = a.n))) from a;
--> 2

select k, (select (select sum(a.n))) from a group by k order by k;
--> 1|3
--> 2|3

select k, (select a.n) from a group by k;
--! 42803 subquery uses ungrouped column "a.n" from outer query

select n from a where exists (select sum(a.n) from b);
--! 42803 aggregate functions are not allowed in WHERE

select (select sum(a.n + b.m) from b) from a order by 1;
--> 12
--> 15
--> 18
--> -

select (select string_agg(a.n::text, ',' order by a.n desc) || max(b.m) from b) from a;
--> 3,2,16

select sum((select sum(a.n))) from a;
--! 42803 aggregate function calls cannot be nested

select (select max(min(a.n)) from b) from a;
--! 42803 aggregate function calls cannot be nested

select (select count(b.m) from b where b.m > min(a.n)) from a;
--> 2

select (select array_agg(distinct a.k)) from a;
--> {1,2}
