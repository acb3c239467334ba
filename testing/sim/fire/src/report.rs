//! The summary of a run and its overall pass or fail result.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::bank::{SnapshotCheckResults, Verdict};

/// The maximum number of notes, so that a repeated event does not flood the report.
const NOTES_MAX: usize = 10;

/// The statistics and check results of a run.
#[derive(Debug, Default)]
pub struct Report {
    /// The seed of the fault plan.
    pub seed: u64,
    /// How long faults were injected.
    pub lasted: Duration,
    /// The number of injected faults, by kind.
    pub faults: BTreeMap<String, u64>,
    /// The number of processes killed, individually or with their zone.
    pub kills: u64,
    /// How many times all processes were killed at once.
    pub whole_kills: u64,
    /// The number of bits that the proxies flipped.
    pub flips: u64,
    /// The numbers of connections that the proxies accepted and reset.
    pub connections: (u64, u64),
    /// Counts of other events, by description.
    pub events: BTreeMap<String, u64>,
    /// The longest time from the end of a fault until its targets had caught up with their peers.
    pub longest_recovery: Duration,
    /// Longest time without a commit.
    pub longest_stall: Duration,
    /// Longest time without a commit while at most two storage nodes were impaired.
    pub longest_due_stall: Duration,
    /// The number of errors that engines returned, by SQLSTATE.
    pub refused: BTreeMap<String, u64>,
    /// The results of the readers' snapshot checks.
    pub reads: SnapshotCheckResults,
    /// The results of checking the bank after the faults, and again after the final kill of all processes.
    pub verdicts: Vec<Verdict>,
    /// The output of each `sextant verify` run.
    pub verified: Vec<String>,
    /// Informational messages that are not failures.
    pub notes: Vec<String>,
    /// Descriptions of the failures that were detected.
    pub findings: Vec<String>,
}

impl Report {
    /// Whether the bank was verified and no check failed.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.findings.is_empty()
            && self.reads.wrong_sums == 0
            && self.reads.stale == 0
            && !self.verdicts.is_empty()
            && self.verdicts.iter().all(Verdict::is_clean)
    }

    pub(crate) fn fault(&mut self, kind: String) {
        *self.faults.entry(kind).or_default() += 1;
    }

    pub(crate) fn event(&mut self, what: &str) {
        self.events(what, 1);
    }

    pub(crate) fn events(&mut self, what: &str, times: u64) {
        *self.events.entry(what.to_owned()).or_default() += times;
    }

    /// Adds the events and findings of a check that ran beside the faults.
    pub(crate) fn absorb(&mut self, other: Report) {
        other.events.iter().for_each(|(what, times)| self.events(what, *times));
        self.findings.extend(other.findings);
    }

    pub(crate) fn recovered(&mut self, after: Duration) {
        self.longest_recovery = self.longest_recovery.max(after);
    }

    pub(crate) fn note(&mut self, what: String) {
        if self.notes.len() < NOTES_MAX && !self.notes.contains(&what) {
            self.notes.push(what);
        }
    }

    pub(crate) fn finding(&mut self, what: String) {
        println!("FINDING: {what}");
        self.findings.push(what);
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |counts: &BTreeMap<String, u64>| {
            let all: Vec<String> = counts.iter().map(|(what, times)| format!("{what} {times}")).collect();
            if all.is_empty() { "none".to_owned() } else { all.join(", ") }
        };
        writeln!(f, "seed {}, {:.0} s under fire", self.seed, self.lasted.as_secs_f64())?;
        writeln!(
            f,
            "kills        {} processes, and the whole cluster {} times",
            self.kills, self.whole_kills
        )?;
        writeln!(f, "faults       {}", list(&self.faults))?;
        let (connections, resets) = self.connections;
        writeln!(f, "network      {} bits flipped, {resets} of {connections} connections reset", self.flips)?;
        writeln!(f, "events       {}", list(&self.events))?;
        writeln!(
            f,
            "no commit    for {:.1} s at longest; {:.1} s while at most two storage nodes were impaired",
            self.longest_stall.as_secs_f64(),
            self.longest_due_stall.as_secs_f64()
        )?;
        writeln!(f, "recovery     {:.1} s at longest", self.longest_recovery.as_secs_f64())?;
        writeln!(f, "errors       {}", list(&self.refused))?;
        let SnapshotCheckResults { snapshots, wrong_sums, stale, examples } = &self.reads;
        writeln!(f, "reads        {snapshots} snapshots, wrong sums {wrong_sums}, stale {stale}")?;
        examples.iter().try_for_each(|example| writeln!(f, "             {example}"))?;
        for verdict in &self.verdicts {
            writeln!(f, "bank         {verdict}")?;
        }
        for verified in &self.verified {
            writeln!(f, "verify       {verified}")?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "note         {note}"))?;
        self.findings.iter().try_for_each(|finding| writeln!(f, "FINDING      {finding}"))?;
        f.write_str(if self.is_clean() { "verdict      clean" } else { "verdict      NOT CLEAN" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_wrong_thing_is_enough() {
        let clean = || Report { verdicts: vec![Verdict::default()], ..Report::default() };
        assert!(clean().is_clean());
        assert!(!Report::default().is_clean(), "a bank that was never looked at");
        let mut report = clean();
        report.reads.stale = 1;
        assert!(!report.is_clean());
        let mut report = clean();
        report.verdicts[0].lost.push((3, 14));
        assert!(!report.is_clean());
        assert!(report.to_string().contains("lost 1 (first: client 3, number 14)"), "{report}");
        let mut report = clean();
        report.finding("odd".to_owned());
        assert!(!report.is_clean());
        assert!(report.to_string().ends_with("NOT CLEAN"));
    }
}
