//! Tests that long statements are accepted, and that deeply nested ones are rejected before they can overflow the stack.

use std::thread;

use sextant_parser::{SyntaxErrorCode, parse};

/// The parser's documented maximum stack use. A thread usually has 2 MiB.
const STACK_BYTES: usize = 5 << 18;

/// Constructs that can be nested, as pairs of opening and closing text.
const NESTED: &[(&str, &str)] = &[
    ("(", ")"),
    ("(1 + ", ")"),
    ("(", " + 1)"),
    ("(a = b AND (c OR ", "))"),
    ("NOT ", ""),
    ("- ", ""),
    ("@ ", ""),
    ("f(", ")"),
    ("f(a => ", ")"),
    ("coalesce(a, ", ")"),
    ("CASE WHEN a THEN ", " END"),
    ("CASE WHEN ", " THEN 1 END"),
    ("(SELECT ", ")"),
    ("a IN (SELECT b FROM c WHERE ", ")"),
    ("EXISTS (SELECT 1 FROM c WHERE ", ")"),
    ("(SELECT 1 FROM a JOIN b ON ", ")"),
    ("(SELECT 1 FROM (SELECT ", ") x)"),
    ("(SELECT 1 FROM a, LATERAL f(", "))"),
    ("(SELECT 1 ORDER BY ", ")"),
    ("(SELECT 1 LIMIT ", ")"),
    ("(WITH a AS (INSERT INTO b VALUES (", ")) SELECT 1)"),
    ("(WITH a AS (UPDATE b SET c = ", ") SELECT 1)"),
    ("ARRAY[", "]"),
    ("a BETWEEN (", ") AND 2"),
    ("a LIKE (", ")"),
    ("a IN (", ")"),
    ("a = ANY (", ")"),
    ("(1, ", ")"),
    ("ROW(", ")"),
    ("a[", "]"),
    ("f() OVER (ORDER BY ", ")"),
    ("f() OVER (PARTITION BY ", ")"),
    ("f() OVER (ROWS ", " PRECEDING)"),
    ("f() FILTER (WHERE ", ")"),
    ("1::t(", ")"),
    ("substring(a FROM ", ")"),
    ("xmlforest(", ")"),
    ("(a, b) OVERLAPS (c, ", ")"),
];

/// Runs `work` on a thread with only the documented amount of stack.
fn with_small_stack(work: impl FnOnce() + Send + 'static) {
    thread::Builder::new().stack_size(STACK_BYTES).spawn(work).unwrap().join().unwrap();
}

/// Parses, renders, clones, compares and drops the deepest accepted statement of a kind. Returns its nesting depth.
fn deepest(text: impl Fn(usize) -> String) -> usize {
    let (mut possible, mut refused) = (1, 1 << 17);
    while refused - possible > 1 {
        let levels = (possible + refused) / 2;
        match parse(&text(levels)) {
            Ok(_) => possible = levels,
            Err(error) => {
                assert_eq!(error.code, SyntaxErrorCode::TooComplex, "{error}");
                assert_eq!(error.message, "stack depth limit exceeded");
                refused = levels;
            }
        }
    }
    let parsed = parse(&text(possible)).unwrap();
    let copy = parsed.clone();
    assert!(copy == parsed);
    assert!(
        parse(&parsed[0].statement.to_string()).is_ok_and(|again| again[0].statement == copy[0].statement)
    );
    assert!(!format!("{copy:?}").is_empty());
    possible
}

#[test]
fn depth_is_refused_before_the_stack_ends() {
    with_small_stack(|| {
        for (open, close) in NESTED {
            let levels = deepest(|levels| format!("SELECT {}1{}", open.repeat(levels), close.repeat(levels)));
            assert!(levels >= 100, "{open}: {levels}");
        }
        let parentheses =
            deepest(|levels| format!("SELECT {}1{}", "(a + ".repeat(levels), ")".repeat(levels)));
        assert!(parentheses >= 400, "{parentheses}");
    });
}

#[test]
fn chains_that_make_trees_deep_are_refused_alike() {
    with_small_stack(|| {
        deepest(|levels| format!("SELECT a{}", "::int".repeat(levels)));
        deepest(|levels| format!("SELECT a{}", " IS NULL".repeat(levels)));
        deepest(|levels| format!("SELECT a{}", " COLLATE b".repeat(levels)));
        deepest(|levels| format!("SELECT (a){}", ".b".repeat(levels)));
        deepest(|levels| format!("SELECT 1 FROM a{}", " JOIN b ON true".repeat(levels)));
        deepest(|levels| format!("SELECT 1 FROM a{}{}", " JOIN b".repeat(levels), " ON true".repeat(levels)));
        deepest(|levels| format!("{}SELECT 1{}", "(SELECT 1 UNION ".repeat(levels), ")".repeat(levels)));
        deepest(|levels| {
            format!("SELECT 1 GROUP BY {}a{}", "GROUPING SETS (".repeat(levels), ")".repeat(levels))
        });
        deepest(|levels| format!("{}SELECT 1{}", "WITH x AS (".repeat(levels), ") SELECT 1".repeat(levels)));
        deepest(|levels| format!("{}SELECT 1{}", "SELECT 1 FROM (".repeat(levels), ") x".repeat(levels)));
        let body = "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC ";
        deepest(|levels| format!("{}SELECT 1;{}", body.repeat(levels), " END;".repeat(levels)));
    });
}

#[test]
fn length_is_no_depth() {
    with_small_stack(|| {
        let many = |part: &str, between: &str| vec![part; 20_000].join(between);
        for text in [
            format!("SELECT {}", many("a", " || ")),
            format!("SELECT {}", many("a * b", " - ")),
            format!("SELECT 1 WHERE {}", many("a = 1", " OR ")),
            format!("SELECT 1 WHERE {}", many("a = 1", " AND ")),
            format!("SELECT 1 WHERE a IN ({})", many("'x'", ", ")),
            format!("INSERT INTO t VALUES {}", many("(1, 'a')", ", ")),
            many("SELECT 1", " UNION ALL "),
            many("SELECT 1", ";"),
        ] {
            let parsed = parse(&text).unwrap();
            assert!(parsed.clone() == parsed);
            assert!(parsed[0].statement.to_string().len() > 7);
        }
    });
}
