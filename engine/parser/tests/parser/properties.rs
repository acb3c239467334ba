//! Property tests: the parser never panics, and rendering a parsed tree gives text that parses to the same tree.

use proptest::prelude::*;
use sextant_parser::parse;

/// Tokens from which random statements are built, including openers that need a matching close.
const PIECES: &[&str] = &[
    "SELECT",
    "FROM",
    "WHERE",
    "INSERT INTO",
    "VALUES",
    "UPDATE",
    "SET",
    "DELETE",
    "MERGE",
    "USING",
    "ON",
    "WITH",
    "AS",
    "JOIN",
    "LEFT",
    "NATURAL",
    "CROSS",
    "LATERAL",
    "GROUP BY",
    "ORDER BY",
    "LIMIT",
    "OFFSET",
    "FETCH FIRST",
    "FOR UPDATE",
    "UNION",
    "INTERSECT",
    "EXCEPT",
    "ALL",
    "DISTINCT",
    "CASE",
    "WHEN",
    "THEN",
    "ELSE",
    "END",
    "AND",
    "OR",
    "NOT",
    "IN",
    "LIKE",
    "BETWEEN",
    "IS",
    "NULL",
    "ANY",
    "EXISTS",
    "ARRAY",
    "ROW",
    "CAST",
    "EXTRACT",
    "SUBSTRING",
    "TRIM",
    "OVERLAPS",
    "AT TIME ZONE",
    "COLLATE",
    "OPERATOR",
    "OVER",
    "PARTITION BY",
    "ROWS",
    "PRECEDING",
    "FILTER",
    "WITHIN GROUP",
    "CREATE",
    "TABLE",
    "VIEW",
    "INDEX",
    "FUNCTION",
    "TRIGGER",
    "POLICY",
    "ALTER",
    "DROP",
    "GRANT",
    "TO",
    "DEFAULT",
    "CHECK",
    "PRIMARY KEY",
    "REFERENCES",
    "BEGIN",
    "COMMIT",
    "COPY",
    "EXPLAIN",
    "PREPARE",
    "interval",
    "timestamp",
    "int",
    "char",
    "a",
    "b",
    "t",
    "\"Q\"",
    "U&\"\\0061\"",
    "1",
    "2.5",
    "1e3",
    "$1",
    "'x'",
    "E'\\n'",
    "U&'\\0041'",
    "B'1'",
    "X'F'",
    "$$y$$",
    "(",
    ")",
    "(",
    ")",
    "[",
    "]",
    ",",
    ";",
    ".",
    ":",
    "::",
    ":=",
    "=>",
    "*",
    "+",
    "-",
    "/",
    "^",
    "=",
    "<>",
    "<",
    "||",
    "->",
    "@",
    "!",
    "--",
    "/*",
    "*/",
    "'",
    "\"",
    "$",
    "\\",
    "{",
    "é",
    "\u{0}",
    "\n",
];

/// Checks that `text`, if it parses, survives a round trip through rendering and parsing.
fn check(text: &str) {
    let Ok(parsed) = parse(text) else { return };
    for one in parsed {
        let rendered = one.statement.to_string();
        let again = parse(&rendered).unwrap_or_else(|error| panic!("{text}\n{rendered}\n{error}"));
        assert_eq!(again.len(), 1, "{text}\n{rendered}");
        assert_eq!(again[0].statement, one.statement, "{text}\n{rendered}");
    }
}

/// Generates expressions that are well-formed except that they may chain non-associative operators.
fn expression() -> impl Strategy<Value = String> {
    let operand = prop::sample::select(vec![
        "a",
        "t.b",
        "1",
        "-2",
        "3.5",
        "'x'",
        "$1",
        "NULL",
        "TRUE",
        "current_date",
        "f()",
        "ARRAY[1]",
        "interval '1' day",
    ]);
    operand.prop_map(String::from).prop_recursive(5, 40, 3, |inner| {
        let infix = prop::sample::select(vec![
            "+",
            "-",
            "*",
            "/",
            "^",
            "||",
            "->",
            "=",
            "<",
            "<>",
            "AND",
            "OR",
            "LIKE",
            "NOT ILIKE",
            "SIMILAR TO",
            "IS DISTINCT FROM",
            "AT TIME ZONE",
            "OPERATOR(s.+)",
            "= ANY (SELECT 1) OR",
            "BETWEEN 1 AND",
            "IN (1, 2) AND",
        ]);
        let prefix = prop::sample::select(vec!["-", "+", "NOT ", "@ ", "~ "]);
        let postfix = prop::sample::select(vec![
            " IS NULL",
            " IS NOT TRUE",
            "::int",
            "::numeric(3, 1)[]",
            " COLLATE \"C\"",
            " NOTNULL",
            " IN (SELECT 1)",
        ]);
        let around = prop::sample::select(vec![
            ("(", ")"),
            ("f(", ", x => 1)"),
            ("(", ").c"),
            ("(", ")[1:2]"),
            ("(1, ", ")"),
            ("CASE WHEN ", " THEN 1 END"),
            ("coalesce(", ", 2)"),
            ("(SELECT ", ")"),
            ("EXISTS (SELECT 1 WHERE ", ")"),
            ("substring(", " FROM 2)"),
            ("count(*) FILTER (WHERE ", ") OVER (ORDER BY a)"),
            ("extract(day FROM ", ")"),
            ("ROW(", ") = ROW(1)"),
        ]);
        prop_oneof![
            (inner.clone(), infix, inner.clone())
                .prop_map(|(left, op, right)| format!("{left} {op} {right}")),
            (prefix, inner.clone()).prop_map(|(op, arg)| format!("{op}{arg}")),
            (inner.clone(), postfix).prop_map(|(arg, op)| format!("{arg}{op}")),
            (around, inner).prop_map(|((open, close), arg)| format!("{open}{arg}{close}")),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn any_text_gets_an_answer(text in any::<String>()) {
        check(&text);
    }

    #[test]
    fn any_words_get_an_answer(words in prop::collection::vec(prop::sample::select(PIECES), 0..30)) {
        check(&words.join(" "));
        check(&words.concat());
    }

    #[test]
    fn expressions_are_written_as_they_were_read(expression in expression()) {
        check(&format!("SELECT {expression} FROM t"));
        check(&format!("SELECT {expression}, x"));
    }
}
