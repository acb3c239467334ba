//! Tests that syntax trees preserve the source text of nested statements, which views, cursors and prepared statements display.

use sextant_parser::ast::{CopySource, CreateTableSource, Statement};
use sextant_parser::parse;

/// Returns the source text of the statement nested in the single statement of `text`.
fn inner_text(text: &str) -> String {
    let mut parsed = parse(text).unwrap();
    assert_eq!(parsed.len(), 1);
    match parsed.remove(0).statement {
        Statement::CreateView(view) => view.text.0,
        Statement::CreateTableAs(table) => match table.source {
            CreateTableSource::Query(_, text) => text.0,
            CreateTableSource::Execute(_) => panic!("no query"),
        },
        Statement::Prepare(prepare) => prepare.text.0,
        Statement::DeclareCursor(cursor) => cursor.text.0,
        Statement::Explain(explain) => explain.text.0,
        Statement::Copy(copy) => match copy.source {
            CopySource::Statement(_, text) => text.0,
            CopySource::Table(..) => panic!("no statement"),
        },
        Statement::Other(other) => other.text,
        statement => panic!("{statement}"),
    }
}

#[test]
fn texts_are_slices_of_the_source() {
    let query = "SELECT /* one */ 'é'  AS \"É\"";
    for (before, behind) in [
        ("CREATE VIEW v AS\n ", " -- end\n WITH CHECK OPTION;"),
        ("CREATE MATERIALIZED VIEW v AS ", " WITH NO DATA"),
        ("CREATE TABLE t AS ", "\n;"),
        ("PREPARE p (int) AS ", ""),
        ("DECLARE c CURSOR WITH HOLD FOR ", ";;"),
        ("EXPLAIN (COSTS off) ", " "),
        ("COPY ( ", " ) TO STDOUT"),
    ] {
        assert_eq!(inner_text(&format!("{before}{query}{behind}")), query);
    }
}

#[test]
fn statements_that_are_only_named_keep_all_of_their_text() {
    let tablespace = "CREATE TABLESPACE s LOCATION ';'";
    assert_eq!(inner_text(&format!("; {tablespace} ;")), tablespace);
}

#[test]
fn each_statement_has_its_place() {
    let text = " BEGIN; /* é */ LOCK t ;\n;DROP TABLE \"é\"";
    let texts: Vec<&str> = parse(text).unwrap().into_iter().map(|parsed| &text[parsed.text]).collect();
    assert_eq!(texts, ["BEGIN", "LOCK t", "DROP TABLE \"é\""]);
}
