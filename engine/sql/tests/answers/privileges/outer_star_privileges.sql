-- Every way to read all columns of an outer query's table needs SELECT on them, and applies its SELECT policies.
CREATE ROLE onlooker;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO onlooker;
--> GRANT

CREATE TABLE partly (id int, hidden text);
--> CREATE TABLE

INSERT INTO partly VALUES (1, 'secret');
--> INSERT 0 1

CREATE TABLE filtered (id int, note text);
--> CREATE TABLE

INSERT INTO filtered VALUES (1, 'public'), (2, 'secret');
--> INSERT 0 2

ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE

CREATE POLICY readable ON filtered FOR SELECT USING (id = 1);
--> CREATE POLICY

CREATE POLICY deletable ON filtered FOR DELETE USING (true);
--> CREATE POLICY

GRANT SELECT (id), DELETE, UPDATE ON partly TO onlooker;
--> GRANT

GRANT SELECT, DELETE ON filtered TO onlooker;
--> GRANT

SET ROLE onlooker;
--> SET

SELECT z.* FROM partly, LATERAL (SELECT partly.*) z;
--! 42501 permission denied for table partly

SELECT (SELECT z FROM (SELECT (p).*) z) FROM partly p;
--! 42501 permission denied for table partly

SELECT (SELECT row(p.*)) FROM partly p;
--! 42501 permission denied for table partly

SELECT z.* FROM partly p, LATERAL (VALUES (p.*)) z;
--! 42501 permission denied for table partly

SELECT z.* FROM partly p, LATERAL (SELECT (SELECT y FROM (SELECT p.*) y)) z;
--! 42501 permission denied for table partly

SELECT id FROM partly p WHERE (1, 'secret') IN (SELECT p.*);
--! 42501 permission denied for table partly

SELECT z.* FROM (partly CROSS JOIN (SELECT 1 AS one) o) j, LATERAL (SELECT j.*) z;
--! 42501 permission denied for table partly

SELECT z.* FROM partly, LATERAL (SELECT partly.id) z;
--> 1

DELETE FROM partly RETURNING (SELECT z FROM (SELECT partly.*) z);
--! 42501 permission denied for table partly

UPDATE partly p SET (id, hidden) = (SELECT p.*);
--! 42501 permission denied for table partly

DELETE FROM filtered RETURNING (SELECT z FROM (SELECT filtered.*) z);
--> (1,public)

RESET ROLE;
--> RESET

SELECT * FROM filtered;
--> 2|secret

DROP OWNED BY onlooker;
--> DROP OWNED

DROP ROLE onlooker;
--> DROP ROLE
