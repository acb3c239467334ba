-- The extension postgis: types, calls and plans.

create function st_makepoint(x float8, y float8) returns text language sql return 'own';

select st_makepoint(1, 2);

select st_union('a');

select 'POINT(1 2)'::geometry;

drop function st_makepoint;

create extension postgis with schema public;

create table places (id int primary key, name text, geom geometry(Point, 4326), area geometry(MultiPolygonZ), spot geography(point), other geometry);

select attname, format_type(atttypid, atttypmod), atttypmod from pg_attribute where attrelid = 'places'::regclass and attnum > 2 order by attnum;

select f_geometry_column, coord_dimension, srid, type from geometry_columns where f_table_name = 'places' order by 1;

select f_geography_column, coord_dimension, srid, type from geography_columns where f_table_name = 'places';

insert into places (id, name, geom, spot) values (1, 'a', 'POINT(1 2)', 'POINT(-170 10)'), (2, 'b', 'SRID=4326;POINT(3 4)', 'POINT(3 4)'), (3, 'c', 'MULTIPOINT EMPTY', null);

select id, geom, st_asewkt(geom), st_astext(spot) from places order by id;

insert into places (id, geom) values (4, 'SRID=3857;POINT(1 2)');

insert into places (id, geom) values (4, 'LINESTRING(1 2,3 4)');

insert into places (id, geom) values (4, 'POINT(1 2 3)');

select null::geometry(circle);

select geom::bytea, geom::text, geom::json, geom::box2d, geom::box3d, geom::point, geom::geography::geometry = geom from places where id = 1;

select to_json(p), to_jsonb(p) -> 'geom' from (select id, geom from places where id = 2) p;

select array[geom, geom], st_astext(array_to_string(array[geom], '')::geometry) from places where id = 1;

select st_extent(geom), st_3dextent(st_force3d(geom)), st_astext(st_collect(geom order by id)), st_astext(st_makeline(geom order by id desc)), st_astext(st_union(geom)) from places where id < 3;

select st_astext(st_union(geom, 'SRID=4326;POINT(0 0)')), st_astext(st_collect(array[geom, geom])), st_astext(st_makeline(geom, lead(geom) over (order by id))) from places where id < 3 order by id;

select st_astext(st_collect(array_agg(geom order by id))), st_astext(st_union(geom, 2)), st_extent(geom) filter (where false) from places where id < 3;

select id, st_astext(st_makeline(geom) over (order by id)) from places where id < 3 order by id;

select st_asgeojson(geom, options => 1), st_asgeojson(maxdecimaldigits => 0, geom => st_translate(geom, 0.4, 0.4)) from places where id = 1;

select st_asgeojson(p.*) from (select id, name, geom from places where id = 1) p;

select st_area('POLYGON((0 0,0 2,2 2,2 0,0 0))'), st_intersects('POINT(0 0)', 'LINESTRING(0 0,1 1)'), st_xmax('LINESTRING(0 0,3 1)'::geometry);

select st_intersects(geom, 'POINT(1 2)'::geometry) from places where id = 1;

select (st_dump('MULTIPOINT(1 1,2 2)'::geometry)).path, st_astext((st_dump('MULTIPOINT(1 1,2 2)'::geometry)).geom);

select st_astext(st_transform(geom, 3857), 3), st_astext(st_transform(st_transform(geom, 32631), 4326), 6) from places where id = 1;

insert into spatial_ref_sys values (990001, 'own', 1, null, '+proj=merc +ellps=WGS84 +lon_0=10');

select st_asewkt(st_transform(geom, 990001), 4) from places where id = 1;

select round(st_distance(spot, 'POINT(179 10)')::numeric, 3), st_dwithin(spot, 'POINT(179 10)', 1300000) from places where id = 1;

create view named as select id, st_asgeojson(geom, options => 0) as json, geom::geometry(Point, 4326) as geom, st_transform(geom, 3857) as mercator, geom && st_makeenvelope(0, 0, 2, 3, 4326) as is_near from places;

select pg_get_viewdef('named');

select id, json, is_near from named order by id;

select f_geometry_column, srid, type from geometry_columns where f_table_name = 'named' order by 1;

create table grid (id int primary key, geom geometry, spot geography, mercator geometry generated always as (st_transform(geom, 3857)) stored);

insert into grid select n, g, g from generate_series(0, 899) n, st_setsrid(st_makepoint(n % 30 * 12 - 174, n / 30 * 5.5 - 80), 4326) g;

insert into grid values (900, null, null), (901, 'SRID=4326;POINT EMPTY', 'POINT EMPTY'), (902, 'SRID=4326;LINESTRING(-10 -10,30 3)', 'LINESTRING(170 70,-10 75)');

create index on grid using gist (geom);

create index on grid using gist (spot);

create index on grid using gist (mercator gist_geometry_ops_nd);

create index on grid (geom);

create index on grid using gist (st_transform(geom, 3857));

analyze grid;

select string_agg(id::text, ',' order by id) from grid where st_intersects(geom, st_makeenvelope(-7, -3, 7, 3, 4326));

select string_agg(id::text, ',' order by id) from grid where st_contains(st_buffer('SRID=4326;POINT(6 2.5)'::geometry, 6), geom);

select string_agg(id::text, ',' order by id) from grid where st_dwithin('SRID=4326;POINT(6 2.5)', geom, 5.5);

select string_agg(id::text, ',' order by id) from grid where st_dwithin(spot, 'POINT(180 79)', 600000);

select string_agg(id::text, ',' order by id) from grid where st_equals(geom, 'SRID=4326;POINT(18 8)'::geometry) or geom ~= 'POINT(6 2.5)';

select string_agg(id::text, ',' order by id) from grid where geom << 'POINT(-162 0)' and geom |>> 'POINT(0 70)' or 'LINESTRING(0 0,7 3)' ~ geom;

select string_agg(id::text, ',' order by id) from grid where mercator &&& 'BOX3D(0 0 0,700000 300000 5)'::box3d;

select id from grid order by geom <-> 'SRID=4326;POINT(7 3)' limit 4;

select id from grid order by spot <-> 'POINT(179 1)' limit 3;

select p.id, g.id from places p join grid g on st_dwithin(g.geom, p.geom, 4) order by 1, 2;

select count(distinct geom), count(*) filter (where geom = 'SRID=4326;POINT(6 2.5)') from grid;

select encode(st_asmvt(t, 'places', 256), 'hex') from (select id, name, st_asmvtgeom(st_transform(geom, 3857), st_tileenvelope(1, 1, 0), extent => 256) from places where id < 3 order by id) t;

select st_astext(geom) from st_squaregrid(size => 1, bounds => 'POINT(0.5 0.5)'::geometry);

select objoid::regclass, initprivs from pg_init_privs where privtype = 'e' order by objoid::regclass::text;
