-- A query gives the same rows with and without an index whose function depends on the session, although it is declared IMMUTABLE.
SET timezone = 'UTC';
--> SET

CREATE FUNCTION day_of(timestamptz) RETURNS date LANGUAGE sql IMMUTABLE AS 'SELECT $1::date';
--> CREATE FUNCTION

CREATE TABLE visits (at timestamptz);
--> CREATE TABLE

INSERT INTO visits VALUES ('2020-01-01 20:00+00');
--> INSERT 0 1

CREATE INDEX ON visits (day_of(at));
--> CREATE INDEX

CREATE INDEX ON visits (at) WHERE day_of(at) = '2020-01-02';
--> CREATE INDEX

SET enable_indexscan = off;
--> SET

SET enable_bitmapscan = off;
--> SET

SET enable_indexonlyscan = off;
--> SET

SELECT count(*) FROM visits WHERE day_of(at) = '2020-01-01';
--> 1

SET timezone = 'Asia/Tokyo';
--> SET

SELECT count(*) FROM visits WHERE day_of(at) = '2020-01-02';
--> 1

SELECT count(*) FROM visits WHERE day_of(at) = '2020-01-02' AND at > '2000-01-01';
--> 1

CREATE FUNCTION joined(text[]) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT array_to_string($1, ',') $$;
--> CREATE FUNCTION

CREATE TABLE tags (names text[]);
--> CREATE TABLE

CREATE INDEX ON tags (joined(names));
--> CREATE INDEX

SELECT count(*) FROM visits WHERE day_of('2020-01-01 01:00') = '2020-01-01';
--> 1

CREATE FUNCTION spelled(bytea) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT $1::text';
--> CREATE FUNCTION

CREATE TABLE blobs (content bytea);
--> CREATE TABLE

INSERT INTO blobs VALUES ('a');
--> INSERT 0 1

CREATE INDEX ON blobs (spelled(content));
--> CREATE INDEX

SET bytea_output = escape;
--> SET

SELECT count(*) FROM blobs WHERE spelled(content) = 'a';
--> 1

SET extra_float_digits = 0;
--> SET

SELECT count(*) FROM blobs WHERE (0.1::float8 + 0.2)::text = '0.3';
--> 1

CREATE TYPE tag AS ENUM ('a');
--> CREATE TYPE

CREATE TABLE events (day date, hour time, at timestamptz, tags tag[]);
--> CREATE TABLE

CREATE INDEX ON events (timestamptz(day, hour));
--! 42P17 functions in index expression must be marked IMMUTABLE

CREATE INDEX ON events (quote_nullable(day));
--! 42P17 functions in index expression must be marked IMMUTABLE

CREATE INDEX ON events (((at, interval '1 day') OVERLAPS (at, at)));
--! 42P17 functions in index expression must be marked IMMUTABLE

CREATE INDEX ON events ((tags::text));
--! 42P17 functions in index expression must be marked IMMUTABLE

CREATE INDEX ON events ((day < '01/12/2020'::text::date));
--! 42P17 functions in index expression must be marked IMMUTABLE

CREATE TABLE daily (day date) PARTITION BY RANGE (day);
--> CREATE TABLE

CREATE TABLE first_day PARTITION OF daily FOR VALUES FROM ('2020-01-01'::text::date) TO ('2020-01-02'::varchar::date);
--> CREATE TABLE

INSERT INTO daily VALUES ('2020-01-01'::text::date) RETURNING day;
--> 2020-01-01

CREATE INDEX ON events (day) WHERE tags[1] <> enum_last(NULL::tag);
--! 42P17 functions in index predicate must be marked IMMUTABLE

CREATE INDEX ON events ((tags = enum_range(NULL::tag)));
--! 42P17 functions in index expression must be marked IMMUTABLE

SELECT enum_range(enum_first(NULL::tag), enum_last(NULL::tag)), pg_typeof(enum_first(NULL::tag));
--> {a}|tag

CREATE INDEX ON events (day) WHERE at >= '2020-03-01'::date::timestamptz;
--! 42P17 functions in index predicate must be marked IMMUTABLE

CREATE INDEX ON events (day) WHERE at IN (timestamp '2020-03-01 01:00', timestamp '2020-03-01 02:00');
--! 42P17 functions in index predicate must be marked IMMUTABLE

CREATE TABLE derived (n int, shown text GENERATED ALWAYS AS (date '2020-02-01'::text) STORED);
--! 42P17 generation expression is not immutable

CREATE TABLE derived (n int, shown text GENERATED ALWAYS AS (tableoid::regclass::text) STORED);
--! 42P17 generation expression is not immutable

CREATE INDEX ON events (day) WHERE tags[1] = 'a'::text::tag;
--! 42P17 functions in index predicate must be marked IMMUTABLE

CREATE INDEX ON events (day) WHERE day_of(at)::text = 'day_of'::regproc::text;
--! 42P17 functions in index predicate must be marked IMMUTABLE

CREATE TABLE derived (n int, shown text GENERATED ALWAYS AS ('day_of'::regproc::text) STORED);
--! 42P17 generation expression is not immutable
