-- Privileges that a statement needs besides the obvious one.
CREATE ROLE heir;
--> CREATE ROLE

CREATE ROLE donor IN ROLE heir;
--> CREATE ROLE

GRANT ALL ON SCHEMA answers TO donor;
--> GRANT

SELECT lo_from_bytea(7777, 'secret');
--> 7777

GRANT UPDATE ON LARGE OBJECT 7777 TO donor;
--> GRANT

CREATE FUNCTION add_up(int, int) RETURNS int LANGUAGE sql AS 'SELECT $1 + $2';
--> CREATE FUNCTION

SET ROLE donor;
--> SET

SELECT loread(lo_open(7777, 131072), 10);
--! 42501 permission denied for large object 7777

SELECT lo_put(7777, 0, 'x');
--! 42501 permission denied for large object 7777

CREATE AGGREGATE total(int) (sfunc = add_up, stype = int, initcond = 0);
--> CREATE AGGREGATE

SELECT total(1);
--> 1

REASSIGN OWNED BY donor TO heir;
--! 42501 permission denied for schema answers

ALTER ROLE donor SET app.tenant = 1;
--! 42501 permission denied to set parameter "app.tenant"

ALTER ROLE donor SET work_mem = '5MB';
--> ALTER ROLE

RESET ROLE;
--> RESET

ALTER ROLE donor SET app.tenant = 1;
--> ALTER ROLE

REVOKE EXECUTE ON FUNCTION add_up FROM PUBLIC;
--> REVOKE

SELECT total(1);
--! 42501 permission denied for function add_up

DROP AGGREGATE total(int);
--> DROP AGGREGATE

CREATE SCHEMA donated AUTHORIZATION donor;
--> CREATE SCHEMA

SET ROLE donor;
--> SET

REASSIGN OWNED BY donor TO heir;
--! 42501 permission denied for database postgres

ALTER ROLE donor RESET app.tenant;
--! 42501 permission denied to set parameter "app.tenant"

ALTER ROLE donor RESET ALL;
--> ALTER ROLE

RESET ROLE;
--> RESET

SELECT rolconfig FROM pg_roles WHERE rolname = 'donor';
--> {app.tenant=1}

CREATE TABLE granted (n int);
--> CREATE TABLE

GRANT SELECT ON granted TO heir;
--> GRANT

SET ROLE donor;
--> SET

SET client_min_messages = error;
--> SET

DROP OWNED BY heir;
--> DROP OWNED

RESET client_min_messages;
--> RESET

SELECT has_table_privilege('heir', 'granted', 'SELECT');
--> t

RESET ROLE;
--> RESET

DROP OWNED BY heir;
--> DROP OWNED

SELECT lo_unlink(7777);
--> 1

DROP OWNED BY donor;
--> DROP OWNED

DROP ROLE donor, heir;
--> DROP ROLE
