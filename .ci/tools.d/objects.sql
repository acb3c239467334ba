-- Adds the kinds of objects that cli/tests/clients/business.sql lacks.

SET client_min_messages = error;

CREATE ROLE purser LOGIN CONNECTION LIMIT 5 VALID UNTIL '2100-01-01 00:00+00';
ALTER ROLE purser SET work_mem = '8MB';
GRANT USAGE ON SCHEMA crew TO purser;
GRANT SELECT, UPDATE (name) ON customers TO purser;
ALTER DEFAULT PRIVILEGES IN SCHEMA crew GRANT SELECT ON TABLES TO purser;
ALTER TABLE customers ENABLE ROW LEVEL SECURITY;
CREATE POLICY only_active ON customers FOR UPDATE TO purser USING (active) WITH CHECK (name <> '');

CREATE EXTENSION moddatetime;
CREATE COLLATION crew.names (provider = icu, locale = 'de-u-ks-level2', deterministic = false);
CREATE TYPE crew.watch AS RANGE (subtype = time);
CREATE TABLE repairs (
    during tstzrange,
    foreman text COLLATE crew.names,
    changed timestamptz,
    EXCLUDE USING gist (during WITH &&)
);
CREATE UNLOGGED TABLE bad_lines (reason text) INHERITS (import_lines);
CREATE RULE keep_lines AS ON DELETE TO import_lines DO INSTEAD NOTHING;
CREATE STATISTICS ship_sizes (ndistinct) ON length_m, width_m FROM ships;
CREATE MATERIALIZED VIEW takings AS SELECT ship_id, sum(price) AS total FROM tickets GROUP BY ship_id;
CREATE UNIQUE INDEX takings_ship ON takings (ship_id);

CREATE FUNCTION gross(net numeric, rate numeric DEFAULT 0.19) RETURNS numeric IMMUTABLE STRICT
    RETURN net * (1 + rate);
CREATE FUNCTION fleet(VARIADIC homes text[]) RETURNS TABLE (id int, name text)
    LANGUAGE sql STABLE SECURITY DEFINER ROWS 10 SET search_path = public
    AS 'SELECT id, name FROM ships WHERE home = ANY (homes)';
CREATE PROCEDURE refund(ticket bigint, INOUT paid numeric) LANGUAGE plpgsql
    AS 'BEGIN DELETE FROM tickets WHERE number = ticket RETURNING price INTO paid; END';
CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.name = trim(NEW.name); RETURN NEW; END';
CREATE TRIGGER tidy BEFORE INSERT OR UPDATE OF name ON ships FOR EACH ROW WHEN (NEW.name <> '')
    EXECUTE FUNCTION tidy('name');
CREATE TRIGGER tidy INSTEAD OF INSERT ON active_customers FOR EACH ROW EXECUTE FUNCTION tidy();
CREATE FUNCTION announce() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN NOTIFY schema; END';
CREATE EVENT TRIGGER announce ON ddl_command_end WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION announce();
CREATE AGGREGATE compound(numeric) (sfunc = gross, stype = numeric, initcond = '1');
CREATE OPERATOR +% (leftarg = numeric, rightarg = numeric, function = gross);
CREATE FUNCTION as_point(place) RETURNS point LANGUAGE sql AS 'SELECT point($1.longitude, $1.latitude)';
CREATE CAST (place AS point) WITH FUNCTION as_point(place) AS ASSIGNMENT;

CREATE TEXT SEARCH DICTIONARY plain_words (template = simple, stopwords = english);
CREATE TEXT SEARCH CONFIGURATION notices (copy = english);
ALTER TEXT SEARCH CONFIGURATION notices ALTER MAPPING FOR asciiword WITH plain_words;

-- The wrapper has no handler, and the subscription is disabled, so neither connects.
CREATE FOREIGN DATA WRAPPER paper;
CREATE SERVER harbour FOREIGN DATA WRAPPER paper OPTIONS (shelf 'top');
CREATE USER MAPPING FOR purser SERVER harbour OPTIONS (drawer 'left');
CREATE FOREIGN TABLE crew.pilots (id int NOT NULL, name text OPTIONS (heading 'Name')) SERVER harbour;
CREATE PUBLICATION timetable FOR TABLE ports (code, name) WHERE (code <> 'BGO'), crossings;
\set source 'host=' :HOST ' port=' :PORT ' dbname=postgres user=postgres'
CREATE SUBSCRIPTION weather CONNECTION :'source' PUBLICATION weather WITH (connect = false, slot_name = NONE);
ANALYZE;
