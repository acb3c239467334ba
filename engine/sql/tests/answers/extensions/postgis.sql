-- The extension postgis: types, calls and plans.
-- Not run in mode migrated: the extension needs the present catalog.

create function st_makepoint(x float8, y float8) returns text language sql return 'own';
--> CREATE FUNCTION

select st_makepoint(1, 2);
--> own

select st_union('a');
--! 42883 function st_union(unknown) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select 'POINT(1 2)'::geometry;
--! 42704 type "geometry" does not exist

drop function st_makepoint;
--> DROP FUNCTION

create extension postgis with schema public;
--> CREATE EXTENSION

-- Also run with partitions.
create table places (id int primary key, name text, geom geometry(Point, 4326), area geometry(MultiPolygonZ), spot geography(point), other geometry);
--> CREATE TABLE

select attname, format_type(atttypid, atttypmod), atttypmod from pg_attribute where attrelid = 'places'::regclass and attnum > 2 order by attnum;
--> geom|geometry(Point,4326)|1107460
--> area|geometry(MultiPolygonZ)|26
--> spot|geography(Point,4326)|1107460
--> other|geometry|-1

select f_geometry_column, coord_dimension, srid, type from geometry_columns where f_table_name = 'places' order by 1;
--> area|3|0|MULTIPOLYGON
--> geom|2|4326|POINT
--> other|2|0|GEOMETRY

select f_geography_column, coord_dimension, srid, type from geography_columns where f_table_name = 'places';
--> spot|2|4326|Point

insert into places (id, name, geom, spot) values (1, 'a', 'POINT(1 2)', 'POINT(-170 10)'), (2, 'b', 'SRID=4326;POINT(3 4)', 'POINT(3 4)'), (3, 'c', 'MULTIPOINT EMPTY', null);
--> INSERT 0 3

select id, geom, st_asewkt(geom), st_astext(spot) from places order by id;
--> 1|0101000020E6100000000000000000F03F0000000000000040|SRID=4326;POINT(1 2)|POINT(-170 10)
--> 2|0101000020E610000000000000000008400000000000001040|SRID=4326;POINT(3 4)|POINT(3 4)
--> 3|0101000020E6100000000000000000F87F000000000000F87F|SRID=4326;POINT EMPTY|-

insert into places (id, geom) values (4, 'SRID=3857;POINT(1 2)');
--! 22023 Geometry SRID (3857) does not match column SRID (4326)

insert into places (id, geom) values (4, 'LINESTRING(1 2,3 4)');
--! 22023 Geometry type (LineString) does not match column type (Point)

insert into places (id, geom) values (4, 'POINT(1 2 3)');
--! 22023 Geometry has Z dimension but column does not

select null::geometry(circle);
--! 22023 Invalid geometry type modifier: circle

select geom::bytea, geom::text, geom::json, geom::box2d, geom::box3d, geom::point, geom::geography::geometry = geom from places where id = 1;
--> \x0101000020e6100000000000000000f03f0000000000000040|0101000020E6100000000000000000F03F0000000000000040|{"type":"Point","crs":{"type":"name","properties":{"name":"EPSG:4326"}},"coordinates":[1,2]}|BOX(1 2,1 2)|BOX3D(1 2 0,1 2 0)|(1,2)|t

select to_json(p), to_jsonb(p) -> 'geom' from (select id, geom from places where id = 2) p;
--> {"id":2,"geom":{"type":"Point","crs":{"type":"name","properties":{"name":"EPSG:4326"}},"coordinates":[3,4]}}|{"crs": {"type": "name", "properties": {"name": "EPSG:4326"}}, "type": "Point", "coordinates": [3, 4]}

select array[geom, geom], st_astext(array_to_string(array[geom], '')::geometry) from places where id = 1;
--> {0101000020E6100000000000000000F03F0000000000000040:0101000020E6100000000000000000F03F0000000000000040}|POINT(1 2)

select st_extent(geom), st_3dextent(st_force3d(geom)), st_astext(st_collect(geom order by id)), st_astext(st_makeline(geom order by id desc)), st_astext(st_union(geom)) from places where id < 3;
--> BOX(1 2,3 4)|BOX3D(1 2 0,3 4 0)|MULTIPOINT((1 2),(3 4))|LINESTRING(3 4,1 2)|MULTIPOINT((1 2),(3 4))

select st_astext(st_union(geom, 'SRID=4326;POINT(0 0)')), st_astext(st_collect(array[geom, geom])), st_astext(st_makeline(geom, lead(geom) over (order by id))) from places where id < 3 order by id;
--> MULTIPOINT((1 2),(0 0))|MULTIPOINT((1 2),(1 2))|LINESTRING(1 2,3 4)
--> MULTIPOINT((3 4),(0 0))|MULTIPOINT((3 4),(3 4))|-

select st_astext(st_collect(array_agg(geom order by id))), st_astext(st_union(geom, 2)), st_extent(geom) filter (where false) from places where id < 3;
--> MULTIPOINT((1 2),(3 4))|MULTIPOINT((2 2),(4 4))|-

select id, st_astext(st_makeline(geom) over (order by id)) from places where id < 3 order by id;
--> 1|LINESTRING(1 2)
--> 2|LINESTRING(1 2,3 4)

select st_asgeojson(geom, options => 1), st_asgeojson(maxdecimaldigits => 0, geom => st_translate(geom, 0.4, 0.4)) from places where id = 1;
--> {"type":"Point","bbox":[1.000000000,2.000000000,1.000000000,2.000000000],"coordinates":[1,2]}|{"type":"Point","coordinates":[1,2]}

select st_asgeojson(p.*) from (select id, name, geom from places where id = 1) p;
--> {"type": "Feature", "geometry": {"type":"Point","coordinates":[1,2]}, "properties": {"id": 1, "name": "a"}}

select st_area('POLYGON((0 0,0 2,2 2,2 0,0 0))'), st_intersects('POINT(0 0)', 'LINESTRING(0 0,1 1)'), st_xmax('LINESTRING(0 0,3 1)'::geometry);
--> 4|t|3

select st_intersects(geom, 'POINT(1 2)'::geometry) from places where id = 1;
--! XX000 ST_Intersects: Operation on mixed SRID geometries (Point, 4326) != (Point, 0)

select (st_dump('MULTIPOINT(1 1,2 2)'::geometry)).path, st_astext((st_dump('MULTIPOINT(1 1,2 2)'::geometry)).geom);
--> {1}|POINT(1 1)
--> {2}|POINT(2 2)

select st_astext(st_transform(geom, 3857), 3), st_astext(st_transform(st_transform(geom, 32631), 4326), 6) from places where id = 1;
--> POINT(111319.491 222684.209)|POINT(1 2)

insert into spatial_ref_sys values (990001, 'own', 1, null, '+proj=merc +ellps=WGS84 +lon_0=10');
--> INSERT 0 1

select st_asewkt(st_transform(geom, 990001), 4) from places where id = 1;
--> SRID=990001;POINT(-1001875.4171 221194.0772)

select round(st_distance(spot, 'POINT(179 10)')::numeric, 3), st_dwithin(spot, 'POINT(179 10)', 1300000) from places where id = 1;
--> 1205976.953|t

create view named as select id, st_asgeojson(geom, options => 0) as json, geom::geometry(Point, 4326) as geom, st_transform(geom, 3857) as mercator, geom && st_makeenvelope(0, 0, 2, 3, 4326) as is_near from places;
--> CREATE VIEW

select pg_get_viewdef('named');
-->  SELECT places.id,
-->     st_asgeojson(places.geom, options => 0) AS json,
-->     places.geom,
-->     st_transform(places.geom, 3857) AS mercator,
-->     (places.geom && st_makeenvelope((0)::double precision, (0)::double precision, (2)::double precision, (3)::double precision, 4326)) AS is_near
-->    FROM places;

select id, json, is_near from named order by id;
--> 1|{"type":"Point","coordinates":[1,2]}|t
--> 2|{"type":"Point","coordinates":[3,4]}|f
--> 3|{"type":"Point","coordinates":[]}|f

select f_geometry_column, srid, type from geometry_columns where f_table_name = 'named' order by 1;
--> geom|4326|POINT
--> mercator|0|GEOMETRY

create table grid (id int primary key, geom geometry, spot geography, mercator geometry generated always as (st_transform(geom, 3857)) stored);
--> CREATE TABLE

insert into grid select n, g, g from generate_series(0, 899) n, st_setsrid(st_makepoint(n % 30 * 12 - 174, n / 30 * 5.5 - 80), 4326) g;
--> INSERT 0 900

insert into grid values (900, null, null), (901, 'SRID=4326;POINT EMPTY', 'POINT EMPTY'), (902, 'SRID=4326;LINESTRING(-10 -10,30 3)', 'LINESTRING(170 70,-10 75)');
--> INSERT 0 3

create index on grid using gist (geom);
--> CREATE INDEX

create index on grid using gist (spot);
--> CREATE INDEX

create index on grid using gist (mercator gist_geometry_ops_nd);
--> CREATE INDEX

create index on grid (geom);
--> CREATE INDEX

create index on grid using gist (st_transform(geom, 3857));
--> CREATE INDEX

create index on grid using gist (public.geography(geom)) where id < 900;
--> CREATE INDEX

cluster grid using grid_geom_idx;
--> CLUSTER

analyze grid;
--> ANALYZE

select string_agg(id::text, ',' order by id) from grid where st_intersects(geom, st_makeenvelope(-7, -3, 7, 3, 4326));
--> 434,435,464,465

select string_agg(id::text, ',' order by id) from grid where st_contains(st_buffer('SRID=4326;POINT(6 2.5)'::geometry, 6), geom);
--> 435,465,495

select string_agg(id::text, ',' order by id) from grid where st_dwithin('SRID=4326;POINT(6 2.5)', geom, 5.5);
--> 435,465,495

select string_agg(id::text, ',' order by id) from grid where st_dwithin(spot, 'POINT(180 79)', 600000);
--> 840,869,870,871,898,899,902

select string_agg(id::text, ',' order by id) from grid where st_equals(geom, 'SRID=4326;POINT(18 8)'::geometry) or geom ~= 'POINT(6 2.5)';
--> 465,496

select string_agg(id::text, ',' order by id) from grid where geom << 'POINT(-162 0)' and geom |>> 'POINT(0 70)' or 'LINESTRING(0 0,7 3)' ~ geom;
--> 465,840,870

select string_agg(id::text, ',' order by id) from grid where mercator &&& 'BOX3D(0 0 0,700000 300000 5)'::box3d;
--> 465,902

select id from grid order by geom <-> 'SRID=4326;POINT(7 3)' limit 4;
--> 465
--> 495
--> 435
--> 902

select id from grid order by spot <-> 'POINT(179 1)' limit 3;
--> 479
--> 449
--> 450

select p.id, g.id from places p join grid g on st_dwithin(g.geom, p.geom, 4) order by 1, 2;
--> 2|465

select count(distinct geom), count(*) filter (where geom = 'SRID=4326;POINT(6 2.5)') from grid;
--> 902|1

select encode(st_asmvt(t, 'places', 256), 'hex') from (select id, name, st_asmvtgeom(st_transform(geom, 3857), st_tileenvelope(1, 1, 0), extent => 256) from places where id < 3 order by id) t;
--> 1a490a06706c61636573120e120400000101180122040902fa03120e120400020103180122040908f4031a0269641a046e616d652202280122030a01612202280222030a01622880027802

select st_astext(geom) from st_squaregrid(size => 1, bounds => 'POINT(0.5 0.5)'::geometry);
--> POLYGON((0 0,0 1,1 1,1 0,0 0))

select objoid::regclass, initprivs from pg_init_privs where privtype = 'e' order by objoid::regclass::text;
--> geography_columns|{postgres=arwdDxt/postgres,=r/postgres}
--> geometry_columns|{postgres=arwdDxt/postgres,=r/postgres}
--> spatial_ref_sys|{postgres=arwdDxt/postgres,=r/postgres}

select pg_typeof(coalesce(spot, geom)), spot = geom, geom && geom::box2d, geom::box2d && geom::box2d from places where id = 2;
--> geography|t|t|t

select indexdef from pg_indexes where tablename = 'grid' and indexdef like '%gist (geom)%';
--> CREATE INDEX grid_geom_idx ON answers.grid USING gist (geom)

select st_asgml(v, 'POINT(1 2)'::geography, 2, 1, '') from generate_series(2, 3) v order by v;
--> <Point srsName="urn:ogc:def:crs:EPSG::4326"><coordinates>1,2</coordinates></Point>
--> <Point srsName="urn:ogc:def:crs:EPSG::4326"><pos srsDimension="2">2 1</pos></Point>
