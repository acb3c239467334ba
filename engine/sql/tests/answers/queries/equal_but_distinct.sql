-- Values that are equal in SQL but that a function can tell apart: 1.0 and 1.00 in jsonb, and 0 and -0.
CREATE TABLE documents (id int PRIMARY KEY, j jsonb);
--> CREATE TABLE

CREATE UNIQUE INDEX ON documents ((j ->> 'a'));
--> CREATE INDEX

CREATE INDEX ON documents USING gin ((ARRAY[j ->> 'a']));
--> CREATE INDEX

INSERT INTO documents VALUES (1, '{"a": 1.0}');
--> INSERT 0 1

UPDATE documents SET j = '{"a": 1.00}';
--> UPDATE 1

SELECT id FROM documents WHERE j ->> 'a' = '1.00';
--> 1

SELECT id FROM documents WHERE ARRAY[j ->> 'a'] @> '{1.00}';
--> 1

INSERT INTO documents VALUES (2, '{"a": 1.00}');
--! 23505 duplicate key value violates unique constraint "documents_expr_idx"
--. DETAIL: Key ((j ->> 'a'::text))=(1.00) already exists.

INSERT INTO documents VALUES (1, '{"a": 1.000}') ON CONFLICT (id) DO UPDATE SET j = excluded.j;
--> INSERT 0 1

DELETE FROM documents WHERE j ->> 'a' = '1.000';
--> DELETE 1

CREATE TABLE zeros (f float8, list float4[], p point);
--> CREATE TABLE

CREATE INDEX ON zeros ((f::text));
--> CREATE INDEX

CREATE INDEX ON zeros ((list[1]::text));
--> CREATE INDEX

CREATE INDEX ON zeros ((p[0]::text));
--> CREATE INDEX

CREATE UNIQUE INDEX one_negative ON zeros ((true)) WHERE f::text = '-0';
--> CREATE INDEX

INSERT INTO zeros VALUES (0, '{0}', '(0,0)');
--> INSERT 0 1

UPDATE zeros SET f = '-0', list = '{-0}', p = '(-0,0)';
--> UPDATE 1

SELECT (SELECT count(*) FROM zeros WHERE f::text = '-0'), (SELECT count(*) FROM zeros WHERE list[1]::text = '-0'), (SELECT count(*) FROM zeros WHERE p[0]::text = '-0');
--> 1|1|1

INSERT INTO zeros (f) VALUES ('-0');
--! 23505 duplicate key value violates unique constraint "one_negative"
--. DETAIL: Key ((true))=(t) already exists.

CREATE TABLE signs (f float8) PARTITION BY LIST ((f::text));
--> CREATE TABLE

CREATE TABLE positive PARTITION OF signs FOR VALUES IN ('0');
--> CREATE TABLE

CREATE TABLE negative PARTITION OF signs FOR VALUES IN ('-0');
--> CREATE TABLE

INSERT INTO signs VALUES (0);
--> INSERT 0 1

UPDATE signs SET f = '-0';
--> UPDATE 1

SELECT tableoid::regclass, f FROM signs;
--> negative|-0

SELECT jsonb_array_elements('[1]'), jsonb_array_elements('[1.0]');
--> 1|1.0

SELECT max(('[1]'::jsonb || to_jsonb(k))::text), max(('[1.0]'::jsonb || to_jsonb(k))::text) FROM (VALUES (7)) v (k);
--> [1, 7]|[1.0, 7]

CREATE INDEX ON documents (((j || '[1]')::text));
--> CREATE INDEX

INSERT INTO documents VALUES (3, '[]');
--> INSERT 0 1

SELECT id FROM documents WHERE (j || '[1.0]')::text = '[1.0]';
--> 3

CREATE TABLE referenced (j jsonb PRIMARY KEY, f float8 UNIQUE);
--> CREATE TABLE

CREATE TABLE referencing (j jsonb REFERENCES referenced ON UPDATE CASCADE, f float8 REFERENCES referenced (f));
--> CREATE TABLE

INSERT INTO referenced VALUES ('1.0', 0);
--> INSERT 0 1

INSERT INTO referencing VALUES ('1.0', 0);
--> INSERT 0 1

UPDATE referenced SET j = '1.00', f = '-0';
--> UPDATE 1

SELECT * FROM referencing;
--> 1.00|0

CREATE MATERIALIZED VIEW copied AS SELECT * FROM referenced;
--> SELECT 1

CREATE UNIQUE INDEX ON copied (j);
--> CREATE INDEX

UPDATE referenced SET j = '1.000', f = 0;
--> UPDATE 1

REFRESH MATERIALIZED VIEW CONCURRENTLY copied;
--> REFRESH MATERIALIZED VIEW

SELECT * FROM copied;
--> 1.000|0
