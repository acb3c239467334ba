//! Caches the place of single B+tree entries, for readers that jump between many of them, as the search of a graph does. A place lets
//! them prefetch the entries into the CPU cache together, and skip the search in the leaf.
//!
//! A place is only a hint: the reader checks that it has the wanted key in a leaf of the wanted tree. When a root is freed, the keys
//! are hashed differently from then on, so that a page of the freed tree is not found for a later tree with that root.

use std::sync::OnceLock;

use crate::sync::{AtomicU64, Ordering};

const SLOTS_PER_FRAME: usize = 16;
/// The bits of a slot that identify its entry. The others hold the place.
const CHECK_MASK: u64 = 0xffff << 48;

/// Where an entry was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EntryPlace {
    pub(crate) frame: u32,
    /// The entry's position in its leaf, below 512.
    pub(crate) position: u16,
    /// The CPU cache line of the page in which the entry begins, below 128.
    pub(crate) line: u8,
}

/// A lock-free table from key hashes to places. It takes no memory until the first place is stored.
pub(super) struct EntryHints {
    slots: OnceLock<Box<[AtomicU64]>>,
    /// The number of slots, a power of two.
    len: usize,
    /// Added to every hash.
    salt: AtomicU64,
}

impl EntryHints {
    pub(super) fn new(frames: usize) -> EntryHints {
        let len = (frames * SLOTS_PER_FRAME).next_power_of_two();
        EntryHints { slots: OnceLock::new(), len, salt: AtomicU64::new(0) }
    }

    /// Returns the position of a hash's slot, and its check bits.
    #[inline]
    fn locate(&self, hash: u64) -> (usize, u64) {
        let mixed = hash.wrapping_add(self.salt.load(Ordering::Relaxed)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((mixed >> 16) as usize & (self.len - 1), mixed & CHECK_MASK)
    }

    #[inline]
    pub(super) fn prefetch(&self, hash: u64) {
        if let Some(slots) = self.slots.get() {
            super::frame::prefetch(std::ptr::from_ref(&slots[self.locate(hash).0]).cast());
        }
    }

    #[inline]
    pub(super) fn get(&self, hash: u64) -> Option<EntryPlace> {
        let (n, check) = self.locate(hash);
        let slot = self.slots.get()?[n].load(Ordering::Relaxed);
        (slot & CHECK_MASK == check).then_some(EntryPlace {
            frame: slot as u32,
            position: (slot >> 39) as u16 & 0x1ff,
            line: (slot >> 32) as u8 & 0x7f,
        })
    }

    pub(super) fn set(&self, hash: u64, place: EntryPlace) {
        let (n, check) = self.locate(hash);
        let slots = self.slots.get_or_init(|| (0..self.len).map(|_| AtomicU64::new(0)).collect());
        let within = u64::from(place.position & 0x1ff) << 7 | u64::from(place.line & 0x7f);
        slots[n].store(check | within << 32 | u64::from(place.frame), Ordering::Relaxed);
    }

    pub(super) fn clear(&self) {
        self.salt.fetch_add(0x2545_f491_4f6c_dd1d, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_found_by_its_hash_until_the_table_is_cleared() {
        let (hints, place) = (EntryHints::new(64), EntryPlace { frame: u32::MAX, position: 511, line: 127 });
        assert_eq!(hints.get(77), None);
        hints.set(77, place);
        assert_eq!((hints.get(77), hints.get(1 << 40)), (Some(place), None));
        hints.clear();
        assert_eq!(hints.get(77), None);
    }
}
