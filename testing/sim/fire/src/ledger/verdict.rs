//! Compares what the clients were told with the ledger's rows and the prepared transactions.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::observer::{Observer, Outcome};
use super::routers::Pooling;
use super::script::ScriptKind;
use super::statement::{TransferId, amounts};

/// The number of violations that are described, so that a repeated one does not flood the report.
const EXAMPLES_MAX: usize = 20;
const COLUMNS: [&str; 5] = ["committed", "rolled back", "failed", "prepared", "unknown"];

/// A client's record of one script.
#[derive(Debug)]
pub(crate) struct ScriptRecord {
    pub(super) kind: ScriptKind,
    pub(super) pooling: Pooling,
    pub(super) observer: Observer,
    /// The SQLSTATEs of the errors, and the connections that ended without one.
    pub(super) errors: Vec<String>,
    /// The requests and responses, for the description of a violation.
    pub(super) transcript: String,
}

impl ScriptRecord {
    pub(super) fn new(kind: ScriptKind, pooling: Pooling) -> ScriptRecord {
        let observer = Observer::default();
        ScriptRecord { kind, pooling, observer, errors: Vec::new(), transcript: String::new() }
    }

    fn describe(&self, what: &str) -> String {
        format!("{what} ({:?} script, {:?} router){}", self.kind, self.pooling, self.transcript)
    }
}

/// What the database holds after the clients have stopped.
#[derive(Debug, Default)]
pub(super) struct LedgerData {
    /// The amounts in each transfer's rows.
    pub(super) amounts: BTreeMap<TransferId, Vec<i64>>,
    pub(super) prepared: BTreeSet<TransferId>,
}

/// The state of a transfer in the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Found {
    Absent,
    Prepared,
    Whole,
    Partial,
    Duplicated,
}

impl LedgerData {
    fn take(&mut self, id: TransferId) -> Found {
        let mut rows = self.amounts.remove(&id).unwrap_or_default();
        rows.sort_unstable();
        match (rows.is_empty(), self.prepared.remove(&id)) {
            (true, false) => Found::Absent,
            (true, true) => Found::Prepared,
            (false, false) if rows == amounts(id) => Found::Whole,
            (false, false) if rows.windows(2).all(|pair| pair[0] != pair[1]) => Found::Partial,
            (false, _) => Found::Duplicated,
        }
    }
}

/// Returns an outcome's index in [`COLUMNS`], and the states in which the outcome is true.
fn meaning(outcome: Outcome) -> (usize, &'static [Found]) {
    match outcome {
        Outcome::Committed => (0, &[Found::Whole]),
        Outcome::RolledBack => (1, &[Found::Absent]),
        Outcome::Failed => (2, &[Found::Absent]),
        Outcome::Prepared => (3, &[Found::Prepared]),
        Outcome::MaybePrepared => (4, &[Found::Absent, Found::Prepared]),
        Outcome::Unknown => (4, &[Found::Absent, Found::Prepared, Found::Whole]),
    }
}

/// The counts and the violations of a ledger workload.
#[derive(Debug, Default)]
pub(crate) struct LedgerVerdict {
    by_kind: BTreeMap<ScriptKind, [u64; COLUMNS.len()]>,
    by_router: BTreeMap<Pooling, [u64; COLUMNS.len()]>,
    total: [u64; COLUMNS.len()],
    errors: BTreeMap<String, u64>,
    /// The sum of all rows, which is zero if every transfer is whole.
    balance: i64,
    violations: Vec<String>,
    unknown_block_commits: Vec<String>,
    unknown_pipelined_commits: u64,
}

impl LedgerVerdict {
    pub(super) fn new(records: &[ScriptRecord], mut data: LedgerData) -> LedgerVerdict {
        let mut verdict = LedgerVerdict { balance: data.amounts.values().flatten().sum(), ..Self::default() };
        records.iter().for_each(|record| verdict.judge(record, &mut data));
        let unsent = data.amounts.keys().chain(&data.prepared);
        verdict.violations.extend(unsent.map(|id| format!("transfer {id} exists, but no client sent it")));
        verdict
    }

    fn judge(&mut self, record: &ScriptRecord, data: &mut LedgerData) {
        let mut wrong = Vec::from_iter(record.observer.violation.clone());
        for (id, outcome) in &record.observer.outcomes {
            let ((column, allowed), found) = (meaning(*outcome), data.take(*id));
            self.by_kind.entry(record.kind).or_default()[column] += 1;
            self.by_router.entry(record.pooling).or_default()[column] += 1;
            self.total[column] += 1;
            if !allowed.contains(&found) {
                wrong.push(format!("transfer {id} was reported as {outcome:?}, but is {found:?}"));
            }
        }
        if !wrong.is_empty() {
            self.violations.push(record.describe(&wrong.join("; ")));
        }
        if record.observer.has_unknown_block_commit {
            self.unknown_block_commits.push(record.describe("the COMMIT of a block stayed unknown"));
        }
        self.unknown_pipelined_commits += u64::from(record.observer.has_unknown_pipelined_commit);
        record.errors.iter().for_each(|error| *self.errors.entry(error.clone()).or_default() += 1);
    }

    /// Describes the first scripts whose responses were untrue or broke the protocol.
    pub(crate) fn violations(&self) -> impl Iterator<Item = String> {
        self.violations.iter().take(EXAMPLES_MAX).cloned()
    }

    /// Describes the first blocks whose COMMIT got no answer. That is a violation only if a new writer served
    /// within the router's `hold_ms`.
    pub(crate) fn unknown_block_commits(&self) -> impl Iterator<Item = String> {
        self.unknown_block_commits.iter().take(EXAMPLES_MAX).cloned()
    }
}

impl fmt::Display for LedgerVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<17}{}", "transfers", COLUMNS.map(|name| format!("{name:>13}")).concat())?;
        let kinds = self.by_kind.iter().map(|(kind, counts)| (format!("{kind:?}"), counts));
        let routers = self.by_router.iter().map(|(pooling, counts)| (format!("{pooling:?} router"), counts));
        for (name, counts) in kinds.chain(routers).chain([("Total".to_owned(), &self.total)]) {
            writeln!(f, "  {name:<15}{}", counts.map(|count| format!("{count:>13}")).concat())?;
        }
        let errors: Vec<_> = self.errors.iter().map(|(error, count)| format!("{error} {count}")).collect();
        writeln!(
            f,
            "errors       {}",
            if errors.is_empty() { "none".to_owned() } else { errors.join(", ") }
        )?;
        write!(
            f,
            "ledger       balance {}, violations {}, unknown COMMITs of blocks {} (and {} pipelined after \
             another commit)",
            self.balance,
            self.violations.len(),
            self.unknown_block_commits.len(),
            self.unknown_pipelined_commits
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(outcome: Outcome) -> ScriptRecord {
        let mut record = ScriptRecord::new(ScriptKind::Block, Pooling::Pooled);
        record.observer.outcomes.insert(1, outcome);
        record
    }

    fn data(rows: &[i64], prepared: &[TransferId]) -> LedgerData {
        LedgerData { amounts: [(1, rows.to_vec())].into(), prepared: prepared.iter().copied().collect() }
    }

    #[test]
    fn each_state_of_a_transfer_agrees_only_with_its_outcomes() {
        use Outcome::*;
        let agreeing = |rows: &[i64], prepared: &[TransferId]| {
            let mut all = vec![Committed, RolledBack, Failed, Prepared, MaybePrepared, Unknown];
            all.retain(|told| {
                LedgerVerdict::new(&[record(*told)], data(rows, prepared)).violations.is_empty()
            });
            all
        };
        assert_eq!(agreeing(&[2, -2], &[]), [Committed, Unknown]);
        assert_eq!(agreeing(&[], &[]), [RolledBack, Failed, MaybePrepared, Unknown]);
        assert_eq!(agreeing(&[], &[1]), [Prepared, MaybePrepared, Unknown]);
        assert_eq!(agreeing(&[2], &[]), []);
        assert_eq!(agreeing(&[2, 2], &[]), []);
        assert_eq!(agreeing(&[-2, 2, -2, 2], &[]), []);
        assert_eq!(agreeing(&[-2, 2], &[1]), []);
    }

    #[test]
    fn data_that_no_client_sent_is_a_violation() {
        let verdict = LedgerVerdict::new(&[], data(&[2], &[7]));
        assert_eq!((verdict.violations().count(), verdict.balance), (2, 2));
    }

    #[test]
    fn the_findings_of_the_observer_count_although_the_data_agrees() {
        let mut record = record(Outcome::Unknown);
        record.observer.violation = Some("a wrong status".to_owned());
        record.observer.has_unknown_block_commit = true;
        let verdict = LedgerVerdict::new(&[record], data(&[], &[]));
        assert_eq!((verdict.violations().count(), verdict.unknown_block_commits().count()), (1, 1));
        assert_eq!(verdict.total, [0, 0, 0, 0, 1]);
    }
}
