-- The usage views of information_schema show only the types that the role owns or may use.
CREATE ROLE reader;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO reader;
--> GRANT

CREATE DOMAIN d AS int;
--> CREATE DOMAIN

CREATE TYPE c AS (a int, b text[]);
--> CREATE TYPE

REVOKE ALL ON TYPE c, d FROM PUBLIC;
--> REVOKE

CREATE TABLE t (a d);
--> CREATE TABLE

GRANT SELECT ON t TO reader;
--> GRANT

PREPARE counts AS SELECT (SELECT count(*) FROM information_schema.column_udt_usage WHERE table_schema = 'answers' AND table_name = 't'), (SELECT count(*) FROM information_schema.column_domain_usage WHERE table_schema = 'answers'), (SELECT count(*) FROM information_schema.domain_udt_usage WHERE domain_schema = 'answers'), (SELECT count(*) FROM information_schema.data_type_privileges WHERE object_schema = 'answers' AND object_name = 'c'), (SELECT count(*) FROM information_schema.element_types WHERE object_schema = 'answers');
--> PREPARE

EXECUTE counts;
--> 1|1|1|2|1

SET ROLE reader;
--> SET

EXECUTE counts;
--> 0|0|0|0|0

RESET ROLE;
--> RESET

DROP OWNED BY reader;
--> DROP OWNED

DROP ROLE reader;
--> DROP ROLE
