//! Collects the records and page images of a run in log order, then sorts and encodes them.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use sextant_redo::{Batch, Lsn, Page, PageId, Record, RecordLocation, Truncations, page};

use super::{
    Entry, EntryKind, FinishedRun, Replay, RunHeader, RunId, RunWriter, SealTime, SealTimes, TimeTableEntry,
    WriteError,
};
use crate::name::Group;

/// Collects the records, images and timestamps for a new run.
#[derive(Debug)]
pub struct RunBuilder {
    group: Group,
    start_lsn: Lsn,
    entries: Vec<Entry>,
    seconds: Vec<TimeTableEntry>,
    times: SealTimes,
    record_bytes: usize,
    image_bytes: usize,
}

impl RunBuilder {
    /// Starts a run for the group's records above `from`, the LSN up to which the group is archived.
    #[must_use]
    pub fn new(group: Group, from: Lsn) -> RunBuilder {
        let (entries, seconds) = (Vec::new(), Vec::new());
        RunBuilder {
            group,
            start_lsn: from,
            entries,
            seconds,
            times: SealTimes::starting_after(from),
            record_bytes: 0,
            image_bytes: 0,
        }
    }

    /// Adds a record, encoded as in its batch. Records may be added in any order.
    pub fn add_record(&mut self, page: PageId, lsn: Lsn, bytes: Bytes) {
        self.record_bytes += bytes.len();
        self.entries.push(Entry { page, lsn, kind: EntryKind::Record, bytes });
    }

    /// Adds the batch's records that are above the run's start, at or below `to`, and not in a truncation range.
    pub fn add_batch(&mut self, batch: &Batch, to: Lsn, void: &Truncations) {
        let epoch = batch.header().epoch;
        for at in batch.record_locations() {
            if self.start_lsn < at.lsn && at.lsn <= to && !void.is_record_void(epoch, at.lsn) {
                let (start, len) = (at.start as usize, at.len as usize);
                self.add_record(at.page, at.lsn, batch.bytes().slice(start..start + len));
            }
        }
    }

    /// Adds a page image, whose checksum need not be up to date. The image must include all of the page's records up to
    /// `complete`. `complete` must not be below the run's start, because older runs get deleted and the missing records would go
    /// unnoticed.
    pub fn add_image(&mut self, image: &Page, complete: Lsn) -> Result<(), WriteError> {
        let (page, lsn) = (page::id(&image.0), image.lsn());
        if complete < self.start_lsn {
            return Err(WriteError::OldImage { page, complete, from: self.start_lsn });
        }
        // A page that was never written needs no image: readers treat a page with no entries as the zero page.
        if lsn > Lsn::ZERO {
            let mut image = image.clone();
            page::set_checksum(&mut image.0);
            let bytes = Bytes::copy_from_slice(&image.0[..]);
            self.image_bytes += bytes.len();
            self.entries.push(Entry { page, lsn, kind: EntryKind::Image, bytes });
        }
        Ok(())
    }

    /// Records that this CPL of group 0 was written in `second` (0 if unknown). Must be called in log order.
    pub fn add_second(&mut self, second: u32, cpl: Lsn) {
        if second > 0 && self.seconds.last().is_none_or(|last| last.second != second) {
            self.seconds.push(TimeTableEntry { second, cpl });
        }
    }

    /// Records the time at which the writer finished (sealed) a batch. `last` is the batch's last record in
    /// this run. Must be called in log order.
    pub fn add_seal_time(&mut self, batch: &Batch, last: Lsn) {
        let Some(micros) = batch.sealed_at() else { return };
        let is_cpl = |at: &&RecordLocation| {
            Record::decode_standalone(&batch.bytes()[at.start as usize..], at.lsn)
                .is_ok_and(|record| record.links.is_cpl)
        };
        let cpl = batch.record_locations().iter().rev().filter(|at| at.lsn <= last).find(is_cpl);
        let before = self.times.batch_times.last().map_or(Lsn::ZERO, |before| before.last_consistency_point);
        let last = cpl.map_or(batch.header().vdl, |at| at.lsn).max(before);
        self.times.batch_times.push(SealTime { last_consistency_point: last, sealed_at_micros: micros });
    }

    /// Returns the pages that have at least `bytes` of records, so that an image would save readers much
    /// replay. For a page created in this run, the threshold is at least 64 KiB. Otherwise a bulk
    /// load would be archived twice, as records and as images.
    #[must_use]
    pub fn pages_needing_image(&self, bytes: usize) -> Vec<PageId> {
        let mut pages = BTreeMap::new();
        for record in self.entries.iter().filter(|entry| entry.kind == EntryKind::Record) {
            pages.entry(record.page).or_insert_with(|| Replay::before(record)).add(record);
        }
        pages.into_values().filter(|replay| replay.needs_image(bytes)).map(|replay| replay.page).collect()
    }

    /// Returns the run's start LSN (exclusive).
    #[must_use]
    pub fn from(&self) -> Lsn {
        self.start_lsn
    }

    /// Returns the total size of the records added so far.
    #[must_use]
    pub fn record_bytes(&self) -> usize {
        self.record_bytes
    }

    /// Returns the total size of the images added so far.
    #[must_use]
    pub fn image_bytes(&self) -> usize {
        self.image_bytes
    }

    /// Encodes the run, which has all records up to `to`. `sweep` is the page range that this run contributes
    /// to the current sweep (the pass that archives an image of every page). Encoding takes about one second
    /// of CPU time per 100 MB, so do not call it on a thread that serves requests.
    pub fn finish(mut self, to: Lsn, sweep: Range<PageId>) -> Result<(FinishedRun, Bytes), WriteError> {
        self.entries.sort_by_key(Entry::key);
        // The same image may have been added twice: for a heavily modified page and for the sweep.
        self.entries.dedup_by(|next, entry| next.kind == EntryKind::Image && next.key() == entry.key());
        let id = RunId { group: self.group, from: self.start_lsn, to };
        let mut writer = RunWriter::with_fast_compression(&RunHeader { id, sweep })?;
        for entry in &self.entries {
            writer.push(entry)?;
        }
        let finished = writer.finish(self.seconds)?;
        let finished = writer.add_seal_times(finished, &self.times);
        Ok((finished, writer.take_output(usize::MAX)))
    }
}
