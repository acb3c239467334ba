-- Also run with partitions.
create table emp (id int primary key, name text, dept int, pay int default 100, skills text[], grid int[]);
--> CREATE TABLE

-- Also run with partitions.
create table dept (id int primary key, title text, bonus int);
--> CREATE TABLE

insert into emp values (1, 'ann', 1, 100, '{sql,c}'), (2, 'bob', 1, 200, null), (3, 'cyd', 2, 300, '{}'), (4, 'dee', null, 400, null);
--> INSERT 0 4

insert into dept values (1, 'sales', 10), (2, 'ops', 20), (3, 'none', 30);
--> INSERT 0 3

update emp set pay = pay + d.bonus from dept d where d.id = emp.dept returning emp.id, pay, d.title;
--> 1|110|sales
--> 2|210|sales
--> 3|320|ops

update emp e set pay = e.pay + d.bonus from dept d where d.id = e.dept and d.title = 'ops' returning *;
--> 3|cyd|2|340|{}|-|2|ops|20

update emp set pay = v.pay from (values (1, 111), (2, 222)) v (id, pay) where emp.id = v.id;
--> UPDATE 2

update emp set pay = pay + 1 from dept a, dept b where a.id = dept and b.id = a.id + 1 returning id;
--! 42702 column reference "id" is ambiguous

update emp set pay = pay + 1 from dept a, dept b where a.id = dept and b.id = a.id + 1 and emp.id = 3 returning emp.id, a.id, b.id;
--> 3|2|3

update emp set pay = emp.pay + o.pay from emp o where o.id = emp.id + 1 and emp.id < 2 returning emp.id, emp.pay;
--> 1|333

update emp set pay = 1 from emp where emp.id = 1;
--! 42712 table name "emp" specified more than once

update emp set (pay, name) = (default, 'eve') where id = 4 returning *;
--> 4|eve|-|100|-|-

update emp set (pay, name) = row(5, 'eva') where id = 4 returning pay, name;
--> 5|eva

update emp set (pay, name) = (select max(bonus), max(title) from dept) where id = 4 returning pay, name;
--> 30|sales

update emp set (pay, name) = (select 1) where id = 4;
--! 42601 number of columns does not match number of values

update emp set (pay, name) = (select bonus, title from dept) where id = 4;
--! 21000 more than one row returned by a subquery used as an expression

update emp set (pay, name) = (select bonus, title from dept where id = 77) where id = 4 returning pay, name;
--> -|-

update emp set skills[2] = 'rust', skills[4] = 'go' where id = 1 returning skills;
--> {sql,rust,NULL,go}

update emp set skills[1] = 'x' where id in (2, 3) returning skills;
--> {x}
--> {x}

update emp set skills[0] = 'zero' where id = 2 returning skills;
--> [0:1]={zero,x}

update emp set skills[1:2] = array['p', 'q', 'r'] where id = 1 returning skills;
--> {p,q,NULL,go}

update emp set skills[1:3] = array['p'] where id = 1;
--! 2202E source array too small

update emp set skills[2:1] = array['p'] where id = 1;
--! 2202E upper bound cannot be less than lower bound

update emp set grid[2][2] = 5 where id = 1 returning grid;
--> [2:2][2:2]={{5}}

update emp set grid = '{{1,2},{3,4}}' where id = 1;
--> UPDATE 1

update emp set grid[2][1] = 30, grid[1][2] = 20 where id = 1 returning grid;
--> {{1,20},{30,4}}

update emp set grid[3][1] = 30 where id = 1;
--! 2202E array subscript out of range

update emp set grid[1] = 30 where id = 1;
--! 2202E wrong number of array subscripts

update emp set grid[1:1][1:2] = '{{8,9}}' where id = 1 returning grid;
--> {{8,9},{30,4}}

update emp set grid[null] = 1 where id = 1;
--! 22004 array subscript in assignment must not be null

update emp set name[1] = 'x';
--! 42804 cannot subscript type text because it does not support subscripting

update emp set skills[1] = default;
--! 0A000 cannot set an array element to DEFAULT

update emp set skills[1] = 5 where id = 1 returning skills;
--> {5,q,NULL,go}

update emp set grid[1][1] = 'x'::text where id = 1;
--! 42804 subscripted assignment to "grid" requires type integer but expression is of type text
--. HINT: You will need to rewrite or cast the expression.

update emp set pay = 1, pay = 2;
--! 42601 multiple assignments to same column "pay"

update emp set nothing = 2;
--! 42703 column "nothing" of relation "emp" does not exist

delete from emp using dept where dept.id = emp.dept and dept.title = 'ops' returning emp.id, dept.*;
--> 3|2|ops|20

delete from emp e using emp o where o.id = e.id + 1 returning e.id, o.id;
--> 1|2

select id, name, dept, pay from emp order by id;
--> 2|bob|1|222
--> 4|-|-|-

create view sales as select id as number, pay as salary from emp where dept = 1;
--> CREATE VIEW

insert into emp (id, dept, pay) values (7, 1, 70), (8, 2, 80);
--> INSERT 0 2

update sales set salary = salary + bonus from dept where dept.id = 2 returning number, salary, title;
--> 2|242|ops
--> 7|90|ops

delete from sales using dept where dept.id = 2 returning number;
--> 2
--> 7

select id from emp order by id;
--> 4
--> 8

-- A row that went to another partition says so.
create table split (a int, b text) partition by list (a);
--> CREATE TABLE

create table split_1 partition of split for values in (1);
--> CREATE TABLE

create table split_2 partition of split for values in (2);
--> CREATE TABLE

insert into split values (1, 'x');
--> INSERT 0 1

update split set a = a + 1 returning tableoid::regclass, *;
--> split_2|2|x
