//! A hash table that numbers distinct byte keys in the order of their arrival. The keys share one buffer, so adding one allocates
//! nothing.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;

use crate::short_bytes::are_equal;

const DOUBLING_BYTES_MAX: usize = 64 << 10;

/// A set of keys with linear probing.
#[derive(Default)]
pub(crate) struct KeyIndex {
    hasher: RandomState,
    bytes: Vec<u8>,
    /// The end of each key in `bytes`.
    ends: Vec<usize>,
    /// The number of slots is zero or a power of two, and at most half of them are in use.
    slots: Vec<Slot>,
}

#[derive(Clone, Copy, Default)]
struct Slot {
    hash: u32,
    /// One more than the key's number, or 0 in an empty slot.
    ordinal: u32,
}

/// The hash of a key that is not in the index.
#[derive(Clone, Copy)]
pub(crate) struct Missing(u32);

impl KeyIndex {
    /// Returns the memory that a key takes, in bytes. It has three slots on average.
    pub(crate) fn size_of(key: &[u8]) -> usize {
        key.len() + size_of::<usize>() + 3 * size_of::<Slot>()
    }

    /// Returns the number of a key.
    #[inline]
    pub(crate) fn find(&self, key: &[u8]) -> Result<usize, Missing> {
        let hash = (self.hasher.hash_one(key) >> 32) as u32;
        let mask = self.slots.len().saturating_sub(1);
        let mut at = hash as usize & mask;
        while let Some(slot) = self.slots.get(at).filter(|slot| slot.ordinal > 0) {
            let n = slot.ordinal as usize - 1;
            if slot.hash == hash && are_equal(self.key(n), key) {
                return Ok(n);
            }
            at = (at + 1) & mask;
        }
        Err(Missing(hash))
    }

    /// Adds a key that [`KeyIndex::find`] has not found, and returns its number.
    #[inline]
    pub(crate) fn add(&mut self, key: &[u8], Missing(hash): Missing) -> usize {
        if 2 * self.ends.len() >= self.slots.len() {
            self.grow();
        }
        if self.bytes.capacity() - self.bytes.len() < key.len() {
            self.grow_bytes(key.len());
        }
        self.bytes.extend_from_slice(key);
        self.ends.push(self.bytes.len());
        self.place(Slot { hash, ordinal: self.ends.len() as u32 });
        self.ends.len() - 1
    }

    /// Adds a key, and returns whether it is new.
    #[inline]
    pub(crate) fn insert(&mut self, key: &[u8]) -> bool {
        self.find(key).map_err(|missing| self.add(key, missing)).is_err()
    }

    /// Returns the key with the number `n`.
    #[inline]
    pub(crate) fn key(&self, n: usize) -> &[u8] {
        &self.bytes[n.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[n]]
    }

    #[inline]
    fn place(&mut self, slot: Slot) {
        let mask = self.slots.len() - 1;
        let mut at = slot.hash as usize & mask;
        while self.slots[at].ordinal > 0 {
            at = (at + 1) & mask;
        }
        self.slots[at] = slot;
    }

    /// Operators charge only the keys to their budgets, so a large buffer grows by a quarter instead of doubling.
    #[cold]
    fn grow_bytes(&mut self, needed: usize) {
        let len = self.bytes.len();
        self.bytes.reserve_exact(needed + len.min(DOUBLING_BYTES_MAX).max(len / 4));
    }

    #[cold]
    fn grow(&mut self) {
        let len = (2 * self.slots.len()).max(16);
        let old = std::mem::replace(&mut self.slots, vec![Slot::default(); len]);
        old.into_iter().filter(|slot| slot.ordinal > 0).for_each(|slot| self.place(slot));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_numbered_as_they_arrive() {
        let keys: Vec<Vec<u8>> = (0..1000).map(|n| vec![(n % 7) as u8 + 1; n]).collect();
        let mut index = KeyIndex::default();
        assert!(keys.iter().all(|key| index.insert(key)));
        for (n, key) in keys.iter().enumerate() {
            assert_eq!(index.find(key).ok(), Some(n));
            assert!(!index.insert(key));
        }
        assert!(index.find(&[0]).is_err());
        assert!(index.bytes.capacity() <= index.bytes.len() / 4 * 5 + 1000);
    }
}
