//! Sets of positions in a text, with one bit for each byte.

use smallvec::SmallVec;

use super::tree::Greediness;

/// A set of byte offsets, none of which is less than `base`.
#[derive(Debug)]
pub(super) struct Positions {
    base: usize,
    words: SmallVec<[u64; 4]>,
}

impl Positions {
    pub(super) fn starting_at(base: usize) -> Positions {
        Positions { base, words: SmallVec::new() }
    }

    #[inline]
    pub(super) fn insert(&mut self, at: usize) {
        let bit = at - self.base;
        if bit / 64 >= self.words.len() {
            self.words.resize(bit / 64 + 1, 0);
        }
        self.words[bit / 64] |= 1 << (bit % 64);
    }

    /// Adds the positions of a set with the same base.
    pub(super) fn insert_all(&mut self, other: &Positions) {
        self.words.resize(self.words.len().max(other.words.len()), 0);
        self.words.iter_mut().zip(&other.words).for_each(|(own, other)| *own |= other);
    }

    #[inline]
    pub(super) fn contains(&self, at: usize) -> bool {
        let Some(bit) = at.checked_sub(self.base) else { return false };
        self.words.get(bit / 64).is_some_and(|word| word & (1 << (bit % 64)) != 0)
    }

    /// Returns the first position at or after `at`.
    pub(super) fn first_from(&self, at: usize) -> Option<usize> {
        let bit = at.saturating_sub(self.base);
        let mut mask = u64::MAX << (bit % 64);
        for (n, word) in self.words.get(bit / 64..)?.iter().enumerate() {
            if word & mask != 0 {
                return Some(self.base + (bit / 64 + n) * 64 + (word & mask).trailing_zeros() as usize);
            }
            mask = u64::MAX;
        }
        None
    }

    /// Removes and returns the last position for [`Greediness::Longest`], and otherwise the first.
    pub(super) fn take(&mut self, greediness: Greediness) -> Option<usize> {
        let at = match greediness {
            Greediness::Shortest => self.first_from(self.base)?,
            Greediness::Longest => {
                let n = self.words.iter().rposition(|word| *word != 0)?;
                self.words.truncate(n + 1);
                self.base + n * 64 + self.words[n].ilog2() as usize
            }
        };
        let bit = at - self.base;
        self.words[bit / 64] &= !(1 << (bit % 64));
        Some(at)
    }
}
