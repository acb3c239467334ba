//! The links of a group's records, which show how far the log of the whole volume is complete.

use sextant_redo::{Lsn, RecordLinks};

use super::{CHUNKS, GroupHistory};
use crate::run::{EntryKind, ReadError, RunFault};

impl GroupHistory<'_> {
    /// The highest consistency point at or below `archived` that the times of this history know; where it knows none, where the volume
    /// began. Only the history of group 0 has times.
    pub async fn known_point(&self, archived: Lsn) -> Result<Lsn, ReadError> {
        let timed = (0..self.list.runs.len()).rev().filter(|at| self.list.runs[*at].seconds.is_some());
        for at in timed.filter(|at| self.list.runs[*at].from < archived) {
            let run = self.run(at).await?;
            let known = run.seconds().iter().map(|second| second.cpl).filter(|cpl| *cpl <= archived).max();
            if let Some(known) = known {
                return Ok(known);
            }
        }
        Ok(self.beginning.lsn())
    }

    /// The lowest consistency point at or above `from` that the times of this history know, or at which the volume began.
    pub(crate) async fn first_known_point(&self, from: Lsn) -> Result<Option<Lsn>, ReadError> {
        if from <= self.beginning.lsn() {
            return Ok(Some(self.beginning.lsn()));
        }
        let runs = &self.list.runs;
        for at in (0..runs.len()).filter(|at| runs[*at].seconds.is_some() && runs[*at].to >= from) {
            let run = self.run(at).await?;
            let known = run.seconds().iter().map(|second| second.cpl).find(|cpl| *cpl >= from);
            if known.is_some() {
                return Ok(known);
            }
        }
        Ok(None)
    }

    /// Above this the runs have all records, up to the archived point: no gap lies there, and nothing was deleted.
    pub(crate) fn joined_from(&self) -> Lsn {
        let mut from = self.list.archived;
        for run in self.list.runs.iter().rev() {
            if run.to != from {
                break;
            }
            from = run.from;
        }
        from
    }

    /// The links of all records above `low`, in order.
    pub async fn links_above(&self, low: Lsn) -> Result<Vec<RecordLinks>, ReadError> {
        let mut links = Vec::new();
        for at in (0..self.list.runs.len()).filter(|at| self.list.runs[*at].to > low) {
            let run = self.run(at).await?;
            for start in (0..run.chunks()).step_by(CHUNKS) {
                let chunks = start..(start + CHUNKS).min(run.chunks());
                for entry in run.entries(self.archive, chunks.clone()).await? {
                    if entry.kind == EntryKind::Record && entry.lsn > low {
                        let damaged = |_| {
                            RunFault::damaged(run.place_of(chunks.clone()).start, "a record is malformed")
                                .of(run.object())
                        };
                        links.push(entry.record().map_err(damaged)?.links);
                    }
                }
            }
        }
        links.sort_unstable_by_key(|link| link.lsn);
        Ok(links)
    }
}
