-- Also run with partitions.
create table t (id int primary key, k int, s text);
--> CREATE TABLE

-- Also run with partitions.
create table u (id int primary key, t int, v int);
--> CREATE TABLE

insert into t values (1, 10, 'a'), (2, 20, 'b'), (3, null, 'c'), (4, 10, null);
--> INSERT 0 4

insert into u values (1, 1, 5), (2, 1, 7), (3, 2, null), (4, 9, 1), (5, null, 3);
--> INSERT 0 5

update t set k = (select sum(v) from u where u.t = t.id) where id < 3 returning id, k;
--> 1|12
--> 2|-

update t set (k, s) = (select count(*), 'n' from u where u.t = t.id) where id > 2 returning *;
--> 3|0|n
--> 4|0|n

update t set s = 'x' where exists (select 1 from u where u.t = t.id and u.v = 7) returning *;
--> 1|12|x

insert into u select id + 10, id, (select count(*) from u where u.t is not null) from t order by id returning *, (select s from t where t.id = u.t);
--> 11|1|4|x
--> 12|2|4|b
--> 13|3|4|n
--> 14|4|4|n

delete from u where exists (select 1 from t where t.id = u.t and t.k = 12) returning id;
--> 1
--> 2
--> 11

delete from u where v = (select max(v) from u x where x.id >= u.id) returning id;
--> 12
--> 13
--> 14

select * from u order by id;
--> 3|2|-
--> 4|9|1
--> 5|-|3
