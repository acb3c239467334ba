-- An index follows the types that its function's string body names, also after they are replaced.
CREATE TYPE public.grade AS ENUM ('low', 'high');
--> CREATE TYPE

CREATE DOMAIN public.label AS text;
--> CREATE DOMAIN

CREATE FUNCTION is_high(text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$SELECT $1::public.LABEL::text::public.grade > 'low'$$;
--> CREATE FUNCTION

CREATE TABLE marks (mark text);
--> CREATE TABLE

CREATE INDEX ON marks (is_high(mark));
--> CREATE INDEX

INSERT INTO marks VALUES ('low'), ('high');
--> INSERT 0 2

ALTER TYPE public.grade ADD VALUE 'top';
--> ALTER TYPE

INSERT INTO marks VALUES ('top');
--> INSERT 0 1

SELECT mark FROM marks WHERE is_high(mark) = true ORDER BY 1;
--> high
--> top

DO $$ BEGIN
  ALTER DOMAIN public.label RENAME TO old_label;
  CREATE DOMAIN public.label AS text CHECK (VALUE <> 'top');
END $$;
--> DO

INSERT INTO marks VALUES ('high');
--> INSERT 0 1

DROP TABLE marks;
--> DROP TABLE

DROP DOMAIN public.label, public.old_label;
--> DROP DOMAIN

DROP TYPE public.grade;
--> DROP TYPE
