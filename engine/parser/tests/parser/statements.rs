//! Checks the parser against the expected results recorded in `tests/statements/*.sql`.
//!
//! Each statement is followed by its rendered tree (`-->`) or by its error (`--!`: SQLSTATE, position, message, hint). The
//! rendered text must parse to an equal tree; its line feeds are recorded as `\n`. The errors were recorded from PostgreSQL 15.
//! `UPDATE_EXPECTED=1 cargo test -p sextant-parser` rewrites the files with the parser's current results.

use std::fmt::Write;
use std::path::Path;

use sextant_parser::parse;

#[test]
fn statements_have_their_recorded_answers() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/statements");
    let mut wrong = String::new();
    for file in std::fs::read_dir(folder).unwrap() {
        let path = file.unwrap().path();
        let recorded = std::fs::read_to_string(&path).unwrap();
        let answered = answer_all(&recorded);
        if sextant_testkit::updating() {
            std::fs::write(&path, answered).unwrap();
            continue;
        }
        for (recorded, answered) in recorded.lines().zip(answered.lines()).filter(|(a, b)| a != b) {
            writeln!(wrong, "{}\n  recorded {recorded}\n  answered {answered}", path.display()).unwrap();
        }
        assert_eq!(recorded.lines().count(), answered.lines().count(), "{}", path.display());
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// Returns the file's contents with the recorded results replaced by the current ones.
fn answer_all(recorded: &str) -> String {
    let (mut answered, mut statement) = (String::new(), String::new());
    for line in recorded.lines() {
        if line.starts_with("-->") || line.starts_with("--!") {
            writeln!(answered, "{}", answer(statement.trim())).unwrap();
            statement.clear();
        } else {
            writeln!(answered, "{line}").unwrap();
            writeln!(statement, "{line}").unwrap();
        }
    }
    answered
}

/// Returns the result to record for `text`: its rendering or its error.
fn answer(text: &str) -> String {
    let parsed = match parse(text) {
        Ok(parsed) => parsed,
        Err(error) => {
            let at = error.at.map_or(String::new(), |at| format!(" at {at}"));
            let hint = error.hint.map_or(String::new(), |hint| format!(" ({hint})"));
            return format!("--! {}{at}: {}{hint}", error.code.sqlstate(), error.message);
        }
    };
    let mut rendered = Vec::new();
    for one in &parsed {
        let text = one.statement.to_string();
        let again = parse(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(again.len(), 1, "{text}");
        assert_eq!(again[0].statement, one.statement, "{text}");
        rendered.push(text);
    }
    format!("--> {}", rendered.join("; ").replace('\n', "\\n"))
}
