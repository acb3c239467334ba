//! The page map of one segment: for each page, the page store slot of its newest image and that image's page LSN. The map is
//! stored in 8 KiB blocks, each covering 680 consecutive pages. Memory holds the location of every block (16 bytes per 5 MiB of
//! pages) and caches as many blocks as the node's budget allows.
//!
//! Invariants:
//! - A block on disk is never overwritten. A modified block goes to a new slot, and the checkpoint records its checksum, so a
//!   lost, misdirected or torn write is detected when the block is read.
//! - A modified block (`dirty`) is not evicted until it has been written.
//! - This module does no I/O. When a block is not cached, [`MapLookup::InBlock`] names the block that the caller must read.
//!
//! ```text
//! 0..4    magic "SXM1"
//! 4..8    CRC32C of bytes 8..8192, u32
//! 8..16   number of the block, u64: page number / 680
//! 16..32  reserved, zero
//! 32..    680 entries: page LSN u64 (0: the page has no image), slot u32
//! ```

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{Lsn, PAGE_SIZE, PageId};

use super::{PageBase, Slot};

const MAGIC: [u8; 4] = *b"SXM1";
const CRC_AT: usize = 4;
const CHECKED_FROM: usize = 8;
const HEADER: usize = 32;
const ENTRY: usize = 12;
/// The number of pages that one map block covers.
pub const PAGES_PER_BLOCK: u64 = 680;

const _: () = assert!(HEADER + ENTRY * PAGES_PER_BLOCK as usize == PAGE_SIZE);

/// The location and checksum of a page map block on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MapBlock {
    /// The block number: a page number divided by [`PAGES_PER_BLOCK`].
    pub number: u64,
    /// The page store slot that holds the block.
    pub slot: Slot,
    /// The block's CRC32C.
    pub crc: u32,
}

/// The error for a map block with an unexpected checksum, magic or block number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "block {} of the page map has checksum {computed:#010x}, not {:#010x}, or is the wrong block",
    wanted.number,
    wanted.crc
)]
pub struct BlockMismatchError {
    wanted: MapBlock,
    computed: u32,
}

/// The contents of a page map block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockBytes(Box<[u8; PAGE_SIZE]>);

impl BlockBytes {
    fn new(number: u64) -> BlockBytes {
        let mut bytes = Box::new([0; PAGE_SIZE]);
        bytes[..4].copy_from_slice(&MAGIC);
        bytes[8..16].copy_from_slice(&number.to_le_bytes());
        BlockBytes(bytes)
    }

    /// Verifies that `bytes` are the block `wanted`.
    pub fn from_bytes_checked(bytes: &[u8], wanted: MapBlock) -> Result<BlockBytes, BlockMismatchError> {
        let wrong = |computed| BlockMismatchError { wanted, computed };
        let bytes: &[u8; PAGE_SIZE] = bytes.try_into().map_err(|_| wrong(0))?;
        let computed = crc32c::crc32c(&bytes[CHECKED_FROM..]);
        let is_it = bytes[..4] == MAGIC && bytes[8..16] == wanted.number.to_le_bytes();
        if computed != wanted.crc || !is_it {
            return Err(wrong(computed));
        }
        Ok(BlockBytes(Box::new(*bytes)))
    }

    fn seal(&mut self) -> u32 {
        let crc = crc32c::crc32c(&self.0[CHECKED_FROM..]);
        self.0[CRC_AT..CHECKED_FROM].copy_from_slice(&crc.to_le_bytes());
        crc
    }

    /// Returns the newest image of `page`, which must belong to this block.
    #[must_use]
    pub fn get(&self, page: PageId) -> Option<PageBase> {
        self.entry((page.0 % PAGES_PER_BLOCK) as usize)
    }

    fn entry(&self, at: usize) -> Option<PageBase> {
        let entry = &self.0[HEADER + at * ENTRY..][..ENTRY];
        let (lsn, slot) = entry.split_at(8);
        let lsn = Lsn(u64::from_le_bytes(lsn.try_into().ok()?));
        let slot = Slot(u32::from_le_bytes(slot.try_into().ok()?));
        (lsn != Lsn::ZERO).then_some(PageBase { lsn, slot })
    }

    fn set(&mut self, page: PageId, base: PageBase) {
        let entry = &mut self.0[HEADER + (page.0 % PAGES_PER_BLOCK) as usize * ENTRY..][..ENTRY];
        entry[..8].copy_from_slice(&base.lsn.0.to_le_bytes());
        entry[8..].copy_from_slice(&base.slot.0.to_le_bytes());
    }

    /// Iterates over the images that this block lists, in page order. `number` is the block's number.
    pub fn images(&self, number: u64) -> impl Iterator<Item = (PageId, PageBase)> + '_ {
        let page = move |at: usize| PageId(number.saturating_mul(PAGES_PER_BLOCK).saturating_add(at as u64));
        (0..PAGES_PER_BLOCK as usize).filter_map(move |at| Some((page(at), self.entry(at)?)))
    }

    /// Returns the block's on-disk representation.
    #[must_use]
    pub fn bytes(&self) -> &[u8; PAGE_SIZE] {
        &self.0
    }
}

/// The result of a page map lookup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MapLookup {
    /// The page's newest image, or `None` if it has no image.
    Known(Option<PageBase>),
    /// The page's entry is in this block, which is not in memory.
    InBlock(MapBlock),
}

#[derive(Debug, Clone)]
struct CachedBlock {
    bytes: BlockBytes,
    /// A modification counter, to detect changes made while the block was being written.
    changes: u64,
    /// The reference bit for clock eviction.
    used: Cell<bool>,
}

/// A copy of a dirty map block that is being written to disk.
#[derive(Debug)]
pub struct BlockWrite {
    /// The block number.
    pub number: u64,
    /// The block's contents, with the checksum set.
    pub bytes: BlockBytes,
    crc: u32,
    changes: u64,
}

/// Maps each page of a segment to its newest image, through a cache of map blocks.
#[derive(Debug, Clone, Default)]
pub struct PageMap {
    places: BTreeMap<u64, MapBlock>,
    cached: BTreeMap<u64, CachedBlock>,
    dirty: BTreeSet<u64>,
    /// The clock hand: the block number at which the next eviction search starts.
    hand: u64,
}

fn block_of(page: PageId) -> u64 {
    page.0 / PAGES_PER_BLOCK
}

impl PageMap {
    /// Restores the map from the block locations in a checkpoint.
    #[must_use]
    pub fn restore(blocks: impl IntoIterator<Item = MapBlock>) -> PageMap {
        let places = blocks.into_iter().map(|block| (block.number, block)).collect();
        PageMap { places, ..PageMap::default() }
    }

    /// Looks up the newest image of `page`.
    #[must_use]
    pub fn get(&self, page: PageId) -> MapLookup {
        let number = block_of(page);
        match (self.cached.get(&number), self.places.get(&number)) {
            (Some(cached), _) => {
                cached.used.set(true);
                MapLookup::Known(cached.bytes.get(page))
            }
            (None, Some(place)) => MapLookup::InBlock(*place),
            (None, None) => MapLookup::Known(None),
        }
    }

    /// Records the location of a page's newest image and returns the previous one. Returns the page's block as the error if it
    /// must be loaded first.
    pub fn set(&mut self, page: PageId, base: PageBase) -> Result<Option<PageBase>, MapBlock> {
        let number = block_of(page);
        if !self.cached.contains_key(&number) {
            if let Some(place) = self.places.get(&number) {
                return Err(*place);
            }
            let bytes = BlockBytes::new(number);
            self.cached.insert(number, CachedBlock { bytes, changes: 0, used: Cell::new(true) });
        }
        let Some(cached) = self.cached.get_mut(&number) else {
            return Ok(None);
        };
        let before = cached.bytes.get(page);
        cached.bytes.set(page, base);
        cached.changes += 1;
        cached.used.set(true);
        self.dirty.insert(number);
        Ok(before)
    }

    /// Caches a block that was read from disk. Returns false if it was already cached or is outdated.
    pub fn load(&mut self, block: MapBlock, bytes: BlockBytes) -> bool {
        if self.places.get(&block.number) != Some(&block) || self.cached.contains_key(&block.number) {
            return false;
        }
        self.cached.insert(block.number, CachedBlock { bytes, changes: 0, used: Cell::new(true) });
        true
    }

    /// Evicts a block, unless it is dirty.
    pub fn evict(&mut self, number: u64) {
        if !self.dirty.contains(&number) {
            self.cached.remove(&number);
        }
    }

    /// Iterates over the images that block `number` lists, if the block is cached.
    pub fn images(&self, number: u64) -> impl Iterator<Item = (PageId, PageBase)> + '_ {
        let cached = self.cached.get(&number);
        cached.into_iter().flat_map(move |cached| cached.bytes.images(number))
    }

    /// Returns copies of up to `limit` dirty blocks, ready to be written.
    pub fn copy_dirty_blocks(&mut self, limit: usize) -> Vec<BlockWrite> {
        let mut out = Vec::new();
        for number in self.dirty.iter().take(limit) {
            if let Some(cached) = self.cached.get_mut(number) {
                let crc = cached.bytes.seal();
                let bytes = cached.bytes.clone();
                out.push(BlockWrite { number: *number, bytes, crc, changes: cached.changes });
            }
        }
        out
    }

    /// Records that a dirty block was written to `slot`. Returns the slot to free: that of the previous version, or `slot` itself
    /// if the block was modified again during the write.
    pub fn mark_written(&mut self, out: &BlockWrite, slot: Slot) -> Option<Slot> {
        let unchanged = self.cached.get(&out.number).is_some_and(|cached| cached.changes == out.changes);
        if !unchanged {
            return Some(slot);
        }
        self.dirty.remove(&out.number);
        let place = MapBlock { number: out.number, slot, crc: out.crc };
        self.places.insert(out.number, place).map(|before| before.slot)
    }

    /// Evicts one clean block that was not used recently. Returns false if all cached blocks are dirty.
    pub fn evict_one(&mut self) -> bool {
        // The first pass clears the reference bits, so the second finds any clean block.
        for _ in 0..2 {
            let ahead = self.cached.range(self.hand..).chain(self.cached.range(..self.hand));
            let mut found = None;
            for (number, cached) in ahead {
                if !self.dirty.contains(number) && !cached.used.replace(false) {
                    found = Some(*number);
                    break;
                }
            }
            if let Some(number) = found {
                self.hand = number + 1;
                self.cached.remove(&number);
                return true;
            }
        }
        false
    }

    /// Returns the on-disk locations of all written blocks, in order. Dirty blocks have a newer version in memory.
    pub fn blocks(&self) -> impl Iterator<Item = MapBlock> + '_ {
        self.places.values().copied()
    }

    /// Iterates over the numbers of all blocks at or after `number`, whether they are on disk or only in
    /// memory.
    pub fn block_numbers_from(&self, number: u64) -> impl Iterator<Item = u64> + '_ {
        let mut on_device = self.places.range(number..).map(|(number, _)| *number).peekable();
        let mut in_memory = self.cached.range(number..).map(|(number, _)| *number).peekable();
        std::iter::from_fn(move || {
            let next = match (on_device.peek(), in_memory.peek()) {
                (Some(one), Some(other)) => *one.min(other),
                (one, other) => *one.or(other)?,
            };
            on_device.next_if_eq(&next);
            in_memory.next_if_eq(&next);
            Some(next)
        })
    }

    /// Returns the on-disk location of a block, if it was ever written.
    #[must_use]
    pub fn block_location(&self, number: u64) -> Option<MapBlock> {
        self.places.get(&number).copied()
    }

    /// Whether the block is cached.
    #[must_use]
    pub fn is_loaded(&self, number: u64) -> bool {
        self.cached.contains_key(&number)
    }

    /// Replaces the unreadable block `lost` with one that lists `images`. Returns false, changing nothing, if the block has been
    /// loaded or replaced meanwhile.
    pub fn rebuild(&mut self, lost: MapBlock, images: &[(PageId, PageBase)]) -> bool {
        if self.places.get(&lost.number) != Some(&lost) || self.cached.contains_key(&lost.number) {
            return false;
        }
        let mut bytes = BlockBytes::new(lost.number);
        images.iter().for_each(|(page, base)| bytes.set(*page, *base));
        self.cached.insert(lost.number, CachedBlock { bytes, changes: 1, used: Cell::new(true) });
        self.dirty.insert(lost.number);
        true
    }

    /// Invalidates the expected checksum of an unreadable block, so that later reads of it keep failing. The slots that it refers
    /// to may be reused, so its contents must never be trusted again.
    pub fn invalidate_checksum(&mut self, lost: MapBlock, error: &BlockMismatchError) {
        self.places.insert(lost.number, MapBlock { crc: !error.computed, ..lost });
    }

    /// Marks a block dirty because its on-disk copy is corrupt. Returns false if the block is not cached, and is therefore lost.
    pub fn mark_for_rewrite(&mut self, number: u64) -> bool {
        let loaded = self.is_loaded(number);
        if loaded {
            self.dirty.insert(number);
        }
        loaded
    }

    /// Returns the number of cached blocks.
    #[must_use]
    pub fn cached_block_count(&self) -> usize {
        self.cached.len()
    }

    /// Returns the number of dirty blocks.
    #[must_use]
    pub fn dirty_block_count(&self) -> usize {
        self.dirty.len()
    }

    /// Panics if an invariant of this module is violated.
    pub fn check_invariants(&self) {
        assert!(
            self.dirty.iter().all(|number| self.cached.contains_key(number)),
            "a dirty block was evicted"
        );
        for number in self.cached.keys() {
            assert!(
                self.places.contains_key(number) || self.dirty.contains(number),
                "block {number} is neither on disk nor dirty"
            );
        }
        assert!(self.places.iter().all(|(number, block)| *number == block.number));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn base(lsn: u64, slot: u32) -> PageBase {
        PageBase { lsn: Lsn(lsn), slot: Slot(slot) }
    }

    #[test]
    fn a_block_is_only_taken_for_the_one_that_is_meant() {
        let mut map = PageMap::default();
        assert_eq!(map.set(PageId(681), base(5, 9)), Ok(None));
        let out = map.copy_dirty_blocks(9).remove(0);
        assert_eq!(map.mark_written(&out, Slot(3)), None);
        let place = map.blocks().next().expect("written");
        let good = out.bytes.bytes().to_vec();
        assert_eq!(
            BlockBytes::from_bytes_checked(&good, place).expect("it is").get(PageId(681)),
            Some(base(5, 9))
        );
        for at in 0..PAGE_SIZE {
            let mut bad = good.clone();
            bad[at] ^= 0x10;
            let checked = BlockBytes::from_bytes_checked(&bad, place);
            assert!(checked.is_err() || (4..8).contains(&at), "byte {at}");
        }
        assert!(BlockBytes::from_bytes_checked(&good, MapBlock { number: 2, ..place }).is_err());
        assert!(BlockBytes::from_bytes_checked(&good[..4096], place).is_err());
    }

    #[test]
    fn a_change_during_a_write_keeps_the_block_dirty() {
        let mut map = PageMap::default();
        map.set(PageId(1), base(1, 1)).expect("new");
        let out = map.copy_dirty_blocks(1).remove(0);
        map.set(PageId(2), base(2, 2)).expect("in memory");
        assert_eq!(map.mark_written(&out, Slot(7)), Some(Slot(7)), "the new slot is of no use");
        assert_eq!(map.dirty_block_count(), 1);
        assert!(!map.evict_one(), "dirty blocks stay");
        let out = map.copy_dirty_blocks(1).remove(0);
        assert_eq!(map.mark_written(&out, Slot(8)), None);
        assert!(map.evict_one() && !map.evict_one());
        let MapLookup::InBlock(place) = map.get(PageId(1)) else { panic!("given up") };
        assert_eq!(map.set(PageId(1), base(3, 3)), Err(place));
        assert!(map.load(place, out.bytes.clone()) && !map.load(place, out.bytes));
        assert_eq!(map.set(PageId(1), base(3, 3)), Ok(Some(base(1, 1))));
        map.check_invariants();
    }

    proptest! {
        #[test]
        fn it_equals_a_plain_map_however_small_its_memory(
            steps in proptest::collection::vec((0u64..5000, 1u64..1000, 0u8..8), 1..200),
        ) {
            let (mut map, mut model) = (PageMap::default(), BTreeMap::new());
            let mut device: BTreeMap<Slot, BlockBytes> = BTreeMap::new();
            let mut next = 0;
            for (page, lsn, what) in steps {
                let page = PageId(page);
                if let MapLookup::InBlock(block) = map.get(page) {
                    map.load(block, BlockBytes::from_bytes_checked(device[&block.slot].bytes(), block).expect("whole"));
                }
                prop_assert_eq!(map.get(page), MapLookup::Known(model.get(&page).copied()));
                match what {
                    0 => for out in map.copy_dirty_blocks(2) {
                        next += 1;
                        device.insert(Slot(next), out.bytes.clone());
                        if let Some(free) = map.mark_written(&out, Slot(next)) {
                            device.remove(&free);
                        }
                    },
                    1 => while map.evict_one() {},
                    2 => { map.evict_one(); }
                    _ => prop_assert_eq!(map.set(page, base(lsn, 1)), Ok(model.insert(page, base(lsn, 1)))),
                }
                map.check_invariants();
            }
            let mut all = BTreeMap::new();
            for number in map.block_numbers_from(0).collect::<Vec<_>>() {
                if let MapLookup::InBlock(block) = map.get(PageId(number * PAGES_PER_BLOCK)) {
                    map.load(block, device[&block.slot].clone());
                }
                all.extend(map.images(number));
            }
            prop_assert_eq!(all, model);
        }
    }
}
