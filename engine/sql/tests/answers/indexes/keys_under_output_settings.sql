-- An index on a cast to text finds the rows that the session's own output settings select.
CREATE TABLE printed (a bytea, f float8);
--> CREATE TABLE

CREATE INDEX ON printed ((a::text));
--> CREATE INDEX

CREATE INDEX ON printed ((f::text));
--> CREATE INDEX

SET bytea_output = escape;
--> SET

SET extra_float_digits = 0;
--> SET

INSERT INTO printed VALUES ('a', 0.1::float8 + 0.2);
--> INSERT 0 1

SELECT count(*) FROM printed WHERE a::text = 'a';
--> 1

SELECT count(*) FROM printed WHERE f::text = '0.3';
--> 1

RESET bytea_output;
--> RESET

RESET extra_float_digits;
--> RESET
