//! The undo record format, a delta that turns a row version into its predecessor.
//!
//! ```text
//! u16 LE  bytes that follow
//! varint  transaction that wrote the newer version
//! varint  root page of the table's tree      } location of the newer version, used to
//! varint  row id                             } repair the row after a rollback
//! varint  flags of the older version: bit 0 deleted, bit 1 has an undo record itself, bit 2 large values;
//!         bit 4 the newer version is much shorter, bit 5 it is a deletion, bit 6 the record is a purge note
//! varint  its command, varint its transaction, [varint undo page, varint offset]
//! varint  length of the common prefix of both versions
//! varint  length of the common suffix of both versions
//! varint  length of the older version's bytes in between, followed by those bytes
//! ```
//!
//! A [purge note](super::note) has zeros after its flags, and its contents in place of the older version's bytes. Builds of earlier
//! formats ignore bits 4 to 6, and no row points to a note, so they take it for an unreferenced version.

use sextant_pages::btree::{common_prefix, common_suffix};
use sextant_redo::codec::{DecodeError, Reader, put_byte_string, put_varint, put_varints};
use sextant_redo::{PAGE_SIZE, PageId};

use crate::txn::TxId;
use crate::txn::version::{Header, UndoRef};

const DELETED: u64 = 1;
const HAS_UNDO: u64 = 2;
const LARGE: u64 = 4;
const IS_SHORTER: u64 = 16;
const IS_DELETION: u64 = 32;
const IS_NOTE: u64 = 64;

/// A version is much shorter than its predecessor if it has lost a third of the length, and this many bytes.
const LOST_BYTES_MIN: usize = 32;

/// A decoded undo record.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UndoRecord<'a> {
    /// The transaction that wrote the newer version.
    pub(crate) writer: TxId,
    /// The root page of the row's tree.
    pub(crate) root: PageId,
    /// The row id.
    pub(crate) row: u64,
    /// The header of the older version.
    pub(crate) old: Header,
    /// Whether the newer version is a deletion.
    pub(super) is_deletion: bool,
    /// Whether the newer version is much shorter.
    pub(super) is_shorter: bool,
    is_note: bool,
    prefix: usize,
    suffix: usize,
    middle: &'a [u8],
}

/// The newer row version, as input to [`encode`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewerVersion<'a> {
    /// The transaction that writes the version.
    pub(crate) writer: TxId,
    /// The root page of the row's tree.
    pub(crate) root: PageId,
    pub(crate) row: u64,
    /// The contents of the new version.
    pub(crate) bytes: &'a [u8],
    pub(crate) is_deletion: bool,
}

/// Appends the undo record that restores the version `old`, with contents `old_bytes`, from `newer`.
pub(crate) fn encode(newer: NewerVersion<'_>, old: &Header, old_bytes: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    out.extend_from_slice(&[0, 0]);
    put_varints(out, [newer.writer.0, newer.root.0, newer.row]);
    let deleted = if old.deleted { DELETED } else { 0 };
    let large = if old.large { LARGE } else { 0 };
    let deletion = if newer.is_deletion { IS_DELETION } else { 0 };
    let lost = old_bytes.len().saturating_sub(newer.bytes.len());
    let shorter = if lost >= LOST_BYTES_MIN.max(old_bytes.len() / 3) { IS_SHORTER } else { 0 };
    put_varint(out, shorter | deletion | deleted | large | if old.undo.is_some() { HAS_UNDO } else { 0 });
    put_varint(out, u64::from(old.command));
    put_varint(out, old.txid.0);
    if let Some(undo) = old.undo {
        put_varint(out, undo.page.0);
        put_varint(out, u64::from(undo.offset));
    }
    let new = newer.bytes;
    let prefix = common_prefix(old_bytes, new);
    let (old_rest, new_rest) = (&old_bytes[prefix..], &new[prefix..]);
    let suffix = common_suffix(old_rest, new_rest);
    let middle = &old_rest[..old_rest.len() - suffix];
    put_varint(out, prefix as u64);
    put_varint(out, suffix as u64);
    put_varint(out, middle.len() as u64);
    out.extend_from_slice(middle);
    set_length(out, start);
}

/// Appends a purge note about a row.
pub(super) fn encode_note((writer, root, row): (TxId, PageId, u64), contents: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    out.reserve(48 + contents.len());
    out.extend_from_slice(&[0, 0]);
    [writer.0, root.0, row, IS_NOTE].into_iter().for_each(|number| put_varint(out, number));
    out.extend_from_slice(&[0; 4]);
    put_byte_string(out, contents);
    set_length(out, start);
}

/// Returns the length of the encoded record at the start of `bytes`, or `None` if there is none.
pub(super) fn encoded_length(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk::<2>().map(|len| 2 + usize::from(u16::from_le_bytes(*len)))
}

fn set_length(out: &mut [u8], start: usize) {
    let len = u16::try_from(out.len() - start - 2).expect("an undo record fits in a page");
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
}

impl<'a> UndoRecord<'a> {
    /// Decodes the record at the start of `bytes`, and returns it with its encoded length.
    pub(crate) fn decode(bytes: &'a [u8]) -> Result<(UndoRecord<'a>, usize), DecodeError> {
        let mut outer = Reader::new(bytes);
        let len = usize::from(outer.u16()?);
        let mut reader = Reader::new(outer.bytes(len)?);
        let writer = TxId(reader.varint()?);
        let root = PageId(reader.varint()?);
        let row = reader.varint()?;
        let flags = reader.varint()?;
        let command = u32::try_from(reader.varint()?)
            .map_err(|_| DecodeError::OutOfRange { what: "command id in an undo record" })?;
        let txid = TxId(reader.varint()?);
        let undo = if flags & HAS_UNDO == 0 {
            None
        } else {
            let page = PageId(reader.varint()?);
            let offset = reader.varint_at_most(PAGE_SIZE, "undo offset")?;
            Some(UndoRef { page, offset: offset as u16 })
        };
        let (deleted, large) = (flags & DELETED != 0, flags & LARGE != 0);
        let old = Header { deleted, large, command, txid, undo };
        let prefix = reader.varint_at_most(PAGE_SIZE, "undo prefix")?;
        let suffix = reader.varint_at_most(PAGE_SIZE, "undo suffix")?;
        let middle = reader.byte_string(PAGE_SIZE, "undo bytes")?;
        reader.finish()?;
        let [is_shorter, is_deletion, is_note] =
            [IS_SHORTER, IS_DELETION, IS_NOTE].map(|flag| flags & flag != 0);
        let record =
            UndoRecord { writer, root, row, old, is_deletion, is_shorter, is_note, prefix, suffix, middle };
        Ok((record, len + 2))
    }

    /// Returns the contents of a purge note, or `None` if the record holds a version.
    pub(super) fn note(&self) -> Option<&'a [u8]> {
        self.is_note.then_some(self.middle)
    }

    /// Converts the newer version's bytes to the older version's in place. Returns false and changes nothing if the record does
    /// not match them.
    #[must_use]
    pub(crate) fn rebuild(&self, row: &mut Vec<u8>) -> bool {
        if self.prefix + self.suffix > row.len() {
            return false;
        }
        let end = row.len() - self.suffix;
        row.splice(self.prefix..end, self.middle.iter().copied());
        true
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn old_header() -> Header {
        Header {
            deleted: false,
            large: false,
            command: 3,
            txid: TxId(70_000),
            undo: Some(UndoRef { page: PageId(900), offset: 4000 }),
        }
    }

    #[test]
    fn a_small_change_makes_a_small_record() {
        let (mut old, mut new) = (vec![7; 100], vec![7; 100]);
        old[50] = 1;
        new[50] = 2;
        let newer = NewerVersion {
            writer: TxId(70_100),
            root: PageId(300),
            row: 5000,
            bytes: &new,
            is_deletion: false,
        };
        let mut out = Vec::new();
        encode(newer, &old_header(), &old, &mut out);
        assert!(out.len() <= 32, "{} bytes", out.len());
    }

    proptest! {
        #[test]
        fn the_older_version_comes_back(
            old in proptest::collection::vec(0u8..3, 0..40),
            new in proptest::collection::vec(0u8..3, 0..40),
            has_undo: bool,
            deleted: bool,
            large: bool,
        ) {
            let mut header = Header { deleted, large, ..old_header() };
            if !has_undo {
                header.undo = None;
            }
            let newer = NewerVersion { writer: TxId(9), root: PageId(4), row: 11, bytes: &new, is_deletion: false };
            let mut out = vec![0xEE];
            encode(newer, &header, &old, &mut out);
            let end = out.len();
            out.push(0xFF);
            let (record, len) = UndoRecord::decode(&out[1..]).unwrap();
            prop_assert_eq!(len, end - 1);
            prop_assert_eq!((record.writer, record.root, record.row), (TxId(9), PageId(4), 11));
            prop_assert_eq!(record.old, header);
            let mut row = new.clone();
            prop_assert!(record.rebuild(&mut row));
            prop_assert_eq!(row, old);
        }

        #[test]
        fn any_bytes_decode_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            if let Ok((record, _)) = UndoRecord::decode(&bytes) {
                let _ = (record.garbage(false), record.garbage(true));
                let _ = record.rebuild(&mut vec![1, 2, 3]);
            }
        }
    }
}
