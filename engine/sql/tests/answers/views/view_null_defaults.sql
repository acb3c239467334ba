-- A NULL default of a view's column hides the table's default only if it converts the NULL to a domain.
create domain dn as int default null;
--> CREATE DOMAIN

create domain d5 as int default 5;
--> CREATE DOMAIN

-- Also run with partitions.
create table t (i int, a int default 3, b dn default 2, c d5);
--> CREATE TABLE

create view v as select * from t;
--> CREATE VIEW

insert into v (i) values (1) returning *;
--> 1|3|2|5

alter view v alter a set default null;
--> ALTER VIEW

alter view v alter c set default null;
--> ALTER VIEW

insert into v (i) values (2) returning *;
--> 2|3|2|-

select adnum from pg_attrdef where adrelid = 'v'::regclass;
--> 4
