//! The layout of the header before every row version in a table's tree.
//!
//! ```text
//! 0       flags: bit 0 deleted, bit 1 has out-of-line values
//! 1..3    offset of the undo record in its page, u16 LE
//! 3..7    command id, u32 LE
//! 7..15   transaction, u64 LE
//! 15..23  undo page, u64 LE (0: no older version)
//! 23..    the row
//! ```
//!
//! The header has a fixed size, so that an in-place update moves nothing and logs only the few bytes that differ.

/// The length of the header.
pub const HEADER_SIZE: usize = 23;

/// A flag in the first byte: this version deletes the row.
pub const FLAG_DELETED: u8 = 1;
/// A flag in the first byte: this version has out-of-line values.
pub const FLAG_HAS_LARGE_VALUES: u8 = 2;

/// The position in the header of the field that holds the undo record's offset in its page.
pub const UNDO_RECORD_OFFSET: usize = 1;
pub const COMMAND_ID_OFFSET: usize = 3;
pub const TRANSACTION_ID_OFFSET: usize = 7;
pub const UNDO_PAGE_OFFSET: usize = 15;
