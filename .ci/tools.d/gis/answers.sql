-- Reads all that survey.sql creates, and searches through its indexes.
SELECT * FROM geometry_columns ORDER BY 2, 3, 4;
SELECT * FROM geography_columns ORDER BY 2, 3, 4;
SELECT * FROM spatial_ref_sys WHERE auth_name = 'harbour' ORDER BY srid;
SELECT * FROM buoys ORDER BY id;
SELECT * FROM zones ORDER BY id;
SELECT * FROM cables ORDER BY id;
SELECT id, md5(sketches::text), frame, room FROM sketches ORDER BY id;
SELECT * FROM zone_buoys ORDER BY id;
SELECT ST_AsText(ST_Transform(geom, 4326), 7) FROM cables ORDER BY id;
SET enable_seqscan = off;
SELECT id FROM buoys WHERE geom && ST_MakeEnvelope(5.1, 60.1, 5.2, 60.3, 4326) ORDER BY id;
SELECT id FROM buoys ORDER BY geom <-> 'SRID=4326;POINT(5.4321 60.5432)' LIMIT 10;
SELECT id, round(ST_Distance(geog, 'POINT(5.5 60.5)')::numeric, 3) FROM buoys WHERE ST_DWithin(geog, 'POINT(5.5 60.5)', 5000) ORDER BY id;
SELECT id FROM cables WHERE geom &&& 'SRID=990001;POINT(10100 20100 -6)';
