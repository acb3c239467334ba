//! A hash table with linear probing that numbers distinct keys in the order of their first appearance.

use std::hash::BuildHasher;
use std::sync::LazyLock;

use foldhash::quality::RandomState;

use super::keys::{Keys, Word, identity};

/// The seed is random, so that nobody can prepare rows that collide.
static SEED: LazyLock<u64> = LazyLock::new(|| RandomState::default().hash_one(0));

/// Hashes keys. The table uses the low half of each hash, and leaves the high half for partitioning.
pub(super) fn hashes(keys: &Keys) -> Vec<u64> {
    let mix = |n: u64| {
        let product = u128::from(n) * 0x9e37_79b9_7f4a_7c15;
        product as u64 ^ (product >> 64) as u64
    };
    let seed = *SEED;
    keys.iter()
        .map(|key| mix(identity(key).iter().fold(seed, |hash, word| mix(hash ^ u64::from_le_bytes(*word)))))
        .collect()
}

#[derive(Clone, Copy, Default)]
struct Slot {
    hash: u32,
    /// One more than the key's number, or 0 in an empty slot.
    ordinal: u32,
}

/// A set of encoded keys.
#[derive(Default)]
pub(super) struct KeyTable {
    keys: Keys,
    /// The number of slots is a power of two, and at most half of them are in use.
    slots: Vec<Slot>,
}

impl KeyTable {
    pub(super) fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Returns the memory in use, in bytes. A key has three slots on average.
    pub(super) fn held(&self) -> usize {
        self.keys.held() + 3 * size_of::<Slot>() * self.keys.len()
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
        self.slots.fill(Slot::default());
    }

    /// Adds the keys that are new, and returns the number of each key.
    pub(super) fn insert_all(&mut self, keys: &Keys) -> Vec<u32> {
        self.reserve(keys.len());
        let (hashes, mask) = (hashes(keys), self.slots.len() - 1);
        if self.keys.len() > 4 * keys.len() {
            // In a loop without branches, the cache misses on the slots overlap.
            std::hint::black_box(
                hashes.iter().fold(0, |all, hash| all ^ self.slots[*hash as usize & mask].hash),
            );
        }
        keys.iter().zip(hashes).map(|(key, hash)| self.insert(key, hash as u32)).collect()
    }

    #[inline]
    fn insert(&mut self, key: &[Word], hash: u32) -> u32 {
        let mask = self.slots.len() - 1;
        let mut at = hash as usize & mask;
        while let Some(n) = self.slots[at].ordinal.checked_sub(1) {
            // Keys of different lengths differ in their headers.
            if self.slots[at].hash == hash
                && identity(key).iter().zip(self.keys.get(n as usize)).all(|(a, b)| a == b)
            {
                return n;
            }
            at = (at + 1) & mask;
        }
        let n = self.keys.len() as u32;
        self.keys.push(key);
        self.slots[at] = Slot { hash, ordinal: n + 1 };
        n
    }

    fn reserve(&mut self, more: usize) {
        let len = (2 * (self.keys.len() + more)).next_power_of_two();
        if len <= self.slots.len() {
            return;
        }
        let old = std::mem::replace(&mut self.slots, vec![Slot::default(); len]);
        for slot in old.into_iter().filter(|slot| slot.ordinal > 0) {
            let mut at = slot.hash as usize & (len - 1);
            while self.slots[at].ordinal > 0 {
                at = (at + 1) & (len - 1);
            }
            self.slots[at] = slot;
        }
    }
}
