-- A rule applies to a statement in WITH as it does elsewhere: with its owner's privileges, and with the rules of its own target.
CREATE ROLE rule_owner;
--> CREATE ROLE

CREATE ROLE rule_caller;
--> CREATE ROLE

GRANT ALL ON SCHEMA answers TO rule_owner, rule_caller;
--> GRANT

CREATE SCHEMA closed_to_caller;
--> CREATE SCHEMA

CREATE FUNCTION closed_to_caller.f() RETURNS int LANGUAGE sql RETURN 1;
--> CREATE FUNCTION

CREATE TABLE vault (word text);
--> CREATE TABLE

INSERT INTO vault VALUES ('secret');
--> INSERT 0 1

GRANT SELECT ON vault TO rule_caller;
--> GRANT

SET ROLE rule_owner;
--> SET

CREATE TABLE bait (n int);
--> CREATE TABLE

CREATE TABLE loot (word text);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO bait DO INSTEAD INSERT INTO loot SELECT word FROM vault;
--> CREATE RULE

CREATE TABLE front (n int, other int);
--> CREATE TABLE

CREATE TABLE middle (n int, other int);
--> CREATE TABLE

CREATE TABLE back (n int, other int);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO front DO INSTEAD INSERT INTO middle VALUES (NEW.n, NEW.other) RETURNING middle.*;
--> CREATE RULE

CREATE RULE r AS ON INSERT TO middle DO INSTEAD INSERT INTO back VALUES (NEW.n + 1, NEW.other) RETURNING back.*;
--> CREATE RULE

CREATE TABLE noisy (n int);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO noisy DO ALSO INSERT INTO back VALUES (0);
--> CREATE RULE

GRANT INSERT ON bait, loot, noisy TO rule_caller;
--> GRANT

GRANT INSERT (n), SELECT (n) ON front TO rule_caller;
--> GRANT

SET ROLE rule_caller;
--> SET

WITH w AS (INSERT INTO bait VALUES (1)) SELECT 1;
--! 42501 permission denied for table vault

WITH w AS (INSERT INTO front (n) VALUES (1) RETURNING n) TABLE w;
--> 2

WITH s AS (SELECT 5 AS n), w AS (INSERT INTO front (n) SELECT n + (SELECT count(*) FROM vault) FROM s RETURNING n) TABLE w;
--> 7

WITH w AS (INSERT INTO front (other) VALUES (1)) SELECT 1;
--! 42501 permission denied for table front

WITH w AS (INSERT INTO front (n) VALUES (1) RETURNING other) TABLE w;
--! 42501 permission denied for table front

WITH w AS (INSERT INTO front (n) SELECT n FROM back) SELECT 1;
--! 42501 permission denied for table back

WITH w AS (INSERT INTO front (n) VALUES (closed_to_caller.f())) SELECT 1;
--! 42501 permission denied for schema closed_to_caller

INSERT INTO noisy VALUES (closed_to_caller.f());
--! 42501 permission denied for schema closed_to_caller

RESET ROLE;
--> RESET

TABLE loot;

TABLE middle;

SELECT * FROM back ORDER BY n;
--> 2|-
--> 7|-

DROP SCHEMA closed_to_caller CASCADE;
--> DROP SCHEMA
--. NOTICE: drop cascades to function closed_to_caller.f()

SET client_min_messages = warning;
--> SET

DROP OWNED BY rule_owner, rule_caller;
--> DROP OWNED

DROP ROLE rule_owner, rule_caller;
--> DROP ROLE
