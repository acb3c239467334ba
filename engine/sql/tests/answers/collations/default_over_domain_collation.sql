-- COLLATE "default" overrides the collation of a domain.
CREATE COLLATION no_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

CREATE DOMAIN email AS text COLLATE no_case;
--> CREATE DOMAIN

CREATE DOMAIN exact_email AS email COLLATE "default";
--> CREATE DOMAIN

CREATE TYPE contact AS (own email, exact email COLLATE "default");
--> CREATE TYPE

CREATE TABLE addresses (own email, exact email COLLATE "default" UNIQUE, nested exact_email, c contact);
--> CREATE TABLE

INSERT INTO addresses VALUES ('a', 'a', 'a', ('a', 'a')), ('A', 'A', 'A', ('A', 'A'));
--> INSERT 0 2

ALTER TABLE addresses ALTER exact SET NOT NULL;
--> ALTER TABLE

SELECT count(DISTINCT own), count(DISTINCT exact), count(DISTINCT nested), count(DISTINCT (c).own), count(DISTINCT (c).exact) FROM addresses;
--> 1|2|2|1|2

SELECT count(DISTINCT x::exact_email), count(DISTINCT x::email) FROM (VALUES ('a'), ('A')) v (x);
--> 2|1

CREATE TABLE copied AS SELECT own, exact, own COLLATE "default" AS recollated FROM addresses;
--> SELECT 2

SELECT count(DISTINCT own), count(DISTINCT exact), count(DISTINCT recollated) FROM copied;
--> 1|2|2

SELECT attname, attcollation = 100 FROM pg_attribute WHERE attrelid = 'copied'::regclass AND attnum > 0 ORDER BY attnum;
--> own|f
--> exact|t
--> recollated|t

CREATE FUNCTION trimmed(text) RETURNS email LANGUAGE sql IMMUTABLE AS 'SELECT trim($1)::answers.email';
--> CREATE FUNCTION

CREATE VIEW derived AS SELECT own, exact, trimmed(exact::text) AS computed FROM addresses;
--> CREATE VIEW

CREATE TABLE stored AS TABLE derived;
--> SELECT 2

CREATE MATERIALIZED VIEW materialized AS TABLE derived;
--> SELECT 2

CREATE TABLE alike (LIKE derived);
--> CREATE TABLE

INSERT INTO alike TABLE derived;
--> INSERT 0 2

SELECT count(DISTINCT own), count(DISTINCT exact), count(DISTINCT computed) FROM stored
UNION ALL SELECT count(DISTINCT own), count(DISTINCT exact), count(DISTINCT computed) FROM materialized
UNION ALL SELECT count(DISTINCT own), count(DISTINCT exact), count(DISTINCT computed) FROM alike;
--> 1|2|2
--> 1|2|2
--> 1|2|2

SELECT count(DISTINCT exact::email), count(DISTINCT exact::text::email) FROM addresses;
--> 2|1
