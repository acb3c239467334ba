//! Tests that SQL text stored in format 1 is parsed with its original meaning.

fn expression(text: &str) -> String {
    super::expression(text).map_or_else(|| "unreadable".to_owned(), |expr| expr.to_string())
}

fn query(text: &str) -> String {
    super::query(text).map_or_else(|| "unreadable".to_owned(), |query| query.to_string())
}

#[test]
fn operators_bind_as_they_did() {
    for (text, meaning) in [
        ("a > 0 AND A < 5 OR NOT b", "a > 0 AND a < 5 OR NOT b"),
        ("-a ^ 2", "-(a ^ 2)"),
        ("@a + b", "(@ a) + b"),
        ("a ~ b || c", "a ~ (b || c)"),
        ("a = b = c", "(a = b) = c"),
        ("a = 'x' ~ b", "(a = 'x') ~ b"),
        ("a IS NULL = (b IS NULL)", "(a IS NULL) = (b IS NULL)"),
        ("a IS DISTINCT FROM b AND c", "a IS DISTINCT FROM b AND c"),
        ("a || b LIKE c || 'x%'", "a || b LIKE c || 'x%'"),
        ("a NOT BETWEEN 1 AND 2 + 3", "a NOT BETWEEN 1 AND 2 + 3"),
        ("a OPERATOR(pg_catalog.+) b * c", "a OPERATOR(pg_catalog.+) b * c"),
        ("NOT a = b", "NOT a = b"),
        ("-5 + -(-5)", "-5 + 5"),
    ] {
        assert_eq!(expression(text), meaning, "{text}");
        // The current parser must read the rewritten text as the same tree.
        assert_eq!(sextant_parser::parse_expression(meaning).ok(), super::expression(text), "{text}");
    }
}

#[test]
fn words_are_names_where_nothing_else_can_stand() {
    for (text, meaning) in [
        ("offset > 0 AND \"end\" < 5", "\"offset\" > 0 AND \"end\" < 5"),
        ("end_date > start AND user = 'x'", "end_date > start AND USER = 'x'"),
        ("Größe > ÄB", "\"größe\" > \"äb\""),
        ("\"Mixed\" + \"a\"\"b\"", "\"Mixed\" + \"a\"\"b\""),
        ("value > 0 AND value IN (1, 2, 3)", "value > 0 AND value IN (1, 2, 3)"),
        ("t.order = limit", "t.\"order\" = \"limit\""),
    ] {
        assert_eq!(expression(text), meaning, "{text}");
    }
}

#[test]
fn constants_types_and_functions_are_understood() {
    for (text, meaning) in [
        ("'it''s' || E'a\\nb' || $$x'y$$", "'it''s' || 'a\nb' || 'x''y'"),
        ("N'abc' || U&'d\\0061t'", "'abc' || 'dat'"),
        ("a::INT::TEXT", "a::integer::text"),
        (
            "CAST(a AS DOUBLE PRECISION) + CAST(a AS TIMESTAMP WITH TIME ZONE)::DATE",
            "a::double precision + a::timestamp with time zone::date",
        ),
        ("a::DOUBLE + 1", "a::double precision + 1"),
        ("TIMESTAMP WITH TIME ZONE '2026-01-01 00:00+00'", "'2026-01-01 00:00+00'::timestamp with time zone"),
        ("DATE '2026-01-01' - 1", "'2026-01-01'::date - 1"),
        ("a::VARCHAR(10) = 'x'::CHAR(3)", "a::character varying(10) = 'x'::character(3)"),
        ("a::NUMERIC(5,2) > 1.50", "a::numeric(5, 2) > 1.50"),
        ("'sad'::mood = m", "'sad'::mood = m"),
        ("'sad'::pg_type.\"16400\" = m", "'sad'::pg_type.\"16400\" = m"),
        ("nextval('\"public\".\"t_id_seq\"'::REGCLASS)", "nextval('\"public\".\"t_id_seq\"'::regclass)"),
        ("EXTRACT(YEAR FROM d) + EXTRACT(DOW FROM d)", "EXTRACT(year FROM d) + EXTRACT(dow FROM d)"),
        (
            "SUBSTRING(a FROM 2 FOR 3) || SUBSTR(a, 2) || SUBSTRING(a FOR 2)",
            "\"substring\"(a, 2, 3) || \"substring\"(a, 2) || \"substring\"(a, 1, 2)",
        ),
        ("TRIM(a) || TRIM(BOTH 'x' FROM a)", "TRIM(a) || TRIM(BOTH 'x' FROM a)"),
        ("POSITION('a' IN b) + CEIL(a)", "POSITION('a' IN b) + ceil(a)"),
        ("coalesce(a, b, 3) + nullif(a, b)", "COALESCE(a, b, 3) + NULLIF(a, b)"),
        ("current_timestamp > now() - 1", "CURRENT_TIMESTAMP > now() - 1"),
        (
            "CASE WHEN a > 1 THEN 'x' WHEN a IS NULL THEN 'y' ELSE b END",
            "CASE WHEN a > 1 THEN 'x' WHEN a IS NULL THEN 'y' ELSE b END",
        ),
        ("lower(Name) = 'x' COLLATE \"C\"", "lower(name) = 'x' COLLATE \"C\""),
        ("a ILIKE 'x\\_y' ESCAPE '\\'", "a ILIKE 'x\\_y' ESCAPE '\\'"),
        ("NOT EXISTS (SELECT 1)", "NOT EXISTS (SELECT 1)"),
        ("a <> ALL(SELECT b FROM t)", "a <> ALL (SELECT b FROM t)"),
    ] {
        assert_eq!(expression(text), meaning, "{text}");
    }
}

#[test]
fn queries_of_views_are_read() {
    for (text, meaning) in [
        (
            "SELECT a, b AS \"B\", t.* FROM s.t AS t WHERE a > 1 ORDER BY a DESC NULLS LAST, 2 LIMIT 5 OFFSET 2",
            "SELECT a, b AS \"B\", t.* FROM s.t AS t WHERE a > 1 ORDER BY a DESC NULLS LAST, 2 OFFSET 2 LIMIT 5",
        ),
        (
            "SELECT count(*), sum(DISTINCT x) FILTER (WHERE y > 1) FROM t GROUP BY a, b HAVING count(*) > 1",
            "SELECT count(*), sum(DISTINCT x) FILTER (WHERE y > 1) FROM t GROUP BY a, b HAVING count(*) > 1",
        ),
        ("SELECT * FROM (SELECT 1 AS a)", "SELECT * FROM (SELECT 1 AS a) AS unnamed_subquery"),
        (
            "SELECT * FROM (SELECT 1 AS a) x, (VALUES (1, 'a'), (2, 'b')) AS v (n, s)",
            "SELECT * FROM (SELECT 1 AS a) AS x, (VALUES (1, 'a'), (2, 'b')) AS v(n, s)",
        ),
        (
            "SELECT * FROM a JOIN b ON a.x = b.x LEFT JOIN c USING(y, z) CROSS JOIN d NATURAL JOIN e",
            "SELECT * FROM a JOIN b ON a.x = b.x LEFT JOIN c USING (y, z) CROSS JOIN d NATURAL JOIN e",
        ),
        ("SELECT * FROM a JOIN b", "SELECT * FROM a CROSS JOIN b"),
        (
            "SELECT * FROM a LEFT OUTER JOIN (b JOIN c ON b.x = c.x) ON a.x = b.x",
            "SELECT * FROM a LEFT JOIN (b JOIN c ON b.x = c.x) ON a.x = b.x",
        ),
        (
            "WITH w AS (SELECT 1 AS x), v (y) AS MATERIALIZED (SELECT 2) SELECT * FROM w, v",
            "WITH w AS (SELECT 1 AS x), v (y) AS MATERIALIZED (SELECT 2) SELECT * FROM w, v",
        ),
        (
            "SELECT 1 UNION ALL SELECT 2 UNION SELECT 3 INTERSECT SELECT 4 EXCEPT SELECT 5",
            "SELECT 1 UNION ALL SELECT 2 UNION (SELECT 3 INTERSECT SELECT 4) EXCEPT SELECT 5",
        ),
        (
            "(SELECT 1 ORDER BY 1 LIMIT 1) UNION (SELECT 2) ORDER BY 1",
            "(SELECT 1 ORDER BY 1 LIMIT 1) UNION SELECT 2 ORDER BY 1",
        ),
        ("SELECT DISTINCT ON (a, b) a, c FROM t", "SELECT DISTINCT ON (a, b) a, c FROM t"),
        ("SELECT ALL a FROM t", "SELECT a FROM t"),
        ("VALUES (1, 2), (3, 4)", "VALUES (1, 2), (3, 4)"),
        (
            "SELECT * FROM generate_series(1, 10, 2) AS g (n)",
            "SELECT * FROM generate_series(1, 10, 2) AS g(n)",
        ),
        ("SELECT * FROM t OFFSET 5 ROWS FETCH FIRST ROWS ONLY", "SELECT * FROM t OFFSET 5 LIMIT 1"),
        (
            "SELECT offset, end, desc FROM t T2 WHERE T2.offset > 1 AND limit > 2",
            "SELECT \"offset\", \"end\", \"desc\" FROM t AS t2 WHERE t2.\"offset\" > 1 AND \"limit\" > 2",
        ),
        (
            "SELECT a FROM t WHERE a IN (SELECT b FROM u) AND EXISTS (SELECT 1 FROM v WHERE c = 1)",
            "SELECT a FROM t WHERE a IN (SELECT b FROM u) AND EXISTS (SELECT 1 FROM v WHERE c = 1)",
        ),
        ("SELECT (SELECT max(a) FROM t), user", "SELECT (SELECT max(a) FROM t), USER"),
    ] {
        assert_eq!(query(text), meaning, "{text}");
        assert_eq!(sextant_parser::parse_query(meaning).ok(), super::query(text), "{text}");
    }
}

/// During a rolling upgrade, an engine that knows only format 1 may read what a newer one wrote.
#[test]
fn texts_of_format_2_mean_the_same_to_readers_of_format_1() {
    for text in [
        "(-a) ^ 2 + (-2) ^ 2 - -a ^ 2 * 2 ^ -a",
        "@ (a + b) * 2 + (@ a) - (@ (a * b))",
        "a ~ b || c = d",
        "a ~ (b || c)",
        "x = (a ~ b) AND (a !~* b) IS NOT FALSE AND NOT a ~ b",
        "(a ~ b) IN (TRUE, c ~ d) OR a || b ~ 'x' || c",
        "a OPERATOR(pg_catalog.||) b || c = d",
        "a || b & c | d # e = f + g * h",
        "(a = b) = (c < d) AND (a IS NULL) = b",
        "a IN (1, 2) = TRUE AND a BETWEEN 1 AND 2 + 3 = TRUE AND a LIKE b || c = TRUE",
        "NOT a = b AND NOT (a AND b) OR a IS DISTINCT FROM b + 1 AND c",
        "-a::text::int + (-a)::int - -1::int - (-1)::int",
        "trim(a) || trim(a, b) || trim(LEADING 'x' FROM a) || substring(a, 2) || position('a' IN b)",
        "a || b COLLATE \"C\" < (a || b) COLLATE \"C\"",
        "a - (b - c) - (d + e) / 2 % (f * g)",
    ] {
        let expr = sextant_parser::parse_expression(text).unwrap();
        assert_eq!(super::expression(&expr.to_string()), Some(expr), "{text}");
    }
}

#[test]
fn other_texts_are_refused() {
    for text in ["", "a b", "a +", "(a", "a; b", "SELECT 1", "a -> b", "'open"] {
        assert_eq!(expression(text), "unreadable", "{text}");
    }
    assert_eq!(query("SELECT a FROM t WHERE"), "unreadable");
}
