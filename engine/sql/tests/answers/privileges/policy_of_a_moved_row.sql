-- A policy checks a row that moves to another partition after the BEFORE INSERT triggers of that partition.
CREATE ROLE mover;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO mover;
--> GRANT

CREATE TABLE items (id int, tenant text) PARTITION BY RANGE (id);
--> CREATE TABLE

CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (10);
--> CREATE TABLE

CREATE TABLE given_away PARTITION OF items FOR VALUES FROM (10) TO (20);
--> CREATE TABLE

CREATE TABLE taken_back PARTITION OF items FOR VALUES FROM (20) TO (30);
--> CREATE TABLE

CREATE TABLE high PARTITION OF items DEFAULT;
--> CREATE TABLE

INSERT INTO items VALUES (1, 'mine'), (2, 'mine');
--> INSERT 0 2

CREATE FUNCTION reassign() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.tenant := TG_ARGV[0]; RETURN NEW; END $$;
--> CREATE FUNCTION

CREATE TRIGGER t BEFORE INSERT ON given_away FOR EACH ROW EXECUTE FUNCTION reassign('other');
--> CREATE TRIGGER

CREATE TRIGGER t BEFORE INSERT ON taken_back FOR EACH ROW EXECUTE FUNCTION reassign('mine');
--> CREATE TRIGGER

ALTER TABLE items ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE

CREATE POLICY own ON items USING (tenant = 'mine');
--> CREATE POLICY

GRANT ALL ON items TO mover;
--> GRANT

SET ROLE mover;
--> SET

UPDATE items SET id = 15 WHERE id = 1;
--! 42501 new row violates row-level security policy for table "items"

UPDATE items SET id = 35, tenant = 'other' WHERE id = 1;
--! 42501 new row violates row-level security policy for table "items"

MERGE INTO items USING (SELECT 1 AS n) s ON id = n WHEN MATCHED THEN UPDATE SET id = 15;
--! 42501 new row violates row-level security policy for table "items"

UPDATE items SET id = 25, tenant = 'other' WHERE id = 1;
--> UPDATE 1

RESET ROLE;
--> RESET

SELECT * FROM items ORDER BY id;
--> 2|mine
--> 25|mine

DROP OWNED BY mover;
--> DROP OWNED

DROP ROLE mover;
--> DROP ROLE
