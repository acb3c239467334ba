-- A partitioned table has no rows of its own.
create table p (id int, k int) partition by list (k);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create table p2 partition of p default;
--> CREATE TABLE

insert into p values (1, 1), (2, 2);
--> INSERT 0 2

update only p set id = 0 returning *;

delete from only p;
--> DELETE 0

merge into only p using (values (1)) s (i) on id = i when matched then delete when not matched then insert values (3, 1);
--> MERGE 1

create view own_rows as select * from only p;
--> CREATE VIEW

delete from own_rows;
--> DELETE 0

insert into own_rows values (4, 2);
--> INSERT 0 1

select * from p order by id;
--> 1|1
--> 2|2
--> 3|1
--> 4|2

-- ONLY counts in a view's definition, and not before a view's name.
create table parent (id int);
--> CREATE TABLE

create table child () inherits (parent);
--> CREATE TABLE

insert into parent values (1);
--> INSERT 0 1

insert into child values (2);
--> INSERT 0 1

create view one as select tableoid::regclass as origin, id from only parent;
--> CREATE VIEW

create view above as select * from one;
--> CREATE VIEW

create view whole as select * from parent;
--> CREATE VIEW

select * from (select * from only parent) s for update;
--> 1

select * from above for update;
--> parent|1

select s.id, c.tableoid::regclass from (select * from only parent) s, child c;
--> 1|child

update above set id = id + 10 returning *;
--> parent|11

update only whole set id = id + 100;
--> UPDATE 2

delete from one;
--> DELETE 1

select * from parent;
--> 102

create view repeated as select id, generate_series(1, 2) from parent;
--> CREATE VIEW

delete from repeated;
--! 55000 cannot delete from view "repeated"
--. DETAIL: Views that return set-returning functions are not automatically updatable.
--. HINT: To enable deleting from the view, provide an INSTEAD OF DELETE trigger or an unconditional ON DELETE DO INSTEAD rule.
