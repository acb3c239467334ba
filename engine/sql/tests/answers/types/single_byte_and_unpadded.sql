-- "char" is ordered by its byte, and bpchar without a length keeps its trailing blanks.
-- Also run with partitions.
create table letters (id int, c "char");
--> CREATE TABLE

insert into letters values (1, 'a'), (2, '\377'), (3, 'Z'), (4, '\200'), (5, ''), (6, '~');
--> INSERT 0 6

select id from letters order by c;
--> 5
--> 3
--> 1
--> 6
--> 4
--> 2

select id from letters where c > 'a' order by id;
--> 2
--> 4
--> 6

create index on letters (c);
--> CREATE INDEX

select id from letters where c > 'a' order by c desc;
--> 2
--> 4
--> 6

select id from letters where c = '\200';
--> 4

select id from letters order by array[c] limit 3;
--> 5
--> 3
--> 1

select greatest('\377'::"char", 'a'::"char"), '\200'::"char" between 'a' and '\377';
--> \377|t

select c, rank() over (order by c) from letters order by id;
--> a|3
--> \377|6
--> Z|2
--> \200|5
--> |1
--> ~|4

-- Also run with partitions.
create table loose (id int, b bpchar, fixed char(4), many bpchar[]);
--> CREATE TABLE

insert into loose values (1, 'a  ', 'a', array['a ', 'b']), (2, 'a', 'a', '{a,b}'), (3, 'b'::char(3), 'c', null);
--> INSERT 0 3

select id, octet_length(b), format('[%s]', b), many from loose order by id;
--> 1|3|[a  ]|{"a ",b}
--> 2|1|[a]|{a,b}
--> 3|3|[b  ]|-

select id from loose where b = 'a' order by id;
--> 1
--> 2

select count(*) from loose group by b order by 1;
--> 1
--> 2

select x.id, y.id from loose x join loose y on x.b = y.fixed order by 1, 2;
--> 1|1
--> 1|2
--> 2|1
--> 2|2

select id from loose where b like 'a _' order by id;
--> 1

select id from loose where b::text = 'a' order by id;
--> 1
--> 2

create index on loose (b);
--> CREATE INDEX

select id from loose where b = 'a    ' order by id;
--> 1
--> 2

alter table loose alter fixed type bpchar;
--> ALTER TABLE

select id, octet_length(fixed) from loose order by id;
--> 1|4
--> 2|4
--> 3|4
