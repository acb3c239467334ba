-- The sequence of an added column belongs to the table's owner, and gets that role's default privileges.
CREATE ROLE table_owner;
--> CREATE ROLE

CREATE TABLE theirs (id int NOT NULL);
--> CREATE TABLE

ALTER TABLE theirs OWNER TO table_owner;
--> ALTER TABLE

ALTER DEFAULT PRIVILEGES FOR ROLE table_owner GRANT USAGE ON SEQUENCES TO PUBLIC;
--> ALTER DEFAULT PRIVILEGES

ALTER TABLE theirs ALTER id ADD GENERATED ALWAYS AS IDENTITY;
--> ALTER TABLE

ALTER TABLE theirs ADD n serial;
--> ALTER TABLE

SELECT relname, relowner::regrole, has_sequence_privilege('public', oid, 'USAGE') FROM pg_class WHERE relname IN ('theirs_id_seq', 'theirs_n_seq') ORDER BY 1;
--> theirs_id_seq|table_owner|t
--> theirs_n_seq|table_owner|t

DROP OWNED BY table_owner;
--> DROP OWNED

DROP ROLE table_owner;
--> DROP ROLE
