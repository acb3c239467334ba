//! The log state shared by a node's tasks: write position, cache, and reads. Data read from disk is verified either here or by the
//! caller.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::Batch;
use sextant_redo::wire::SegmentError;

use super::damage::DamageList;
use super::runs::{Limits, runs_within};
use super::{HotLog, LogCache, file_name};
use crate::core::{LogAddress, PendingRecord, StoredBatch};
use crate::disk::{ALIGN, AlignedBuf, Disk, FileId, align_down, align_up};
use crate::history::ArchiveHold;
use crate::metrics::METRICS;

/// The limits for coalescing consecutive batches into one read.
const OF_BATCHES: Limits = Limits { gap_bytes: 64 << 10, bytes: 256 << 10 };

/// A node's hot log with its cache, as shared by the node's tasks.
pub(crate) struct NodeLog {
    disk: Rc<dyn Disk>,
    /// The log's files and write position.
    pub(crate) hot: RefCell<HotLog>,
    /// The cache of the newest write groups.
    pub(crate) cache: RefCell<LogCache>,
    /// Files that were freed, ready to be used again under a new number.
    pub(crate) empty_files: RefCell<Vec<(u32, FileId)>>,
    /// When to try again to free the oldest log files, which were still in use at the last attempt.
    pub(crate) pinned_until: Cell<Option<Duration>>,
    /// Tracks the log that is retained only for the archive.
    pub(crate) hold: ArchiveHold,
    pub(crate) damage: DamageList,
}

fn damaged(at: LogAddress, what: impl ToString) -> SegmentError {
    let (file, offset) = (file_name(at.file()), at.offset());
    SegmentError::Damaged { what: format!("hot log {file} at {offset}: {}", what.to_string()) }
}

/// Returns `bytes` if they match the record's checksum.
fn verify_record(record: &PendingRecord, bytes: Bytes) -> Result<Bytes, SegmentError> {
    let crc = crc32c::crc32c(&bytes);
    if crc == record.crc {
        return Ok(bytes);
    }
    let what = format!("record {} has checksum {crc:#010x}, not {:#010x}", record.lsn, record.crc);
    Err(damaged(record.address(), what))
}

impl NodeLog {
    pub(crate) fn new(
        disk: Rc<dyn Disk>,
        hot: HotLog,
        cache: LogCache,
        empty_files: Vec<(u32, FileId)>,
    ) -> Rc<NodeLog> {
        Rc::new(NodeLog {
            disk,
            hot: RefCell::new(hot),
            cache: RefCell::new(cache),
            empty_files: RefCell::new(empty_files),
            pinned_until: Cell::new(None),
            hold: ArchiveHold::default(),
            damage: DamageList::default(),
        })
    }

    /// Returns the first log file that is retained for a reason other than archiving.
    pub(crate) fn first_needed_file(&self) -> u32 {
        self.hot.borrow().first_file().max(self.hold.released())
    }

    /// Returns the bytes of log that count toward the log budget, which excludes log retained only for the archive.
    pub(crate) fn bytes_needed(&self) -> u64 {
        self.hot.borrow().bytes_used_from_file(self.hold.released())
    }

    /// Reads `len` bytes at a log address from disk, without verifying them.
    async fn read_disk(&self, at: LogAddress, len: usize) -> Result<Bytes, SegmentError> {
        let file =
            self.hot.borrow().file(at.file()).ok_or_else(|| damaged(at, "the log file no longer exists"))?;
        let start = align_down(u64::from(at.offset()));
        let head = (u64::from(at.offset()) - start) as usize;
        let buffer = AlignedBuf::for_overwrite(align_up(head + len));
        let (result, buffer) = self.disk.read(file, start, buffer).await;
        result.map_err(|error| damaged(at, error))?;
        Ok(Bytes::from_owner(buffer).slice(head..head + len))
    }

    /// Reads the batch at an address and verifies every checksum in it.
    pub(crate) async fn read_batch(&self, at: LogAddress, len: u32) -> Result<Bytes, SegmentError> {
        let cached = self.cache.borrow().get(at, len);
        if let Some(bytes) = cached {
            return Ok(bytes);
        }
        let read = self.read_disk(at, len as usize).await.and_then(|bytes| match Batch::decode(&bytes) {
            Ok(batch) if batch.bytes().len() == len as usize => Ok(bytes),
            Ok(_) => Err(damaged(at, "a different batch is stored at this offset")),
            Err(error) => Err(damaged(at, error)),
        });
        read.inspect_err(|_| self.damage.add_file(at.file()))
    }

    /// Returns batches from the cache or from disk, unverified. Nearby batches are coalesced into one call of `read`. Batches
    /// whose read failed are `None`.
    pub(crate) async fn read_batches(
        &self,
        batches: &[StoredBatch],
        read: impl AsyncFn(&[PendingRecord]) -> Option<Bytes>,
    ) -> Vec<Option<Bytes>> {
        let cached = |batch: &StoredBatch| self.cache.borrow().get(batch.at, batch.len);
        let mut found: Vec<Option<Bytes>> = batches.iter().map(cached).collect();
        let missing: Vec<usize> = (0..batches.len()).filter(|n| found[*n].is_none()).collect();
        let place = |n: &usize| {
            let StoredBatch { last: lsn, at: batch, len, .. } = batches[*n];
            PendingRecord { lsn, batch, batch_len: len, offset: 0, len, crc: 0 }
        };
        let places: Vec<PendingRecord> = missing.iter().map(place).collect();
        for run in runs_within(&places, OF_BATCHES) {
            let Some(bytes) = read(&places[run.clone()]).await else { continue };
            let first = places[run.start].batch;
            for n in run {
                let from = (places[n].batch.0 - first.0) as usize;
                found[missing[n]] = Some(bytes.slice(from..from + places[n].len as usize));
            }
        }
        found
    }

    fn cached_record(&self, record: &PendingRecord) -> Option<Bytes> {
        let found = self.cache.borrow().get(record.address(), record.len);
        found.and_then(|bytes| verify_record(record, bytes).ok())
    }

    /// Reads and verifies one record, retrying once on failure. A transfer can fail although the sectors are good, and one such
    /// error would otherwise prevent building a page with many records.
    pub(crate) async fn read_record(&self, record: &PendingRecord) -> Result<Bytes, SegmentError> {
        if let Some(found) = self.cached_record(record) {
            return Ok(found);
        }
        let read =
            async || verify_record(record, self.read_disk(record.address(), record.len as usize).await?);
        match read().await {
            Ok(bytes) => Ok(bytes),
            Err(error) => {
                METRICS.error("read_again");
                tracing::warn!(%error, "retrying the read of a log record");
                read().await.inspect_err(|_| self.damage.add_file(record.batch.file()))
            }
        }
    }

    /// Reads the byte range that spans `records`, a group formed by [`super::runs::runs`], without verifying it. Returns `None` if
    /// the read fails.
    pub(crate) async fn read_run(&self, records: &[PendingRecord]) -> Option<Bytes> {
        let (first, last) = (records.first()?, records.last()?);
        let end = last.address().0 + u64::from(last.len);
        self.read_disk(first.address(), (end - first.address().0) as usize).await.ok()
    }

    /// Reads the log from the start of `first` to the end of `last` as a background read, without verifying it. Both must be in
    /// the same file, in this order. Returns `None` if the read fails.
    pub(crate) async fn read_span_in_background(
        &self,
        first: &PendingRecord,
        last: &PendingRecord,
    ) -> Option<Bytes> {
        let first = first.address();
        let start = align_down(u64::from(first.offset())) as u32;
        let (head, end) = ((first.offset() - start) as usize, last.address().offset() + last.len);
        let len = align_up((end - start) as usize);
        let bytes = self.read_part(LogAddress::new(first.file(), start), len).await?;
        Some(bytes.slice(head..(end - start) as usize))
    }

    /// Reads part of a log file as a background read, without verifying it. Returns `None` if the read fails.
    pub(crate) async fn read_part(&self, at: LogAddress, len: usize) -> Option<Bytes> {
        debug_assert!(len.is_multiple_of(ALIGN));
        let file = self.hot.borrow().file(at.file())?;
        let buffer = AlignedBuf::for_overwrite(len);
        let (result, buffer) = self.disk.read_background(file, u64::from(at.offset()), buffer).await;
        result.ok().map(|()| Bytes::from_owner(buffer))
    }
}
