//! The serialized index of batches and pending records that a checkpoint stores. It covers the log before a
//! cutoff address, so that startup replays only the log after the cutoff. The list is built incrementally
//! while the node serves requests.
//!
//! Invariants:
//! - The address is before the end of the log when the list is started, so the log that the list describes
//!   does not grow while the list is built.
//! - The checkpoint that refers to the list is written after the list's last step, with no truncation in between
//!   ([`Store::truncation_generation`]). Every live record in the list is then either pending or in a page image of that same checkpoint.
//! - Entries that point into freed log are skipped when the list is read.
//!
//! ```text
//! sections, each after a tag byte:
//! 1  segment: volume, pg, count of batches; per batch: first LSN minus the previous batch's, first minus its link,
//!    last minus first, epoch, address, bytes, count of live LSNs known above the VDL, each as a delta (starting from first)
//! 2  page of the preceding segment: page minus the previous page, count of records; per record: LSN minus the previous
//!    record's, address of its batch, bytes of the batch, offset in the batch, bytes, CRC32C as u32
//! 0  end
//! all numbers are varints unless stated otherwise
//! ```

use std::ops::Bound;

use sextant_redo::codec::{DecodeError, Reader, put_varint, put_varints};
use sextant_redo::{Lsn, PageId, PgId, SegmentId, VolumeEpoch, VolumeId};

use super::{LogAddress, PendingRecord, Segment, Store, StoredBatch};

const END: u8 = 0;
const SEGMENT: u8 = 1;
const PAGE: u8 = 2;

/// The error for a malformed list of pending records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("malformed list of pending records: {0}")]
pub struct PendingListError(#[from] DecodeError);

/// Incrementally serializes a checkpoint's list of batches and pending records.
#[derive(Debug)]
pub struct PendingListWriter {
    /// Log at or after this address is not listed.
    end: LogAddress,
    out: Vec<u8>,
    cuts: u64,
    /// The segment being listed, and its next page.
    at: Option<(SegmentId, PageId)>,
    page_before: u64,
    complete: bool,
}

impl PendingListWriter {
    /// Starts a list of the batches and pending records of `store` that are before `end` in the log.
    #[must_use]
    pub fn new(store: &Store, end: LogAddress) -> PendingListWriter {
        PendingListWriter {
            end,
            out: Vec::new(),
            cuts: store.truncation_generation(),
            at: None,
            page_before: 0,
            complete: false,
        }
    }

    /// Processes about `records` more records. Returns true when the list is complete.
    pub fn step(&mut self, store: &Store, mut records: usize) -> bool {
        while records > 0 && !self.complete {
            let Some((segment, from)) = self.at else {
                self.next_segment(store, Bound::Unbounded);
                continue;
            };
            let mut listed = store.segments().get(&segment).map(|slot| slot.pages.pending_from(from));
            let mut more = None;
            for (page, chain) in listed.iter_mut().flatten() {
                if records == 0 {
                    more = Some(page);
                    break;
                }
                records = records.saturating_sub(chain.len());
                let in_front = chain.iter().filter(|record| record.batch < self.end);
                let count = in_front.clone().count();
                if count > 0 {
                    put_page(&mut self.out, page.0 - self.page_before, count, in_front);
                    self.page_before = page.0;
                }
            }
            match more {
                Some(page) => self.at = Some((segment, page)),
                None => self.next_segment(store, Bound::Excluded(segment)),
            }
        }
        self.complete
    }

    fn next_segment(&mut self, store: &Store, from: Bound<SegmentId>) {
        let next = store.segments().range((from, Bound::Unbounded)).next();
        let Some((id, slot)) = next else {
            self.out.push(END);
            self.complete = true;
            return;
        };
        put_segment(&mut self.out, *id, &slot.segment, self.end);
        self.at = Some((*id, PageId(0)));
        self.page_before = 0;
    }

    /// Returns the complete list, or `None` if log was truncated since it was started, in which case it must be rebuilt.
    #[must_use]
    pub fn finish(self, store: &Store) -> Option<Vec<u8>> {
        (self.complete && self.cuts == store.truncation_generation()).then_some(self.out)
    }
}

fn put_segment(out: &mut Vec<u8>, id: SegmentId, segment: &Segment, end: LogAddress) {
    let count = segment.chain().batches().filter(|batch| batch.at < end).count();
    out.push(SEGMENT);
    put_varints(out, [id.volume.0, u64::from(id.pg.0), count as u64]);
    let mut before = Lsn::ZERO;
    for (batch, fresh) in segment.chain().checkpoint_batches().filter(|(batch, _)| batch.at < end) {
        let numbers = [
            batch.first.0 - before.0,
            batch.first.0 - batch.prev.0,
            batch.last.0 - batch.first.0,
            batch.epoch.0,
            batch.at.0,
            u64::from(batch.len),
            fresh.len() as u64,
        ];
        put_varints(out, numbers);
        let mut lsn_before = batch.first;
        for lsn in fresh {
            put_varint(out, lsn.0 - lsn_before.0);
            lsn_before = *lsn;
        }
        before = batch.first;
    }
}

fn put_page<'a>(
    out: &mut Vec<u8>,
    page: u64,
    count: usize,
    records: impl Iterator<Item = &'a PendingRecord>,
) {
    out.push(PAGE);
    put_varints(out, [page, count as u64]);
    let mut before = 0;
    for record in records {
        let (len, place) = (u64::from(record.len), u64::from(record.offset));
        let numbers = [record.lsn.0 - before, record.batch.0, u64::from(record.batch_len), place, len];
        put_varints(out, numbers);
        out.extend_from_slice(&record.crc.to_le_bytes());
        before = record.lsn.0;
    }
}

/// Loads a checkpoint's list of batches and pending records into a store that already has the checkpoint's segments. It never
/// panics on malformed input.
#[derive(Debug)]
pub struct PendingListReader<'a> {
    reader: Reader<'a>,
    /// The log below this address has been freed.
    floor: LogAddress,
}

/// Adds a delta to its base, checking for overflow.
fn add(before: u64, distance: u64) -> Result<u64, DecodeError> {
    before.checked_add(distance).ok_or(DecodeError::OutOfRange { what: "delta-encoded value" })
}

impl<'a> PendingListReader<'a> {
    /// Creates a reader for a serialized list. The log below `floor` has been freed since the list was written.
    #[must_use]
    pub fn new(bytes: &'a [u8], floor: LogAddress) -> PendingListReader<'a> {
        PendingListReader { reader: Reader::new(bytes), floor }
    }

    /// Loads the listed batches and pending records into `store`.
    pub fn read(mut self, store: &mut Store) -> Result<(), PendingListError> {
        let (mut segment, mut page_before) = (None, 0);
        loop {
            match self.reader.u8().map_err(PendingListError)? {
                END => return Ok(()),
                SEGMENT => {
                    segment = Some(self.segment(store)?);
                    page_before = 0;
                }
                PAGE => {
                    page_before = add(page_before, self.reader.varint()?)?;
                    let chain = self.chain()?;
                    if let Some(slot) = segment.and_then(|id| store.segment_mut(id)) {
                        slot.pages.restore_pending(PageId(page_before), chain);
                    }
                }
                tag => return Err(DecodeError::UnknownTag { what: "list section", tag: tag.into() }.into()),
            }
        }
    }

    fn u32(&mut self) -> Result<u32, DecodeError> {
        let number = self.reader.varint()?;
        u32::try_from(number).map_err(|_| DecodeError::OutOfRange { what: "32-bit field" })
    }

    fn segment(&mut self, store: &mut Store) -> Result<SegmentId, DecodeError> {
        let id = SegmentId { volume: VolumeId(self.reader.varint()?), pg: PgId(self.u32()?) };
        let count = self.reader.varint()?;
        let mut before = 0;
        for _ in 0..count {
            let first = add(before, self.reader.varint()?)?;
            let out_of_range = DecodeError::OutOfRange { what: "batch back-link" };
            let prev = first.checked_sub(self.reader.varint()?).ok_or(out_of_range)?;
            let last = add(first, self.reader.varint()?)?;
            let epoch = VolumeEpoch(self.reader.varint()?);
            let at = LogAddress(self.reader.varint()?);
            let len = self.u32()?;
            let mut fresh = Vec::new();
            let mut lsn = first;
            for _ in 0..self.reader.varint()? {
                lsn = add(lsn, self.reader.varint()?)?;
                fresh.push(Lsn(lsn));
            }
            before = first;
            let batch = StoredBatch { prev: Lsn(prev), first: Lsn(first), last: Lsn(last), epoch, at, len };
            if let Some(slot) = store.segment_mut(id).filter(|_| at >= self.floor) {
                slot.segment.restore_batch(batch, fresh);
            }
        }
        Ok(id)
    }

    fn chain(&mut self) -> Result<Vec<PendingRecord>, DecodeError> {
        let mut chain = Vec::new();
        let mut before = 0;
        for _ in 0..self.reader.varint()? {
            let lsn = add(before, self.reader.varint()?)?;
            if lsn == before {
                return Err(DecodeError::OutOfRange { what: "record LSN" });
            }
            before = lsn;
            let batch = LogAddress(self.reader.varint()?);
            let (batch_len, offset, len) = (self.u32()?, self.u32()?, self.u32()?);
            let crc = self.reader.u32()?;
            if batch >= self.floor {
                chain.push(PendingRecord { lsn: Lsn(lsn), batch, batch_len, offset, len, crc });
            }
        }
        Ok(chain)
    }
}
