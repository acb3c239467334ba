//! Caches the frame in which a B+tree search ended, by the hash of its key. The next search for the same or a neighbouring key
//! skips both the descent from the root and the page table lookup. This resembles InnoDB's adaptive hash index, but is a lock-free
//! table with one word per slot, in which a newer entry replaces an older one.
//!
//! An entry is only a hint: the frame may now hold another page, or none. A search validates the page as it validates every node.
//! That cannot detect pages of a freed tree whose root page a later tree reuses. All hints are therefore cleared when a root is
//! freed, and only readers that keep their tree from being freed may add entries.

use super::entry_hints::EntryHints;
use crate::sync::{AtomicBool, AtomicU64, Ordering};

/// The number of slots per cache frame. A leaf of 200-byte rows covers three or four key ranges with distinct hashes.
const SLOTS_PER_FRAME: usize = 4;
/// The maximum number of slots (8 MiB). Clearing them all takes a millisecond or two.
const SLOTS_MAX: usize = 1 << 20;
/// The low half of a slot, which holds the frame number. The high half identifies the entry.
const FRAME_MASK: u64 = 0xffff_ffff;
/// The bits of a slot that hold the generation in which it was set. The rest of the high half is the hash's.
const GENERATION_MASK: u64 = 0xfff << 32;
/// The slots are zeroed once in this many generations, long before those bits repeat.
const GENERATIONS_PER_SWEEP: u64 = 256;

/// A lock-free table from key hashes to the frames in which searches for them ended.
pub(super) struct FrameHints {
    /// The slots, whose number is a power of two.
    slots: Box<[AtomicU64]>,
    /// Whether hints are temporarily disabled.
    paused: AtomicBool,
    /// How often the table has been cleared. Only the slots of the current generation count.
    generation: AtomicU64,
    entries: EntryHints,
}

impl FrameHints {
    pub(super) fn new(frames: usize) -> FrameHints {
        let slots = (frames * SLOTS_PER_FRAME).next_power_of_two().min(SLOTS_MAX);
        let slots = (0..slots).map(|_| AtomicU64::new(0)).collect();
        FrameHints {
            slots,
            paused: AtomicBool::new(false),
            generation: AtomicU64::new(0),
            entries: EntryHints::new(frames),
        }
    }

    /// Returns the hints to single entries, unless hints are disabled.
    #[inline]
    pub(super) fn entries(&self) -> Option<&EntryHints> {
        (!self.paused.load(Ordering::Relaxed)).then_some(&self.entries)
    }

    fn slot(&self, hash: u64) -> &AtomicU64 {
        // Use a mask, because a remainder would cost a division several times per row.
        &self.slots[hash as usize & (self.slots.len() - 1)]
    }

    /// Returns the high half of a current entry for this hash, which is never zero.
    fn tag(&self, hash: u64) -> u64 {
        let generation = (self.generation.load(Ordering::Relaxed) << 1 | 1) << 32;
        hash & !(GENERATION_MASK | FRAME_MASK) | generation & GENERATION_MASK
    }

    /// Returns the address of this hash's slot, for prefetching.
    pub(super) fn address(&self, hash: u64) -> *const u8 {
        std::ptr::from_ref(self.slot(hash)).cast()
    }

    /// Returns the frame in which the last search with this hash ended.
    pub(super) fn get(&self, hash: u64) -> Option<u32> {
        let entry = self.slot(hash).load(Ordering::Relaxed);
        let is_known = entry & !FRAME_MASK == self.tag(hash) && !self.paused.load(Ordering::Relaxed);
        is_known.then_some(entry as u32)
    }

    /// Records that a search with this hash ended in `frame`.
    pub(super) fn set(&self, hash: u64, frame: u32) {
        self.slot(hash).store(self.tag(hash) | u64::from(frame), Ordering::Relaxed);
    }

    /// Disables or enables hints. Any change of state clears the table.
    pub(super) fn pause(&self, paused: bool) {
        if self.paused.load(Ordering::Relaxed) != paused {
            self.clear();
            self.paused.store(paused, Ordering::Release);
        }
    }

    pub(super) fn clear(&self) {
        if (self.generation.fetch_add(1, Ordering::Relaxed) + 1).is_multiple_of(GENERATIONS_PER_SWEEP) {
            self.slots.iter().for_each(|slot| slot.store(0, Ordering::Relaxed));
        }
        self.entries.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_is_found_by_its_own_hash_alone_until_another_takes_its_slot() {
        let hints = FrameHints::new(32);
        assert_eq!(hints.slots.len(), 128);
        let (one, same_slot) = (5 << 48 | 7, 6 << 48 | 7);
        assert_eq!(hints.get(one), None);
        hints.set(one, u32::MAX);
        assert_eq!((hints.get(one), hints.get(same_slot), hints.get(one + 1)), (Some(u32::MAX), None, None));
        hints.set(same_slot, 88);
        assert_eq!((hints.get(one), hints.get(same_slot)), (None, Some(88)));
        for _ in 0..5000 {
            hints.clear();
            assert_eq!((hints.get(same_slot), hints.get(7)), (None, None));
        }
    }

    #[test]
    fn memory_is_bounded() {
        assert_eq!(FrameHints::new(1 << 30).slots.len(), SLOTS_MAX);
    }
}
