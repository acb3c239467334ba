//! The entries of a run, and the chunks that they are packed into.
//!
//! An entry consists of: the page id minus that of the previous entry in the chunk (minus 0 for the first), varint; the LSN,
//! varint; the kind, u8 (0 for a record as in its batch, 1 for a checksummed image at its page LSN); the length, varint; and the
//! bytes. A record precedes the image that results from it.

use bytes::Bytes;
use sextant_redo::codec::{Reader, put_byte_string, put_varint};
use sextant_redo::record::MAX_RECORD_SIZE;
use sextant_redo::{DecodeError, Lsn, PAGE_SIZE, Page, PageError, PageId, Record, page};

/// The maximum uncompressed size of a chunk, unless a single entry is larger.
pub(super) const CHUNK: usize = 64 * 1024;
/// The maximum size of an entry's header: two varints, the kind and the length.
const ENTRY_OVERHEAD: usize = 10 + 10 + 1 + 3;
/// The maximum size of a record, including its length prefix.
const RECORD_MAX: usize = MAX_RECORD_SIZE + 3;
/// The maximum uncompressed size of any chunk: one entry with the longest possible record.
pub(super) const CHUNK_MAX: usize = RECORD_MAX + ENTRY_OVERHEAD;

/// Whether a run entry is a redo record or a page image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryKind {
    /// A redo record, encoded as in its batch.
    Record,
    /// A page image with its checksum set.
    Image,
}

/// One entry of a run: a redo record or a page image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub page: PageId,
    /// The record's LSN, or the image's page LSN.
    pub lsn: Lsn,
    pub kind: EntryKind,
    /// The encoded record or the page image.
    pub bytes: Bytes,
}

impl Entry {
    /// Returns the key by which the entries of a run are sorted.
    #[must_use]
    pub fn key(&self) -> (PageId, Lsn, EntryKind) {
        (self.page, self.lsn, self.kind)
    }

    /// Decodes the record, and checks that it belongs to this entry's page.
    pub fn record(&self) -> Result<Record<'_>, DecodeError> {
        let record = Record::decode_standalone(&self.bytes, self.lsn)?;
        if record.page != self.page {
            return Err(DecodeError::OutOfRange { what: "page of a record" });
        }
        Ok(record)
    }

    /// Returns the page image after verifying its checksum, page id and LSN.
    pub fn image(&self) -> Result<Page, PageError> {
        let Ok(bytes) = <&[u8; PAGE_SIZE]>::try_from(&self.bytes[..]) else {
            return Err(PageError::Checksum { stored: 0, computed: 0 });
        };
        page::verify(bytes, self.page)?;
        if page::id(bytes) != self.page || page::lsn(bytes) != self.lsn {
            return Err(PageError::WrongPage { wanted: self.page, found: page::id(bytes) });
        }
        Ok(Page::from_bytes(bytes))
    }

    /// Returns an upper bound on the entry's encoded size in a chunk.
    pub(super) fn len_max(&self) -> usize {
        ENTRY_OVERHEAD + self.bytes.len()
    }

    /// Appends the entry to a chunk whose previous entry belongs to page `before`.
    pub(super) fn put(&self, before: PageId, chunk: &mut Vec<u8>) {
        put_varint(chunk, self.page.0 - before.0);
        put_varint(chunk, self.lsn.0);
        chunk.push(self.kind as u8);
        put_byte_string(chunk, &self.bytes);
    }
}

/// Decodes the entries of an uncompressed chunk. They share the chunk's memory.
pub(super) fn entries(chunk: &Bytes) -> Result<Vec<Entry>, DecodeError> {
    let (mut reader, mut page, mut entries) = (Reader::new(chunk), 0u64, Vec::<Entry>::new());
    while !reader.is_empty() {
        let beyond = DecodeError::OutOfRange { what: "page of an entry" };
        page = page.checked_add(reader.varint()?).ok_or(beyond)?;
        let lsn = Lsn(reader.varint()?);
        let kind = match reader.u8()? {
            0 => EntryKind::Record,
            1 => EntryKind::Image,
            tag => return Err(DecodeError::UnknownTag { what: "entry", tag: u64::from(tag) }),
        };
        let bytes = chunk.slice_ref(reader.byte_string(RECORD_MAX, "length of an entry")?);
        let entry = Entry { page: PageId(page), lsn, kind, bytes };
        if entries.last().is_some_and(|before| before.key() >= entry.key()) {
            return Err(DecodeError::OutOfRange { what: "order of entries" });
        }
        entries.push(entry);
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn entries_are_read_as_written() {
        let entry = |page, lsn, kind, bytes| Entry { page: PageId(page), lsn: Lsn(lsn), kind, bytes };
        let written = [
            entry(5, 10, EntryKind::Record, Bytes::from_static(b"abc")),
            entry(5, 10, EntryKind::Image, Bytes::from_static(b"")),
            entry(700, 3, EntryKind::Record, Bytes::from(vec![7; RECORD_MAX])),
        ];
        let (mut chunk, mut before) = (Vec::new(), PageId(0));
        for entry in &written {
            let start = chunk.len();
            entry.put(before, &mut chunk);
            assert!(chunk.len() - start <= entry.len_max());
            before = entry.page;
        }
        assert_eq!(entries(&Bytes::from(chunk.clone())).as_deref(), Ok(&written[..]));
        // A duplicate entry must be rejected.
        written[2].put(before, &mut chunk);
        assert!(entries(&Bytes::from(chunk)).is_err());
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            for entry in entries(&Bytes::from(bytes)).unwrap_or_default() {
                let _ = (entry.record().is_ok(), entry.image().is_ok());
            }
        }
    }
}
