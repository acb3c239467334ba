//! Tracks the highest LSN that each epoch's writer has in a segment's log files, including void records. This
//! shows which truncation ranges still void a local record. Those ranges must be kept, because startup
//! replays the log and would otherwise treat the void records as live. The other ranges can be forgotten.
//!
//! Invariant: a range is obsolete only if no retained log file holds a record that it voids, even within a partly truncated batch
//! that was relocated to a newer file. The log before the start of the last replay is unknown, so every range is needed while any
//! of that log is retained.

use std::collections::BTreeMap;

use sextant_redo::{BatchHeader, Lsn, TruncationRange, VolumeEpoch};

use super::LogAddress;

/// The highest LSN that each epoch has written to each retained log file.
#[derive(Debug, Clone, Default)]
pub struct EpochLogIndex {
    /// Highest LSN by log file and epoch.
    highest: BTreeMap<(u32, VolumeEpoch), Lsn>,
    /// The log before this address was not replayed at startup. Zero once all of that log has been freed.
    unread: LogAddress,
}

impl EpochLogIndex {
    /// Records that some log before `from` is retained but was not replayed.
    pub fn set_replay_start(&mut self, from: LogAddress) {
        self.unread = from;
    }

    /// Records a batch that is in the log at `at`.
    pub fn add(&mut self, at: LogAddress, header: &BatchHeader) {
        let highest = self.highest.entry((at.file(), header.epoch)).or_default();
        *highest = header.last.max(*highest);
    }

    /// Forgets the freed log below `floor`, which is the start of a file.
    pub fn discard_below(&mut self, floor: LogAddress) {
        if self.unread <= floor {
            self.unread = LogAddress::default();
        }
        while let Some(first) = self.highest.first_entry()
            && first.key().0 < floor.file()
        {
            first.remove();
        }
    }

    /// Returns the epochs of the truncation ranges that apply to no record in the retained log. `ranges` must
    /// be in epoch order.
    #[must_use]
    pub fn obsolete_epochs(&self, ranges: &[TruncationRange]) -> Vec<VolumeEpoch> {
        if self.unread > LogAddress::default() {
            return Vec::new();
        }
        let mut by_epoch: BTreeMap<VolumeEpoch, Lsn> = BTreeMap::new();
        for ((_, epoch), last) in &self.highest {
            let highest = by_epoch.entry(*epoch).or_default();
            *highest = (*last).max(*highest);
        }
        let mut older = by_epoch.into_iter().peekable();
        let mut highest = Lsn::ZERO;
        let mut voids_nothing = |range: &&TruncationRange| {
            while let Some((_, last)) = older.next_if(|(epoch, _)| *epoch < range.epoch) {
                highest = highest.max(last);
            }
            highest <= range.from
        };
        ranges.iter().filter(|range| voids_nothing(range)).map(|range| range.epoch).collect()
    }

    /// Returns the last log file that may hold a record voided by `ranges`, which must be in epoch order.
    #[must_use]
    pub fn last_void_file(&self, ranges: &[TruncationRange]) -> Option<u32> {
        let is_void = |epoch: VolumeEpoch, last: Lsn| {
            let next = ranges.partition_point(|range| range.epoch <= epoch);
            ranges[next..].first().is_some_and(|range| last > range.from)
        };
        let read =
            self.highest.iter().rev().find(|entry| is_void(entry.0.1, *entry.1)).map(|entry| entry.0.0);
        let unread = (self.unread > LogAddress::default()).then(|| self.unread.file());
        read.max(unread)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use sextant_redo::{PgId, SegmentId, VolumeId};

    use super::*;

    fn header(epoch: u64, last: u64) -> BatchHeader {
        BatchHeader {
            segment: SegmentId { volume: VolumeId(1), pg: PgId(0) },
            epoch: VolumeEpoch(epoch),
            prev_pg: Lsn::ZERO,
            first: Lsn(last),
            last: Lsn(last),
            vdl: Lsn::ZERO,
            pgmrpl: Lsn::ZERO,
            second: 0,
            records: 1,
            body_len: 0,
        }
    }

    fn range(epoch: u64, from: u64) -> TruncationRange {
        TruncationRange { epoch: VolumeEpoch(epoch), from: Lsn(from), to: Lsn(from + 1000) }
    }

    fn epochs(of: &[u64]) -> Vec<VolumeEpoch> {
        of.iter().copied().map(VolumeEpoch).collect()
    }

    #[test]
    fn a_range_is_needed_until_the_last_file_with_something_void_is_freed() {
        let mut log = EpochLogIndex::default();
        log.add(LogAddress::new(1, 4096), &header(1, 100));
        log.add(LogAddress::new(2, 4096), &header(2, 1200));
        let ranges = [range(2, 90), range(3, 1200)];
        assert_eq!(
            log.obsolete_epochs(&ranges),
            epochs(&[3]),
            "the second writer left nothing that was not durable"
        );
        assert_eq!(log.last_void_file(&ranges), Some(1));
        // The first writer's batch was partly truncated, and was relocated because of its live records.
        log.add(LogAddress::new(3, 4096), &header(1, 100));
        log.discard_below(LogAddress::new(2, 0));
        assert_eq!(log.obsolete_epochs(&ranges), epochs(&[3]));
        log.discard_below(LogAddress::new(4, 0));
        assert_eq!(log.obsolete_epochs(&ranges), epochs(&[2, 3]));
    }

    #[test]
    fn all_are_needed_while_log_is_kept_that_no_start_has_read() {
        let mut log = EpochLogIndex::default();
        log.set_replay_start(LogAddress::new(5, 0));
        assert_eq!((log.obsolete_epochs(&[range(2, 90)]), log.last_void_file(&[])), (Vec::new(), Some(5)));
        log.discard_below(LogAddress::new(4, 0));
        assert_eq!(log.obsolete_epochs(&[range(2, 90)]), Vec::new());
        log.discard_below(LogAddress::new(5, 0));
        assert_eq!(log.obsolete_epochs(&[range(2, 90)]), epochs(&[2]));
    }

    proptest! {
        #[test]
        fn it_agrees_with_the_definition(
            written in proptest::collection::vec((1u32..6, 1u64..8, 0u64..50), 0..20),
            froms in proptest::collection::vec(0u64..50, 7),
            floor in 1u32..7,
        ) {
            let mut log = EpochLogIndex::default();
            for (file, epoch, last) in &written {
                log.add(LogAddress::new(*file, 4096), &header(*epoch, *last));
            }
            log.discard_below(LogAddress::new(floor, 0));
            let ranges: Vec<_> = froms.iter().zip(2u64..).map(|(from, epoch)| range(epoch, *from)).collect();
            let kept = || written.iter().filter(|(file, ..)| *file >= floor);
            let is_obsolete = |range: &&TruncationRange| {
                kept().all(|(_, epoch, last)| !range.is_record_void(VolumeEpoch(*epoch), Lsn(*last)))
            };
            let expected: Vec<_> = ranges.iter().filter(is_obsolete).map(|range| range.epoch).collect();
            prop_assert_eq!(log.obsolete_epochs(&ranges), expected);
        }
    }
}
