//! Purge notes: undo records that restore no version, but say where garbage may be once their transaction has ended.
//!
//! ```text
//! 0, varint count             the transaction may insert this many rows, from the record's row on
//! 1                           it writes a large value for the row
//! 2, varint index root, keys  the row gains these keys, each a varint length and its bytes
//! 3, varint index root, keys  the row loses them
//! 4, varint index root        the index has entries that no other note names
//! ```
//!
//! A note is logged no later than what it describes. It is only a hint: purge checks the row before it removes anything.

use std::ops::Range;

use sextant_redo::PageId;
use sextant_redo::codec::{DecodeError, Reader, put_byte_string, put_varint};

use super::record::{UndoRecord, encode_note};
use crate::txn::TxId;

const INSERTED: u8 = 0;
const LARGE_VALUE: u8 = 1;
const GAINED_KEYS: u8 = 2;
const LOST_KEYS: u8 = 3;
const STALE_ENTRIES: u8 = 4;

/// The size up to which several keys share a note.
const SHARED_BYTES_MAX: usize = 2000;
/// The longest key whose note fits in an empty undo page.
const KEY_BYTES_MAX: usize = 8100;

/// Encoded notes of one transaction about one table.
pub(crate) struct Notes {
    writer: TxId,
    root: PageId,
    pub(crate) bytes: Vec<u8>,
    /// A reusable buffer for the contents of a note about keys.
    scratch: Vec<u8>,
}

impl Notes {
    pub(crate) fn new(writer: TxId, root: PageId) -> Notes {
        Notes { writer, root, bytes: Vec::new(), scratch: Vec::new() }
    }

    fn push(&mut self, row: u64, body: &[u8]) {
        encode_note((self.writer, self.root, row), body, &mut self.bytes);
    }

    pub(crate) fn inserted(&mut self, rows: &Range<u64>) {
        self.push(rows.start, &body(INSERTED, rows.end - rows.start));
    }

    pub(crate) fn large_value(&mut self, row: u64) {
        self.push(row, &[LARGE_VALUE]);
    }

    pub(crate) fn gained_keys<'k>(
        &mut self,
        index: PageId,
        row: u64,
        keys: impl IntoIterator<Item = &'k [u8]>,
    ) {
        self.keys(GAINED_KEYS, index, row, keys);
    }

    pub(crate) fn lost_keys<'k>(
        &mut self,
        index: PageId,
        row: u64,
        keys: impl IntoIterator<Item = &'k [u8]>,
    ) {
        self.keys(LOST_KEYS, index, row, keys);
    }

    pub(crate) fn stale_entries(&mut self, index: PageId) {
        self.push(0, &body(STALE_ENTRIES, index.0));
    }

    fn keys<'k>(&mut self, kind: u8, index: PageId, row: u64, keys: impl IntoIterator<Item = &'k [u8]>) {
        let mut body = std::mem::take(&mut self.scratch);
        body.clear();
        body.push(kind);
        put_varint(&mut body, index.0);
        let start = body.len();
        for key in keys {
            if key.len() > KEY_BYTES_MAX {
                return self.stale_entries(index);
            }
            if body.len() > start && body.len() + key.len() > SHARED_BYTES_MAX {
                self.push(row, &body);
                body.truncate(start);
            }
            put_byte_string(&mut body, key);
        }
        if body.len() > start {
            self.push(row, &body);
        }
        self.scratch = body;
    }
}

fn body(kind: u8, number: u64) -> Vec<u8> {
    let mut body = Vec::with_capacity(32);
    body.push(kind);
    put_varint(&mut body, number);
    body
}

/// What an undo record asks purge to examine.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Garbage<'a> {
    /// This many rows, from the record's row on.
    Rows(u64),
    /// The large values and the leaf of the record's row.
    Values,
    /// The leaf of the record's row, which may have become sparse.
    Leaf,
    /// Keys of the record's row, in the index with this root.
    Keys(PageId, Vec<&'a [u8]>),
    /// The whole index with this root.
    Index(PageId),
}

impl<'a> UndoRecord<'a> {
    /// Returns what may be garbage, now that the record's transaction has committed or aborted.
    pub(super) fn garbage(&self, is_aborted: bool) -> Result<Option<Garbage<'a>>, DecodeError> {
        let Some(note) = self.note() else {
            return Ok(match is_aborted {
                true => None,
                false if self.is_deletion => Some(Garbage::Rows(1)),
                false if self.old.large => Some(Garbage::Values),
                false => self.is_shorter.then_some(Garbage::Leaf),
            });
        };
        let mut reader = Reader::new(note);
        Ok(Some(match (reader.u8()?, is_aborted) {
            (INSERTED | LARGE_VALUE | GAINED_KEYS, false) | (LOST_KEYS, true) => return Ok(None),
            (INSERTED, true) => Garbage::Rows(reader.varint_at_most(u32::MAX as usize, "noted rows")? as u64),
            (LARGE_VALUE, true) => Garbage::Values,
            (GAINED_KEYS, true) | (LOST_KEYS, false) => {
                let (index, mut keys) = (PageId(reader.varint()?), Vec::new());
                while !reader.is_empty() {
                    keys.push(reader.byte_string(KEY_BYTES_MAX, "noted key")?);
                }
                Garbage::Keys(index, keys)
            }
            (STALE_ENTRIES, _) => Garbage::Index(PageId(reader.varint()?)),
            _ => return Err(DecodeError::OutOfRange { what: "kind of a purge note" }),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::txn::undo::page::CAPACITY;

    fn garbage(mut bytes: &[u8], is_aborted: bool) -> Vec<Garbage<'_>> {
        let mut all = Vec::new();
        while !bytes.is_empty() {
            let (record, len) = UndoRecord::decode(bytes).unwrap();
            assert!(len <= CAPACITY);
            all.extend(record.garbage(is_aborted).unwrap());
            bytes = &bytes[len..];
        }
        all
    }

    #[test]
    fn the_outcome_selects_the_garbage() {
        let (mut notes, index) = (Notes::new(TxId(5), PageId(6)), PageId(7));
        let (old, new) = (&b"old"[..], &b"new"[..]);
        notes.inserted(&(10..1000));
        notes.large_value(3);
        notes.lost_keys(index, 3, [old]);
        notes.gained_keys(index, 3, [new]);
        assert_eq!(garbage(&notes.bytes, false), [Garbage::Keys(index, vec![old])]);
        assert_eq!(
            garbage(&notes.bytes, true),
            [Garbage::Rows(990), Garbage::Values, Garbage::Keys(index, vec![new])]
        );
    }

    #[test]
    fn every_note_fits_in_a_page() {
        let (mut notes, index) = (Notes::new(TxId(u64::MAX), PageId(u64::MAX)), PageId(u64::MAX));
        let bytes = [1; KEY_BYTES_MAX + 1];
        let (short, longest) = (&bytes[..100], &bytes[1..]);
        notes.lost_keys(index, u64::MAX, [short, short, longest]);
        notes.lost_keys(index, u64::MAX, [&bytes[..]]);
        assert_eq!(
            garbage(&notes.bytes, false),
            [
                Garbage::Keys(index, vec![short, short]),
                Garbage::Keys(index, vec![longest]),
                Garbage::Index(index)
            ]
        );
    }

    /// Earlier formats read these bytes as a version without flags, predecessor, prefix or suffix.
    #[test]
    fn a_note_has_the_layout_of_a_version_record() {
        let mut notes = Notes::new(TxId(5), PageId(6));
        notes.inserted(&(7..16));
        assert_eq!(notes.bytes, [11, 0, 5, 6, 7, 64, 0, 0, 0, 0, 2, INSERTED, 9]);
    }
}
