-- An indexed column is compared with a subquery or routine that reads only the outer row.
create table item (id int primary key, parent int, name text)
--> CREATE TABLE

create index on item (parent)
--> CREATE INDEX

insert into item select g, nullif(g % 4, 0), 'n' || g from generate_series(1, 12) g
--> INSERT 0 12

select g, x.* from generate_series(0, 4) g, lateral (select * from item where id = (select max(id) from item where parent = g)) x order by 1
--> 1|9|1|n9
--> 2|10|2|n10
--> 3|11|3|n11

select g, x.* from generate_series(0, 4) g left join lateral (select name from item where (select g + 1) = id and parent <> g * 2) x on true order by 1
--> 0|n1
--> 1|-
--> 2|n3
--> 3|-
--> 4|n5

select g, (select name from item where g <> 0 and id = (select 6 / g)) from generate_series(0, 3) g order by 1
--> 0|-
--> 1|n6
--> 2|n3
--> 3|n2

select g, (select name from item where (select g <> 0) and id = (select 6 / g)) from generate_series(0, 3) g order by 1
--> 0|-
--> 1|n6
--> 2|n3
--> 3|n2

select g, array(select id from item where parent = (select g) order by id desc limit 2) from generate_series(0, 3) g order by 1
--> 0|{}
--> 1|{9,5}
--> 2|{10,6}
--> 3|{11,7}

select g, (select array[min(id), max(id)] from item where parent = (select g)) from generate_series(0, 3) g order by 1
--> 0|{NULL,NULL}
--> 1|{1,9}
--> 2|{2,10}
--> 3|{3,11}

select g, (select count(*) from item where parent = (select g) and id = (select g * g)) from generate_series(0, 3) g order by 1
--> 0|0
--> 1|1
--> 2|0
--> 3|0

select g from generate_series(0, 4) g where not exists (select from item where parent = (select nullif(g, 2))) order by 1
--> 0
--> 2
--> 4

select g, (select sum(b.id) from item a join item b on b.parent = a.id where a.id = (select g + 1)) from generate_series(0, 3) g order by 1
--> 0|15
--> 1|18
--> 2|21
--> 3|-

select g, (select count(b.id) from item a left join item b on b.name > a.name and b.parent = (select g)) from generate_series(0, 2) g order by 1
--> 0|0
--> 1|18
--> 2|13

select g, (select name from item where id = (select g::bigint << 31)) from generate_series(0, 1) g order by 1
--> 0|-
--> 1|-

select g, (select name from item where id = (select g + 1) for update) from generate_series(0, 1) g order by 1
--> 0|n1
--> 1|n2

select (select name from item where id = (select id from item where parent = g)) from generate_series(1, 2) g
--! 21000 more than one row returned by a subquery used as an expression

with recursive r (n) as (select 1 union all select x.id from r, lateral (select id from item where id = (select n * 2)) x) select n from r order by 1
--> 1
--> 2
--> 4
--> 8

create function latest(p int) returns int stable language plpgsql as 'begin return (select max(id) from item where parent = p); end'
--> CREATE FUNCTION

select g, (select name from item where id = latest(g)) from generate_series(0, 2) g order by 1
--> 0|-
--> 1|n9
--> 2|n10

update item o set name = (select name from item where id = (select o.id - 1)) where id < 4
--> UPDATE 3

select id, name from item where id < 5 order by 1
--> 1|-
--> 2|n1
--> 3|n2
--> 4|n4
