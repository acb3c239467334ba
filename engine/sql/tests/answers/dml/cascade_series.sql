-- Consecutive referential actions write their rows together, but each finds the rows that earlier ones have changed.
create table parents (id int primary key);
--> CREATE TABLE

create table children (id int primary key, parent int references parents on update cascade on delete cascade);
--> CREATE TABLE

create index on children (parent);
--> CREATE INDEX

create table notes (id int primary key, child int references children on delete set null);
--> CREATE TABLE

insert into parents select generate_series(1, 400);
--> INSERT 0 400

insert into children select n, 1 + n * 7 % 400 from generate_series(1, 1000) n;
--> INSERT 0 1000

insert into notes select n, n * 3 from generate_series(1, 300) n;
--> INSERT 0 300

update parents set id = id - 1;
--> UPDATE 400

select count(*), sum(parent), sum(id * parent) from children;
--> 1000|197100|99022500

update parents set id = -id where id % 2 = 0;
--> UPDATE 200

select count(*), sum(id * parent), count(*) filter (where parent = -10) from children;
--> 1000|252500|2

select count(*), sum(id) from children where parent = -10;
--> 2|860

delete from parents where id % 3 = 0;
--> DELETE 134

select count(*), sum(id * parent), (select count(child) from notes) from children;
--> 666|242906|190

create table prices (amount numeric primary key);
--> CREATE TABLE

create table items (id int, amount numeric(4, 0) references prices on update cascade);
--> CREATE TABLE

insert into prices values (1), (2), (9);
--> INSERT 0 3

insert into items values (1, 1), (2, 2);
--> INSERT 0 2

update prices set amount = case amount when 1 then 2.4 when 2 then 7 end where amount < 9;
--> UPDATE 2

select id, amount from items order by id;
--> 1|7
--> 2|7

create table nodes (id int primary key, up int references nodes on update cascade on delete cascade);
--> CREATE TABLE

insert into nodes select n, nullif(n / 2, 0) from generate_series(1, 600) n;
--> INSERT 0 600

update nodes set id = -id where id % 5 = 0;
--> UPDATE 120

delete from nodes where id in (3, 9, 11);
--> DELETE 3

select count(*), sum(id), sum(up) from nodes;
--> 194|35568|17816
