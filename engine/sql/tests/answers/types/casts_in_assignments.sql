-- Assignments in routines, and the arguments of EXECUTE, use user-defined assignment casts.
CREATE TYPE grade AS ENUM ('a');
--> CREATE TYPE

CREATE FUNCTION grade_text(grade) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT 'cast' $$;
--> CREATE FUNCTION

CREATE FUNCTION grade_number(grade) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN 7; END $$;
--> CREATE FUNCTION

CREATE CAST (grade AS text) WITH FUNCTION grade_text(grade) AS ASSIGNMENT;
--> CREATE CAST

CREATE CAST (grade AS int) WITH FUNCTION grade_number(grade) AS ASSIGNMENT;
--> CREATE CAST

CREATE TYPE pair AS (label text, number int);
--> CREATE TYPE

CREATE FUNCTION assigned() RETURNS text LANGUAGE plpgsql AS $$
DECLARE x text := 'a'::grade; y text; n int; list int[]; p pair; q pair; c CURSOR (v int) FOR SELECT v; m int;
BEGIN
    SELECT 'a'::grade, 'a'::grade INTO y, n;
    SELECT ARRAY['a'::grade] INTO list;
    SELECT 'a'::grade, 'a'::grade INTO p;
    q.number := 'a'::grade;
    OPEN c('a'::grade);
    FETCH c INTO m;
    CLOSE c;
    RETURN concat_ws(' ', x, y, n, list, p, q, m);
END $$;
--> CREATE FUNCTION

CREATE FUNCTION returned() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT 'a'::grade); END $$;
--> CREATE FUNCTION

CREATE FUNCTION selected() RETURNS int LANGUAGE sql AS $$ SELECT 'a'::grade $$;
--> CREATE FUNCTION

CREATE FUNCTION selected_rows() RETURNS SETOF pair LANGUAGE sql AS $$ SELECT g, g FROM unnest(ARRAY['a'::grade]) g $$;
--> CREATE FUNCTION

SELECT assigned(), returned(), selected(), selected_rows();
--> cast cast 7 {7} (cast,7) (,7) 7|7|7|(cast,7)

PREPARE graded(text, int) AS SELECT $1, $2;
--> PREPARE

EXECUTE graded('a'::grade, 'a'::grade);
--> cast|7

-- An array literal is input of its element domain, so it is not truncated like a cast.
CREATE DOMAIN code AS varchar(3);
--> CREATE DOMAIN

SELECT '{abcd}'::code[];
--! 22001 value too long for type character varying(3)

SELECT 'abcd'::code, ARRAY['abcd']::code[], '{abcd}'::varchar(3)[], '{abc}'::code[];
--> abc|{abc}|{abc}|{abc}

CREATE DOMAIN english AS text COLLATE "en-x-icu";
--> CREATE DOMAIN

SELECT (c COLLATE "C")::english < 'B', c::english < 'B' FROM (VALUES ('a'::text)) t (c);
--> f|t

-- Notices arrive with the statement that raised them.
CREATE FUNCTION noisy() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'hello'; RETURN 1; END $$;
--> CREATE FUNCTION

BEGIN;
--> BEGIN

DECLARE noises CURSOR FOR SELECT noisy();
--> DECLARE CURSOR

FETCH ALL FROM noises;
--> 1
--. NOTICE: hello

COMMIT;
--> COMMIT

SELECT quote_literal('a'::grade), quote_nullable('a'::grade);
--> 'cast'|'cast'

PREPARE coded AS SELECT $1::code;
--> PREPARE

EXECUTE coded('abc');
--> abc
