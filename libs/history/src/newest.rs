//! Finds the LSN up to which all protection groups of a volume are archived.
//!
//! No single run list can show this: a rarely written group has an old archived LSN and no records above it, and a group whose
//! first run is still missing looks like a group that was never written. Each record links to the previous record of the volume,
//! so this chain is followed through the runs of all groups up to its first break. The node that archives group 0 does this after
//! each run and stores the result in its list ([`RunList::whole`]); readers continue from there.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use futures_util::future::try_join_all;
use sextant_redo::points::ContiguousChain;
use sextant_redo::{Lsn, RecordLinks};

use crate::archive::{LocalFuture, MAX_CONCURRENT_REQUESTS};
use crate::list::RunList;
use crate::page::GroupHistory;
use crate::run::ReadError;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The small runs of each group that are read before they are needed: their number, and the size of each.
const READ_AHEAD: (usize, u64) = (4, 64 << 10);

/// A cursor over a group's records above an LSN, in LSN order. It holds the records' links to their predecessors in memory, for
/// one run at a time.
struct Records<'h, 'a> {
    group: &'h GroupHistory<'a>,
    above: Lsn,
    /// The index of the first unread run.
    run: usize,
    /// The remaining links of the current run, newest first.
    links: Vec<RecordLinks>,
}

impl Records<'_, '_> {
    /// Reads the first run, and the next ones if they have at most `bytes` each. All groups do this
    /// concurrently, whereas later runs are read one by one.
    async fn start(&mut self, bytes: u64) -> Result<(), ReadError> {
        self.peek(&mut 0).await?;
        let later = self.group.list().runs[self.run..].iter().take(READ_AHEAD.0);
        for _ in 0..later.take_while(|run| run.bytes <= bytes).count() {
            // `peek` reports the error if the run is needed.
            let Ok(links) = self.group.links(self.run, self.above).await else { break };
            self.links.splice(0..0, links.into_iter().rev());
            self.run += 1;
        }
        Ok(())
    }

    /// Returns the LSN of the next record. Adds the size of each run that it reads to `read`.
    async fn peek(&mut self, read: &mut u64) -> Result<Option<Lsn>, ReadError> {
        while self.links.is_empty()
            && let Some(run) = self.group.list().runs.get(self.run)
        {
            if run.to > self.above.max(run.from) {
                self.links = self.group.links(self.run, self.above).await?;
                self.links.reverse();
                *read += run.bytes;
            }
            self.run += 1;
        }
        Ok(self.links.last().map(|links| links.lsn))
    }
}

impl VolumeHistory<'_> {
    /// Returns the highest LSN up to which all groups are archived.
    pub fn newest_point(&self) -> LocalFuture<'_, Result<Lsn, VolumeHistoryError>> {
        Box::pin(async move { self.newest_point_within_budget(u64::MAX).await })
    }

    /// Returns the LSN from which the archived log of every group is contiguous. The record chain cannot be followed across a gap,
    /// so it is resumed above this LSN.
    #[must_use]
    pub fn contiguous_from(&self) -> Lsn {
        self.groups.loaded().map(GroupHistory::list).map(RunList::contiguous_from).max().unwrap_or(Lsn::ZERO)
    }

    /// Like [`VolumeHistory::newest_point`], but stops after reading about `bytes` of runs, and so may return
    /// a lower LSN.
    pub fn newest_point_within_budget(&self, bytes: u64) -> LocalFuture<'_, Result<Lsn, VolumeHistoryError>> {
        Box::pin(async move {
            self.check_first_group()?;
            let first = self.first();
            let whole = first.list().whole.unwrap_or(first.beginning());
            let Some(above) = self.chain_start(whole).await? else { return Ok(whole) };
            Ok(self.follow_chain(above, Lsn::MAX, bytes).await?.0)
        })
    }

    /// Returns the consistency point from which the record chain can be followed: the first known one that is
    /// at or above `lowest` and after every group's last gap.
    pub(crate) async fn chain_start(&self, lowest: Lsn) -> Result<Option<Lsn>, ReadError> {
        let joined = self.contiguous_from();
        if joined <= lowest { Ok(Some(lowest)) } else { self.first().first_known_point(joined).await }
    }

    /// Follows the record chain from `above` until it breaks, reaches `goal`, or has used about `bytes` bytes of runs. Returns the
    /// last consistency point, and whether the budget ran out.
    pub(crate) async fn follow_chain(
        &self,
        above: Lsn,
        goal: Lsn,
        bytes: u64,
    ) -> Result<(Lsn, bool), ReadError> {
        let mut all: Vec<_> =
            self.groups.loaded().map(|group| Records { group, above, run: 0, links: Vec::new() }).collect();
        let (mut chain, mut next, mut read) = (ContiguousChain::ending_at(above), BinaryHeap::new(), 0);
        let ahead = if all.len() > MAX_CONCURRENT_REQUESTS { READ_AHEAD.1.min(bytes) } else { 0 };
        for some in all.chunks_mut(MAX_CONCURRENT_REQUESTS) {
            try_join_all(some.iter_mut().map(|records| records.start(ahead))).await?;
        }
        for (at, records) in all.iter_mut().enumerate() {
            next.extend(records.peek(&mut read).await?.map(|lsn| Reverse((lsn, at))));
        }
        while let Some(Reverse((_, at))) = next.pop()
            && all[at].links.pop().is_some_and(|links| chain.extend(&links))
            && read <= bytes
            && chain.point < goal
        {
            next.extend(all[at].peek(&mut read).await?.map(|lsn| Reverse((lsn, at))));
        }
        Ok((chain.point, read > bytes))
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{Geometry, NodeId, PageId, SegmentLayout, Truncations};

    use super::*;
    use crate::archive::{MemoryArchive, create_uniquely_named};
    use crate::list::{DESCRIPTION_FORMAT, VolumeDescription, publish};
    use crate::run::RunBuilder;
    use crate::testing::{Random, Volume, block_on, group};

    /// Archives six runs of ten mini-transactions, and returns how many mini-transactions are restorable.
    /// Those in `elsewhere` belong to a group without a run list. The runs in `deleted` are removed. The run
    /// list says that the first `whole` mini-transactions are archived in all groups.
    fn newest(elsewhere: &[usize], deleted: &[usize], whole: usize, bytes: u64) -> usize {
        let (archive, mut volume, mut random) = (MemoryArchive::new(), Volume::new(), Random(4));
        let page = |n: usize| if elsewhere.contains(&n) { 99 } else { n as u64 % 7 };
        let cpls: Vec<Lsn> = (0..60).map(|n| volume.write(&mut random, &[page(n)])).collect();
        let (name, geometry, segments) = ("main".to_owned(), Geometry::DEFAULT, SegmentLayout::Full);
        let about = VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name,
            geometry,
            segments,
            window_h: 24,
            origin: None,
        };
        let of = (group().cluster, group().segment.volume);
        block_on(async {
            assert_eq!(publish(&archive, &of, 1, &about).await, Ok(true));
            let mut list = RunList::empty(NodeId(3), Lsn::ZERO);
            for run in 0..6 {
                let (mut builder, to) = (RunBuilder::new(group(), list.archived), cpls[run * 10 + 9]);
                for n in (run * 10..run * 10 + 10).filter(|n| !elsewhere.contains(n)) {
                    builder.add_batch(&volume.batches[n], to, &Truncations::default());
                    builder.add_second(n as u32 + 1, cpls[n]);
                }
                let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
                let info = finished.run_list_entry(1, random.next());
                create_uniquely_named(&archive, &group().object(&info.object), bytes).await.expect("stored");
                list.push(info);
            }
            deleted.iter().rev().for_each(|run| drop(list.runs.remove(*run)));
            list.whole = whole.checked_sub(1).map(|last| cpls[last]);
            assert_eq!(publish(&archive, &group(), 1, &list).await, Ok(true));
            let history = VolumeHistory::open(&archive, of).await.expect("it is there");
            let point = history.newest_point_within_budget(bytes).await.expect("readable");
            cpls.partition_point(|cpl| *cpl <= point)
        })
    }

    #[test]
    fn the_newest_point_lies_before_the_records_of_a_group_without_a_run() {
        assert_eq!(newest(&[], &[], 0, u64::MAX), 60);
        assert_eq!(newest(&[3], &[], 0, u64::MAX), 3, "however long ago they were written");
        assert_eq!(newest(&[34, 45, 55], &[], 0, u64::MAX), 34);
        assert_eq!(newest(&[55], &[], 42, u64::MAX), 55);
    }

    #[test]
    fn what_the_keeper_has_followed_is_not_read_again() {
        assert_eq!(newest(&[3], &[], 20, u64::MAX), 60);
        assert_eq!(newest(&[59], &[], 60, u64::MAX), 60);
    }

    #[test]
    fn a_keeper_that_reads_little_at_a_time_gets_to_the_end() {
        let mut steps = vec![0];
        while let Some(&whole) = steps.last().filter(|whole| **whole < 60) {
            steps.push(newest(&[], &[], whole, 1));
            assert!(steps.is_sorted_by(|a, b| a < b), "{steps:?}");
        }
        assert!(steps.len() > 3, "{steps:?}");
    }

    #[test]
    fn runs_that_were_deleted_are_no_break() {
        assert_eq!(newest(&[], &[0, 1], 0, u64::MAX), 60);
        assert_eq!(newest(&[], &[2], 5, u64::MAX), 60);
        assert_eq!(newest(&[44], &[2], 0, u64::MAX), 44);
    }
}
