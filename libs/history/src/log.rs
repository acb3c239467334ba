//! Reads a volume's log from the archive in LSN order, so that a copy of the volume can resume where it stopped.
//!
//! Runs store a group's records sorted by page. The reader collects the first records after a given LSN from
//! the next run of each group. It then checks each record's link to the volume's previous record, so the
//! result ends before a record that is not archived yet instead of skipping it.

use std::collections::BTreeMap;

use bytes::Bytes;
use sextant_redo::{Lsn, PageId, PgId};

use crate::page::{GroupHistory, PastPage};
use crate::run::EntryKind;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The number of chunks read per request: about 1 MiB.
const CHUNKS: usize = 16;

/// An archived log record, encoded as in its batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchivedRecord {
    /// The protection group that the record belongs to.
    pub pg: PgId,
    pub lsn: Lsn,
    /// The encoded record.
    pub bytes: Bytes,
}

/// A size-limited buffer that retains the records with the lowest LSNs.
struct LowestRecords {
    records: BTreeMap<Lsn, ArchivedRecord>,
    bytes: usize,
    room: usize,
    /// Records above this LSN may have been dropped from the buffer.
    upto: Lsn,
}

impl LowestRecords {
    fn take(&mut self, record: ArchivedRecord) {
        if record.lsn > self.upto {
            return;
        }
        self.bytes += record.bytes.len();
        self.records.insert(record.lsn, record);
        while self.bytes > self.room
            && let Some((lsn, left_out)) = self.records.pop_last()
        {
            self.bytes -= left_out.bytes.len();
            self.upto = Lsn(lsn.0 - 1);
        }
    }

    /// Returns the complete mini-transactions that follow `after`, up to the first missing record.
    fn in_order(self, after: Lsn) -> Result<Vec<ArchivedRecord>, sextant_redo::DecodeError> {
        let (mut last, mut whole, mut out) = (after, 0, Vec::new());
        for record in self.records.into_values() {
            let links = sextant_redo::Record::decode_standalone(&record.bytes, record.lsn)?.links;
            if links.prev_volume != last {
                break;
            }
            last = record.lsn;
            out.push(record);
            if links.is_cpl {
                whole = out.len();
            }
        }
        out.truncate(whole);
        Ok(out)
    }
}

impl VolumeHistory<'_> {
    /// Returns the records of the mini-transactions that follow the consistency point `after`, in LSN order. The result is at most
    /// about `bytes` long, and `bytes` must be enough for one mini-transaction. The result is empty if the next mini-transaction
    /// is not archived yet.
    ///
    /// # Errors
    /// [`VolumeHistoryError::LogGone`] if the archive does not reach back to `after`.
    pub async fn log_after(
        &self,
        after: Lsn,
        bytes: usize,
    ) -> Result<Vec<ArchivedRecord>, VolumeHistoryError> {
        self.groups.read_all().await?;
        let ends = |group: &GroupHistory<'_>| {
            let runs = &group.list().runs;
            runs.iter().map(|run| run.to).filter(|to| *to > after).take(2).collect::<Vec<_>>()
        };
        let mut ends: Vec<Lsn> = self.groups.loaded().flat_map(ends).collect();
        ends.sort_unstable();
        ends.dedup();
        // A mini-transaction may continue in a later run of another group, so extend the range one run
        // boundary at a time until a complete one is found.
        for upto in ends {
            let mut lowest = LowestRecords { records: BTreeMap::new(), bytes: 0, room: bytes, upto };
            for group in self.groups.loaded() {
                group.gather(after, &mut lowest).await?;
            }
            let found = lowest.in_order(after).map_err(|_| VolumeHistoryError::Malformed)?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Ok(Vec::new())
    }

    /// Returns every page written up to `point` with its page LSN, sorted by page LSN.
    ///
    /// # Errors
    /// [`VolumeHistoryError::OfOrigin`] for a branch that still depended on its origin for some pages.
    pub async fn written_pages(&self, point: Lsn) -> Result<Vec<(Lsn, PageId)>, VolumeHistoryError> {
        self.groups.read_all().await?;
        self.check_no_group_lost(point)?;
        self.check_unrecorded_groups(point).await?;
        let mut pages = Vec::new();
        for group in self.groups.loaded() {
            let mut scan = group.scan(point, point.min(group.list().archived)).await?;
            while let Some((page, found)) = scan.next().await? {
                match found {
                    PastPage::Whole(found) => pages.push((found.lsn(), page)),
                    PastPage::OnOrigin(_) => return Err(VolumeHistoryError::OfOrigin),
                }
            }
        }
        pages.sort_unstable();
        Ok(pages)
    }
}

impl GroupHistory<'_> {
    async fn gather(&self, after: Lsn, lowest: &mut LowestRecords) -> Result<(), VolumeHistoryError> {
        let runs = &self.list().runs;
        let first = runs.partition_point(|run| run.to <= after);
        let mut reached = after;
        for at in first..runs.len() {
            let info = &runs[at];
            if info.from >= lowest.upto {
                break;
            }
            let before = at.checked_sub(1).map_or(Lsn::ZERO, |before| runs[before].to);
            if info.from > reached && info.from != before {
                return Err(VolumeHistoryError::LogGone { after: reached, first: info.from });
            }
            reached = info.to;
            let run = self.run(at).await?;
            for start in (0..run.chunk_count()).step_by(CHUNKS) {
                let chunks = start..(start + CHUNKS).min(run.chunk_count());
                for entry in run.read_entries(self.archive(), chunks).await? {
                    if entry.kind == EntryKind::Record && entry.lsn > after && entry.lsn <= lowest.upto {
                        // Copy the bytes, because a slice would pin the whole chunk in memory.
                        let bytes = Bytes::copy_from_slice(&entry.bytes);
                        lowest.take(ArchivedRecord { pg: self.pg(), lsn: entry.lsn, bytes });
                    }
                }
            }
        }
        Ok(())
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ArchivedRecord`")]
pub use self::ArchivedRecord as Logged;

#[cfg(test)]
mod tests {
    use sextant_redo::{NodeId, SegmentLayout, Truncations};

    use super::*;
    use crate::archive::{MemoryArchive, create_uniquely_named};
    use crate::list::{DESCRIPTION_FORMAT, RunList, VolumeDescription, publish};
    use crate::run::RunBuilder;
    use crate::testing::{Random, Volume, block_on, group};

    /// Returns a volume archived in runs of ten mini-transactions each, starting with run number `first`.
    async fn archived(runs: u64, first: u64) -> (MemoryArchive, Volume) {
        let (archive, mut volume, mut random) = (MemoryArchive::new(), Volume::new(), Random(4));
        let about = VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name: "main".to_owned(),
            geometry: sextant_redo::Geometry::DEFAULT,
            segments: SegmentLayout::Full,
            window_h: 24,
            origin: None,
        };
        let of = (group().cluster, group().segment.volume);
        assert_eq!(publish(&archive, &of, 1, &about).await, Ok(true));
        let mut list = RunList::empty(NodeId(3), Lsn::ZERO);
        for number in 1..=runs {
            for n in 0..10 {
                volume.write(&mut random, &[n % 7, 9]);
            }
            let (from, to) = (list.archived, volume.last(Lsn::MAX));
            if number < first {
                list = RunList::empty(NodeId(3), to);
                continue;
            }
            let mut builder = RunBuilder::new(group(), from);
            volume.batches.iter().for_each(|batch| builder.add_batch(batch, to, &Truncations::default()));
            let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
            let run = finished.run_list_entry(number, random.next());
            create_uniquely_named(&archive, &group().object(&run.object), bytes).await.expect("stored");
            list.push(run);
            assert_eq!(publish(&archive, &group(), number, &list).await, Ok(true));
        }
        (archive, volume)
    }

    #[test]
    fn the_log_comes_in_order_whatever_fits_at_a_time() {
        block_on(async {
            let (archive, volume) = archived(4, 1).await;
            let all: Vec<Lsn> = volume
                .batches
                .iter()
                .flat_map(|batch| batch.record_locations().iter().map(|at| at.lsn))
                .collect();
            let history = VolumeHistory::open(&archive, (group().cluster, group().segment.volume)).await;
            let history = history.expect("it is there");
            for room in [1500, 4000, 1 << 20] {
                let (mut after, mut found) = (Lsn::ZERO, Vec::new());
                loop {
                    let log = history.log_after(after, room).await.expect("whole");
                    let Some(last) = log.last() else { break };
                    after = last.lsn;
                    found.extend(log.iter().map(|record| record.lsn));
                }
                assert_eq!(found, all, "{room} bytes at a time");
            }
            let pages = history.written_pages(all[all.len() - 1]).await.expect("all its own");
            assert_eq!(pages.len(), volume.pages().count());
            assert_eq!(pages.last().map(|(lsn, _)| *lsn), all.last().copied());
        });
    }

    #[test]
    fn an_archive_that_begins_later_says_so() {
        block_on(async {
            let (archive, _) = archived(4, 3).await;
            let history = VolumeHistory::open(&archive, (group().cluster, group().segment.volume)).await;
            let gone = history.expect("it is there").log_after(Lsn(100), 1 << 20).await;
            assert!(matches!(gone, Err(VolumeHistoryError::LogGone { .. })), "{gone:?}");
        });
    }
}
