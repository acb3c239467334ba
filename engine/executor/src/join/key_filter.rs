//! A Bloom filter over the keys of spilled right rows. A left row whose key is not in the filter has no match and need not spill.

use sextant_tables::spill::Budget;

/// The number of filter bits per expected key. About one in this many absent keys is a false positive.
const BITS: u64 = 16;
/// The approximate size of a hash table entry, in bytes. The filter is sized for as many keys as would fit in memory.
const ENTRY: u64 = 64;

/// A Bloom filter, with one hash function, over the keys of spilled right rows.
pub(super) struct SpilledKeyFilter {
    words: Vec<u64>,
}

impl SpilledKeyFilter {
    /// Creates an empty filter, which takes 1/32 of the join's memory budget.
    pub(super) fn new(budget: &mut Budget) -> SpilledKeyFilter {
        let bits = (budget.limit() as u64 / ENTRY * BITS).next_power_of_two().max(u64::BITS.into());
        let words = vec![0; (bits / u64::from(u64::BITS)) as usize];
        budget.charge(size_of_val(&words[..]));
        SpilledKeyFilter { words }
    }

    /// Returns the word index and bit mask for a hash. The lowest bits are skipped because they select the partition.
    fn place(&self, hash: u64) -> (usize, u64) {
        let place = hash >> 16;
        ((place >> 6) as usize & (self.words.len() - 1), 1 << (place % 64))
    }

    pub(super) fn add(&mut self, hash: u64) {
        let (word, bit) = self.place(hash);
        self.words[word] |= bit;
    }

    /// Whether the hash may have been added. False positives are possible; false negatives are not.
    pub(super) fn may_have(&self, hash: u64) -> bool {
        let (word, bit) = self.place(hash);
        self.words[word] & bit != 0
    }
}
