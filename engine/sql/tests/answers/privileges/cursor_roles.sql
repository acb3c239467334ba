-- The functions in a cursor's query run as the role that fetches, not as the role that opened it.
CREATE ROLE cursor_reader;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO cursor_reader;
--> GRANT

CREATE TABLE secrets (n int);
--> CREATE TABLE

INSERT INTO secrets VALUES (1);
--> INSERT 0 1

CREATE FUNCTION who() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN current_user = 'cursor_reader'; END $$;
--> CREATE FUNCTION

CREATE FUNCTION secret_count() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM secrets); END $$;
--> CREATE FUNCTION

CREATE FUNCTION opened(query text) RETURNS refcursor LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE c refcursor := 'c'; BEGIN OPEN c FOR EXECUTE query; RETURN c; END $$;
--> CREATE FUNCTION

CREATE FUNCTION fetched(c refcursor) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE result boolean; BEGIN FETCH c INTO result; RETURN result; END $$;
--> CREATE FUNCTION

SET ROLE cursor_reader;
--> SET

SELECT fetched(opened('SELECT who() FROM secrets'));
--> t

BEGIN;
--> BEGIN

SELECT opened('SELECT n, who(), current_user = ''cursor_reader'' FROM secrets');
--> c

FETCH c;
--> 1|t|t

CLOSE c;
--> CLOSE CURSOR

SELECT opened('SELECT secret_count()');
--> c

FETCH c;
--! 42501 permission denied for table secrets

ROLLBACK;
--> ROLLBACK

RESET ROLE;
--> RESET

BEGIN;
--> BEGIN

DECLARE own CURSOR FOR SELECT who() FROM secrets;
--> DECLARE CURSOR

SET ROLE cursor_reader;
--> SET

FETCH own;
--> t

ROLLBACK;
--> ROLLBACK

DROP OWNED BY cursor_reader;
--> DROP OWNED

DROP ROLE cursor_reader;
--> DROP ROLE
