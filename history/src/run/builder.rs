//! Gathers what a run is made of, in the order in which a log has it, and writes the run.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use sextant_redo::{Batch, Lsn, Page, PageId, Record, RecordAt, Truncations, page};

use super::{
    Entry, EntryKind, FinishedRun, RunHeader, RunId, RunWriter, SealTime, SealTimes, SecondAt, WriteError,
};
use crate::name::Group;

/// Bytes of records from which a page that was created in a run gets an image there: one chunk.
const NEW_PAGE_BYTES: usize = 64 * 1024;

/// The parts of a run to be.
#[derive(Debug)]
pub struct RunBuilder {
    group: Group,
    from: Lsn,
    entries: Vec<Entry>,
    seconds: Vec<SecondAt>,
    times: SealTimes,
    record_bytes: usize,
    image_bytes: usize,
}

impl RunBuilder {
    /// A run with the group's records above `from`, the archived point.
    #[must_use]
    pub fn new(group: Group, from: Lsn) -> RunBuilder {
        let (entries, seconds) = (Vec::new(), Vec::new());
        RunBuilder {
            group,
            from,
            entries,
            seconds,
            times: SealTimes::above(from),
            record_bytes: 0,
            image_bytes: 0,
        }
    }

    /// Adds a record, encoded as in its batch. The order of calls does not matter.
    pub fn record(&mut self, page: PageId, lsn: Lsn, bytes: Bytes) {
        self.record_bytes += bytes.len();
        self.entries.push(Entry { page, lsn, kind: EntryKind::Record, bytes });
    }

    /// Adds the records of a batch that lie above the run's begin, up to `to`, and are not void.
    pub fn batch(&mut self, batch: &Batch, to: Lsn, void: &Truncations) {
        let epoch = batch.header().epoch;
        for at in batch.contents() {
            if self.from < at.lsn && at.lsn <= to && !void.voids(epoch, at.lsn) {
                let (start, len) = (at.start as usize, at.len as usize);
                self.record(at.page, at.lsn, batch.bytes().slice(start..start + len));
            }
        }
    }

    /// Adds a page, whose checksum need not be up to date. It must have all of its records up to `complete`, and
    /// `complete` must not be below the run's begin: older runs are deleted, and nobody would miss what it lacks.
    pub fn image(&mut self, image: &Page, complete: Lsn) -> Result<(), WriteError> {
        let (page, lsn) = (page::id(&image.0), image.lsn());
        if complete < self.from {
            return Err(WriteError::OldImage { page, complete, from: self.from });
        }
        // A page that was never written needs no image: nothing found is what it looks like.
        if lsn > Lsn::ZERO {
            let mut image = image.clone();
            page::seal(&mut image.0);
            let bytes = Bytes::copy_from_slice(&image.0[..]);
            self.image_bytes += bytes.len();
            self.entries.push(Entry { page, lsn, kind: EntryKind::Image, bytes });
        }
        Ok(())
    }

    /// Notes, in log order, that this CPL of group 0 was written in that second; 0 is an unknown one.
    pub fn second(&mut self, second: u32, cpl: Lsn) {
        if second > 0 && self.seconds.last().is_none_or(|last| last.second != second) {
            self.seconds.push(SecondAt { second, cpl });
        }
    }

    /// Notes, in log order, when a batch was sealed whose last record in this run is `last`.
    pub fn sealed(&mut self, batch: &Batch, last: Lsn) {
        let Some(micros) = batch.sealed_at() else { return };
        let is_cpl = |at: &&RecordAt| {
            Record::decode_alone(&batch.bytes()[at.start as usize..], at.lsn)
                .is_ok_and(|record| record.links.is_cpl)
        };
        let cpl = batch.contents().iter().rev().filter(|at| at.lsn <= last).find(is_cpl);
        let before = self.times.batches.last().map_or(Lsn::ZERO, |before| before.last);
        let last = cpl.map_or(batch.header().vdl, |at| at.lsn).max(before);
        self.times.batches.push(SealTime { last, micros });
    }

    /// The pages that have at least so many bytes of records: an image of each saves readers these. A page whose first record is in
    /// this run is made of this run alone, so it counts only with [`NEW_PAGE_BYTES`]. Otherwise a load would be archived twice.
    #[must_use]
    pub fn busy_pages(&self, bytes: usize) -> Vec<PageId> {
        let mut pages = BTreeMap::<PageId, (usize, bool)>::new();
        for record in self.entries.iter().filter(|entry| entry.kind == EntryKind::Record) {
            let is_new = || record.record().is_ok_and(|record| record.prev_page == Lsn::ZERO);
            pages.entry(record.page).or_insert_with(|| (0, is_new())).0 += record.bytes.len();
        }
        let is_busy = |(of_page, is_new): (usize, bool)| {
            of_page >= if is_new { NEW_PAGE_BYTES.max(bytes) } else { bytes }
        };
        pages.into_iter().filter(|(_, page)| is_busy(*page)).map(|(page, _)| page).collect()
    }

    /// Where the run begins.
    #[must_use]
    pub fn from(&self) -> Lsn {
        self.from
    }

    /// Bytes of records so far.
    #[must_use]
    pub fn record_bytes(&self) -> usize {
        self.record_bytes
    }

    /// Bytes of images so far.
    #[must_use]
    pub fn image_bytes(&self) -> usize {
        self.image_bytes
    }

    /// The whole object, with all records up to `to` and images of these pages of the sweep. Takes the processor for a
    /// second per 100 MB or so: not for a thread that serves others.
    pub fn finish(mut self, to: Lsn, sweep: Range<PageId>) -> Result<(FinishedRun, Bytes), WriteError> {
        self.entries.sort_by_key(Entry::key);
        // A page may change much and have its turn in the sweep, too.
        self.entries.dedup_by(|next, entry| next.kind == EntryKind::Image && next.key() == entry.key());
        let id = RunId { group: self.group, from: self.from, to };
        let mut writer = RunWriter::fast(&RunHeader { id, sweep })?;
        for entry in &self.entries {
            writer.push(entry)?;
        }
        let finished = writer.finish(self.seconds)?;
        let finished = writer.add_times(finished, &self.times);
        Ok((finished, writer.take(usize::MAX)))
    }
}
