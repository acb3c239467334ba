-- A volatile correlated subquery runs once for each row, whatever other subqueries the row has.
-- Also run with partitions.
create table t (id int primary key, balance int);
--> CREATE TABLE

insert into t values (1, 100), (2, 100);
--> INSERT 0 2

create table u as select id, 'n' || id as name from t;
--> SELECT 2

create sequence s;
--> CREATE SEQUENCE

create function charge(i int) returns int language sql as 'update t set balance = balance - 10 where id = i returning balance';
--> CREATE FUNCTION

create function same(i int) returns int language plpgsql as 'begin return i; end';
--> CREATE FUNCTION

select (select charge(u.id)), (select name || 'x' from u k where k.id = u.id) from u order by id;
--> 90|n1x
--> 90|n2x

select * from t order by id;
--> 1|90
--> 2|90

select (select same(id)), (select same(-id)) from t order by id;
--> 1|-1
--> 2|-2

select count(*), sum(a + b) from (select (select nextval('s') where id > 0), (select (select nextval('s') where id > 0) + (select same(id))) from t) q (a, b);
--> 2|13

select count(distinct a) from (select (select nextval('s') where balance > 0), (select same(balance)) from t) q (a);
--> 2

update u set name = (select same(id)) || ',' || (select same(-id)) where (select same(id)) > (select same(-id));
--> UPDATE 2

select * from u order by id;
--> 1|1,-1
--> 2|2,-2

select last_value from s;
--> 6
