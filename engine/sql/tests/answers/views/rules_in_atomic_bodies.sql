-- A rule fires for a statement in a BEGIN ATOMIC body after columns were renamed or added.
-- Also run with partitions.
create table o (id int, price int, newprice int);
--> CREATE TABLE

-- Also run with partitions.
create table log (v int);
--> CREATE TABLE

insert into o values (1, 3, 7);
--> INSERT 0 1

create function f(i int) returns void language sql begin atomic update o set id = id + 1 where id = i and newprice > 0; end;
--> CREATE FUNCTION

create function d(i int) returns void language sql begin atomic delete from o where id = i; end;
--> CREATE FUNCTION

create function a(i int) returns int language sql begin atomic insert into o (id, newprice) values (i, 70) returning newprice; end;
--> CREATE FUNCTION

alter table o rename price to oldprice;
--> ALTER TABLE

alter table o rename newprice to price;
--> ALTER TABLE

alter table o add c int default 55;
--> ALTER TABLE

create rule r as on update to o do also insert into log values (old.price), (new.price), (new.c);
--> CREATE RULE

create rule d as on delete to o where old.price = 7 and old.c = 55 do instead nothing;
--> CREATE RULE

create rule a as on insert to o do also insert into log select new.price + o.price + new.c from o;
--> CREATE RULE

select f(1);
--> -

select d(2);
--> -

select a(5);
--> 70

select * from o order by id;
--> 2|3|7|55
--> 5|-|70|55

select * from log order by v;
--> 7
--> 7
--> 55
--> 132
--> 195

-- Also run with partitions.
create table base (id int primary key, a int, b int);
--> CREATE TABLE

insert into base values (1, 3, 7);
--> INSERT 0 1

create view v as select * from base;
--> CREATE VIEW

create rule u as on update to v do instead update base set a = new.a, b = new.b where id = old.id returning *;
--> CREATE RULE

create rule i as on insert to v do instead insert into base values (new.id, new.a, new.b) returning *;
--> CREATE RULE

create function fu() returns text language sql begin atomic update v set a = 100 where b = 7 returning a || '/' || b; end;
--> CREATE FUNCTION

create function fi() returns int language sql begin atomic insert into v (id, a) values (2, 100) returning a; end;
--> CREATE FUNCTION

alter view v rename a to t;
--> ALTER VIEW

alter view v rename b to a;
--> ALTER VIEW

alter view v rename t to b;
--> ALTER VIEW

select fu();
--> 100/7

select fi();
--> 100

select * from base order by id;
--> 1|100|7
--> 2|100|-
