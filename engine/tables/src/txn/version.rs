//! The header that precedes every row version in a table's tree. [`sextant_layout::version`] defines its layout.

pub use sextant_layout::version::HEADER_SIZE;
use sextant_layout::version::{
    COMMAND_ID_OFFSET, FLAG_DELETED, FLAG_HAS_LARGE_VALUES, TRANSACTION_ID_OFFSET, UNDO_PAGE_OFFSET,
    UNDO_RECORD_OFFSET,
};
use sextant_redo::PageId;

use super::TxId;

/// A flag in the first byte of a deletion: the row has moved to another partition. No version follows a deletion, so undo records and
/// [`Header`] do without it.
pub(crate) const FLAG_MOVED: u8 = 4;

/// The location of the undo record that restores a row's previous version.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct UndoRef {
    /// The undo page that holds the record.
    pub page: PageId,
    /// The record's offset in that page.
    pub offset: u16,
}

/// The header of a row version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header {
    /// Whether this version marks the row as deleted.
    pub deleted: bool,
    /// Whether the row ends with a list of out-of-line values ([`sextant_values::large`]).
    pub large: bool,
    /// The command, within its transaction, that wrote this version.
    pub command: u32,
    /// The transaction that wrote this version.
    pub txid: TxId,
    /// The undo record of the previous version, if there is one.
    pub undo: Option<UndoRef>,
}

fn take<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..at + N)?.try_into().ok()
}

impl Header {
    /// Splits a stored value into its header and row bytes. Returns `None` if it is too short.
    #[must_use]
    pub fn split(value: &[u8]) -> Option<(Header, &[u8])> {
        let flags = *value.first()?;
        let offset = u16::from_le_bytes(take(value, UNDO_RECORD_OFFSET)?);
        let command = u32::from_le_bytes(take(value, COMMAND_ID_OFFSET)?);
        let txid = TxId(u64::from_le_bytes(take(value, TRANSACTION_ID_OFFSET)?));
        let page = PageId(u64::from_le_bytes(take(value, UNDO_PAGE_OFFSET)?));
        let undo = (page.0 != 0).then_some(UndoRef { page, offset });
        let header = Header {
            deleted: flags & FLAG_DELETED != 0,
            large: flags & FLAG_HAS_LARGE_VALUES != 0,
            command,
            txid,
            undo,
        };
        Some((header, &value[HEADER_SIZE..]))
    }

    /// Appends the encoded header to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let (page, offset) = self.undo.map_or((0, 0), |u| (u.page.0, u.offset));
        let deleted = if self.deleted { FLAG_DELETED } else { 0 };
        out.push(deleted | if self.large { FLAG_HAS_LARGE_VALUES } else { 0 });
        out.extend_from_slice(&offset.to_le_bytes());
        out.extend_from_slice(&self.command.to_le_bytes());
        out.extend_from_slice(&self.txid.0.to_le_bytes());
        out.extend_from_slice(&page.to_le_bytes());
    }

    /// Returns the stored form of a version: this header followed by `row`.
    #[must_use]
    pub fn encode_with_row(&self, row: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(HEADER_SIZE + row.len());
        self.encode(&mut out);
        out.extend_from_slice(row);
        out
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `HEADER_SIZE`")]
pub use self::HEADER_SIZE as HEADER;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn headers_round_trip(deleted: bool, large: bool, command: u32, txid: u64, page: u64, offset: u16, row: Vec<u8>) {
            let undo = (page != 0).then_some(UndoRef { page: PageId(page), offset });
            let header = Header { deleted, large, command, txid: TxId(txid), undo };
            let stored = header.encode_with_row(&row);
            prop_assert_eq!(stored.len(), HEADER_SIZE + row.len());
            prop_assert_eq!(Header::split(&stored), Some((header, row.as_slice())));
        }

        #[test]
        fn any_bytes_split_without_panic(bytes: Vec<u8>) {
            prop_assert_eq!(Header::split(&bytes).is_some(), bytes.len() >= HEADER_SIZE);
        }
    }
}
