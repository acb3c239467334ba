//! The page map of one segment: for each page, the page store slot of its newest image and that image's page LSN. The map is
//! stored in blocks, each covering 680 consecutive pages. Memory holds the location of every block (40 bytes per 5 MiB of
//! pages) and caches as many blocks as the node's budget allows.
//!
//! Invariants:
//! - A block on disk is never overwritten. A modified block, or its delta, goes to a new slot, and the checkpoint records its checksum, so a
//!   lost, misdirected or torn write is detected when the block is read.
//! - A modified block (`dirty`) is not evicted until it has been written.
//! - This module does no I/O. When a block is not cached, [`MapLookup::InBlock`] names the block that the caller must read.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::PageId;

use super::{BlockBytes, BlockMismatchError, MapBlock, PAGES_PER_BLOCK, PageBase, Slot};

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
    /// Whether the version on disk is damaged or must move, so that a delta cannot build on it.
    needs_rewrite: bool,
}

impl CachedBlock {
    fn new(bytes: BlockBytes) -> CachedBlock {
        CachedBlock { bytes, changes: 0, used: Cell::new(true), needs_rewrite: false }
    }
}

/// A copy of a dirty map block that is being written to disk.
#[derive(Debug)]
pub struct BlockWrite {
    /// The block number.
    pub number: u64,
    /// The block's contents.
    pub bytes: BlockBytes,
    /// The bytes to write: the block, or its delta.
    pub(crate) encoded: Vec<u8>,
    pub(crate) is_delta: bool,
    /// The version on disk when the copy was made.
    before: Option<MapBlock>,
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
            self.cached.insert(number, CachedBlock::new(bytes));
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
        self.cached.insert(block.number, CachedBlock::new(bytes));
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

    /// Returns copies of up to `limit` dirty blocks, ready to be written to whole slots.
    pub fn copy_dirty_blocks(&mut self, limit: usize) -> Vec<BlockWrite> {
        self.encode_dirty_blocks(limit, false)
    }

    /// Returns copies of up to `limit` dirty blocks, ready to be written to packed or to whole slots.
    pub(crate) fn encode_dirty_blocks(&self, limit: usize, is_packed: bool) -> Vec<BlockWrite> {
        let encode = |&number: &u64| {
            let (cached, before) = (self.cached.get(&number)?, self.block_location(number));
            let bytes = cached.bytes.clone();
            let delta = before
                .filter(|before| is_packed && !before.slot.is_whole() && !cached.needs_rewrite)
                .and_then(|before| {
                    let delta = bytes.encode_delta();
                    before.slot.prefers_delta(before.delta, delta.0.len()).then_some(delta)
                });
            let is_delta = delta.is_some();
            let (encoded, crc) =
                delta.unwrap_or_else(|| if is_packed { bytes.encode_packed() } else { bytes.encode_whole() });
            Some(BlockWrite { number, bytes, encoded, is_delta, before, crc, changes: cached.changes })
        };
        self.dirty.iter().take(limit).filter_map(encode).collect()
    }

    /// Records that a dirty block was written to the whole slot `slot`. Returns the slot to free: that of the
    /// previous version, or `slot` itself if the block was modified again during the write.
    pub fn mark_written(&mut self, out: &BlockWrite, slot: Slot) -> Option<Slot> {
        let unused = self.record_write(out, slot).map_or(slot, |[before, _]| before);
        (!unused.is_empty()).then_some(unused)
    }

    /// Records that `out` was written to `slot`, and returns the slots that it replaces. Returns `None` and
    /// changes nothing if the block was modified again during the write.
    pub(crate) fn record_write(&mut self, out: &BlockWrite, slot: Slot) -> Option<[Slot; 2]> {
        let (number, before) = (out.number, self.block_location(out.number));
        let cached = self
            .cached
            .get_mut(&number)
            .filter(|cached| cached.changes == out.changes && before == out.before)?;
        let [base, delta] = before.map_or([Slot::EMPTY; 2], MapBlock::slots);
        self.dirty.remove(&number);
        if out.is_delta {
            self.places.insert(number, MapBlock { number, slot: base, delta: slot, crc: out.crc });
            return Some([Slot::EMPTY, delta]);
        }
        cached.bytes.mark_rewritten(out.crc);
        cached.needs_rewrite = false;
        self.places.insert(number, MapBlock { number, slot, delta: Slot::EMPTY, crc: out.crc });
        Some([base, delta])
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
        self.cached.insert(lost.number, CachedBlock::new(bytes));
        self.mark_for_rewrite(lost.number)
    }

    /// Invalidates the expected checksum of an unreadable block, so that later reads of it keep failing. The slots that it refers
    /// to may be reused, so its contents must never be trusted again.
    pub fn invalidate_checksum(&mut self, lost: MapBlock, error: &BlockMismatchError) {
        self.places.insert(lost.number, MapBlock { crc: !error.computed, ..lost });
    }

    /// Marks a block dirty because its on-disk copy is corrupt or must move. Returns false if the block is not cached.
    pub fn mark_for_rewrite(&mut self, number: u64) -> bool {
        let Some(cached) = self.cached.get_mut(&number) else { return false };
        cached.needs_rewrite = true;
        cached.changes += 1;
        self.dirty.insert(number);
        true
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
    use sextant_redo::{Lsn, PAGE_SIZE};

    use super::*;

    fn base(lsn: u64, slot: u64) -> PageBase {
        PageBase::new(Lsn(lsn), Slot(slot))
    }

    #[test]
    fn a_block_is_only_taken_for_the_one_that_is_meant() {
        let mut map = PageMap::default();
        assert_eq!(map.set(PageId(681), base(5, 9)), Ok(None));
        let out = map.copy_dirty_blocks(9).remove(0);
        assert_eq!(map.mark_written(&out, Slot(3)), None);
        let place = map.blocks().next().expect("written");
        let good = out.bytes.bytes();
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
                    map.load(block, BlockBytes::from_bytes_checked(&device[&block.slot].bytes(), block).expect("whole"));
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
