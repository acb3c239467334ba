-- Each part of a rewritten statement has the privileges, policies and names of its author.
CREATE ROLE author;
--> CREATE ROLE

CREATE ROLE visitor;
--> CREATE ROLE

GRANT ALL ON SCHEMA answers TO author, visitor;
--> GRANT

CREATE TABLE for_visitor (x text);
--> CREATE TABLE

GRANT SELECT ON for_visitor TO visitor;
--> GRANT

SET ROLE author;
--> SET

CREATE TABLE for_author (x text);
--> CREATE TABLE

INSERT INTO for_author VALUES ('secret');
--> INSERT 0 1

CREATE TABLE filtered (x text);
--> CREATE TABLE

INSERT INTO filtered VALUES ('hidden');
--> INSERT 0 1

ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE

CREATE TABLE sink (x text);
--> CREATE TABLE

CREATE TABLE guarded (x text);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO guarded WHERE EXISTS (SELECT FROM for_author) AND EXISTS (SELECT FROM filtered) DO INSTEAD INSERT INTO sink VALUES (NEW.x);
--> CREATE RULE

CREATE TABLE prying (x text);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO prying WHERE EXISTS (SELECT FROM for_visitor) DO ALSO INSERT INTO sink VALUES (NEW.x);
--> CREATE RULE

CREATE TABLE edited (x text);
--> CREATE TABLE

INSERT INTO edited VALUES ('old');
--> INSERT 0 1

CREATE RULE r AS ON UPDATE TO edited WHERE NEW.x IN (SELECT x FROM filtered) DO INSTEAD INSERT INTO sink VALUES ('edited ' || NEW.x);
--> CREATE RULE

CREATE TABLE outer_table (x text);
--> CREATE TABLE

CREATE TABLE inner_table (x text);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO outer_table DO INSTEAD INSERT INTO inner_table SELECT NEW.x || x FROM for_author;
--> CREATE RULE

CREATE RULE r AS ON INSERT TO inner_table DO ALSO INSERT INTO sink VALUES ('inner ' || NEW.x);
--> CREATE RULE

CREATE TABLE shadowing (x text);
--> CREATE TABLE

CREATE RULE r AS ON INSERT TO shadowing DO INSTEAD WITH w AS (TABLE for_author) INSERT INTO sink SELECT 'count ' || (SELECT count(*) FROM w);
--> CREATE RULE

GRANT ALL ON guarded, prying, edited, outer_table, shadowing, filtered TO visitor;
--> GRANT

SET ROLE visitor;
--> SET

CREATE TABLE w (x text);
--> CREATE TABLE

INSERT INTO w VALUES ('mine');
--> INSERT 0 1

INSERT INTO guarded VALUES ('guarded');
--> INSERT 0 0

INSERT INTO prying VALUES ('prying');
--! 42501 permission denied for table for_visitor

UPDATE edited SET x = 'hidden';
--> UPDATE 0

UPDATE edited SET x = coalesce((SELECT x FROM filtered), 'nothing seen');
--> UPDATE 1

INSERT INTO outer_table VALUES ('outer ');
--> INSERT 0 1

INSERT INTO outer_table SELECT x FROM filtered;
--> INSERT 0 0

INSERT INTO shadowing SELECT x FROM w WHERE x::int > 0;
--! 22P02 invalid input syntax for type integer: "mine"

RESET ROLE;
--> RESET

SELECT * FROM sink ORDER BY x;
--> edited hidden
--> guarded
--> inner outer secret

TABLE edited;
--> nothing seen

TABLE inner_table;
--> outer secret

SET client_min_messages = warning;
--> SET

DROP OWNED BY author, visitor CASCADE;
--> DROP OWNED

DROP ROLE author, visitor;
--> DROP ROLE
