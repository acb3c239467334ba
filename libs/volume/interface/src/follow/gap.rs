//! Fetches from storage the log that a replica has missed, between what it has applied and the start of its
//! new stream.
//!
//! Each protection group's log is read in chunks, and merged as far as the slowest group has been read. At most
//! two chunks of a group wait to be applied, so memory does not grow with the gap.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, Bytes};
use sextant_redo::{Batch, Lsn, PgId};

use super::{PageSource, ReorderBuffer, ReorderError};
use crate::VolumeError;

/// The size of one chunk from each group together, within the limits for a single chunk.
const WINDOW_BYTES: usize = 32 << 20;
const CHUNK_BYTES_MIN: usize = 16 << 10;
const CHUNK_BYTES_MAX: usize = 1 << 20;
const CONCURRENT_READS: usize = 16;

/// The reason why missed log was not fetched.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GapError {
    /// Storage did not answer. Another attempt may succeed.
    #[error("could not fetch missed log from storage: {0}")]
    Unavailable(#[from] VolumeError),
    #[error("neither the writer nor storage still has the log that this replica needs next")]
    Gone,
    #[error(transparent)]
    Inconsistent(#[from] ReorderError),
}

/// How far the log of one group has been read.
#[derive(Debug)]
struct GroupCursor {
    /// The LSNs after which the latest chunk starts, and at which it ends.
    chunk_start: Lsn,
    fetched: Lsn,
    /// The group's last record in the gap.
    last: Lsn,
}

/// The log that a replica has missed.
#[derive(Debug)]
pub struct LogGap {
    end: Lsn,
    /// The groups that have more log to read.
    groups: BTreeMap<PgId, GroupCursor>,
    order: ReorderBuffer,
    /// The last consistency point of each batch that is not applied yet.
    points: BTreeSet<Lsn>,
}

impl LogGap {
    /// Describes the log in `(applied, end]`. `last_of` has each group's last LSN at `end`.
    #[must_use]
    pub fn new(applied: Lsn, end: Lsn, last_of: &[Lsn]) -> LogGap {
        let cursor = |last: &Lsn| GroupCursor { chunk_start: applied, fetched: applied, last: *last };
        let groups =
            (0..).map(PgId).zip(last_of.iter().map(cursor)).filter(|(_, group)| group.last > applied);
        LogGap { end, groups: groups.collect(), order: ReorderBuffer::new(applied), points: BTreeSet::new() }
    }

    /// Returns the last LSN of the gap, which must be durable before anything is fetched.
    #[must_use]
    pub fn end(&self) -> Lsn {
        self.end
    }

    /// Whether all mini-transactions of the gap have been taken.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.order.last_returned_lsn() == self.end
    }

    /// Reads the next chunks, and returns their size in bytes. Take all of [`LogGap::ready`] between two calls.
    pub async fn fetch(&mut self, source: &dyn PageSource) -> Result<usize, GapError> {
        let groups = self.groups_to_read();
        if groups.is_empty() {
            return Err(ReorderError::Missing { have: self.order.last_returned_lsn(), next: self.end }.into());
        }
        let max_bytes = (WINDOW_BYTES / self.groups.len()).clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX) as u32;
        let mut reads = Vec::new();
        for pg in groups {
            let group = &self.groups[&pg];
            reads.push((pg, source.read_log(pg, group.fetched, group.last, max_bytes)));
        }
        let mut bytes = 0;
        for (pg, read) in reads {
            let chunk = read.await?.ok_or(GapError::Gone)?;
            bytes += chunk.len();
            self.add_chunk(pg, chunk)?;
        }
        Ok(bytes)
    }

    /// Returns the fetched log, and the consistency point up to which it is complete.
    pub fn ready(&mut self) -> (&mut ReorderBuffer, Lsn) {
        let later = self.points.split_off(&self.fetched_by_all().advance(1));
        let point = std::mem::replace(&mut self.points, later).pop_last();
        let point = point.unwrap_or(self.order.last_returned_lsn());
        (&mut self.order, point)
    }

    fn fetched_by_all(&self) -> Lsn {
        self.groups.values().map(|group| group.fetched).min().unwrap_or(self.end)
    }

    fn groups_to_read(&self) -> Vec<PgId> {
        let merged = self.fetched_by_all();
        let mut due: Vec<_> = self.groups.iter().filter(|(_, group)| group.chunk_start <= merged).collect();
        due.sort_by_key(|(_, group)| group.fetched);
        due.into_iter().take(CONCURRENT_READS).map(|(pg, _)| *pg).collect()
    }

    fn add_chunk(&mut self, pg: PgId, mut chunk: Bytes) -> Result<(), ReorderError> {
        let Some(group) = self.groups.get_mut(&pg) else { return Ok(()) };
        group.chunk_start = group.fetched;
        while !chunk.is_empty() {
            let batch = Batch::decode(&chunk)?;
            chunk.advance(batch.bytes().len());
            group.fetched = group.fetched.max(batch.header().last);
            let links = batch.records().flatten().map(|(_, record)| record.links);
            self.points.extend(links.filter(|links| links.is_cpl).map(|links| links.lsn).max());
            self.order.push_decoded(batch);
        }
        if group.fetched == group.chunk_start {
            return Err(ReorderError::Missing { have: group.fetched, next: group.last });
        }
        if group.fetched >= group.last {
            self.groups.remove(&pg);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::super::order::tests::{all, writer};
    use super::*;

    /// Gives each group that is due its next batch.
    fn supply(gap: &mut LogGap, log: &[Bytes]) {
        for pg in gap.groups_to_read() {
            let after = gap.groups[&pg].fetched;
            let mut batches = log.iter().map(|bytes| Batch::decode(bytes).expect("valid"));
            let next = batches.find(|batch| batch.header().segment.pg == pg && batch.header().last > after);
            gap.add_chunk(pg, next.expect("the group has more").bytes().clone()).expect("valid");
        }
    }

    proptest! {
        #[test]
        fn the_gap_comes_out_whole_and_in_order(rounds in vec(vec(vec(0usize..3, 1..4), 1..4), 1..12)) {
            let mut writer = writer();
            let applied = writer.last;
            let log: Vec<Bytes> = rounds.iter().flat_map(|mtrs| writer.round(mtrs)).collect();
            let (mut gap, mut taken) = (LogGap::new(applied, writer.last, &writer.last_of), Vec::new());
            for _ in &log {
                supply(&mut gap, &log);
                let (order, point) = gap.ready();
                taken.extend(all(order, point));
            }
            prop_assert!(gap.is_closed());
            let groups = |mtr: &Vec<usize>| mtr.iter().map(|group| *group as u32).collect::<Vec<_>>();
            prop_assert_eq!(taken, rounds.iter().flatten().map(groups).collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_group_is_not_read_far_ahead_of_the_others() {
        let mut writer = writer();
        let applied = writer.last;
        let log: Vec<Bytes> = (0..20).flat_map(|n| writer.round(&[vec![n / 10]])).collect();
        let mut gap = LogGap::new(applied, writer.last, &writer.last_of);
        (0..2).for_each(|_| supply(&mut gap, &log));
        assert_eq!(gap.groups_to_read(), [PgId(0)]);
        assert!(gap.add_chunk(PgId(0), Bytes::new()).is_err(), "an empty answer must not repeat forever");
    }
}
