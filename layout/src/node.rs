//! The layout of a B-tree node. Leaves and inner nodes have the same layout.
//!
//! ```text
//! 24      page type: TREE
//! 25      level, u8: 0 for a leaf
//! 26..28  number of entries, u16 LE (as all numbers)
//! 28..30  heap: offset of the lowest cell
//! 30..32  garbage: bytes at or above the heap that belong to nothing
//! 32..34  prefix: the first so many bytes of the low fence start every key and are left out of the entries
//! 34..38  low fence: offset, length of the least key that may be here; empty: no bound
//! 38..42  high fence: offset, length of the least key that is too great; offset 0: no bound
//! 42..48  zero
//! 48..56  right sibling, u64; 0: none, and then there is no high fence
//! 56..64  root page of the tree, u64
//! 64..    slots: u16 offset of each entry's cell, in key order
//! ..8192  cells and fences, in any order. Cell: u16 key length, u16 value length, key behind the prefix, value
//! ```

/// The offset of the page type, and its value for a B-tree node.
pub const PAGE_TYPE_OFFSET: usize = 24;
pub const PAGE_TYPE_BTREE: u8 = 3;

pub const LEVEL_OFFSET: usize = 25;
pub const ENTRY_COUNT_OFFSET: usize = 26;
pub const HEAP_START_OFFSET: usize = 28;
pub const GARBAGE_BYTES_OFFSET: usize = 30;
pub const PREFIX_LEN_OFFSET: usize = 32;
pub const LOW_FENCE_OFFSET: usize = 34;
pub const HIGH_FENCE_OFFSET: usize = 38;
pub const RIGHT_SIBLING_OFFSET: usize = 48;
pub const ROOT_PAGE_OFFSET: usize = 56;
pub const SLOTS_OFFSET: usize = 64;

/// Bytes of a slot.
pub const SLOT_SIZE: usize = 2;
/// Bytes of a cell in front of its key.
pub const CELL_HEADER_SIZE: usize = 4;
/// Where a cell lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    /// Offset of its head.
    pub at: usize,
    /// Length of the key behind the prefix.
    pub key: usize,
    /// Length of the value.
    pub value: usize,
}

impl Cell {
    /// Locates the cell of entry `n`. In a damaged page the cell may lie outside the page.
    #[inline]
    pub fn locate(page: &[u8], n: usize) -> Cell {
        let at = u16_at(page, SLOTS_OFFSET + SLOT_SIZE * n);
        Cell { at, key: u16_at(page, at), value: u16_at(page, at + 2) }
    }

    #[inline]
    pub fn key_offset(&self) -> usize {
        self.at + CELL_HEADER_SIZE
    }

    #[inline]
    pub fn value_offset(&self) -> usize {
        self.at + CELL_HEADER_SIZE + self.key
    }

    /// Bytes that it takes, its slot not counted.
    #[inline]
    pub fn size(&self) -> usize {
        CELL_HEADER_SIZE + self.key + self.value
    }
}

/// Reads a number of the header or of a cell. An offset outside the page gives 0.
#[inline]
pub fn u16_at(page: &[u8], at: usize) -> usize {
    page.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |raw| u16::from_le_bytes(*raw).into())
}

/// Returns the fence key at [`LOW_FENCE_OFFSET`] or [`HIGH_FENCE_OFFSET`], or `None` if it lies outside the page.
#[inline]
pub fn fence_key(page: &[u8], at: usize) -> Option<&[u8]> {
    page.get(u16_at(page, at)..)?.get(..u16_at(page, at + 2))
}
