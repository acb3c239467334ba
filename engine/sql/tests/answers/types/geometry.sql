-- Also run with partitions.
create table places (id int primary key, at point, area box, route path, field polygon, range circle, way lseg, edge line);
--> CREATE TABLE

insert into places values
  (1, '(1,2)', '(0,0),(2,2)', '[(0,0),(1,1),(2,0)]', '((0,0),(4,0),(4,4),(0,4))', '<(0,0),2>', '[(0,0),(3,4)]', '{1,-1,0}'),
  (2, point(5, 5), box(point(4, 4), point(6, 7)), '((0,0),(1,1),(2,0))', '(0,0),(1,3),(2,0)', circle(point(5, 5), 1), lseg(point(1, 1), point(1, 5)), line(point(0, 1), point(4, 1)));
--> INSERT 0 2

select * from places order by id;
--> 1|(1,2)|(2,2),(0,0)|[(0,0),(1,1),(2,0)]|((0,0),(4,0),(4,4),(0,4))|<(0,0),2>|[(0,0),(3,4)]|{1,-1,0}
--> 2|(5,5)|(6,7),(4,4)|((0,0),(1,1),(2,0))|((0,0),(1,3),(2,0))|<(5,5),1>|[(1,1),(1,5)]|{0,-1,1}

select id, at <-> '(0,0)' as far, at <@ area, area @> at, range @> at, field @> at from places order by at <-> point(0, 0);
--> 1|2.23606797749979|t|t|f|t
--> 2|7.0710678118654755|t|t|t|f

select id, area(area), width(area), height(area), center(area), diagonal(area), area(range), radius(range), diameter(range) from places order by id;
--> 1|4|2|2|(1,1)|[(2,2),(0,0)]|12.566370614359172|2|4
--> 2|6|2|3|(5,5.5)|[(6,7),(4,4)]|3.141592653589793|1|2

select id, isclosed(route), npoints(route), length(route), area(route), pclose(route), popen(route) from places order by id;
--> 1|f|3|2.8284271247461903|-|((0,0),(1,1),(2,0))|[(0,0),(1,1),(2,0)]
--> 2|t|3|4.82842712474619|1|((0,0),(1,1),(2,0))|[(0,0),(1,1),(2,0)]

select a.area && b.area, a.area << b.area, a.area &< b.area, a.area # b.area, a.area ~= b.area, a.area = b.area, a.area < b.area, a.range && b.range, a.range <-> b.range from places a, places b where a.id = 1 and b.id = 2;
--> f|t|t|-|f|f|t|f|4.0710678118654755

select a.way ?# b.way, a.way # b.way, a.way <-> b.way, a.way ?|| b.way, a.way ?-| b.way, ?| b.way, ?- b.way, @-@ a.way, @@ a.way from places a, places b where a.id = 1 and b.id = 2;
--> t|(1,1.3333333333333333)|0|f|f|t|f|5|(1.5,2)

select a.edge ?# b.edge, a.edge # b.edge, a.edge <-> '(3,0)'::point, point(3, 0) ## a.edge, point(3, 0) ## a.way from places a, places b where a.id = 1 and b.id = 2;
--> t|(1,1)|2.121320343559643|(1.5,1.5)|(1.08,1.44)

select point(1, 2) + point(3, 4), point(1, 2) - point(3, 4), point(1, 2) * point(3, 4), point(1, 2) / point(3, 4), box '(0,0),(1,1)' + point(2, 0), circle '<(1,1),2>' * point(2, 0);
--> (4,6)|(-2,-2)|(-5,10)|(0.44,0.08)|(3,1),(2,0)|<(2,2),4>

select point(1, 1) << point(2, 1), point(1, 1) <<| point(1, 2), point(1, 1) |>> point(1, 0), point(1, 1) ?- point(2, 1), point(1, 1) ?| point(1, 5), point(1, 1) ~= point(1, 1.0000001);
--> t|t|t|t|t|t

select polygon(box '(0,0),(1,2)'), polygon(4, circle '<(0,0),1>') ~= polygon '(-1,0),(0,1),(1,0),(0,-1)', box(polygon '(0,0),(1,2),(3,1)'), circle(box '(0,0),(2,2)'), path(polygon '(0,0),(1,1)'), box(circle '<(0,0),2>');
--> ((0,0),(0,2),(1,2),(1,0))|t|(3,2),(0,0)|<(1,1),1.4142135623730951>|((0,0),(1,1))|(1.414213562373095,1.414213562373095),(-1.414213562373095,-1.414213562373095)

select polygon '(0,0),(4,0),(4,4),(0,4)' && polygon '(3,3),(5,3),(5,5)', polygon '(0,0),(4,0),(4,4),(0,4)' @> polygon '(1,1),(2,1),(2,2)', polygon '(0,0),(4,0),(4,4),(0,4)' <-> point(7, 8);
--> t|t|5

select '(1,2'::point;
--! 22P02 invalid input syntax for type point: "(1,2"

select '<(1,2),-1>'::circle;
--! 22P02 invalid input syntax for type circle: "<(1,2),-1>"

select at from places order by at;
--! 42883 could not identify an ordering operator for type point
--. HINT: Use an explicit ordering operator or modify the query.

create table no_such_column (xmin int);
--! 42701 column name "xmin" conflicts with a system column name

create index on places (at);
--! 42704 data type point has no default operator class for access method "btree"
--. HINT: You must specify an operator class for the index or define a default operator class for the data type.

create index places_at on places using gist (at);
--> CREATE INDEX

select id from places where at <@ box '(0,0),(3,3)';
--> 1

select pg_typeof(at), at::text, at[0], at[1] from places where id = 1;
--> point|(1,2)|1|2

-- A semicolon separates the elements of an array of boxes.
select array[box '(1,1),(0,0)', null, box '(3,3),(2,2)']::text, (array[array[box '(1,1),(0,0)'], array[box '(2,2),(0,0)']])::text;
--> {(1,1),(0,0);NULL;(3,3),(2,2)}|{{(1,1),(0,0)};{(2,2),(0,0)}}

select ('{(1,1),(0,0);(3,3),(2,2)}'::box[])[2], '{{(1,1),(0,0)};{NULL}}'::box[];
--> (3,3),(2,2)|{{(1,1),(0,0)};{NULL}}

select typname, typdelim from pg_type where typname in ('box', '_box', 'point') order by 1;
--> _box|;
--> box|;
--> point|,

-- Casts between shapes.
select b::point, b::lseg, b::polygon, b::circle, p::point, p::path, p::box, p::circle, c::point, c::box, npoints(c::polygon), '(1,2)'::point::box, '[(0,0),(2,4)]'::lseg::point, '((0,0),(1,1),(2,0))'::path::polygon
from (values ('(0,0),(6,8)'::box, '((0,0),(0,8),(6,8),(6,0))'::polygon, '<(1,1),2>'::circle)) v (b, p, c);
--> (3,4)|[(6,8),(0,0)]|((0,0),(0,8),(6,8),(6,0))|<(3,4),5>|(3,4)|((0,0),(0,8),(6,8),(6,0))|(6,8),(0,0)|<(3,4),5>|(1,1)|(2.414213562373095,2.414213562373095),(-0.4142135623730949,-0.4142135623730949)|12|(1,2),(1,2)|(1,2)|((0,0),(1,1),(2,0))

select '[(0,0),(1,1)]'::path::polygon;
--! 22023 open path cannot be converted to polygon

select l::line ## s::lseg from (values ('{1,-1,0}', '[(0,5),(1,9)]'), ('{1,-1,0}', '[(0,5),(9,1)]'), ('{1,-1,0}', '[(0,5),(1,6)]'), ('{0,1,0}', '[(0,5),(3,2)]'), ('{1,0,0}', '[(2,5),(2,2)]')) v (l, s);
--> (0,5)
--> (3.4615384615384617,3.4615384615384617)
--> -
--> (3,2)
--> -

select l::lseg ## s::lseg from (values ('[(0,0),(4,4)]', '[(0,5),(1,9)]'), ('[(0,0),(4,4)]', '[(0,4),(4,0)]'), ('[(0,0),(4,4)]', '[(0,1),(4,5)]'), ('[(2,1),(2,4)]', '[(0,0),(9,0)]'), ('[(0,0),(9,0)]', '[(2,1),(3,4)]')) v (l, s);
--> (0,5)
--> (2,2)
--> -
--> (2,0)
--> (2,1)

select l::lseg ## '(1,1),(3,2)'::box from (values ('[(0,0),(4,4)]'), ('[(5,5),(6,9)]'), ('[(0,3),(9,3)]'), ('[(1.5,1.5),(2,1.5)]'), ('[(-2,0),(0,5)]'), ('[(2,1.5),(9,9)]')) v (l);
--> (1.75,1.75)
--> (3,2)
--> (1,2)
--> (2,1.5)
--> (1,2)
--> (2,1.5)
