//! The format of an SQL test file. Each statement and its expected result (its *answer*) form one paragraph:
//!
//! ```text
//! -- A comment.
//! select a, b from t;
//! --> 1|x                      a row, with - for NULL; or the command tag
//!
//! drop table t;
//! --! 2BP01 cannot drop ...    an error
//! --. DETAIL: ...              a notice, or a further field of an error or a notice
//! --- HINT: ...                the same where only PostgreSQL sends it: a known difference
//! --+ HINT: ...                the same where only Sextant sends it
//! ```

use std::fmt::{self, Display, Formatter};
use std::path::Path;

/// The statement that runs before each test file.
pub(crate) const SETUP: &str = "create schema answers";

/// The comment that the recorder adds to a table that can be partitioned without changing any expected result.
const PARTITIONED: &str = "-- Also run with partitions.\n";

#[derive(Debug, Clone, Default)]
pub(crate) struct Case {
    pub(crate) comment: String,
    /// Whether the statement creates a table that is partitioned in [`crate::Mode::Partitioned`].
    pub(crate) is_partitioned: bool,
    pub(crate) sql: String,
    pub(crate) answer: Answer,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Answer {
    /// The rows, or the command tag of a statement without a result.
    pub(crate) rows: Vec<String>,
    /// The SQLSTATE and the first line of the message.
    pub(crate) error: Option<String>,
    pub(crate) notes: Vec<Note>,
}

/// One line of a notice, a DETAIL or a HINT.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Note {
    pub(crate) sender: Sender,
    pub(crate) text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Both,
    Postgres,
    Sextant,
}

const MARKS: [(Sender, &str); 3] =
    [(Sender::Both, "--. "), (Sender::Postgres, "--- "), (Sender::Sextant, "--+ ")];

impl Answer {
    pub(crate) fn sqlstate(&self) -> Option<&str> {
        self.error.as_ref().and_then(|error| error.get(..5))
    }

    /// Whether Sextant's notice, DETAIL and HINT lines are the expected ones. Lines that both servers send must come in
    /// PostgreSQL's order.
    pub(crate) fn expects_notes(&self, actual: &[Note]) -> bool {
        let of = |sender: Sender| {
            self.notes.iter().filter(move |note| note.sender == sender).map(|note| &note.text)
        };
        let mut rest: Vec<&String> = actual.iter().map(|note| &note.text).collect();
        let has_own = of(Sender::Sextant)
            .all(|own| rest.iter().position(|text| *text == own).map(|n| rest.remove(n)).is_some());
        has_own && rest.into_iter().eq(of(Sender::Both))
    }

    /// Adds `line` to the answer if it is an answer line, and returns whether it was.
    fn read_line(&mut self, line: &str) -> bool {
        if let Some(row) = line.strip_prefix("-->") {
            self.rows.push(row.strip_prefix(' ').unwrap_or(row).to_owned());
        } else if let Some(error) = line.strip_prefix("--! ") {
            self.error = Some(error.to_owned());
        } else if let Some((sender, text)) =
            MARKS.iter().find_map(|(sender, mark)| Some((*sender, line.strip_prefix(mark)?)))
        {
            self.notes.push(Note { sender, text: text.to_owned() });
        } else {
            return false;
        }
        true
    }
}

impl Display for Answer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.rows.iter().try_for_each(|row| writeln!(f, "--> {row}"))?;
        self.error.iter().try_for_each(|error| writeln!(f, "--! {error}"))?;
        self.notes.iter().try_for_each(|note| {
            let mark = MARKS.iter().find(|(sender, _)| *sender == note.sender).map_or("", |(_, mark)| mark);
            writeln!(f, "{mark}{}", note.text)
        })
    }
}

pub(crate) fn read(path: &Path) -> Vec<Case> {
    let text = std::fs::read_to_string(path).expect("a file of answers");
    let case = |paragraph: &str| {
        let mut case = Case::default();
        for line in paragraph.trim_matches('\n').lines() {
            if case.sql.is_empty() && line == PARTITIONED.trim_end() {
                case.is_partitioned = true;
            } else if case.sql.is_empty() || !case.answer.read_line(line) {
                let part = if case.sql.is_empty() && line.starts_with("--") {
                    &mut case.comment
                } else {
                    &mut case.sql
                };
                part.extend([line, "\n"]);
            }
        }
        case
    };
    text.split("\n\n").filter(|paragraph| !paragraph.trim().is_empty()).map(case).collect()
}

/// The statements that raise a volume and the session to version 18, with their tags.
pub(crate) const RAISE_TO_18: [(&str, &str); 2] = [
    ("do $$ begin perform sextant_set_postgres_version(18); end $$;\n", "DO"),
    ("set sextant.postgres_version = 18;\n", "SET"),
];

/// Reads a file, and begins with [`RAISE_TO_18`] if its name ends in `_v18`.
pub(crate) fn read_for_sextant(path: &Path) -> Vec<Case> {
    let mut cases = read(path);
    if path.to_string_lossy().ends_with("_v18.sql") {
        let comment = cases[0].comment.clone();
        let case = |(sql, tag): (&str, &str)| {
            let answer = Answer { rows: vec![tag.to_owned()], ..Answer::default() };
            Case { comment: comment.clone(), sql: sql.to_owned(), answer, is_partitioned: false }
        };
        cases.splice(..0, RAISE_TO_18.map(case));
    }
    cases
}

/// Whether the cases run on a volume of version 18.
pub(crate) fn needs_version_18(cases: &[Case]) -> bool {
    cases.first().is_some_and(|case| case.sql == RAISE_TO_18[0].0)
}

pub(crate) fn write(path: &Path, cases: &[Case]) {
    let paragraph = |Case { comment, is_partitioned, sql, answer }: &Case| {
        format!("{comment}{}{sql}{answer}", if *is_partitioned { PARTITIONED } else { "" })
    };
    std::fs::write(path, cases.iter().map(paragraph).collect::<Vec<_>>().join("\n"))
        .expect("the file is written");
}
