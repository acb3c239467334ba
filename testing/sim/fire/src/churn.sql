-- Step n adds the ids 30 (n - 1) to 30 n - 1 to each table. A table keeps the rows of five steps.
CREATE SCHEMA churn;
CREATE TABLE churn.progress (step int NOT NULL, initial_kib bigint);
CREATE TABLE churn.queue (id int PRIMARY KEY, is_new bool NOT NULL, body text);
CREATE INDEX ON churn.queue (is_new, id);
CREATE TABLE churn.sessions (token text PRIMARY KEY, slot int UNIQUE, id int, body text);
CREATE TABLE churn.ledger (id int PRIMARY KEY, tags int[], body text);
CREATE INDEX ON churn.ledger USING gin (tags);

-- One value in each step is large even when it is compressed.
CREATE FUNCTION churn.body(id int) RETURNS text IMMUTABLE LANGUAGE sql AS $$
    SELECT CASE WHEN id % 30 = 1
        THEN (SELECT string_agg(repeat(md5((id + n)::text), 3), '' ORDER BY n) FROM generate_series(1, 200) n)
        ELSE repeat(md5(id::text), 1 + id % 20) END
$$;

CREATE FUNCTION churn.advance() RETURNS int LANGUAGE plpgsql AS $$
DECLARE
    top int;
BEGIN
    UPDATE churn.progress SET step = step + 1 RETURNING step * 30 INTO top;
    UPDATE churn.queue SET is_new = false WHERE is_new;
    INSERT INTO churn.queue SELECT g, true, churn.body(g) FROM generate_series(top - 30, top - 1) g;
    DELETE FROM churn.queue WHERE id < top - 150;
    INSERT INTO churn.sessions SELECT repeat(md5(id::text), 6), id * 7 % 150, id, body FROM churn.queue WHERE is_new
        ON CONFLICT (slot) DO UPDATE SET token = excluded.token, id = excluded.id, body = excluded.body;
    INSERT INTO churn.ledger SELECT id, ARRAY[id, id % 7], body FROM churn.queue WHERE is_new;
    -- Some rows stay for much longer, so that their pages must be merged.
    DELETE FROM churn.ledger WHERE id < top - 150 AND (id % 20 <> 0 OR id < top - 3000);
    RETURN top / 30;
END $$;

CREATE VIEW churn.differences AS
    WITH ids AS MATERIALIZED (
        SELECT g AS id, g >= step * 30 - 150 AS is_recent, md5(churn.body(g)) AS hash
        FROM churn.progress, generate_series(greatest(0, step * 30 - 3000), step * 30 - 1) g
        WHERE g >= step * 30 - 150 OR g % 20 = 0
    ), expected AS (
        SELECT name, id, hash FROM ids, unnest(ARRAY['queue', 'sessions', 'ledger']) name
        WHERE is_recent OR name = 'ledger'
    ), found AS (
        SELECT 'queue' AS name, id, md5(body) FROM churn.queue
        UNION ALL SELECT 'sessions', id, md5(body) FROM churn.sessions
        UNION ALL SELECT 'ledger', id, md5(body) FROM churn.ledger
    )
    (TABLE expected EXCEPT ALL TABLE found) UNION ALL (TABLE found EXCEPT ALL TABLE expected);

CREATE VIEW churn.size AS
    SELECT (pg_total_relation_size('churn.queue') + pg_total_relation_size('churn.sessions')
        + pg_total_relation_size('churn.ledger')) / 1024 AS used_kib, initial_kib * 7 / 4 AS allowed_kib
    FROM churn.progress;

INSERT INTO churn.progress VALUES (0);
SELECT churn.advance() FROM generate_series(1, 5);
UPDATE churn.progress SET initial_kib = (SELECT used_kib FROM churn.size);
