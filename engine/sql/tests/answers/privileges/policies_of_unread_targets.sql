-- SELECT policies filter the target of a statement only if it reads a column of the target. A use of the same table in FROM does not count.
CREATE ROLE sweeper;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO sweeper;
--> GRANT

CREATE TABLE notes (id int PRIMARY KEY, note text);
--> CREATE TABLE

INSERT INTO notes VALUES (1, 'a'), (2, 'b');
--> INSERT 0 2

CREATE VIEW own_notes WITH (security_invoker) AS TABLE notes;
--> CREATE VIEW

CREATE VIEW outer_notes AS TABLE own_notes;
--> CREATE VIEW

GRANT ALL ON notes, own_notes, outer_notes TO sweeper;
--> GRANT

ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE

CREATE POLICY readable ON notes FOR SELECT USING (id = 1);
--> CREATE POLICY

CREATE POLICY deletable ON notes FOR DELETE USING (true);
--> CREATE POLICY

CREATE POLICY updatable ON notes FOR UPDATE USING (true);
--> CREATE POLICY

CREATE POLICY insertable ON notes FOR INSERT WITH CHECK (true);
--> CREATE POLICY

SET ROLE sweeper;
--> SET

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING d.note;
--> a
--> a

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING c.note;
--> a

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING c.tableoid::regclass;
--> notes

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING d.tableoid::regclass;
--> notes
--> notes

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING c;
--> (1,a)

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING (SELECT z FROM (SELECT c.*) z);
--> (1,a)

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM notes c USING notes d RETURNING (SELECT note FROM (SELECT c.note) z);
--> a

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM own_notes c USING own_notes d, notes e RETURNING d.note, e.note;
--> a|a
--> a|a

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

DELETE FROM own_notes c USING own_notes d, notes e RETURNING c.note;
--> a

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

UPDATE notes SET note = (SELECT max(note) FROM notes);
--> UPDATE 2

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

UPDATE notes n SET note = (SELECT max(note) FROM notes WHERE id = n.id);
--> UPDATE 1

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

WITH gone AS (DELETE FROM notes RETURNING 1) SELECT count(*), (SELECT count(note) FROM notes) FROM gone;
--> 2|1

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

INSERT INTO notes SELECT id + 10, note FROM notes;
--> INSERT 0 1

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

INSERT INTO notes SELECT id + 10, note FROM notes ON CONFLICT (id) DO NOTHING;
--! 42501 new row violates row-level security policy for table "notes"

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

INSERT INTO notes SELECT id + 10, note FROM notes RETURNING id;
--! 42501 new row violates row-level security policy for table "notes"

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

MERGE INTO notes USING (SELECT 1) o ON true WHEN MATCHED THEN DELETE;
--> MERGE 2

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

MERGE INTO notes USING (SELECT 1) o ON id > 0 WHEN MATCHED THEN DELETE;
--> MERGE 1

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

MERGE INTO notes USING notes o ON true WHEN MATCHED THEN UPDATE SET note = o.note;
--> MERGE 2

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

MERGE INTO notes USING (SELECT 1) o ON true WHEN MATCHED THEN UPDATE SET note = note;
--> MERGE 1

ROLLBACK;
--> ROLLBACK

BEGIN;
--> BEGIN

UPDATE outer_notes SET note = 'c';
--> UPDATE 2

UPDATE outer_notes SET note = note;
--> UPDATE 1

ROLLBACK;
--> ROLLBACK

SELECT count(*), count(subname) FROM pg_subscription;
--> 0|0

SELECT count(*) FROM pg_subscription;
--> 0

SELECT subconninfo FROM pg_subscription;
--! 42501 permission denied for table pg_subscription

RESET ROLE;
--> RESET

DROP OWNED BY sweeper;
--> DROP OWNED

DROP ROLE sweeper;
--> DROP ROLE
