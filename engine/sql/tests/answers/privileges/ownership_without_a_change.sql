-- A statement needs its privilege even if it would change nothing.
CREATE ROLE stranger;
--> CREATE ROLE

GRANT ALL ON SCHEMA answers TO stranger;
--> GRANT

CREATE TABLE theirs (id int);
--> CREATE TABLE

CREATE INDEX theirs_id ON theirs (id);
--> CREATE INDEX

CREATE VIEW their_view AS TABLE theirs;
--> CREATE VIEW

CREATE SEQUENCE their_sequence;
--> CREATE SEQUENCE

CREATE DOMAIN their_domain AS int;
--> CREATE DOMAIN

REVOKE ALL ON TYPE their_domain FROM PUBLIC;
--> REVOKE

SET ROLE stranger;
--> SET

ALTER TABLE theirs OWNER TO SESSION_USER;
--! 42501 must be owner of table theirs

ALTER VIEW their_view OWNER TO SESSION_USER;
--! 42501 must be owner of view their_view

ALTER SEQUENCE their_sequence OWNER TO SESSION_USER;
--! 42501 must be owner of sequence their_sequence

ALTER INDEX theirs_id OWNER TO stranger;
--! 42501 must be owner of index theirs_id

ALTER TABLE theirs SET SCHEMA answers;
--! 42501 must be owner of table theirs

REINDEX TABLE theirs;
--! 42501 must be owner of table theirs

CREATE VIEW mine AS SELECT NULL::their_domain AS a;
--! 42501 permission denied for type their_domain

CREATE TABLE copied (LIKE pg_authid);
--! 42501 permission denied for table pg_authid

SELECT count(*) FROM pg_replication_origin_status;
--! 42501 permission denied for view pg_replication_origin_status

RESET ROLE;
--> RESET

DROP OWNED BY stranger;
--> DROP OWNED

DROP ROLE stranger;
--> DROP ROLE
