-- A statement that an INSTEAD rule replaces keeps its own names and privileges, also in RETURNING.
CREATE ROLE rule_caller;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO rule_caller;
--> GRANT

CREATE TABLE private (x text);
--> CREATE TABLE

INSERT INTO private VALUES ('secret');
--> INSERT 0 1

CREATE TABLE filtered (id int, y text);
--> CREATE TABLE

INSERT INTO filtered VALUES (7, 'public'), (8, 'secret');
--> INSERT 0 2

ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE

CREATE POLICY readable ON filtered USING (y = 'public');
--> CREATE POLICY

CREATE TABLE base (id int, x text, hidden text DEFAULT 'hidden');
--> CREATE TABLE

CREATE VIEW shown AS SELECT id, x FROM base;
--> CREATE VIEW

CREATE RULE i AS ON INSERT TO shown DO INSTEAD INSERT INTO base VALUES (new.id, new.x) RETURNING base.id, base.x;
--> CREATE RULE

CREATE RULE u AS ON UPDATE TO shown DO INSTEAD UPDATE base SET id = new.id, x = new.x WHERE id = old.id RETURNING base.id, base.x;
--> CREATE RULE

CREATE RULE d AS ON DELETE TO shown DO INSTEAD DELETE FROM base WHERE id = old.id RETURNING base.id, base.x;
--> CREATE RULE

GRANT SELECT ON filtered TO rule_caller;
--> GRANT

GRANT SELECT (id), INSERT (id), UPDATE (id), DELETE ON shown TO rule_caller;
--> GRANT

INSERT INTO shown AS s VALUES (1, 'one') RETURNING s, s.id + 1, upper(x), (SELECT max(id) FROM filtered), (SELECT y FROM filtered WHERE id = s.id + 6);
--> (1,one)|2|ONE|8|public

WITH w AS (SELECT 5 AS n) INSERT INTO shown VALUES (2, 'two') RETURNING *, (SELECT n + id FROM w);
--> 2|two|7

WITH w AS (SELECT 5 AS n), d AS (DELETE FROM shown WHERE id = 2 RETURNING (SELECT n + id FROM w) AS sum) TABLE d;
--> 7

SET ROLE rule_caller;
--> SET

INSERT INTO shown (id) VALUES (3) RETURNING id, id * 2, (SELECT max(y) FROM filtered);
--> 3|6|public

INSERT INTO shown (id) VALUES (4) RETURNING (SELECT x FROM private);
--! 42501 permission denied for table private

INSERT INTO shown VALUES (4, 'four');
--! 42501 permission denied for view shown

UPDATE shown SET x = 'changed';
--! 42501 permission denied for view shown

DELETE FROM shown RETURNING *;
--! 42501 permission denied for view shown

DELETE FROM shown RETURNING base.hidden;
--! 42P01 missing FROM-clause entry for table "base"

DELETE FROM shown RETURNING hidden;
--! 42703 column "hidden" does not exist

DO $$ DECLARE hidden text := 'mine'; got text; BEGIN DELETE FROM shown WHERE id = 3 RETURNING hidden INTO got; IF got <> 'mine' THEN RAISE '%', got; END IF; END $$;
--> DO

RESET ROLE;
--> RESET

TABLE base;
--> 1|one|hidden

DROP OWNED BY rule_caller;
--> DROP OWNED

DROP ROLE rule_caller;
--> DROP ROLE
