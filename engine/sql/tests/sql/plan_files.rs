//! Compares plans with those in the files of `tests/plans`. `UPDATE_EXPECTED=1` rewrites the plans.
//!
//! A file has statements that are separated by blank lines. A statement that starts with `explain` is followed by its plan, in
//! lines that start with `-->`. If it explains a query, the query must also give the same rows without planner rewrites,
//! or fail as a comment `-- The query fails with SQLSTATE` says.

use std::path::Path;

use super::*;

const EXPLAIN: &str = "explain (costs off) ";
const FAILS: &str = "-- The query fails with ";

async fn check_file(name: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/plans");
    let mut client = fresh().await;
    for statement in std::fs::read_to_string(folder.join("schema.sql")).unwrap().split_terminator(";\n") {
        client.sql(statement).await;
    }
    let path = folder.join(name).with_extension("sql");
    let (expected, mut blocks) = (std::fs::read_to_string(&path).unwrap(), Vec::<String>::new());
    for block in expected.trim_end().split("\n\n") {
        let mut lines: Vec<String> =
            block.lines().filter(|line| !line.starts_with("-->")).map(str::to_owned).collect();
        let sql = lines.iter().filter(|line| !line.starts_with("--")).cloned().collect::<Vec<_>>().join("\n");
        let result = client.sql(&sql).await;
        if let Some(explained) = sql.strip_prefix(EXPLAIN) {
            lines.extend(result.lines().map(|line| format!("--> {line}")));
            if let Some(sqlstate) = block.lines().find_map(|line| line.strip_prefix(FAILS)) {
                assert_eq!(client.err(explained).await.sqlstate, sqlstate, "{explained}");
            // A join without rewrites takes seconds, so the lower tiers check the rows of a sample.
            } else if explained.starts_with("select") && blocks.len().is_multiple_of(by_tier(8, 4, 1)) {
                check_rows(&mut client, explained).await;
            }
        }
        blocks.push(lines.join("\n") + "\n");
    }
    match sextant_testkit::updating() {
        true => std::fs::write(&path, blocks.join("\n")).unwrap(),
        false => {
            expected.trim_end().split("\n\n").zip(&blocks).for_each(|(a, b)| assert_eq!(a, b.trim_end()))
        }
    }
}

async fn check_rows(client: &mut Client, query: &str) {
    let mut results = Vec::new();
    for rewrites in ["off", "on"] {
        client.sql(&format!("set sextant.debug_rewrites = {rewrites}")).await;
        let mut rows: Vec<String> = client.sql(query).await.lines().map(str::to_owned).collect();
        if !query.contains("order by") {
            rows.sort();
        }
        results.push(rows);
    }
    assert!(!results[0].is_empty(), "{query} has no rows");
    assert_eq!(results[0], results[1], "{query}");
}

#[tokio::test]
async fn index_conditions() {
    check_file("index_conditions").await;
}

#[tokio::test]
async fn early_stops() {
    check_file("early_stops").await;
}

#[tokio::test]
async fn switches() {
    check_file("switches").await;
}

#[tokio::test]
async fn join_lookups() {
    check_file("join_lookups").await;
}

#[tokio::test]
async fn join_rewrites() {
    check_file("join_rewrites").await;
}

#[tokio::test]
async fn passes() {
    check_file("passes").await;
}

#[tokio::test]
async fn skewed_values() {
    check_file("skewed_values").await;
}

#[tokio::test]
async fn skipped_rewrites() {
    check_file("skipped_rewrites").await;
}

#[tokio::test]
async fn inlined_functions() {
    check_file("inlined_functions").await;
}

#[tokio::test]
async fn security_levels() {
    check_file("security_levels").await;
}
