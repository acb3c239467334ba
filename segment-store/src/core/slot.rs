//! Locations in the page store, and the rule that decides between a delta and a rewrite.

use sextant_redo::PAGE_SIZE;
use sextant_redo::codec::DecodeError;

const OFFSET_BITS: u32 = 48;

/// A range of bytes in the page store.
///
/// A *whole* slot is an aligned 8 KiB, and the value is its number. A *packed* slot has its length in the top
/// 16 bits and its byte offset in the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(pub u64);

impl Slot {
    /// The slot without bytes: the image of a deallocated page, or an absent delta.
    pub const EMPTY: Slot = Slot(u64::MAX);
    /// The size of the page store's address space: 256 TiB.
    pub(crate) const OFFSET_END: u64 = 1 << OFFSET_BITS;

    /// Returns the packed slot of `len` bytes at `offset`, if those can be represented.
    pub(crate) fn packed(offset: u64, len: u64) -> Result<Slot, DecodeError> {
        if offset >= Slot::OFFSET_END || !(1..u64::from(u16::MAX)).contains(&len) {
            return Err(DecodeError::OutOfRange { what: "slot" });
        }
        Ok(Slot((len << OFFSET_BITS) | offset))
    }

    /// Whether this is an aligned slot of 8 KiB, whose contents are not compressed.
    #[must_use]
    pub fn is_whole(self) -> bool {
        self.0 < Slot::OFFSET_END
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self == Slot::EMPTY
    }

    /// Returns the byte offset of a slot that is not empty.
    #[must_use]
    pub fn offset(self) -> u64 {
        if self.is_whole() { self.0 * PAGE_SIZE as u64 } else { self.0 % Slot::OFFSET_END }
    }

    /// Returns the length in bytes.
    #[must_use]
    pub fn len(self) -> usize {
        match self {
            Slot::EMPTY => 0,
            _ if self.is_whole() => PAGE_SIZE,
            _ => (self.0 >> OFFSET_BITS) as usize,
        }
    }

    pub(crate) fn end(self) -> u64 {
        self.offset() + self.len() as u64
    }

    /// Whether the page or map block in this slot should get a delta of `len` bytes in place of its delta
    /// `before`, instead of being rewritten.
    ///
    /// A delta repeats its predecessor, so that a read needs only one. Deltas that grew at the present rate
    /// have cost `len² / (2 × growth)` bytes in all, and a rewrite is due once it would have cost no more.
    pub(crate) fn prefers_delta(self, before: Slot, len: usize) -> bool {
        /// The growth that is assumed if a delta only replaces entries.
        const GROWTH_MIN: usize = 16;
        let growth = len.saturating_sub(before.len()).max(GROWTH_MIN);
        len < self.len() / 3 && len * len < 2 * growth * self.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_addresses_any_byte_of_256_tib() {
        let last = Slot::packed((256 << 40) - 300, 300).expect("valid");
        assert_eq!((last.end(), last.len(), last.is_whole()), (256 << 40, 300, false));
        assert_eq!((Slot(3).offset(), Slot(3).len(), Slot::EMPTY.len()), (3 * 8192, 8192, 0));
        assert!(Slot::packed(256 << 40, 1).is_err() && Slot::packed(0, 0).is_err());
    }

    #[test]
    fn deltas_end_when_they_have_cost_as_much_as_a_rewrite() {
        let slot = |len| Slot::packed(0, len).expect("valid");
        assert!(slot(6000).prefers_delta(Slot::EMPTY, 1900) && !slot(6000).prefers_delta(Slot::EMPTY, 2100));
        assert!(slot(6000).prefers_delta(slot(400), 420) && !slot(6000).prefers_delta(slot(500), 520));
        assert!(!Slot::EMPTY.prefers_delta(Slot::EMPTY, 20));
    }
}
