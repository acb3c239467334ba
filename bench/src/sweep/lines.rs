//! The lines of the sweep, and those of them that the SQL files define.
//!
//! In a file, `-- group` precedes the statements that set up a group, `-- reset` those that run before each
//! round, and `-- line: NAME` those that are timed.

use std::fmt::Write;

use crate::BenchError;

/// The files, each with the prefix of its lines' names.
const FILES: [(&str, &str); 3] = [
    ("plan", include_str!("plans.sql")),
    ("star", include_str!("star.sql")),
    ("dml", include_str!("dml.sql")),
];

/// One line of the report.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) name: String,
    pub(super) timed: String,
}

/// Lines that use the same tables.
#[derive(Debug)]
pub(super) struct Group {
    /// Runs once before the first line. It may be empty.
    pub(super) setup: String,
    /// Restores the tables before each round of each line. It may be empty.
    pub(super) reset: String,
    pub(super) lines: Vec<Line>,
}

/// Returns the groups of the SQL files.
pub(super) fn statement_groups() -> Vec<Group> {
    let of_file = |(prefix, file): (&'static str, &'static str)| {
        file.split("-- group\n").skip(1).map(move |text| parse_group(prefix, text))
    };
    FILES.into_iter().flat_map(of_file).collect()
}

fn parse_group(prefix: &str, text: &str) -> Group {
    let mut parts = text.split("-- line: ");
    let head = parts.next().unwrap_or_default();
    let (setup, reset) = head.split_once("-- reset\n").unwrap_or((head, ""));
    let lines = parts
        .filter_map(|part| part.split_once('\n'))
        .map(|(name, timed)| Line { name: format!("{prefix}:{name}"), timed: timed.trim().to_owned() })
        .collect();
    Group { setup: setup.trim().to_owned(), reset: reset.trim().to_owned(), lines }
}

/// Keeps the lines whose names contain one of `parts`, or all lines if there are no parts.
pub(super) fn select(mut groups: Vec<Group>, parts: &[String]) -> Result<Vec<Group>, BenchError> {
    for part in parts {
        if !groups.iter().flat_map(|group| &group.lines).any(|line| line.name.contains(part.as_str())) {
            return Err(BenchError::Usage(format!("--kinds has \"{part}\", but no line's name contains it")));
        }
    }
    let is_wanted =
        |line: &Line| parts.is_empty() || parts.iter().any(|part| line.name.contains(part.as_str()));
    for group in &mut groups {
        group.lines.retain(is_wanted);
    }
    groups.retain(|group| !group.lines.is_empty());
    Ok(groups)
}

/// Replaces `{rows}` with the size, and `{values}` with a tenth as many rows of an integer and a text.
pub(super) fn with_size(sql: &str, rows: u32) -> String {
    let sql = sql.replace("{rows}", &rows.to_string());
    if !sql.contains("{values}") {
        return sql;
    }
    let mut values = String::new();
    for n in 1..=rows / 10 {
        // Writing to a `String` cannot fail.
        let _ = write!(values, "({n}, 'note {n}'), ");
    }
    sql.replace("{values}", values.trim_end_matches([',', ' ']))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn names(groups: &[Group]) -> BTreeSet<&str> {
        groups.iter().flat_map(|group| &group.lines).map(|line| line.name.as_str()).collect()
    }

    #[test]
    fn every_statement_has_a_name_of_its_own() {
        let groups = statement_groups();
        let written: usize = FILES.iter().map(|(_, file)| file.matches("\n-- line").count()).sum();
        assert_eq!(names(&groups).len(), written);
        for group in &groups {
            for Line { name, timed } in &group.lines {
                assert!(!name.contains(' ') && timed.ends_with(';'), "{name}");
                assert!(!name.starts_with("dml:") || group.reset.starts_with("truncate"), "{name}");
            }
        }
    }

    #[test]
    fn lines_are_selected_by_parts_of_their_names() {
        let groups = select(statement_groups(), &["dml:merge_ins".to_owned()]).unwrap();
        assert_eq!((groups.len(), names(&groups)), (1, BTreeSet::from(["dml:merge_insert_or_update"])));
        assert!(select(statement_groups(), &["unknown".to_owned()]).is_err());
    }

    #[test]
    fn the_size_is_filled_in() {
        assert_eq!(with_size("{rows}: {values};", 20), "20: (1, 'note 1'), (2, 'note 2');");
    }
}
