-- A deferred trigger runs with the function and the transaction mode of the time when it fires.
CREATE TABLE fired (version text);
--> CREATE TABLE

CREATE TABLE watched (n int);
--> CREATE TABLE

CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO fired VALUES ('old'); RETURN NULL; END $$;
--> CREATE FUNCTION

CREATE CONSTRAINT TRIGGER noted AFTER INSERT ON watched DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note();
--> CREATE TRIGGER

BEGIN;
--> BEGIN

INSERT INTO watched VALUES (1);
--> INSERT 0 1

CREATE OR REPLACE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO fired VALUES ('new'); RETURN NULL; END $$;
--> CREATE FUNCTION

COMMIT;
--> COMMIT

BEGIN;
--> BEGIN

INSERT INTO watched VALUES (2);
--> INSERT 0 1

SET TRANSACTION READ ONLY;
--> SET

COMMIT;
--! 25006 cannot execute INSERT in a read-only transaction

SELECT * FROM fired;
--> new
