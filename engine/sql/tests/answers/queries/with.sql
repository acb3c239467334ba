with recursive halves(size) as (values (96) union all select size / 2 from halves where size % 2 = 0) select min(size), count(*) from halves;
--> 3|6

with recursive clock(hand) as (select 2 union select (hand + 9) % 12 from clock) select hand from clock order by hand;
--> 2
--> 5
--> 8
--> 11

with recursive endless as (select 5 as power union all select power * 5 from endless) select power from endless limit 3;
--> 5
--> 25
--> 125

-- Also run with partitions.
create table tree (id int, parent int, name text);
--> CREATE TABLE

insert into tree values (1, null, 'root'), (2, 1, 'a'), (3, 1, 'b'), (4, 2, 'c'), (5, 4, 'd');
--> INSERT 0 5

with recursive up as (select id, parent, name, 0 as depth from tree where id = 5 union all select t.id, t.parent, t.name, depth + 1 from tree t join up on t.id = up.parent) select name, depth from up order by depth;
--> d|0
--> c|1
--> a|2
--> root|3

with recursive down(id, path) as (select id, name from tree where parent is null union all select t.id, path || '/' || t.name from tree t, down d where t.parent = d.id) select path from down order by path;
--> root
--> root/a
--> root/a/c
--> root/a/c/d
--> root/b

select t.id, (with recursive up as (select parent from tree where id = t.id union all select x.parent from tree x, up where x.id = up.parent) select count(parent) from up) from tree t order by id;
--> 1|0
--> 2|1
--> 3|1
--> 4|2
--> 5|3

with recursive countdown(rest) as (select 3 union all select rest - 1 from countdown where rest > 1), squares(area) as (select rest * rest from countdown) table squares order by area;
--> 1
--> 4
--> 9

with recursive shown as (select rest from countdown), countdown(rest) as (select 3 union all select rest - 1 from countdown where rest > 1) table shown order by rest;
--> 1
--> 2
--> 3

with recursive savings(amount) as (select 100 union all select amount * 1.05 from savings where amount < 120) table savings;
--! 42804 recursive query "savings" column 1 has type integer in non-recursive term but type numeric overall
--. HINT: Cast the output of the non-recursive term to the correct type.

with recursive backwards(step) as (select step from backwards union all values (0)) table backwards;
--! 42P19 recursive reference to query "backwards" must not appear within its non-recursive term

with recursive mirror(image) as (select image from mirror) table mirror;
--! 42P19 recursive query "mirror" does not have the form non-recursive-term UNION [ALL] recursive-term

with recursive nested(level) as (values (0) union all select 9 where 0 in (select level from nested)) table nested;
--! 42P19 recursive reference to query "nested" must not appear within a subquery

with recursive countdown(rest) as (select 3 union all select rest - 1 from countdown where rest > 1 order by rest) table countdown;
--! 0A000 ORDER BY in a recursive query is not implemented

with recursive hen as (table egg), egg as (table hen) table hen;
--! 0A000 mutual recursion between WITH items is not implemented

-- SEARCH and CYCLE.
with recursive down as (select id, parent from tree where parent is null union all select t.id, t.parent from tree t, down where t.parent = down.id) search depth first by id set o select id, o from down order by o;
--> 1|{(1)}
--> 2|{(1),(2)}
--> 4|{(1),(2),(4)}
--> 5|{(1),(2),(4),(5)}
--> 3|{(1),(3)}

with recursive down as (select id, parent from tree where parent is null union all select t.id, t.parent from tree t, down where t.parent = down.id) search breadth first by id set o select * from down order by o;
--> 1|-|(0,1)
--> 2|1|(1,2)
--> 3|1|(1,3)
--> 4|2|(2,4)
--> 5|4|(3,5)

-- Also run with partitions.
create table edge (a int, b int);
--> CREATE TABLE

insert into edge values (1, 2), (2, 3), (3, 1), (3, 4);
--> INSERT 0 4

with recursive walk as (select a, b from edge where a = 1 union all select e.a, e.b from edge e, walk w where e.a = w.b) cycle a, b set is_cycle using path select * from walk order by path;
--> 1|2|f|{"(1,2)"}
--> 2|3|f|{"(1,2)","(2,3)"}
--> 3|1|f|{"(1,2)","(2,3)","(3,1)"}
--> 1|2|t|{"(1,2)","(2,3)","(3,1)","(1,2)"}
--> 3|4|f|{"(1,2)","(2,3)","(3,4)"}

with recursive walk as (select b from edge where a = 1 union all select e.b from edge e, walk w where e.a = w.b) cycle b set c to 'y' default 'n' using path select b, c from walk order by path;
--> 2|n
--> 3|n
--> 1|n
--> 2|y
--> 4|n

-- A query that is read twice runs once.
create sequence s;
--> CREATE SEQUENCE

with w as (select nextval('s') as n) select a.n = b.n from w a, w b;
--> t

with w as materialized (select 1 as n) select * from w;
--> 1

with w as not materialized (select generate_series(1, 3) as n) select count(*) from w a, w b;
--> 9

with w(x) as (select generate_series(1, 5000)) select count(*), sum(a.x) from w a join w b on a.x = b.x + 1;
--> 4999|12502499

with w as (select 1 / 0) select 1;
--> 1

-- Changes of rows.
-- Also run with partitions.
create table p (id int primary key, v int);
--> CREATE TABLE

with i as (insert into p values (1, 10), (2, 20) returning id, v) select sum(v), count(*) from i;
--> 30|2

with i as (insert into p values (3, 30) returning *) select (select count(*) from p), i.* from i;
--> 2|3|30

with d as (delete from p where id < 3 returning *) insert into p select id + 10, v from d returning *;
--> 11|10
--> 12|20

with u as (update p set v = v + 1 returning id, v) select * from u order by id;
--> 3|31
--> 11|11
--> 12|21

with u as (update p set v = 0) select count(*) from p where v > 0;
--> 3

select * from p order by id;
--> 3|0
--> 11|0
--> 12|0

with i as (insert into p values (50, 1)) select * from i;
--! 0A000 WITH query "i" does not have a RETURNING clause

with i as (insert into p values (51, 1)), j as (insert into p values (52, 1) returning id) select * from j;
--> 52

select count(*) from p;
--> 5

select * from (with i as (insert into p values (60, 1) returning id) select * from i) x;
--! 0A000 WITH clause containing a data-modifying statement must be at the top level

with i as (insert into p values ((select max(id) + 100 from p), 7) returning id) select (select count(*) from i), (select min(id) from i) = max(id) + 100 from p;
--> 1|t

-- What reads the rows of a round within the recursive part is of that round.
with recursive links (id, link) as (values (1, 17), (2, 17), (3, 17), (4, 17)), found (id, link) as (
  select 0, 17
  union all (
    with later as (select links.id, found.link, min(links.id) over () as first from links join found using (link) where links.id > found.id),
    next as (select id, link from later where id = first)
    select * from next union all select n.id, n.link from next n where n.link = 0))
select * from found;
--> 0|17
--> 1|17
--> 2|17
--> 3|17
--> 4|17

with recursive counted (n) as (
  select 1
  union all (
    with last as materialized (select n from counted)
    select (select max(n) from last) + 1 from last where n < 5))
select * from counted;
--> 1
--> 2
--> 3
--> 4
--> 5
