//! Reads the links from a group's archived records to their predecessors. The links show how far the log of the whole volume is
//! complete.

use sextant_redo::{Lsn, RecordLinks};

use super::{CHUNKS, GroupHistory};
use crate::run::{EntryKind, ReadError, RunFault};

impl GroupHistory<'_> {
    /// Returns the LSN at which the volume's log begins.
    pub(crate) fn beginning(&self) -> Lsn {
        self.beginning.lsn()
    }

    /// Returns the lowest consistency point at or above `from` in the runs' time tables. Only group 0 has time tables.
    pub(crate) async fn first_known_point(&self, from: Lsn) -> Result<Option<Lsn>, ReadError> {
        let runs = &self.list.runs;
        for at in (0..runs.len()).filter(|at| runs[*at].seconds.is_some() && runs[*at].to >= from) {
            let run = self.run(at).await?;
            let known = run.time_table().iter().map(|second| second.cpl).find(|cpl| *cpl >= from);
            if known.is_some() {
                return Ok(known);
            }
        }
        Ok(None)
    }

    /// Returns the links of the records above `low` in the first run that has any, in LSN order.
    pub async fn links_after(&self, low: Lsn) -> Result<Vec<RecordLinks>, ReadError> {
        for at in self.list.runs.partition_point(|run| run.to <= low)..self.list.runs.len() {
            let links = self.links(at, low).await?;
            if !links.is_empty() {
                return Ok(links);
            }
        }
        Ok(Vec::new())
    }

    /// Returns the links of the records above `low` in run `at`, in LSN order.
    pub(crate) async fn links(&self, at: usize, low: Lsn) -> Result<Vec<RecordLinks>, ReadError> {
        let (run, mut links) = (self.run(at).await?, Vec::new());
        for start in (0..run.chunk_count()).step_by(CHUNKS) {
            let chunks = start..(start + CHUNKS).min(run.chunk_count());
            let damaged = |_| {
                RunFault::damaged(run.byte_range(chunks.clone()).start, "a record is malformed")
                    .of(run.object())
            };
            for entry in run.read_entries(self.archive, chunks.clone()).await? {
                if entry.kind == EntryKind::Record && entry.lsn > low {
                    links.push(entry.record().map_err(damaged)?.links);
                }
            }
        }
        links.sort_unstable_by_key(|link| link.lsn);
        Ok(links)
    }
}
