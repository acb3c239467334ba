//! Runs the psql commands in `psql.session`. That file records PostgreSQL 15's output and, where Sextant's differs, the reason.
//!
//! Each paragraph runs in a separate psql process:
//!
//! ```text
//! \dt ships
//! --> what PostgreSQL prints, without alignment
//! --? why Sextant prints something else
//! --< and what it prints
//! ```
//!
//! `UPDATE_EXPECTED=1` regenerates the recorded output, including PostgreSQL's if it is installed. A reason must then be added for
//! each difference.

use std::fmt::Write as _;
use std::io::Write as _;
use std::process::Stdio;

use crate::Outcome;
use crate::servers::{Servers, client, set_up_business};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/psql.session");
const NO_REASON: &str = "(no reason yet)";

/// A paragraph of the file.
#[derive(Debug, Default, Clone, PartialEq)]
struct Case {
    /// Comment lines before the commands.
    head: String,
    commands: String,
    postgresql: String,
    reason: String,
    sextant: String,
}

impl Case {
    fn parse(paragraph: &str) -> Case {
        let mut case = Case::default();
        for line in paragraph.lines() {
            let marked =
                |mark: &str| line.strip_prefix(mark).map(|rest| rest.strip_prefix(' ').unwrap_or(rest));
            let (part, text) = if let Some(text) = marked("-->") {
                (&mut case.postgresql, text)
            } else if let Some(text) = marked("--?") {
                (&mut case.reason, text)
            } else if let Some(text) = marked("--<") {
                (&mut case.sextant, text)
            } else if line.starts_with("-- ") && case.commands.is_empty() {
                (&mut case.head, line)
            } else {
                (&mut case.commands, line)
            };
            part.push_str(text);
            part.push('\n');
        }
        case
    }

    fn text(&self) -> String {
        let mut text = format!("{}{}", self.head, self.commands);
        for (mark, part) in [("-->", &self.postgresql), ("--?", &self.reason), ("--<", &self.sextant)] {
            for line in part.lines() {
                let _ = writeln!(text, "{}", format!("{mark} {line}").trim_end());
            }
        }
        text
    }

    /// Returns the output expected from Sextant.
    fn wanted(&self) -> &str {
        if self.reason.is_empty() { &self.postgresql } else { &self.sextant }
    }
}

/// Runs the commands in psql and returns its output.
fn play(port: u16, commands: &str) -> Result<String, String> {
    let mut psql = client("psql", port);
    psql.args(["-X", "-A"]).env("PSQL_EDITOR", "cat").stdin(Stdio::piped());
    psql.stdout(Stdio::piped()).stderr(Stdio::piped());
    let failed = |error: std::io::Error| format!("psql: {error}");
    let mut child = psql.spawn().map_err(failed)?;
    child.stdin.take().expect("piped").write_all(commands.as_bytes()).map_err(failed)?;
    let output = child.wait_with_output().map_err(failed)?;
    if output.status.code() == Some(124) {
        return Err(format!("psql did not end in time:\n{commands}"));
    }
    // Capture stdout and stderr separately, because psql buffers one of them.
    let printed = [output.stdout, output.stderr].map(|stream| String::from_utf8_lossy(&stream).into_owned());
    let printed = printed.concat().replace(&port.to_string(), "PORT");
    Ok(printed.lines().filter_map(lasting).collect())
}

/// Removes the server-specific parts of a line: sizes and PostgreSQL source locations.
fn lasting(line: &str) -> Option<String> {
    if line.starts_with("LOCATION:") {
        return None;
    }
    let is_size = |field: &str| {
        field.split_once(' ').is_some_and(|(number, unit)| {
            matches!(unit, "bytes" | "kB" | "MB") && number.bytes().all(|b| b.is_ascii_digit())
        })
    };
    let fields = line.split('|').map(|field| if is_size(field) { "SIZE" } else { field });
    Some(fields.collect::<Vec<_>>().join("|").trim_end().to_owned() + "\n")
}

/// Replays `psql.session` and compares the output with the recorded answers.
pub(crate) fn psql_prints_what_postgresql_does(servers: &Servers) -> Outcome {
    let text = std::fs::read_to_string(FILE).map_err(|error| format!("{FILE}: {error}"))?;
    let mut cases: Vec<Case> =
        text.split("\n\n").filter(|paragraph| !paragraph.trim().is_empty()).map(Case::parse).collect();
    let is_update = sextant_testkit::updating();
    let mut wrong = String::new();

    if let Some(port) = servers.postgres()? {
        set_up_business(port)?;
        for case in cases.iter_mut().filter(|case| !case.commands.is_empty()) {
            let printed = play(port, &case.commands)?;
            if is_update {
                case.postgresql = printed;
            } else if printed != case.postgresql {
                let _ = writeln!(wrong, "{}PostgreSQL says:\n{printed}", case.commands);
            }
        }
    }

    let port = servers.sextant()?;
    set_up_business(port)?;
    for case in cases.iter_mut().filter(|case| !case.commands.is_empty()) {
        let printed = play(port, &case.commands)?;
        let is_right = printed == case.postgresql;
        if is_update {
            if is_right {
                (case.reason, case.sextant) = (String::new(), String::new());
            } else {
                case.sextant = printed;
                if case.reason.is_empty() {
                    case.reason = format!("{NO_REASON}\n");
                }
            }
        } else if is_right && !case.reason.is_empty() {
            eprintln!("closed gap: {}take out its --? and --< (UPDATE_EXPECTED=1)", case.commands);
        } else if !is_right && printed != case.wanted() {
            let _ = writeln!(wrong, "{}wanted:\n{}got:\n{printed}", case.commands, case.wanted());
        }
    }

    if is_update {
        let paragraphs: Vec<String> = cases.iter().map(Case::text).collect();
        std::fs::write(FILE, paragraphs.join("\n")).map_err(|error| format!("{FILE}: {error}"))?;
    }
    if cases.iter().any(|case| case.reason.starts_with(NO_REASON)) {
        wrong += "a difference in psql.session has no reason";
    }
    if wrong.is_empty() { Ok(()) } else { Err(wrong) }
}
