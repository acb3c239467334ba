//! Sorts the records of a buffer by their byte keys, mostly without comparing keys.
//!
//! A round finds the bits that differ among the next bytes of the keys, packs them into a word above the record's offset, and
//! sorts the words. Records that remain tied go into another round. The offsets keep the sort stable.

/// The number of key bytes that a round examines.
const WINDOW: usize = size_of::<u128>();
/// At most this many records are sorted by comparing their keys.
const FEW: usize = 12;
/// Keys that are still tied after this many rounds are compared, which bounds the time and the recursion.
const ROUNDS: u32 = 8;

/// Returns the first `len` of `bytes`, but at most 16, as a number that is padded with zeros.
#[inline]
pub(super) fn prefix(bytes: &[u8], len: usize) -> u128 {
    let word = match bytes.first_chunk() {
        Some(chunk) => *chunk,
        None => {
            let mut padded = [0; WINDOW];
            padded[..bytes.len()].copy_from_slice(bytes);
            padded
        }
    };
    let word = u128::from_be_bytes(word);
    if len < WINDOW { word & !(u128::MAX >> (8 * len)) } else { word }
}

/// Sorts `offsets`. At each of them, `bytes` has the length of a key as a `u32`, and then the key.
pub(super) fn sort(offsets: &mut [u64], bytes: &[u8]) {
    let offset_bits = usize::BITS - bytes.len().leading_zeros();
    Keys { bytes, offset_bits }.sort(offsets, 0, ROUNDS);
}

struct Keys<'b> {
    bytes: &'b [u8],
    /// The number of low bits of a word that hold the offset.
    offset_bits: u32,
}

impl Keys<'_> {
    /// Returns the length of a key, and the buffer from its first byte on.
    #[inline]
    fn locate(&self, offset: u64) -> (usize, &[u8]) {
        match self.bytes[offset as usize..].split_first_chunk() {
            Some((len, rest)) => (u32::from_le_bytes(*len) as usize, rest),
            None => (0, &[]),
        }
    }

    /// Returns the length of a key, and its bytes from `depth` on as a [`prefix`].
    #[inline]
    fn window(&self, offset: u64, depth: usize) -> (usize, u128) {
        let (len, rest) = self.locate(offset);
        (len, if len > depth { prefix(&rest[depth..], len - depth) } else { 0 })
    }

    fn sort_by_comparing(&self, offsets: &mut [u64]) {
        let key = |offset: u64| {
            let (len, rest) = self.locate(offset);
            &rest[..len]
        };
        offsets.sort_unstable_by(|a, b| key(*a).cmp(key(*b)).then(a.cmp(b)));
    }

    /// Sorts records whose keys, padded with zeros, have the same first `depth` bytes.
    fn sort(&self, offsets: &mut [u64], depth: usize, rounds: u32) {
        if offsets.len() <= FEW || rounds == 0 {
            return self.sort_by_comparing(offsets);
        }
        let (_, first) = self.window(offsets[0], depth);
        let (mut differing, mut shortest, mut longest) = (0, usize::MAX, 0);
        for offset in offsets.iter() {
            let (len, window) = self.window(*offset, depth);
            differing |= window ^ first;
            (shortest, longest) = (shortest.min(len), longest.max(len));
        }
        if differing == 0 && longest <= depth + WINDOW {
            return if shortest == longest {
                offsets.sort_unstable()
            } else {
                self.sort_by_comparing(offsets)
            };
        }
        let (fields, bits) = (Fields::of(differing, u64::BITS - self.offset_bits), self.offset_bits);
        for offset in offsets.iter_mut() {
            *offset |= fields.pack(self.window(*offset, depth).1) << bits;
        }
        offsets.sort_unstable();
        let depth = depth + fields.covered;
        let is_done = longest <= depth && shortest == longest;
        for tied in offsets.chunk_by_mut(|a, b| a >> bits == b >> bits) {
            tied.iter_mut().for_each(|offset| *offset &= (1 << bits) - 1);
            if tied.len() > 1 && !is_done {
                self.sort(tied, depth, rounds - 1);
            }
        }
    }
}

/// The parts of a window that a round sorts by.
struct Fields {
    /// The position of each byte that differs among the keys, and the number of its low bits that may differ.
    parts: [(u8, u8); WINDOW],
    count: usize,
    /// The number of leading bytes of the window that are equal if the parts are.
    covered: usize,
}

impl Fields {
    /// Chooses the first of the `differing` bits that fit into `room` bits.
    fn of(differing: u128, mut room: u32) -> Fields {
        let mut fields = Fields { parts: [(0, 0); WINDOW], count: 0, covered: 0 };
        for (position, byte) in differing.to_be_bytes().into_iter().enumerate() {
            let bits = u8::BITS - byte.leading_zeros();
            let Some(left) = room.checked_sub(bits) else { break };
            (room, fields.covered) = (left, position + 1);
            if bits > 0 {
                fields.parts[fields.count] = (position as u8, bits as u8);
                fields.count += 1;
            }
        }
        fields
    }

    #[inline]
    fn pack(&self, window: u128) -> u64 {
        let bytes = window.to_be_bytes();
        self.parts[..self.count].iter().fold(0, |packed, &(position, bits)| {
            (packed << bits) | (u64::from(bytes[usize::from(position) % WINDOW]) & ((1 << bits) - 1))
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_a_stable_sort(
            tails in prop::collection::vec(prop::collection::vec(0u8..3, 0..24), 0..400),
            shared in 0usize..150,
            factor in 1u8..128,
        ) {
            let (mut bytes, mut wanted) = (Vec::new(), Vec::new());
            for tail in tails {
                let mut key = vec![7; shared];
                key.extend(tail.iter().map(|byte| byte * factor));
                let offset = bytes.len() as u64;
                bytes.extend_from_slice(&(key.len() as u32).to_le_bytes());
                bytes.extend_from_slice(&key);
                wanted.push((key, offset));
            }
            let mut offsets: Vec<u64> = wanted.iter().map(|(_, offset)| *offset).collect();
            super::sort(&mut offsets, &bytes);
            wanted.sort();
            let wanted: Vec<u64> = wanted.iter().map(|(_, offset)| *offset).collect();
            prop_assert_eq!(offsets, wanted);
        }
    }
}
