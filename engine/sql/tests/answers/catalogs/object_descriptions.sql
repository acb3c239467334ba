-- obj_description finds what pg_description shows.
CREATE TABLE t (id int);
--> CREATE TABLE

CREATE RULE keep AS ON DELETE TO t DO INSTEAD NOTHING;
--> CREATE RULE

COMMENT ON RULE keep ON t IS 'of a rule';
--> COMMENT

SELECT obj_description(oid, 'pg_rewrite') FROM pg_rewrite WHERE rulename = 'keep';
--> of a rule

SELECT obj_description('public'::regnamespace, 'pg_namespace');
--> standard public schema
