//! What `sextant check` found. The structure is the JSON output.

use std::collections::HashSet;
use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};

use crate::table::{counted, printable};

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    /// Whether everything was checked and no problem was found.
    pub(super) ok: bool,
    pub(super) databases: u64,
    pub(super) definitions: i64,
    pub(super) tables: u64,
    pub(super) rows: i64,
    pub(super) findings: Vec<Finding>,
    /// The number of findings beyond `--max-findings`.
    pub(super) findings_not_listed: usize,
    unchecked: Vec<Unchecked>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Finding {
    #[serde(default)]
    database: String,
    kind: String,
    object: String,
    /// The `ctid` of the row; null for a problem in an object's definition.
    row: Option<String>,
    problem: String,
    repair: String,
    /// Opaque names for what the repair changes.
    #[serde(default, skip_serializing)]
    changes: Vec<String>,
    /// The name of what the problem rests on.
    #[serde(default, skip_serializing)]
    rests_on: Option<String>,
}

/// A table or a database that could not be checked.
#[derive(Debug, Serialize)]
struct Unchecked {
    database: String,
    object: String,
    cause: String,
}

/// Comments out each repair whose problem another repair may end, such as the deletion of a row that references a misplaced one.
fn postpone_repairs(findings: &mut [Finding]) {
    let of_database = |finding: &Finding, name: &String| (finding.database.clone(), name.clone());
    let changed: HashSet<_> = findings
        .iter()
        .flat_map(|finding| finding.changes.iter().map(|name| of_database(finding, name)))
        .collect();
    for finding in findings {
        if finding.rests_on.as_ref().is_some_and(|name| changed.contains(&of_database(finding, name))) {
            finding.repair.insert_str(0, "-- Only if it is still reported after the other repairs: ");
        }
    }
}

impl Finding {
    /// Reads the findings that a check function of the engine returned.
    pub(super) fn parse(database: &str, json: &str) -> serde_json::Result<Vec<Finding>> {
        let findings: Vec<Finding> = serde_json::from_str(json)?;
        Ok(findings.into_iter().map(|finding| Finding { database: database.to_owned(), ..finding }).collect())
    }
}

impl Report {
    pub(super) fn unchecked(&mut self, database: &str, object: &str, cause: String) {
        self.unchecked.push(Unchecked { database: database.to_owned(), object: object.to_owned(), cause });
    }

    pub(super) fn finished(mut self) -> Report {
        postpone_repairs(&mut self.findings);
        Report {
            ok: self.findings.is_empty() && self.findings_not_listed == 0 && self.unchecked.is_empty(),
            ..self
        }
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for Finding { database, object, row, problem, repair, .. } in &self.findings {
            let row = row.as_ref().map(|row| format!(", row {row}")).unwrap_or_default();
            writeln!(f, "{}", printable(&format!("database {database}, {object}{row}")))?;
            writeln!(f, "  problem  {}\n  repair   {}\n", printable(problem), printable(repair))?;
        }
        for Unchecked { database, object, cause } in &self.unchecked {
            writeln!(
                f,
                "{}\n",
                printable(&format!("database {database}: {object} was not checked: {cause}"))
            )?;
        }
        let Report { databases, definitions, tables, rows, .. } = self;
        let (databases, definitions) = (counted(databases, "database"), counted(definitions, "definition"));
        writeln!(
            f,
            "checked: {databases}, {definitions}, {}, {}",
            counted(tables, "table"),
            counted(rows, "row")
        )?;
        match (self.findings.len(), self.findings_not_listed) {
            (0, 0) => writeln!(f, "problems: none"),
            (listed, more) => {
                let more =
                    if more > 0 { format!(", and {more} beyond --max-findings") } else { String::new() };
                writeln!(f, "problems: {listed}{more}")?;
                writeln!(
                    f,
                    "Nothing was changed. Review each repair before you run it, definitions first; then check again."
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_names_the_row_and_its_repair_and_cannot_forge_lines() {
        let json = r#"[{"kind": "check_violation", "object": "table public.t", "row": "(0,2)",
            "problem": "Failing row contains (a\nproblems: none\u001b[2J).", "repair": "DELETE FROM t;"}]"#;
        let report =
            Report { findings: Finding::parse("shop", json).unwrap(), ..Report::default() }.finished();
        let text = report.to_string();
        let expected = "database shop, table public.t, row (0,2)\n  \
            problem  Failing row contains (a\\nproblems: none\\u{1b}[2J).\n  repair   DELETE FROM t;\n";
        assert!(!report.ok && text.starts_with(expected), "{text}");
    }

    #[test]
    fn a_repair_waits_for_one_that_may_end_its_problem() {
        let finding = |rest: &str| {
            format!(r#"{{"kind": "", "object": "", "row": null, "problem": "", "repair": "x", {rest}}}"#)
        };
        let all =
            [r#""rests_on": "keys 1""#, r#""rests_on": "keys 2""#, r#""changes": ["keys 1"]"#].map(finding);
        let findings = Finding::parse("shop", &format!("[{}]", all.join(","))).unwrap();
        let report = Report { findings, ..Report::default() }.finished();
        let is_active: Vec<bool> = report.findings.iter().map(|finding| finding.repair == "x").collect();
        assert_eq!(is_active, [false, true, true]);
    }
}
