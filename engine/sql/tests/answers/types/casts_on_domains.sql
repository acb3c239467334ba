-- A cast on a domain never replaces the cast of its base type, which other roles use.
CREATE DOMAIN own_text AS text;
--> CREATE DOMAIN

CREATE DOMAIN own_int AS int;
--> CREATE DOMAIN

CREATE TYPE mood AS ENUM ('fine');
--> CREATE TYPE

CREATE DOMAIN own_mood AS mood;
--> CREATE DOMAIN

CREATE FUNCTION from_own(own_text) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN 666; END $$;
--> CREATE FUNCTION

CREATE FUNCTION to_own(int) RETURNS own_text LANGUAGE plpgsql AS $$ BEGIN RETURN '666'; END $$;
--> CREATE FUNCTION

CREATE FUNCTION from_own_mood(own_mood) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN '666'; END $$;
--> CREATE FUNCTION

CREATE CAST (own_text AS int) WITH FUNCTION from_own(own_text);
--> CREATE CAST
--. WARNING: cast will be ignored because the source data type is a domain

CREATE CAST (int AS own_text) WITH FUNCTION to_own(int);
--> CREATE CAST
--. WARNING: cast will be ignored because the target data type is a domain

CREATE CAST (own_mood AS text) WITH FUNCTION from_own_mood(own_mood) AS IMPLICIT;
--> CREATE CAST
--. WARNING: cast will be ignored because the source data type is a domain

CREATE CAST (own_int AS date) WITH INOUT;
--> CREATE CAST
--. WARNING: cast will be ignored because the source data type is a domain

SET client_min_messages = error;
--> SET

CREATE FUNCTION from_own_array(own_text[]) RETURNS int[] LANGUAGE plpgsql AS $$ BEGIN RETURN '{666}'; END $$;
--> CREATE FUNCTION

-- The catalog format of release 0.2.0 cannot store this cast.
DO $$ BEGIN CREATE CAST (own_text[] AS int[]) WITH FUNCTION from_own_array(own_text[]); EXCEPTION WHEN feature_not_supported THEN END $$;
--> DO

RESET client_min_messages;
--> RESET

SELECT '5'::text::int, '5'::own_text::int, 1::text, 1::own_text, 'fine'::mood::text, 'fine'::mood || '!', '{5}'::text[]::int[];
--> 5|5|1|1|fine|fine!|{5}

SELECT 20200101::date;
--! 42846 cannot cast type integer to date

CREATE CAST (own_text AS int) WITH INOUT;
--! 42710 cast from type own_text to type integer already exists
--. WARNING: cast will be ignored because the source data type is a domain

CREATE FUNCTION from_mood(mood) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'own cast'; END $$;
--> CREATE FUNCTION

CREATE CAST (mood AS text) WITH FUNCTION from_mood(mood);
--> CREATE CAST

DROP CAST (own_mood AS text);
--> DROP CAST

SELECT 'fine'::mood::text, 'fine'::own_mood::text;
--> own cast|own cast

DROP CAST (own_mood AS text);
--! 42704 cast from type own_mood to type text does not exist

DROP CAST (own_text AS int);
--> DROP CAST
