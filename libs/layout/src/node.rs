//! The layout of a B-tree node. Leaves and inner nodes have the same layout. The two fence keys bound the keys that the node may
//! hold.
//!
//! ```text
//! 24      page type: TREE
//! 25      level, u8: 0 for a leaf
//! 26..28  number of entries, u16 (all numbers are little-endian)
//! 28..30  heap: offset of the lowest cell
//! 30..32  garbage: number of unused bytes at or above the heap offset
//! 32..34  prefix length: this many leading bytes of the low fence are common to all keys, and entries omit them
//! 34..38  low fence: offset and length of the inclusive lower bound; empty: no bound
//! 38..42  high fence: offset and length of the exclusive upper bound; offset 0: no bound
//! 42..48  zero
//! 48..56  right sibling, u64; 0: none, and then there is no high fence
//! 56..64  root page of the tree, u64
//! 64..    slots: u16 offset of each entry's cell, in key order
//! ..8192  cells and fences, in any order. Cell: u16 key length, u16 value length, key without the prefix, value
//! ```

/// The offset of the page type byte.
pub const PAGE_TYPE_OFFSET: usize = 24;
/// The page type of a B-tree node.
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

/// The size of a slot in bytes.
pub const SLOT_SIZE: usize = 2;
/// The size in bytes of a cell's header, which precedes its key.
pub const CELL_HEADER_SIZE: usize = 4;
/// The location and lengths of a cell, which holds one entry's key and value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The offset of the cell's header in the page.
    pub header_offset: usize,
    /// The length of the key, excluding the node's common prefix.
    pub key_len: usize,
    /// The length of the value.
    pub value_len: usize,
}

impl Cell {
    /// Locates the cell of entry `n`. In a damaged page the cell may lie outside the page.
    #[inline]
    pub fn locate(page: &[u8], n: usize) -> Cell {
        let at = u16_at(page, SLOTS_OFFSET + SLOT_SIZE * n);
        Cell { header_offset: at, key_len: u16_at(page, at), value_len: u16_at(page, at + 2) }
    }

    #[inline]
    pub fn key_offset(&self) -> usize {
        self.header_offset + CELL_HEADER_SIZE
    }

    #[inline]
    pub fn value_offset(&self) -> usize {
        self.header_offset + CELL_HEADER_SIZE + self.key_len
    }

    /// Returns the size of the cell in bytes, excluding its slot.
    #[inline]
    pub fn size_bytes(&self) -> usize {
        CELL_HEADER_SIZE + self.key_len + self.value_len
    }
}

/// Reads a `u16` field of the node header or of a cell. Returns 0 for an offset outside the page.
#[inline]
pub fn u16_at(page: &[u8], at: usize) -> usize {
    page.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |raw| u16::from_le_bytes(*raw).into())
}

/// Returns the fence key at [`LOW_FENCE_OFFSET`] or [`HIGH_FENCE_OFFSET`], or `None` if it lies outside the page.
#[inline]
pub fn fence_key(page: &[u8], at: usize) -> Option<&[u8]> {
    page.get(u16_at(page, at)..)?.get(..u16_at(page, at + 2))
}
