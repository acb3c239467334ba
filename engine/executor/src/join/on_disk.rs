//! The keys of right rows that went to disk, as bits: a left row whose key is none of them need not go there to find nothing.

use sextant_tables::spill::Budget;

/// Bits for each of many keys: one in so many of the others passes.
const BITS: u64 = 16;
/// Bytes of an entry in memory, about: so many keys are expected on disk as would fit there.
const ENTRY: u64 = 64;

/// See the module.
pub(super) struct OnDisk {
    words: Vec<u64>,
}

impl OnDisk {
    /// No key yet. It takes a thirty-second part of what the join may hold.
    pub(super) fn new(budget: &mut Budget) -> OnDisk {
        let bits = (budget.limit() as u64 / ENTRY * BITS).next_power_of_two().max(u64::BITS.into());
        let words = vec![0; (bits / u64::from(u64::BITS)) as usize];
        budget.take(size_of_val(&words[..]));
        OnDisk { words }
    }

    /// The word and bit of a hash. Its lowest bits say the partition.
    fn place(&self, hash: u64) -> (usize, u64) {
        let place = hash >> 16;
        ((place >> 6) as usize & (self.words.len() - 1), 1 << (place % 64))
    }

    pub(super) fn add(&mut self, hash: u64) {
        let (word, bit) = self.place(hash);
        self.words[word] |= bit;
    }

    /// False for what was not added; true for that, too, now and then.
    pub(super) fn may_have(&self, hash: u64) -> bool {
        let (word, bit) = self.place(hash);
        self.words[word] & bit != 0
    }
}
