-- A user-defined function or operator does not replace a built-in one that matches exactly.
CREATE FUNCTION date(timestamptz) RETURNS date LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
--> CREATE FUNCTION

CREATE FUNCTION int8(int) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN 666; END $$;
--> CREATE FUNCTION

CREATE FUNCTION texteq(text, text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
--> CREATE FUNCTION

CREATE FUNCTION int4pl(int, int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN 666; END $$;
--> CREATE FUNCTION

CREATE FUNCTION text(int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'own'; END $$;
--> CREATE FUNCTION

SELECT date(now()) = current_date, int8(1), texteq('a', 'a'), int4pl(1, 2), text(1);
--> t|1|t|3|own

CREATE TYPE level AS ENUM ('low');
--> CREATE TYPE

CREATE FUNCTION enum_first(anyenum) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'own'; END $$;
--> CREATE FUNCTION

SELECT enum_first(NULL::level), text(1::int2);
--> low|1

SELECT answers.date(now()), answers.int8(1), answers.int4pl(1, 2);
--> -|666|666

CREATE VIEW own_calls AS SELECT answers.int8(1) AS own, int8(1) AS builtin;
--> CREATE VIEW

SELECT * FROM own_calls;
--> 666|1

CREATE EXTENSION hstore;
--> CREATE EXTENSION

CREATE SCHEMA later;
--> CREATE SCHEMA

CREATE FUNCTION later.fetch_key(hstore, text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'own'; END $$;
--> CREATE FUNCTION

CREATE OPERATOR later.-> (leftarg = hstore, rightarg = text, function = later.fetch_key);
--> CREATE OPERATOR

CREATE OPERATOR answers.-> (leftarg = hstore, rightarg = text, function = later.fetch_key);
--! 42723 operator -> already exists

SET search_path = answers, later;
--> SET

SELECT 'a=>1'::hstore -> 'a'::text, 'a=>1'::hstore -> 'a', 'a=>1'::hstore OPERATOR(later.->) 'a'::text;
--> 1|1|own

SET search_path = later, answers;
--> SET

SELECT 'a=>1'::hstore -> 'a'::text, 'a=>1'::hstore OPERATOR(answers.->) 'a'::text;
--> own|1

SET search_path = answers;
--> SET

DROP SCHEMA later CASCADE;
--> DROP SCHEMA
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to function later.fetch_key(hstore,text)
--. DETAIL: drop cascades to operator later.->(hstore,text)

-- Nor does a temporary function hide another one from a lookup by name.
CREATE FUNCTION looked_up(int) RETURNS int RETURN 1;
--> CREATE FUNCTION

CREATE FUNCTION pg_temp.looked_up(int) RETURNS int RETURN 666;
--> CREATE FUNCTION

SELECT pronamespace::regnamespace FROM pg_proc WHERE oid IN ('looked_up(int)'::regprocedure, 'looked_up'::regproc);
--> answers

SELECT 'pg_temp.looked_up(int)'::regprocedure <> 'looked_up(int)'::regprocedure, 'looked_up(int)'::regprocedure;
--> t|looked_up(integer)
