//! The compact form of the row locks that one transaction holds in a block of 65,536 row ids.

use roaring::RoaringBitmap;
use sextant_redo::PageId;

use super::{DatabaseNumber, LockKey};

const BLOCK_ROWS: u64 = 1 << 16;

/// Consecutive row ids of one table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Block {
    pub(crate) database: DatabaseNumber,
    pub(crate) table: u32,
    pub(crate) number: u64,
}

/// A row, as its block and its offset in that block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct BlockRow {
    pub(crate) block: Block,
    pub(crate) offset: u32,
}

impl BlockRow {
    pub(crate) fn new(database: DatabaseNumber, table: u32, row: u64) -> BlockRow {
        BlockRow {
            block: Block { database, table, number: row / BLOCK_ROWS },
            offset: (row % BLOCK_ROWS) as u32,
        }
    }

    pub(crate) fn of(key: LockKey) -> Option<BlockRow> {
        let LockKey::Row(database, table, row) = key else { return None };
        Some(BlockRow::new(database, table, row))
    }

    pub(crate) fn id(self) -> u64 {
        self.block.number * BLOCK_ROWS + u64::from(self.offset)
    }

    pub(crate) fn key(self) -> LockKey {
        LockKey::Row(self.block.database, self.block.table, self.id())
    }

    pub(crate) fn turn(self) -> LockKey {
        LockKey::Turn(self.block.database, self.block.table, self.id())
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct BlockLocks {
    /// The offsets of the locked rows, for each mode from weakest to strongest.
    pub(crate) by_mode: [RoaringBitmap; 4],
    /// The root of the table's tree, if the transaction's row versions in this block serve as locks.
    pub(crate) versions: Option<PageId>,
}

impl BlockLocks {
    pub(crate) fn modes(&self, offset: u32) -> u8 {
        self.by_mode.iter().rev().fold(0, |modes, rows| modes << 1 | u8::from(rows.contains(offset)))
    }

    /// Adds the single mode `bit`.
    pub(crate) fn insert(&mut self, offset: u32, bit: u8) {
        let rows = &mut self.by_mode[bit.trailing_zeros() as usize];
        rows.insert(offset);
        if u64::from(offset) == BLOCK_ROWS - 1 {
            // A scan has finished the block, which may now shrink to a few ranges.
            rows.optimize();
        }
    }

    pub(crate) fn remove(&mut self, offset: u32, modes: u8) {
        for (_, rows) in self.by_mode.iter_mut().enumerate().filter(|(n, _)| modes & 1 << n != 0) {
            rows.remove(offset);
        }
    }

    pub(crate) fn add_all(&mut self, other: &BlockLocks) {
        self.by_mode.iter_mut().zip(&other.by_mode).for_each(|(rows, more)| *rows |= more);
        self.versions = self.versions.or(other.versions);
    }

    pub(crate) fn remove_all(&mut self, other: &BlockLocks) {
        self.by_mode.iter_mut().zip(&other.by_mode).for_each(|(rows, fewer)| *rows -= fewer);
        self.versions = self.versions.filter(|_| other.versions.is_none());
    }

    /// Returns the offsets that have any mode.
    pub(crate) fn offsets(&self) -> RoaringBitmap {
        self.by_mode.iter().fold(RoaringBitmap::new(), |all, rows| all | rows)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.versions.is_none() && self.by_mode.iter().all(RoaringBitmap::is_empty)
    }
}
