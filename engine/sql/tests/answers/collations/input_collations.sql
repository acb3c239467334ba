-- A call has one collation, which the routine's parameters and most of its variables take.
CREATE DOMAIN swedish AS text COLLATE "sv-x-icu";
--> CREATE DOMAIN

CREATE TABLE words (plain text, german text COLLATE "de-x-icu", nordic swedish);
--> CREATE TABLE

INSERT INTO words VALUES ('a', 'a', 'a');
--> INSERT 0 1

CREATE FUNCTION declared(x text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    d swedish := 'a'; p words.plain%TYPE := 'a'; g words.german%TYPE := 'a'; n words.nordic%TYPE := 'a';
    own text COLLATE "C" := 'a'; like_own own%TYPE := 'a'; like_p p%TYPE := 'a'; like_x x%TYPE := 'a';
    unset text COLLATE "default" := 'a'; list text[] := '{a}';
BEGIN
    RETURN concat_ws(' ', pg_collation_for(d), pg_collation_for(p), pg_collation_for(g), pg_collation_for(n), pg_collation_for(like_own),
        pg_collation_for(like_p), pg_collation_for(like_x), pg_collation_for(unset), pg_collation_for(list));
END $$;
--> CREATE FUNCTION

SELECT declared('a'), declared('a' COLLATE "fr-x-icu"), declared('a' COLLATE "default");
--> "default" "default" "de-x-icu" "sv-x-icu" "C" "default" "default" "default" "default"|"fr-x-icu" "default" "de-x-icu" "sv-x-icu" "C" "default" "fr-x-icu" "default" "fr-x-icu"|"default" "default" "de-x-icu" "sv-x-icu" "C" "default" "default" "default" "default"

CREATE FUNCTION declared_without_text(x int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE d swedish := 'a'; label name := 'a';
BEGIN RETURN pg_collation_for(d) || pg_collation_for(label); END $$;
--> CREATE FUNCTION

SELECT declared_without_text(1);
--> "sv-x-icu""C"

CREATE FUNCTION implied(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS $$
DECLARE c CURSOR (p text) FOR SELECT pg_collation_for(p); found_in_cursor text; in_case text;
BEGIN
    OPEN c('a' COLLATE "C");
    FETCH c INTO found_in_cursor;
    CLOSE c;
    BEGIN
        PERFORM 1 / 0;
    EXCEPTION WHEN OTHERS THEN
        RETURN concat_ws(' ', found_in_cursor, pg_collation_for(SQLERRM), pg_collation_for(SQLSTATE), pg_collation_for($0));
    END;
END $$;
--> CREATE FUNCTION

SELECT implied('a'::text), implied('a'::text COLLATE "de-x-icu");
--> "default" "default" "default" "default"|"de-x-icu" "de-x-icu" "de-x-icu" "de-x-icu"

CREATE COLLATION any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

CREATE FUNCTION chosen(x text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE own text COLLATE any_case := 'A'; result text;
BEGIN
    CASE own WHEN 'a' THEN result := 'own matches'; ELSE result := 'own differs'; END CASE;
    CASE 'A'::text WHEN 'a' THEN RETURN result || ', literal matches'; ELSE RETURN result || ', literal differs'; END CASE;
END $$;
--> CREATE FUNCTION

SELECT chosen('x'), chosen('x' COLLATE any_case);
--> own differs, literal differs|own matches, literal matches

CREATE DOMAIN tag AS text COLLATE any_case;
--> CREATE DOMAIN

CREATE FUNCTION chosen_without_text(x int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE own text COLLATE any_case := 'A'; of_domain tag := 'A'; result text;
BEGIN
    CASE own WHEN 'a' THEN result := 'own matches'; ELSE result := 'own differs'; END CASE;
    CASE of_domain WHEN 'a' THEN RETURN result || ', domain matches'; ELSE RETURN result || ', domain differs'; END CASE;
END $$;
--> CREATE FUNCTION

SELECT chosen_without_text(1);
--> own differs, domain matches

CREATE FUNCTION both_in_plpgsql(a text, b text, c swedish DEFAULT 'a') RETURNS text LANGUAGE plpgsql AS $$
DECLARE v text;
BEGIN RETURN concat_ws(' ', pg_collation_for(a), pg_collation_for(b), pg_collation_for(c), pg_collation_for(v)); END $$;
--> CREATE FUNCTION

CREATE FUNCTION both_in_sql(a text, b text, c swedish DEFAULT 'a') RETURNS text LANGUAGE sql SET work_mem = '1MB' AS
$$ SELECT concat_ws(' ', pg_collation_for(a), pg_collation_for(b), pg_collation_for(c)) $$;
--> CREATE FUNCTION

SELECT both_in_plpgsql(plain, plain), both_in_plpgsql(plain, german), both_in_plpgsql(nordic, german), both_in_plpgsql(nordic COLLATE "C", german) FROM words;
--> "default" "default" "default" "default"|"de-x-icu" "de-x-icu" "de-x-icu" "de-x-icu"|"default" "default" "sv-x-icu" "default"|"C" "C" "C" "C"

SELECT both_in_sql(plain, plain), both_in_sql(plain, german), both_in_sql(nordic, german), both_in_sql(nordic COLLATE "C", german) FROM words;
--> "default" "default" "default"|"de-x-icu" "de-x-icu" "de-x-icu"|"default" "default" "sv-x-icu"|"C" "C" "C"

SELECT both_in_plpgsql(plain, plain, plain), both_in_sql(plain, plain, plain), both_in_plpgsql(plain, plain, german) FROM words;
--> "sv-x-icu" "sv-x-icu" "sv-x-icu" "sv-x-icu"|"sv-x-icu" "sv-x-icu" "sv-x-icu"|"sv-x-icu" "sv-x-icu" "sv-x-icu" "sv-x-icu"

CREATE FUNCTION second_is_early(a text, b text) RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN b < 'B'; END $$;
--> CREATE FUNCTION

CREATE FUNCTION second_is_early_in_sql(a text, b text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT b < 'B' $$;
--> CREATE FUNCTION

SELECT second_is_early(german, plain), second_is_early(plain, plain), second_is_early(german, nordic), second_is_early(german COLLATE "C", nordic) FROM words;
--> t|f|f|f

SELECT second_is_early_in_sql(german, plain), second_is_early_in_sql(plain, plain), second_is_early_in_sql(german, nordic), second_is_early_in_sql(german COLLATE "C", nordic) FROM words;
--> t|f|f|f

CREATE INDEX words_early ON words (second_is_early(german, plain));
--> CREATE INDEX

CREATE UNIQUE INDEX words_one_early ON words ((true)) WHERE second_is_early(german, plain);
--> CREATE INDEX

SELECT count(*) FROM words WHERE second_is_early(german, plain) = true;
--> 1

INSERT INTO words VALUES ('a', 'b', 'c');
--! 23505 duplicate key value violates unique constraint "words_one_early"
--. DETAIL: Key ((true))=(t) already exists.

SELECT pg_get_indexdef('words_early'::regclass);
--> CREATE INDEX words_early ON answers.words USING btree (second_is_early(german, plain))

CREATE FUNCTION follows(a text, b varchar) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT b < 'B' $$;
--> CREATE FUNCTION

CREATE INDEX words_follow ON words (follows(german, 'a'), follows(german, nordic), follows(lower(german), plain || 'x'));
--> CREATE INDEX

SELECT pg_get_indexdef('words_follow'::regclass);
--> CREATE INDEX words_follow ON answers.words USING btree (follows(german, 'a'::character varying), follows(german, (nordic)::character varying), follows(lower(german), ((plain || 'x'::text))::character varying))

SELECT count(*) FROM words WHERE follows(german, 'a') = true AND follows(german, nordic) = false;
--> 1

SELECT second_is_early(plain COLLATE "de-x-icu", plain), second_is_early(plain COLLATE "C", plain) FROM words GROUP BY 1, 2;
--> t|f

CREATE FUNCTION dynamic(x text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN EXECUTE 'SELECT pg_collation_for($1)' INTO result USING x; RETURN result; END $$;
--> CREATE FUNCTION

SELECT dynamic(german) FROM words;
--> "default"

CREATE FUNCTION standard_body(a text) RETURNS boolean RETURN a < 'B';
--> CREATE FUNCTION

SELECT standard_body(german), standard_body(plain) FROM words;
--> f|f

CREATE FUNCTION out_parameter(a text, OUT b text, OUT c swedish) LANGUAGE plpgsql AS $$ BEGIN b := pg_collation_for(b); c := pg_collation_for(c); END $$;
--> CREATE FUNCTION

SELECT out_parameter(german), out_parameter(plain) FROM words;
--> ("""de-x-icu""","""de-x-icu""")|("""default""","""default""")

CREATE FUNCTION append_is_early(state text, b text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN state || (state < 'B'); END $$;
--> CREATE FUNCTION

CREATE AGGREGATE all_early(text) (sfunc = append_is_early, stype = text, initcond = 'a');
--> CREATE AGGREGATE

SELECT all_early(german), all_early(plain) FROM words;
--> atrue|afalse

CREATE OPERATOR <<< (function = second_is_early, leftarg = text, rightarg = text);
--> CREATE OPERATOR

SELECT german <<< plain, plain <<< plain FROM words;
--> t|f

CREATE FUNCTION last_is_early(state text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN RETURN state < 'B'; END $$;
--> CREATE FUNCTION

CREATE AGGREGATE ends_early(text) (sfunc = textcat, stype = text, finalfunc = last_is_early);
--> CREATE AGGREGATE

SELECT ends_early(german), ends_early(plain) FROM words;
--> t|f

CREATE FUNCTION to_swedish(x text) RETURNS swedish LANGUAGE sql IMMUTABLE AS 'SELECT x::answers.swedish';
--> CREATE FUNCTION

CREATE FUNCTION made_swedish(x int) RETURNS swedish LANGUAGE sql IMMUTABLE AS $$ SELECT 'a'::swedish $$;
--> CREATE FUNCTION

CREATE FUNCTION first_of(a anyelement, b anyelement) RETURNS anyelement LANGUAGE sql IMMUTABLE AS 'SELECT a';
--> CREATE FUNCTION

SELECT to_swedish(plain) < 'B', pg_collation_for(to_swedish(german)), pg_collation_for(made_swedish(1)), pg_collation_for(first_of(german, plain COLLATE "C")) FROM words;
--> f|"de-x-icu"|"sv-x-icu"|"C"

CREATE INDEX words_swedish ON words (to_swedish(plain));
--> CREATE INDEX

SELECT pg_get_indexdef('words_swedish'::regclass);
--> CREATE INDEX words_swedish ON answers.words USING btree (to_swedish(plain))

SELECT count(*) FILTER (WHERE to_swedish(plain) < 'B'), (SELECT count(*) FROM words WHERE to_swedish(plain) > 'B') FROM words;
--> 0|1

-- An unqualified name never means a temporary collation.
CREATE COLLATION exact FROM "C";
--> CREATE COLLATION

CREATE TEMPORARY TABLE scratch ();
--> CREATE TABLE

CREATE COLLATION pg_temp.exact (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

SELECT 'a' = 'A' COLLATE exact, 'a' = 'A' COLLATE pg_temp.exact;
--> f|t
