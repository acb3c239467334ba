-- A database with each kind of spatial column, for gis_programs.sh. Its coordinates are exact in binary.
INSERT INTO spatial_ref_sys (srid, auth_name, auth_srid, srtext, proj4text)
VALUES (990001, 'harbour', 1, NULL, '+proj=tmerc +lat_0=60 +lon_0=5 +k=1 +x_0=10000 +y_0=20000 +ellps=GRS80 +units=m +no_defs');

CREATE TABLE buoys (id int PRIMARY KEY, name text, geom geometry(Point, 4326) NOT NULL, geog geography(Point, 4326));
INSERT INTO buoys
SELECT i, 'buoy ' || i, point, point
FROM generate_series(1, 2000) i, ST_SetSRID(ST_MakePoint(5 + i * 37 % 1021 / 1024.0, 60 + i * 101 % 2039 / 2048.0), 4326) point;
CREATE INDEX buoys_geom ON buoys USING gist (geom);
CREATE INDEX buoys_geog ON buoys USING gist (geog);

CREATE TABLE zones (
    id int PRIMARY KEY,
    name text,
    geom geometry(Polygon, 4326) CHECK (ST_IsValid(geom)),
    area float8 GENERATED ALWAYS AS (ST_Area(geom)) STORED
);
INSERT INTO zones
SELECT i, 'zone ' || i, ST_Translate(
    'SRID=4326;POLYGON((5 60, 5.25 60, 5.125 60.25, 5 60), (5.0625 60.03125, 5.125 60.125, 5.1875 60.03125, 5.0625 60.03125))'::geometry,
    i % 4 / 4.0, i / 4 / 4.0)
FROM generate_series(0, 15) i;
CREATE INDEX zones_geom ON zones USING gist (geom);
CREATE INDEX zones_centre ON zones USING gist (ST_Centroid(geom)) WHERE id > 3;

CREATE TABLE cables (id int PRIMARY KEY, geom geometry(LineStringZM, 990001) DEFAULT 'SRID=990001;LINESTRING ZM EMPTY');
INSERT INTO cables VALUES (1, 'SRID=990001;LINESTRING(10000 20000 -5 0, 10400 20300 -12.5 500)'), (2, DEFAULT), (3, NULL);
CREATE INDEX cables_geom ON cables USING gist (geom gist_geometry_ops_nd);

CREATE TABLE sketches (id int PRIMARY KEY, geom geometry, geog geography, parts geometry[], frame box2d, room box3d);
INSERT INTO sketches (id, geom) VALUES
    (1, 'POINT EMPTY'), (2, 'POINT M (1 2 3)'), (3, 'MULTIPOINT Z (1 2 3, 4 5 6)'), (4, 'MULTILINESTRING((0 0, 1 1), (2 2, 3 5))'),
    (5, 'MULTIPOLYGON(((0 0, 1 0, 0 1, 0 0)), ((5 5, 6 5, 5 6, 5 5)))'), (6, 'POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))'),
    (7, 'GEOMETRYCOLLECTION(POINT(1 1), GEOMETRYCOLLECTION(LINESTRING(0 0, 1 2)), POLYGON EMPTY)');
-- PostgreSQL stores a value of this size outside its row.
INSERT INTO sketches (id, geom) SELECT 8, ST_MakeLine(ST_MakePoint(i / 256.0, i * i % 997 / 16.0) ORDER BY i) FROM generate_series(1, 20000) i;
UPDATE sketches SET geog = geom, parts = ARRAY[geom, NULL, 'POINT(1 2)'], frame = Box2D(geom), room = Box3D(geom);
CREATE INDEX sketches_order ON sketches (geom) WHERE id < 8;

CREATE VIEW zone_buoys AS
SELECT z.id, count(*) AS buoys, ST_Multi(ST_Collect(b.geom ORDER BY b.id))::geometry(MultiPoint, 4326) AS geom
FROM zones z JOIN buoys b ON ST_Contains(z.geom, b.geom) GROUP BY z.id;
ANALYZE;
