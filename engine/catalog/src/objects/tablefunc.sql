-- The members of the extension tablefunc. The body of each function names its implementation in sextant-sql.

CREATE TYPE @extschema@.tablefunc_crosstab_2 AS (row_name text, category_1 text, category_2 text);
CREATE TYPE @extschema@.tablefunc_crosstab_3 AS (row_name text, category_1 text, category_2 text, category_3 text);
CREATE TYPE @extschema@.tablefunc_crosstab_4 AS (row_name text, category_1 text, category_2 text, category_3 text, category_4 text);

CREATE FUNCTION @extschema@.normal_rand(int, float8, float8) RETURNS SETOF float8 STRICT LANGUAGE internal AS 'normal_rand';

CREATE FUNCTION @extschema@.crosstab(text) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'crosstab';
CREATE FUNCTION @extschema@.crosstab(text, int) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'crosstab';
CREATE FUNCTION @extschema@.crosstab(text, text) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'crosstab_by_category';
CREATE FUNCTION @extschema@.crosstab2(text) RETURNS SETOF @extschema@.tablefunc_crosstab_2
    STABLE STRICT LANGUAGE internal AS 'crosstab';
CREATE FUNCTION @extschema@.crosstab3(text) RETURNS SETOF @extschema@.tablefunc_crosstab_3
    STABLE STRICT LANGUAGE internal AS 'crosstab';
CREATE FUNCTION @extschema@.crosstab4(text) RETURNS SETOF @extschema@.tablefunc_crosstab_4
    STABLE STRICT LANGUAGE internal AS 'crosstab';

CREATE FUNCTION @extschema@.connectby(text, text, text, text, int) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'connectby';
CREATE FUNCTION @extschema@.connectby(text, text, text, text, int, text) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'connectby';
CREATE FUNCTION @extschema@.connectby(text, text, text, text, text, int) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'connectby';
CREATE FUNCTION @extschema@.connectby(text, text, text, text, text, int, text) RETURNS SETOF record
    STABLE STRICT LANGUAGE internal AS 'connectby';
