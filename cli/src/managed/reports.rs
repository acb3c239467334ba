//! Formats the reports of a masking's dry run and of `sextant branch diff`.

use std::fmt::{self, Display, Formatter};

use serde::Deserialize;
use sextant_migrate::{AttributeChange, Change, CopyReport};

use crate::table::{Table, counted, printable};

/// The attributes that are shown for an object that only one side has.
const SUMMARY: [&str; 7] = ["type", "constraint", "default", "definition", "keys", "condition", "version"];

#[derive(Deserialize)]
#[serde(transparent)]
pub(super) struct DryRun(pub(super) CopyReport);

impl Display for DryRun {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["DATABASE", "COLUMN", "TYPE", "FATE", "RULE OR REASON"]);
        for one in &self.0.columns {
            table
                .row([&one.database, &one.column, &one.base_type, &one.fate, &one.detail].map(String::clone));
        }
        writeln!(f, "{table}")?;
        self.0.notes.iter().try_for_each(|note| writeln!(f, "note: {}", printable(note)))?;
        self.0.problems.iter().try_for_each(|problem| writeln!(f, "problem: {}", printable(problem)))?;
        let outcome =
            if self.0.problems.is_empty() { "The branch can be masked" } else { "Masking would be refused" };
        writeln!(f, "{outcome}. This was a dry run, and nothing was created")
    }
}

#[derive(Deserialize)]
pub(super) struct Diff {
    base: String,
    branch: String,
    pub(super) changes: Vec<Change>,
}

fn write_attribute(f: &mut Formatter<'_>, attribute: &AttributeChange) -> fmt::Result {
    let [base, branch] = [&attribute.base, &attribute.branch].map(|value| value.as_deref().unwrap_or("none"));
    let name = printable(&attribute.name);
    if !base.contains('\n') && !branch.contains('\n') {
        return writeln!(f, "    {name}: {} -> {}", printable(base), printable(branch));
    }
    // Of a body or a query, only the part between the common first and last lines is shown.
    let (base, branch): (Vec<&str>, Vec<&str>) = (base.split('\n').collect(), branch.split('\n').collect());
    let start = base.iter().zip(&branch).take_while(|(a, b)| a == b).count();
    let end =
        base[start..].iter().rev().zip(branch[start..].iter().rev()).take_while(|(a, b)| a == b).count();
    writeln!(f, "    {name}, from line {}:", start + 1)?;
    for (sign, lines) in [('-', &base), ('+', &branch)] {
        for line in &lines[start..lines.len() - end] {
            writeln!(f, "      {sign} {}", printable(&line.replace('\t', "    ")))?;
        }
    }
    Ok(())
}

impl Display for Diff {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for changes in self.changes.chunk_by(|a, b| a.database == b.database) {
            writeln!(f, "database {}", printable(&changes[0].database))?;
            for one in changes {
                write!(f, "  {:7} {}", one.change, printable(&one.object))?;
                if one.change == "changed" {
                    writeln!(f)?;
                    one.attributes.iter().try_for_each(|attribute| write_attribute(f, attribute))?;
                    continue;
                }
                let value = |name: &&str| one.attributes.iter().find(|attribute| attribute.name == *name);
                for AttributeChange { name, base, branch, .. } in SUMMARY.iter().filter_map(value) {
                    write!(
                        f,
                        ", {name} {}",
                        printable(base.as_ref().or(branch.as_ref()).map_or("", String::as_str))
                    )?;
                }
                writeln!(f)?;
            }
        }
        let (base, branch) = (printable(&self.base), printable(&self.branch));
        match self.changes.len() {
            0 => writeln!(f, "\"{branch}\" has the same schema as \"{base}\""),
            count => writeln!(f, "\"{branch}\" differs from \"{base}\" in {}", counted(count, "object")),
        }
    }
}
