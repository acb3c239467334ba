//! A redo record: the patches for one page, and three back-links (P18 section 2.2). The links point to the
//! previous record in the volume, in the protection group (the segment chain, which reveals missing records)
//! and for the same page (the page chain, from which the page is built).
//!
//! Encoding inside a batch, with all numbers as varints: the `length` of everything that follows; `flags`
//! (one byte, bit 0: consistency point); `lsn - before.lsn`, where `before` is the previous record in the
//! batch (0 for the batch's first record); `lsn - prev_volume`; `lsn - prev_pg`; `lsn - prev_page` (0 for the
//! page's first record); `page`; and the patches, which fill the rest.

use crate::codec::{DecodeError, Reader, put_varints, varint_len};
use crate::mtr::PageChange;
use crate::patch::{Patch, Patches};
use crate::{Lsn, PageId};

const FLAG_CPL: u8 = 1;
/// The maximum size of a record without its patches, in bytes.
pub const MAX_RECORD_OVERHEAD: usize = 10 * 6 + 1;
/// The maximum size of a record, including its header. An MTR logs at most one image and a few patches for a
/// page.
pub const MAX_RECORD_SIZE: usize = 64 * 1024;

/// A record's position in the volume and segment chains, which is enough to find holes and to compute VCL and VDL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RecordLinks {
    /// The record's own LSN.
    pub lsn: Lsn,
    /// The LSN of the previous record in the volume.
    pub prev_volume: Lsn,
    /// The LSN of the previous record in the same protection group.
    pub prev_pg: Lsn,
    /// True for the last record of a mini-transaction: a consistency point (CPL).
    pub is_cpl: bool,
}

/// A redo record whose patches are still encoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record<'a> {
    /// The record's LSN, its links to the previous records in the volume and in the protection group, and its CPL flag.
    pub links: RecordLinks,
    /// The LSN of the previous record for the same page, or `Lsn(0)` for the first.
    pub prev_page: Lsn,
    /// The page that the record changes.
    pub page: PageId,
    /// Encoded patches.
    pub patches: &'a [u8],
}

impl<'a> Record<'a> {
    /// Iterates over the decoded patches.
    #[must_use]
    pub fn patches(&self) -> Patches<'a> {
        Patches::new(self.patches)
    }

    /// Whether the record leaves its page deallocated, whatever the page held before.
    #[must_use]
    pub fn deallocates(&self) -> bool {
        let changes = self.patches().filter(|patch| !matches!(patch, Ok(Patch::Fill { len: 0, .. })));
        changes.last() == Some(Ok(Patch::DEALLOCATE))
    }

    /// Reads the next record of a batch. `before` is the LSN of the previous record in that batch.
    pub fn decode(reader: &mut Reader<'a>, before: Lsn) -> Result<Record<'a>, DecodeError> {
        let body = Reader::new(reader.byte_string(MAX_RECORD_SIZE, "record length")?);
        Record::decode_body(body, |distance| before.0.checked_add(distance))
    }

    /// Decodes a record without its batch. The caller supplies `lsn`, because a record stores only the distance from its
    /// predecessor.
    pub fn decode_standalone(bytes: &'a [u8], lsn: Lsn) -> Result<Record<'a>, DecodeError> {
        let body = Reader::new(Reader::new(bytes).byte_string(MAX_RECORD_SIZE, "record length")?);
        Record::decode_body(body, |distance| (distance <= lsn.0).then_some(lsn.0))
    }

    /// Decodes a record after its length. `lsn_at` converts the distance from the previous record into an LSN.
    fn decode_body(
        mut body: Reader<'a>,
        lsn_at: impl FnOnce(u64) -> Option<u64>,
    ) -> Result<Record<'a>, DecodeError> {
        let flags = body.u8()?;
        if flags & !FLAG_CPL != 0 {
            return Err(DecodeError::UnknownTag { what: "record flags", tag: u64::from(flags) });
        }
        let lsn = lsn_at(body.varint()?).ok_or(DecodeError::OutOfRange { what: "record LSN" })?;
        let back = |distance: u64, what: &'static str| {
            lsn.checked_sub(distance).map(Lsn).ok_or(DecodeError::OutOfRange { what })
        };
        let prev_volume = back(body.varint()?, "volume back-link")?;
        let prev_pg = back(body.varint()?, "segment back-link")?;
        let prev_page = match body.varint()? {
            0 => Lsn::ZERO,
            distance => back(distance, "page back-link")?,
        };
        let page = PageId(body.varint()?);
        let is_cpl = flags & FLAG_CPL != 0;
        let lsn = Lsn(lsn);
        if lsn == Lsn::ZERO || prev_volume >= lsn || prev_pg >= lsn || prev_page >= lsn {
            return Err(DecodeError::OutOfRange { what: "back-link" });
        }
        let links = RecordLinks { lsn, prev_volume, prev_pg, is_cpl };
        Ok(Record { links, prev_page, page, patches: body.bytes(body.remaining())? })
    }
}

/// The numbers that precede a record's patches. They fix the record's length before it is encoded.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordHead([u64; 7]);

impl RecordHead {
    /// Returns the head of the record for `change` with these links. `before` is the previous record in the batch.
    #[inline]
    pub(crate) fn new(links: RecordLinks, before: Lsn, change: &PageChange) -> RecordHead {
        let lsn = links.lsn;
        let prev_page = if change.prev_page == Lsn::ZERO { 0 } else { lsn.bytes_since(change.prev_page) };
        // The flags are below 128, so their varint encoding is the single byte that the format specifies.
        let flags = u64::from(if links.is_cpl { FLAG_CPL } else { 0 });
        let (in_volume, in_pg) = (lsn.bytes_since(links.prev_volume), lsn.bytes_since(links.prev_pg));
        let mut numbers = [0, flags, lsn.bytes_since(before), in_volume, in_pg, prev_page, change.page.0];
        let head: usize = numbers[1..].iter().map(|n| varint_len(*n)).sum();
        numbers[0] = (head + change.patches.len()) as u64;
        RecordHead(numbers)
    }

    /// Returns the length of the whole record, which is the amount by which the log grows.
    #[inline]
    pub(crate) fn record_len(&self) -> usize {
        varint_len(self.0[0]) + self.0[0] as usize
    }

    /// Appends the record for the change that this head was made for.
    #[inline]
    pub(crate) fn encode(&self, out: &mut Vec<u8>, change: &PageChange) {
        put_varints(out, self.0);
        out.extend_from_slice(&change.patches);
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MAX_RECORD_SIZE`")]
pub use self::MAX_RECORD_SIZE as MAX_RECORD;
