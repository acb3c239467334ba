-- The extensions cube and earthdistance.

create extension earthdistance with schema public;
--! 42704 required extension "cube" is not installed
--. HINT: Use CREATE EXTENSION ... CASCADE to install required extensions too.

create extension earthdistance with schema public cascade;
--> CREATE EXTENSION
--. NOTICE: installing required extension "cube"

select c::cube from unnest(array['1', '(1,2)', '1,2,3', '(1,2),(0,5)', '[(1),(2)]', '(1,2),(1,2)', '()', '(1e100,-inf)']) c;
--> (1)
--> (1, 2)
--> (1, 2, 3)
--> (1, 2),(0, 5)
--> (1),(2)
--> (1, 2)
--> ()
--> (1e+100, -Infinity)

select '(1),(2,3)'::cube;
--! 22P02 invalid input syntax for cube
--- DETAIL: Different point dimensions in (1) and (2,3).
--+ DETAIL: The corners have different dimensions.

select '(1,a)'::cube;
--! 22P02 invalid input syntax for cube
--. DETAIL: syntax error at or near "a"

select '-nan,nan'::cube;
--! 22P02 invalid input syntax for cube
--- DETAIL: syntax error at or near "-"
--+ DETAIL: syntax error at or near "-nan"

select ''::cube;
--! 22P02 invalid input syntax for cube
--- DETAIL: syntax error at end of input
--+ DETAIL: syntax error at or near ""

select cube(1), cube(1, 2), cube(array[1,2]), cube(array[1,2], array[3,4]), cube(cube(1, 2), 3), cube(cube(1), 3, 4), cube('(1,2)');
--> (1)|(1),(2)|(1, 2)|(1, 2),(3, 4)|(1, 3),(2, 3)|(1, 3),(1, 4)|(1, 2)

select cube(array[1,2], array[3]);
--! 2202E UR and LL arrays must be of same length

select cube_dim(c), cube_ll_coord(c, 1), cube_ur_coord(c, 1), cube_ll_coord(c, 9), cube_is_point(c), cube_size(c), c -> 1, c -> 4, c ~> 1, c ~> -4, cube_subset(c, array[2,1,1]), cube_enlarge(c, 1, 3), cube_enlarge(c, -2, 3) from (values ('(3,1),(1,7)'::cube)) v (c);
--> 2|1|3|0|f|12|3|7|1|-7|(1, 3, 3),(7, 1, 1)|(0, 0, -1),(4, 8, 1)|(2, 3),(2, 5)

select '(1)'::cube -> 3;
--! 2202E cube index 3 is out of bounds

select a && b, a @> b, a <@ b, a <-> b, a <#> b, a <=> b, cube_union(a, b), cube_inter(a, b), a < b from (values ('(0,0),(2,2)'::cube, '(1,1),(3,3)'::cube), ('(0,0),(2,2)', '(5,6)'), ('(0,0),(2,2)', '(1)'), ('(1)', '(1,0),(1,2)')) v (a, b);
--> t|f|f|0|0|0|(0, 0),(3, 3)|(1, 1),(2, 2)|t
--> f|f|f|5|7|4|(0, 0),(5, 6)|(5, 6),(2, 2)|t
--> t|t|f|0|0|0|(0, 0),(2, 2)|(1, 0)|t
--> t|f|t|0|0|0|(1, 0),(1, 2)|(1, 0)|t

select earth(), round(earth_distance(ll_to_earth(52.5, 13.4), ll_to_earth(48.9, 2.4))), round(latitude(ll_to_earth(52.5, 13.4))::numeric, 6), round(longitude(ll_to_earth(52.5, -13.4))::numeric, 6), round((point(13.4, 52.5) <@> point(2.4, 48.9))::numeric, 6), round(gc_to_sec(1e6)), round(sec_to_gc(1e9));
--> 6378168|871750|52.500000|-13.400000|541.070387|998976|20037606

select '(1,2,3)'::earth;
--! 23514 value for domain earth violates check constraint "on_surface"

-- Also run with partitions.
create table place (id int, lat float8, lon float8, extent cube);
--> CREATE TABLE

insert into place select g, 40 + g % 37 * 0.31, g % 53 * 0.27, cube(array[g % 17 + g / 1e4, g % 29, g % 5], array[g % 17 + 2, g % 29 + 1, g % 5]) from generate_series(1, 1500) g;
--> INSERT 0 1500

create index on place using gist (ll_to_earth(lat, lon));
--> CREATE INDEX

create index on place using gist (extent);
--> CREATE INDEX

set enable_seqscan = off;
--> SET

select count(*) from place where earth_box(ll_to_earth(45, 7), 100000) @> ll_to_earth(lat, lon);
--> 57

select id from place order by ll_to_earth(lat, lon) <-> ll_to_earth(45.01, 7.02) limit 3;
--> 238
--> 608
--> 609

select count(*) from place where extent && '(3,3,0),(5,5,9)';
--> 51

select count(*) from place where extent @> '(4,4)';
--> 13

select count(*) from place where extent <@ '(0,0,0),(9,9,2)';
--> 135

select id from place order by extent <#> '(-3,-4,-1)', id limit 3;
--> 290
--> 986
--> 1190

select id from place order by extent ~> -1 limit 3;
--> 1495
--> 1478
--> 1461

drop extension cube;
--! 2BP01 cannot drop extension cube because other objects depend on it
--. DETAIL: column extent of table place depends on type cube
--. DETAIL: extension earthdistance depends on extension cube
--. DETAIL: index place_ll_to_earth_idx depends on function ll_to_earth(double precision,double precision)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.
