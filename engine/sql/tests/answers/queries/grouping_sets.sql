-- Also run with partitions.
create table sales (region text, product text, year int, amount int);
--> CREATE TABLE

insert into sales values ('north', 'pen', 2023, 10), ('north', 'ink', 2023, 20), ('south', 'pen', 2023, 30), ('south', 'pen', 2024, 40), (null, 'ink', 2024, 50);
--> INSERT 0 5

select region, product, sum(amount), grouping(region), grouping(region, product) from sales group by rollup (region, product) order by 5, 1, 2;
--> north|ink|20|0|0
--> north|pen|10|0|0
--> south|pen|70|0|0
--> -|ink|50|0|0
--> north|-|30|0|1
--> south|-|70|0|1
--> -|-|50|0|1
--> -|-|150|1|3

select region, year, count(*), grouping(year, region) from sales group by cube (region, year) order by 4, 1, 2;
--> north|2023|2|0
--> south|2023|1|0
--> south|2024|1|0
--> -|2024|1|0
--> -|2023|3|1
--> -|2024|2|1
--> north|-|2|2
--> south|-|2|2
--> -|-|1|2
--> -|-|5|3

select region, year, sum(amount) from sales group by grouping sets ((region), (year), ()) order by 1, 2, 3;
--> north|-|30
--> south|-|70
--> -|2023|60
--> -|2024|90
--> -|-|50
--> -|-|150

select region, year, sum(amount) from sales group by region, grouping sets ((year), ()) order by 1, 2, 3;
--> north|2023|30
--> north|-|30
--> south|2023|30
--> south|2024|40
--> south|-|70
--> -|2024|50
--> -|-|50

select region, year, product, sum(amount) from sales group by rollup ((region, year), product) order by 1, 2, 3, 4;
--> north|2023|ink|20
--> north|2023|pen|10
--> north|2023|-|30
--> south|2023|pen|30
--> south|2023|-|30
--> south|2024|pen|40
--> south|2024|-|40
--> -|2024|ink|50
--> -|2024|-|50
--> -|-|-|150

select region, sum(amount) from sales group by grouping sets ((region), (region)) order by 1, 2;
--> north|30
--> north|30
--> south|70
--> south|70
--> -|50
--> -|50

select region, sum(amount) from sales group by distinct grouping sets ((region), (region)) order by 1, 2;
--> north|30
--> south|70
--> -|50

select region, year, count(*) from sales group by distinct rollup (region, year), rollup (region) order by 1, 2, 3;
--> north|2023|2
--> north|-|2
--> south|2023|1
--> south|2024|1
--> south|-|2
--> -|2024|1
--> -|-|1
--> -|-|5

select region, year, count(*) from sales group by grouping sets (rollup (region, year), cube (year)) order by 1, 2, 3;
--> north|2023|2
--> north|-|2
--> south|2023|1
--> south|2024|1
--> south|-|2
--> -|2023|3
--> -|2024|1
--> -|2024|2
--> -|-|1
--> -|-|5
--> -|-|5

select count(*), sum(amount) from sales group by ();
--> 5|150

select 1 from sales where false group by ();
--> 1

select region, count(*) from sales where false group by rollup (region);
--> -|0

select region, count(*) from sales where false group by region;

select region, sum(amount) from sales group by rollup (region) having grouping(region) = 1;
--> -|150

select coalesce(region, 'all'), sum(amount) from sales group by rollup (region) order by grouping(region), 1;
--> all|50
--> north|30
--> south|70
--> all|150

select amount % 20 as rest, count(*) from sales group by rollup (amount % 20) order by 1, 2;
--> 0|2
--> 10|3
--> -|5

select region || '!', count(distinct product), array_agg(amount order by amount) from sales group by cube (region) order by 1, 2;
--> north!|2|{10,20}
--> south!|1|{30,40}
--> -|1|{50}
--> -|2|{10,20,30,40,50}

select grouping(region) from sales;
--! 42803 arguments to GROUPING must be grouping expressions of the associated query level

select grouping(amount) from sales group by region;
--! 42803 arguments to GROUPING must be grouping expressions of the associated query level

select region, amount from sales group by rollup (region);
--! 42803 column "sales.amount" must appear in the GROUP BY clause or be used in an aggregate function

select 1 from sales group by cube (region, region, region, region, region, region, region, region, region, region, region, region, region);
--! 54011 CUBE is limited to 12 elements

select region, sum(sum(amount)) over (order by grouping(region), region) from sales group by rollup (region) order by 2;
--> north|30
--> south|100
--> -|150
--> -|300

select grouping(region) from sales group by region order by 1;
--> 0
--> 0
--> 0

-- Also run with partitions.
create table keyed (id int primary key, name text);
--> CREATE TABLE

insert into keyed values (1, 'a'), (2, 'b');
--> INSERT 0 2

select id, name, count(*) from keyed group by id order by id;
--> 1|a|1
--> 2|b|1

select name, count(*) from keyed group by rollup (id);
--! 42803 column "keyed.name" must appear in the GROUP BY clause or be used in an aggregate function

-- GROUPING within a sub-query means the query around it.
-- Also run with partitions.
create table grouped (a int, b int);
--> CREATE TABLE

insert into grouped values (1, 2), (1, 3), (2, 2);
--> INSERT 0 3

select a, (select grouping(a, b) from (values (1)) v) from grouped group by rollup (a, b) order by 1, 2;
--> 1|0
--> 1|0
--> 1|1
--> 2|0
--> 2|1
--> -|3

select a, (select sum(x + grouping(a)) from (values (1), (2)) v (x)) from grouped group by cube (a) order by 1, 2;
--> 1|3
--> 2|3
--> -|5

select a from grouped group by rollup (a) having (select grouping(a)) = 1;
--> -

select (select grouping(a)) from grouped;
--! 42803 arguments to GROUPING must be grouping expressions of the associated query level

select a, (select grouping(b)) from grouped group by rollup (a);
--! 42803 arguments to GROUPING must be grouping expressions of the associated query level
