-- A subquery reads the system columns of an enclosing query.
-- Also run with partitions.
create table t (a int);
--> CREATE TABLE

insert into t values (1), (1), (2);
--> INSERT 0 3

select a from t where exists (select from t u where u.a = t.a and u.ctid < t.ctid);
--> 1

select count(*) from t where exists (select from t u where u.a > t.a and u.xmin = t.xmin);
--> 2

select count(*) from t, lateral (select t.xmin as x, t.tableoid as o) s where x = t.xmin and o = t.tableoid;
--> 3

delete from t where exists (select from t u where u.a = t.a and u.ctid < t.ctid);
--> DELETE 1

select a from t order by a;
--> 1
--> 2

-- Only the target's system columns describe the inserted row.
create table n (a int);
--> CREATE TABLE

insert into n values (2) returning (select t.xmin = n.xmin from t where t.a = n.a), xmin = (select n.xmin), xmin = (select xmin from t limit 1);
--> f|t|f

-- The rows of CREATE TABLE AS have the transaction's xmin.
do $$ begin create table made as select 1 as a; insert into made values (2); end $$;
--> DO

select count(distinct xmin::text) from made;
--> 1
