//! The modes in which an answer file is run. Each uses different code paths and must produce the same results.

use std::io::{Read, Write};

use sextant_testkit::Tier;

use crate::file::{Answer, Case, needs_version_18};
use crate::partitioned;
use crate::session::Session;

/// A test file runs in `Mode::Migrated` if it contains one of these SQL fragments. They involve the catalog
/// rows that the migration to format 16 moves.
const MIGRATED: [&str; 11] = [
    "create cast",
    "create collation",
    "create database",
    "create event trigger",
    "create extension",
    "create operator",
    "create rule",
    "create statistics",
    "disable trigger",
    "set statistics",
    "pg_stats",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The default settings, as a client would use them.
    Plain,
    /// The catalog is read back from its rows after committed changes, as after a restart or on a replica.
    Reloaded,
    /// Like `Reloaded`, but the catalog has the format of release 0.2.0, and is migrated after the test file
    /// has run.
    Migrated,
    /// The vectorized executor and storage filters work on tables of any size.
    Vectorized,
    /// Like `Vectorized`, but with parallel workers, and sorts and hashes spill to disk from their first row.
    Forced,
    /// Statements use only the row executor without its fast paths, do not spill to disk, and are planned without optional rewrites.
    Literal,
    /// Tables marked with the comment "Also run with partitions" are created as partitioned tables.
    Partitioned,
    /// The database is dumped and restored after the test file has run, and the two copies are compared.
    Dumped,
}

impl Mode {
    pub(crate) const ALL: [Mode; 8] = [
        Mode::Plain,
        Mode::Reloaded,
        Mode::Migrated,
        Mode::Vectorized,
        Mode::Forced,
        Mode::Literal,
        Mode::Partitioned,
        Mode::Dumped,
    ];

    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Whether a test file with these cases runs in this mode. A file can opt out in its first comment,
    /// giving a reason.
    pub(crate) fn applies_to(self, cases: &[Case]) -> bool {
        let exemption = format!("-- Not run in mode {}:", self.name());
        let is_exempt = cases.first().is_some_and(|case| case.comment.contains(&exemption));
        !is_exempt
            && match self {
                Mode::Partitioned => cases.iter().any(|case| case.is_partitioned),
                Mode::Dumped => cases.iter().any(|case| case.sql.to_lowercase().contains("create ")),
                Mode::Migrated if needs_version_18(cases) => false,
                Mode::Migrated => cases
                    .iter()
                    .map(|case| case.sql.to_lowercase())
                    .any(|sql| MIGRATED.iter().any(|words| sql.contains(words))),
                _ => true,
            }
    }

    /// Returns the first tier in which a test file with these cases runs in this mode.
    pub(crate) fn tier(self, cases: &[Case]) -> Tier {
        let creates = cases.iter().filter(|case| is_create(case));
        let is_about_dumps = cases.iter().any(|case| case.comment.contains(DUMPED_IN_CI));
        match self {
            Mode::Plain | Mode::Reloaded | Mode::Forced => Tier::Quick,
            // Only the long tier installs PostgreSQL 18's programs.
            Mode::Dumped if needs_version_18(cases) => Tier::Long,
            // A dump is slow, and shows little if the file creates few objects.
            Mode::Dumped if creates.count() < 12 && !is_about_dumps => Tier::Long,
            _ => Tier::Ci,
        }
    }

    /// Whether a changed catalog is reloaded before a statement. A reload takes much longer than most
    /// statements, so in the quick tier a series of CREATE statements shares the one that follows it.
    pub(crate) fn reloads_before(self, case: &Case, is_last: bool) -> bool {
        matches!(self, Mode::Reloaded | Mode::Migrated)
            && (Tier::current() > Tier::Quick || is_last || !is_create(case))
    }

    /// The session's settings. They are start-up parameters, so that RESET ALL keeps them.
    pub(crate) fn settings(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Mode::Plain | Mode::Reloaded | Mode::Migrated | Mode::Partitioned | Mode::Dumped => &[],
            Mode::Vectorized => {
                &[("sextant.debug_vectorized", "force"), ("sextant.debug_storage_filters", "force")]
            }
            Mode::Forced => &[
                ("sextant.debug_vectorized", "force"),
                ("sextant.debug_storage_filters", "force"),
                ("sextant.debug_parallel", "force"),
                ("sextant.debug_spill", "force"),
            ],
            Mode::Literal => &[
                ("sextant.debug_vectorized", "off"),
                ("sextant.storage_filters", "off"),
                ("sextant.debug_parallel", "off"),
                ("sextant.debug_spill", "off"),
                ("sextant.debug_rewrites", "off"),
                NO_FAST_PATHS,
            ],
        }
    }

    pub(crate) fn run<S: Read + Write>(self, session: &mut Session<S>, case: &Case) -> Answer {
        match partitioned::statements(&case.sql).filter(|_| self == Mode::Partitioned && case.is_partitioned)
        {
            Some((table, partitions)) => {
                let answer = session.run(&table);
                let failed = partitions
                    .iter()
                    .map(|partition| session.run(partition))
                    .find(|answer| answer.error.is_some());
                failed.unwrap_or(answer)
            }
            None => session.run(&case.sql),
        }
    }

    /// Whether `actual` matches the recorded answer closely enough for this mode.
    pub(crate) fn accepts(self, case: &Case, actual: &Answer) -> bool {
        let expected = &case.answer;
        if case.comment.contains(OTHER_WORDING) {
            return expected.sqlstate() == actual.sqlstate();
        }
        if matches!(self, Mode::Plain | Mode::Reloaded | Mode::Migrated | Mode::Dumped) {
            return (&expected.rows, &expected.error) == (&actual.rows, &actual.error)
                && expected.expects_notes(&actual.notes);
        }
        // Without ORDER BY, another plan may return the rows in another order.
        let rows = |answer: &Answer| {
            let mut rows = answer.rows.clone();
            if !is_ordered(&case.sql) {
                rows.sort();
            }
            rows
        };
        rows(expected) == rows(actual)
            && match self {
                // Compare errors by SQLSTATE only, because their messages name a partition or its index
                // instead of the table.
                Mode::Partitioned => expected.sqlstate() == actual.sqlstate(),
                _ => expected.error == actual.error && expected.expects_notes(&actual.notes),
            }
    }
}

/// The setting that turns every fast path off.
pub(crate) const NO_FAST_PATHS: (&str, &str) = (sextant_sql::SKIP_FAST_PATHS_SETTING, "all");

/// The comment that moves the dump of a small file into the ci tier.
const DUMPED_IN_CI: &str = "-- Dumped in the ci tier.";

/// The comment before a statement whose error has PostgreSQL's SQLSTATE but another message.
const OTHER_WORDING: &str = "-- Sextant words this error differently.";

fn is_create(case: &Case) -> bool {
    case.sql.to_lowercase().starts_with("create ")
}

/// Whether a statement has an ORDER BY outside all parentheses.
fn is_ordered(sql: &str) -> bool {
    let sql = sql.to_lowercase();
    let is_outermost = |at: usize| sql[at..].matches(')').count() <= sql[at..].matches('(').count();
    sql.match_indices("order by").any(|(at, _)| is_outermost(at))
}
