-- Changes the rows of survey.sql while they are replicated.
UPDATE buoys SET geom = ST_Translate(geom, 0.0625, 0) WHERE id % 7 = 0;
DELETE FROM buoys WHERE id % 11 = 0;
INSERT INTO buoys SELECT max(id) + 1, 'new', 'POINT(5.5 60.5)', 'POINT(5.5 60.5)' FROM buoys;
UPDATE zones SET geom = ST_Envelope(geom) WHERE id = 5;
UPDATE cables SET geom = ST_Reverse(geom);
UPDATE sketches SET frame = 'BOX(0 0, 1 1)' WHERE id = 8;
