//! A batch: consecutive records of one protection group. The writer encodes a batch once, and the same bytes
//! are sent to all six segments, written to their disks, and later sent to peers that catch up.
//!
//! ```text
//! 0..4    magic "SXB1"
//! 4..8    bytes of records after the header, u32
//! 8..16   volume, u64
//! 16..20  protection group, u32
//! 20..24  number of records, u32
//! 24..32  volume epoch of the writer, u64
//! 32..40  segment chain link of the first record (prev_pg), u64
//! 40..48  LSN of the first record, u64
//! 48..56  LSN of the last record, u64
//! 56..64  VDL when the batch was sealed, u64: everything at or below was durable then
//! 64..72  PGMRPL when the batch was sealed, u64: no reader has a lower read point
//! 72..76  second in which the batch was sealed, u32: Unix time by the writer's clock, 0 if unknown
//! 76..80  CRC32C of bytes 0..76 and of the records, u32
//! 80..    records
//! ```
//!
//! The last patch of the last record may hold the microsecond within that second: see [`Batch::sealed_at`].

use bytes::{Bytes, BytesMut};

use crate::batch_layout::{BatchLayout, RecordSlot};
use crate::codec::{DecodeError, Reader, VARINT_MAX, put_varint, varint_len};
use crate::mtr::PageChange;
use crate::patch::Patch;
use crate::record::{MAX_RECORD_SIZE, Record, RecordLinks};
use crate::{Lsn, PageId, PgId, SegmentId, VolumeEpoch, VolumeId};

/// First bytes of every batch.
pub const BATCH_MAGIC: [u8; 4] = *b"SXB1";
/// The size of the batch header, in bytes.
pub const BATCH_HEADER_SIZE: usize = 80;
/// The maximum size of a batch, including its header. The writer starts a new batch well below this size.
pub const MAX_BATCH_SIZE: usize = 4 * 1024 * 1024;

const CRC_AT: usize = 76;
/// The size of the shortest record: its length, its flags and five numbers.
const RECORD_MIN: usize = 7;
const MICROS: u64 = 1_000_000;
/// The maximum size of the time patch: a no-op patch that records the microsecond in which the batch was sealed.
const TIME_PATCH_MAX: usize = 5;

/// An error in decoding a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BatchError {
    /// The data does not start with the batch magic number.
    #[error("invalid batch header: magic is {found:02x?}")]
    Magic {
        /// The first four bytes.
        found: [u8; 4],
    },
    /// The checksum does not match.
    #[error("batch checksum is {stored:#010x} but the computed checksum is {computed:#010x}")]
    Checksum { stored: u32, computed: u32 },
    /// The batch is truncated, too long or malformed.
    #[error("malformed batch: {0}")]
    Malformed(#[from] DecodeError),
    /// Header and records contradict each other.
    #[error("batch header and records disagree on {what}")]
    Inconsistent {
        /// The property on which they disagree.
        what: &'static str,
    },
}

/// The fixed-size header that precedes a batch's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHeader {
    /// The total size of the records, in bytes.
    pub body_len: u32,
    /// The volume and protection group that the records belong to.
    pub segment: SegmentId,
    /// The number of records.
    pub records: u32,
    /// The writer's volume epoch.
    pub epoch: VolumeEpoch,
    /// The LSN of the protection group's last record before this batch.
    pub prev_pg: Lsn,
    /// LSN of the first record.
    pub first: Lsn,
    /// LSN of the last record.
    pub last: Lsn,
    /// The writer's VDL when it finished (sealed) the batch.
    pub vdl: Lsn,
    /// The writer's minimum read point (PGMRPL) when it finished the batch.
    pub pgmrpl: Lsn,
    /// The Unix time in seconds at which the batch was sealed, or 0 if unknown. It comes from the writer's clock, which may jump.
    pub second: u32,
}

impl BatchHeader {
    /// Returns the size of the whole batch, in bytes.
    #[must_use]
    pub fn total_len(&self) -> usize {
        BATCH_HEADER_SIZE + self.body_len as usize
    }

    /// Reads a header and checks its magic number and size. The checksum also covers the records, so it is
    /// not checked here.
    pub fn decode(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
        let mut reader = Reader::new(bytes);
        let magic = reader.bytes(4)?;
        if magic != BATCH_MAGIC {
            return Err(BatchError::Magic { found: [magic[0], magic[1], magic[2], magic[3]] });
        }
        let body_len = reader.u32()?;
        let header = BatchHeader {
            body_len,
            segment: SegmentId { volume: VolumeId(reader.u64()?), pg: PgId(reader.u32()?) },
            records: reader.u32()?,
            epoch: VolumeEpoch(reader.u64()?),
            prev_pg: Lsn(reader.u64()?),
            first: Lsn(reader.u64()?),
            last: Lsn(reader.u64()?),
            vdl: Lsn(reader.u64()?),
            pgmrpl: Lsn(reader.u64()?),
            second: reader.u32()?,
        };
        reader.bytes(BATCH_HEADER_SIZE - CRC_AT)?;
        if header.total_len() > MAX_BATCH_SIZE {
            return Err(DecodeError::OutOfRange { what: "batch length" }.into());
        }
        Ok(header)
    }

    /// Writes the header, with the checksum of header and records, into the space reserved at the start of `batch`.
    pub fn seal(&self, batch: &mut [u8]) {
        batch[..BATCH_HEADER_SIZE].copy_from_slice(&self.encode());
        let crc = checksum(batch);
        batch[CRC_AT..BATCH_HEADER_SIZE].copy_from_slice(&crc.to_le_bytes());
    }

    fn encode(&self) -> [u8; BATCH_HEADER_SIZE] {
        let mut out = [0; BATCH_HEADER_SIZE];
        out[0..4].copy_from_slice(&BATCH_MAGIC);
        out[4..8].copy_from_slice(&self.body_len.to_le_bytes());
        out[8..16].copy_from_slice(&self.segment.volume.0.to_le_bytes());
        out[16..20].copy_from_slice(&self.segment.pg.0.to_le_bytes());
        out[20..24].copy_from_slice(&self.records.to_le_bytes());
        let numbers = [self.epoch.0, self.prev_pg.0, self.first.0, self.last.0, self.vdl.0, self.pgmrpl.0];
        for (slot, number) in out[24..72].chunks_exact_mut(8).zip(numbers) {
            slot.copy_from_slice(&number.to_le_bytes());
        }
        out[72..CRC_AT].copy_from_slice(&self.second.to_le_bytes());
        out
    }
}

fn checksum(bytes: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&bytes[..CRC_AT]), &bytes[BATCH_HEADER_SIZE..])
}

/// A record's location in its batch, with the fields that a page index needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordLocation {
    pub lsn: Lsn,
    /// The page that the record changes.
    pub page: PageId,
    /// The record's offset in [`Batch::bytes`].
    pub start: u32,
    /// The record's size, in bytes.
    pub len: u32,
    /// The CRC32C of the record's bytes, so that a single record can be read back and verified without
    /// reading its whole batch.
    pub crc: u32,
}

/// A batch whose checksum and records have been checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    header: BatchHeader,
    bytes: Bytes,
    record_locations: Vec<RecordLocation>,
}

impl Batch {
    /// Decodes and validates the batch at the start of `bytes`: magic, checksum, every record, and an unbroken segment chain from
    /// `prev_pg` to `last`. Trailing bytes are ignored.
    pub fn decode(bytes: &Bytes) -> Result<Batch, BatchError> {
        let header = BatchHeader::decode(bytes)?;
        if bytes.len() < header.total_len() {
            return Err(DecodeError::Truncated.into());
        }
        let bytes = bytes.slice(..header.total_len());
        let mut raw = [0; 4];
        raw.copy_from_slice(&bytes[CRC_AT..BATCH_HEADER_SIZE]);
        let (stored, computed) = (u32::from_le_bytes(raw), checksum(&bytes));
        if stored != computed {
            return Err(BatchError::Checksum { stored, computed });
        }
        let contents = checked_contents(&header, &bytes)?;
        Ok(Batch { header, bytes, record_locations: contents })
    }

    #[must_use]
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the encoded batch, as sent and as stored on disk.
    #[must_use]
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Returns the records' locations in order. They are collected during validation, so that applying them needs no second parse.
    #[must_use]
    pub fn record_locations(&self) -> &[RecordLocation] {
        &self.record_locations
    }

    /// Returns when the writer finished (sealed) the batch, as Unix time in microseconds. If only the second
    /// was recorded, returns the end of that second.
    #[must_use]
    pub fn sealed_at(&self) -> Option<u64> {
        let last = self.record_locations.last().filter(|_| self.header.second > 0)?;
        let record = Record::decode_standalone(&self.bytes[last.start as usize..], last.lsn).ok()?;
        let microsecond = record.patches().map_while(Result::ok).last().and_then(Patch::microsecond);
        Some(u64::from(self.header.second) * MICROS + microsecond.map_or(MICROS - 1, u64::from))
    }

    /// Iterates over the records, each with its byte range in [`Batch::bytes`].
    #[must_use]
    pub fn records(&self) -> BatchRecords<'_> {
        BatchRecords::new(&self.header, &self.bytes)
    }
}

/// Checks a batch's records against its header and returns their locations.
fn checked_contents(header: &BatchHeader, bytes: &[u8]) -> Result<Vec<RecordLocation>, BatchError> {
    let inconsistent = |what| Err(BatchError::Inconsistent { what });
    // The count is untrusted, so cap the allocation at the number of records that could fit.
    let mut contents = Vec::with_capacity((header.records as usize).min(bytes.len() / RECORD_MIN));
    let (mut last, mut chain) = (Lsn::ZERO, header.prev_pg);
    for located in BatchRecords::new(header, bytes) {
        let (range, record) = located?;
        let lsn = record.links.lsn;
        if contents.is_empty() && lsn != header.first {
            return inconsistent("the first LSN");
        }
        if lsn <= last || record.links.prev_pg != chain {
            return inconsistent("the segment chain");
        }
        (last, chain) = (lsn, lsn);
        // Both values fit in u32, because they are bounded by `MAX_BATCH_SIZE`.
        let (start, len) = (range.start as u32, range.len() as u32);
        contents.push(RecordLocation {
            lsn,
            page: record.page,
            start,
            len,
            crc: crc32c::crc32c(&bytes[range]),
        });
    }
    if contents.is_empty() || contents.len() != header.records as usize {
        return inconsistent("the number of records");
    }
    if last != header.last {
        return inconsistent("the last LSN");
    }
    Ok(contents)
}

/// Iterates over the records of an encoded batch.
#[derive(Debug, Clone)]
pub struct BatchRecords<'a> {
    reader: Reader<'a>,
    total: usize,
    before: Lsn,
    failed: bool,
}

impl<'a> BatchRecords<'a> {
    /// Creates an iterator over the records of `bytes`, which is a complete batch.
    #[must_use]
    pub fn new(header: &BatchHeader, bytes: &'a [u8]) -> Self {
        let records = bytes.get(BATCH_HEADER_SIZE..header.total_len()).unwrap_or(&[]);
        BatchRecords {
            reader: Reader::new(records),
            total: BATCH_HEADER_SIZE + records.len(),
            before: header.first,
            failed: false,
        }
    }
}

impl<'a> Iterator for BatchRecords<'a> {
    type Item = Result<(std::ops::Range<usize>, Record<'a>), DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed || self.reader.is_empty() {
            return None;
        }
        let start = self.total - self.reader.remaining();
        let record = Record::decode(&mut self.reader, self.before);
        let end = self.total - self.reader.remaining();
        match record {
            Ok(record) => {
                self.before = record.links.lsn;
                Some(Ok((start..end, record)))
            }
            Err(error) => {
                self.failed = true;
                Some(Err(error))
            }
        }
    }
}

/// A batch under construction. Each record is encoded once, and sealing writes the header before them.
#[derive(Debug)]
pub struct BatchBuilder {
    segment: SegmentId,
    epoch: VolumeEpoch,
    bytes: Vec<u8>,
    layout: BatchLayout,
}

impl BatchBuilder {
    /// Creates an empty batch for `segment`, written under `epoch`.
    #[must_use]
    pub fn new(segment: SegmentId, epoch: VolumeEpoch) -> BatchBuilder {
        BatchBuilder::with_layout(segment, epoch, BatchLayout::default())
    }

    /// Creates a batch whose records are placed already. Each must be given to [`BatchBuilder::fill`] before sealing.
    #[must_use]
    pub fn with_layout(segment: SegmentId, epoch: VolumeEpoch, layout: BatchLayout) -> BatchBuilder {
        let mut bytes = Vec::with_capacity(layout.bytes + TIME_PATCH_MAX + VARINT_MAX);
        bytes.resize(layout.bytes, 0);
        BatchBuilder { segment, epoch, bytes, layout }
    }

    /// Copies an encoded record to its slot.
    #[inline]
    pub fn fill(&mut self, slot: &RecordSlot, record: &[u8]) {
        self.bytes[slot.at..slot.at + record.len()].copy_from_slice(record);
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.layout.records == 0
    }

    /// Returns the current size in bytes, including the header.
    #[must_use]
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the LSN of the last record added.
    #[must_use]
    pub fn last_lsn(&self) -> Lsn {
        self.layout.last
    }

    /// Encodes one record and returns its encoded length in bytes. The next record's LSN must be at least
    /// that much higher.
    pub fn push(&mut self, links: RecordLinks, change: &PageChange) -> usize {
        let slot = self.layout.place(links, change);
        slot.encode(&mut self.bytes, change);
        slot.bytes()
    }

    /// Finishes the batch by writing its header and checksum, without a timestamp. Resets the builder to an
    /// empty batch with the same segment and epoch.
    pub fn seal(&mut self, vdl: Lsn, pgmrpl: Lsn) -> (BatchHeader, Bytes) {
        self.seal_at_second(0, vdl, pgmrpl)
    }

    /// Like [`BatchBuilder::seal`], but records a Unix time in microseconds (0 if unknown), which [`Batch::sealed_at`] returns.
    pub fn seal_at(&mut self, micros: u64, vdl: Lsn, pgmrpl: Lsn) -> (BatchHeader, Bytes) {
        let second = u32::try_from(micros / MICROS).unwrap_or(0);
        if second > 0 && !self.is_empty() {
            self.extend_last(Patch::of_microsecond((micros % MICROS) as u32));
        }
        self.seal_at_second(second, vdl, pgmrpl)
    }

    /// Appends the patch that holds the batch's timestamp to the last record, unless the record could then exceed the maximum
    /// size.
    fn extend_last(&mut self, patch: Patch<'_>) {
        let length = Reader::new(&self.bytes[self.layout.last_at..]).varint();
        let Some(length) = length.ok().filter(|length| *length as usize + TIME_PATCH_MAX <= MAX_RECORD_SIZE)
        else {
            return;
        };
        let body_at = self.layout.last_at + varint_len(length);
        patch.encode(&mut self.bytes);
        // Encode the record's new length at the end of the buffer, where there is room, and then move it to the start of the
        // record.
        let end = self.bytes.len();
        put_varint(&mut self.bytes, (end - body_at) as u64);
        let grown = self.bytes.len() - end - (body_at - self.layout.last_at);
        if grown == 0 {
            self.bytes.copy_within(end.., self.layout.last_at);
            self.bytes.truncate(end);
        } else {
            let encoded = self.bytes.split_off(end);
            self.bytes.splice(self.layout.last_at..body_at, encoded);
        }
    }

    /// Like [`BatchBuilder::seal`], but records the given second (see [`BatchHeader::second`]).
    pub fn seal_at_second(&mut self, second: u32, vdl: Lsn, pgmrpl: Lsn) -> (BatchHeader, Bytes) {
        let header = BatchHeader {
            body_len: u32::try_from(self.bytes.len() - BATCH_HEADER_SIZE).unwrap_or(u32::MAX),
            segment: self.segment,
            records: self.layout.records,
            epoch: self.epoch,
            prev_pg: self.layout.prev_pg,
            first: self.layout.first,
            last: self.layout.last,
            vdl,
            pgmrpl,
            second,
        };
        header.seal(&mut self.bytes);
        let sealed = std::mem::replace(self, BatchBuilder::new(self.segment, self.epoch));
        (header, Bytes::from(sealed.bytes))
    }
}

/// Returns a copy of `batch` that ends at `last`, which must be one of its LSNs but not the final one. It is used when a
/// truncation range splits a batch, so that peers are not sent the void part.
pub fn truncate_after(batch: &Batch, last: Lsn) -> Option<Bytes> {
    let mut end = None;
    let mut records = 0;
    for (range, record) in batch.records().flatten().take_while(|(_, r)| r.links.lsn <= last) {
        records += 1;
        end = Some((range.end, record.links.lsn));
    }
    let (end, last) = end?;
    let body_len = u32::try_from(end - BATCH_HEADER_SIZE).ok()?;
    let header = BatchHeader { records, last, body_len, ..*batch.header() };
    let mut bytes = BytesMut::from(&batch.bytes()[..end]);
    header.seal(&mut bytes);
    Some(bytes.freeze())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BATCH_HEADER_SIZE`")]
pub use self::BATCH_HEADER_SIZE as BATCH_HEADER;
#[deprecated(since = "0.3.0", note = "renamed to `MAX_BATCH_SIZE`")]
pub use self::MAX_BATCH_SIZE as MAX_BATCH;
#[deprecated(since = "0.3.0", note = "renamed to `RecordLocation`")]
pub use self::RecordLocation as RecordAt;
#[deprecated(since = "0.3.0", note = "renamed to `truncate_after`")]
pub use self::truncate_after as cut_after;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Mtr, patch::Patch};

    const SECOND: u32 = 1_766_204_429;

    #[test]
    fn the_seal_time_comes_back_and_changes_no_page() {
        let segment = SegmentId { volume: VolumeId(1), pg: PgId(0) };
        let links = RecordLinks { lsn: Lsn(9), is_cpl: true, ..RecordLinks::default() };
        // Test lengths around the point where the record's length varint grows by a byte.
        for (len, microsecond) in (100..135).zip([0, 1, 255, 256, 999_999].into_iter().cycle()) {
            let mut mtr = Mtr::default();
            let change = mtr.add_page(PageId(3), Lsn::ZERO);
            mtr.patch(change, Patch::Set { offset: crate::PAGE_HEADER_SIZE, bytes: &vec![7; len] });
            let micros = u64::from(SECOND) * MICROS + microsecond;
            let [(time, page), (no_time, same_page)] = [micros, 0].map(|micros| {
                let mut builder = BatchBuilder::new(segment, VolumeEpoch(1));
                builder.push(links, &mtr.changes()[0]);
                let batch = Batch::decode(&builder.seal_at(micros, Lsn::ZERO, Lsn::ZERO).1).unwrap();
                let mut page = crate::Page::zero();
                crate::apply(&batch.records().next().unwrap().unwrap().1, &mut page.0).unwrap();
                (batch.sealed_at(), page)
            });
            assert_eq!((time, no_time), (Some(micros), None));
            assert!(page == same_page);
        }
    }

    fn segment() -> SegmentId {
        SegmentId { volume: VolumeId(1), pg: PgId(2) }
    }

    fn build(sizes: &[usize]) -> Bytes {
        let mut builder = BatchBuilder::new(segment(), VolumeEpoch(3));
        let mut mtr = Mtr::new();
        let (mut lsn, mut prev) = (Lsn(1000), Lsn(900));
        for (n, size) in sizes.iter().enumerate() {
            mtr.clear();
            let at = mtr.add_page(PageId(n as u64), Lsn::ZERO);
            mtr.patch(at, Patch::Set { offset: 24, bytes: &vec![7; *size] });
            let links = RecordLinks { lsn, prev_volume: prev, prev_pg: prev, is_cpl: true };
            let len = builder.push(links, &mtr.changes()[0]);
            (prev, lsn) = (lsn, lsn.advance(len as u64));
        }
        builder.seal_at_second(SECOND, Lsn(900), Lsn(800)).1
    }

    #[test]
    fn a_batch_round_trips() {
        let bytes = build(&[10, 300, 0]);
        let batch = Batch::decode(&bytes).expect("valid");
        assert_eq!((batch.header().records, batch.header().first), (3, Lsn(1000)));
        assert_eq!((batch.header().second, &bytes[72..76]), (SECOND, &SECOND.to_le_bytes()[..]));
        assert_eq!(batch.header().total_len(), bytes.len());
        let pages: Vec<_> = batch.records().map(|r| r.expect("valid").1.page).collect();
        assert_eq!(pages, [PageId(0), PageId(1), PageId(2)]);
        let lengths: usize = batch.records().flatten().map(|(range, _)| range.len()).sum();
        assert_eq!(lengths, bytes.len() - BATCH_HEADER_SIZE);
        let walked = batch.records().flatten().map(|(range, record)| RecordLocation {
            lsn: record.links.lsn,
            page: record.page,
            start: range.start as u32,
            len: range.len() as u32,
            crc: crc32c::crc32c(&bytes[range]),
        });
        assert!(walked.eq(batch.record_locations().iter().copied()));
        for (range, record) in batch.records().flatten() {
            assert_eq!(Record::decode_standalone(&bytes[range], record.links.lsn), Ok(record));
        }
    }

    #[test]
    fn every_flipped_bit_is_found() {
        let bytes = build(&[10, 20]);
        for at in 0..bytes.len() {
            let mut bad = bytes.to_vec();
            bad[at] ^= 1;
            assert!(Batch::decode(&Bytes::from(bad)).is_err(), "byte {at}");
        }
        for len in 0..bytes.len() {
            assert!(Batch::decode(&bytes.slice(..len)).is_err(), "length {len}");
        }
    }

    #[test]
    fn a_cut_batch_is_a_valid_batch() {
        let batch = Batch::decode(&build(&[10, 20, 30])).expect("valid");
        let second = batch.records().flatten().nth(1).expect("three").1.links.lsn;
        let cut = Batch::decode(&truncate_after(&batch, second).expect("not empty")).expect("valid");
        assert_eq!((cut.header().records, cut.header().last, cut.header().second), (2, second, SECOND));
        assert_eq!(truncate_after(&batch, Lsn(1)), None);
    }

    proptest! {
        #[test]
        fn any_bytes_decode_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), fix in any::<bool>()) {
            let mut bytes = bytes;
            if fix && bytes.len() > BATCH_HEADER_SIZE {
                let body = (bytes.len() - BATCH_HEADER_SIZE) as u32;
                bytes[0..4].copy_from_slice(&BATCH_MAGIC);
                bytes[4..8].copy_from_slice(&body.to_le_bytes());
                let crc = checksum(&bytes);
                bytes[CRC_AT..BATCH_HEADER_SIZE].copy_from_slice(&crc.to_le_bytes());
            }
            let _ = Batch::decode(&Bytes::from(bytes));
        }
    }
}
