//! Measures how long a writer has been waiting for commits and for copies. This is a pure state machine.
//!
//! The watch notes the end of the log, and measures the time until that LSN is reached. An idle volume
//! therefore waits for nothing, and a busy one only for its latency.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_redo::{Lsn, NodeId, PgId};

use crate::status::VolumeStatus;

/// What a writer is waiting for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// The seconds for which log has been waiting to become durable.
    pub commit_wait_s: u64,
    /// The seconds for which durable log has been waiting for another region. The engine measures this.
    pub region_wait_s: u64,
    /// Why the engine's last test read failed, if it did.
    pub read_error: Option<String>,
    /// The copies that have been behind or out of reach for a second or more.
    pub copies: Vec<CopyProgress>,
}

/// A copy that the writer is waiting for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyProgress {
    pub pg: PgId,
    pub node: NodeId,
    /// An LSN that a write quorum had `behind_s` seconds ago, and that this copy has not acknowledged.
    pub awaited: Lsn,
    pub behind_s: u64,
    /// The seconds for which the writer has been unable to send the copy any log.
    pub unreachable_s: u64,
}

/// An LSN that has not been reached, and the time at which it was first awaited.
type Mark = (Lsn, Duration);

/// Keeps a mark until it is reached, and then sets the next one at `end`.
fn next_mark(mark: Option<Mark>, reached: Lsn, end: Lsn, now: Duration) -> Option<Mark> {
    mark.filter(|(lsn, _)| reached < *lsn).or((reached < end).then_some((end, now)))
}

/// Follows the progress of one open volume.
#[derive(Debug, Default)]
pub struct ProgressWatch {
    commits: Option<Mark>,
    copies: BTreeMap<(PgId, NodeId), Mark>,
}

impl ProgressWatch {
    /// Takes the volume's status and the LSN of its newest record. Call it about once a second.
    pub fn observe(&mut self, now: Duration, status: &VolumeStatus, last: Lsn) -> Progress {
        let age = |mark: Option<Mark>| mark.map_or(0, |(_, since)| now.saturating_sub(since).as_secs());
        self.commits = next_mark(self.commits, status.vdl, last, now);
        let (before, mut copies) = (std::mem::take(&mut self.copies), Vec::new());
        for group in &status.groups {
            for member in &group.members {
                let (pg, node) = (group.pg, member.node);
                let mark = next_mark(before.get(&(pg, node)).copied(), member.scl, group.pgcl, now);
                self.copies.extend(mark.map(|mark| ((pg, node), mark)));
                let unreachable_s = member.away_s.filter(|_| !member.catching_up).unwrap_or(0);
                if age(mark).max(unreachable_s) > 0 {
                    let awaited = mark.map_or(Lsn::ZERO, |(lsn, _)| lsn);
                    copies.push(CopyProgress { pg, node, awaited, behind_s: age(mark), unreachable_s });
                }
            }
        }
        Progress { commit_wait_s: age(self.commits), copies, ..Progress::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_lasts_until_the_marked_lsn_is_reached() {
        let mut mark = None;
        let since =
            [(0, 10, 10), (1, 10, 20), (2, 15, 30), (3, 20, 40), (4, 40, 40)].map(|(now, reached, end)| {
                mark = next_mark(mark, Lsn(reached), Lsn(end), Duration::from_secs(now));
                mark.map(|(_, since)| since.as_secs())
            });
        assert_eq!(since, [None, Some(1), Some(1), Some(3), None]);
    }
}
