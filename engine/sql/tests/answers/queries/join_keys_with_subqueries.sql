-- Joins whose only key has a correlated subquery.
create table c (id int primary key, ok bool)
--> CREATE TABLE

create table o (id int primary key, c int, v text)
--> CREATE TABLE

insert into c values (1, true), (2, false), (3, true), (4, null)
--> INSERT 0 4

insert into o values (10, 1, 'a'), (11, 2, 'b'), (12, 2, 'c'), (13, 4, 'd')
--> INSERT 0 4

select * from c join o on o.id = (select max(id) from o x where x.c = c.id) order by 1
--> 1|t|10|1|a
--> 2|f|12|2|c
--> 4|-|13|4|d

select * from o join c on (select max(id) from o x where x.c = c.id) = o.id order by 1
--> 10|1|a|1|t
--> 12|2|c|2|f
--> 13|4|d|4|-

select * from c left join o on o.id = (select id from o x where x.c = c.id order by v desc limit 1) and v <> 'a' order by 1
--> 1|t|-|-|-
--> 2|f|12|2|c
--> 3|t|-|-|-
--> 4|-|13|4|d

select * from o right join c on o.id = (select min(id) from o x where x.c = c.id) where v is null
--> -|-|-|3|t

select * from o left join c on o.id = (select min(id) from o x where x.c = c.id) order by 1
--> 10|1|a|1|t
--> 11|2|b|2|f
--> 12|2|c|-|-
--> 13|4|d|4|-

select v, ok from c, o where o.id = (select id from o x where x.c = c.id order by v limit 1) and v > 'a' order by 1
--> b|f
--> d|-

select * from (select * from c where ok) c join o on o.id = (select id from o x where x.c = c.id) order by 1
--> 1|t|10|1|a

select * from c join o on ok and o.id = (select id from o x where x.c = c.id) order by 1
--> 1|t|10|1|a

select * from c join o on o.id = (select id from o x where x.c = c.id)
--! 21000 more than one row returned by a subquery used as an expression

select c.id, l.v, f.v, d.ok from c join o l on l.id = (select max(id) from o where c = c.id) join o f on f.id = (select min(id) from o where c = c.id) join c d on d.id = f.c + 1 order by 1
--> 1|a|a|f
--> 2|c|b|t

select id from c where exists (select from o where o.id = (select max(id) + 1 from o x where x.c = c.id)) order by 1
--> 1
--> 2

select id from c where not exists (select from o where o.id = (select max(id) + 1 from o x where x.c = c.id)) order by 1
--> 3
--> 4

select g, (select min(v) from c join o on o.id = (select max(id) + g from o x where x.c = c.id)) from generate_series(0, 4) g order by 1
--> 0|a
--> 1|b
--> 2|c
--> 3|d
--> 4|-

select c.id, v from c join o on o.id = (select max(id) from o x where x.c = c.id) order by 1 for update
--> 1|a
--> 2|c
--> 4|d

update o set v = upper(v) from c where o.id = (select id from o x where x.c = c.id order by id desc limit 1)
--> UPDATE 3

delete from c using o where o.id = (select id from o x where x.c = c.id order by id limit 1) and v = 'b' returning *
--> 2|f|11|2|b

select * from o order by 1
--> 10|1|A
--> 11|2|b
--> 12|2|C
--> 13|4|D
