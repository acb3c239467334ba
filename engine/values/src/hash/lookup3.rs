//! The lookup3 hash, which Bob Jenkins designed and placed in the public domain. The initial state, the seeding and the last block
//! are chosen so that a row belongs to the same hash partition as in PostgreSQL.

/// The rotation of each round that follows a block.
const MIX_ROTATIONS: [u32; 6] = [4, 6, 8, 16, 19, 4];
/// The rotation of each round that ends the hash.
const END_ROTATIONS: [u32; 7] = [14, 11, 25, 16, 4, 14, 24];

struct Mixer([u32; 3]);

impl Mixer {
    fn new(len: usize, seed: u64) -> Mixer {
        let start = 0x9e37_79b9_u32.wrapping_add(len as u32).wrapping_add(3_923_095);
        let mut mixer = Mixer([start; 3]);
        if seed != 0 {
            mixer.add([(seed >> 32) as u32, seed as u32, 0]);
            mixer.mix();
        }
        mixer
    }

    fn add(&mut self, words: [u32; 3]) {
        self.0.iter_mut().zip(words).for_each(|(state, word)| *state = state.wrapping_add(word));
    }

    /// Each round changes the first word by the last, and then the words move up by one.
    fn mix(&mut self) {
        self.0 = MIX_ROTATIONS.into_iter().fold(self.0, |[first, middle, last], bits| {
            [middle, last.wrapping_add(middle), first.wrapping_sub(last) ^ last.rotate_left(bits)]
        });
    }

    /// Returns the results of the last two rounds.
    fn end(self) -> u64 {
        let [a, b, c] = self.0;
        let [_, high, low] = END_ROTATIONS.into_iter().fold([c, a, b], |[first, middle, last], bits| {
            [middle, last, (first ^ last).wrapping_sub(last.rotate_left(bits))]
        });
        u64::from(high) << 32 | u64::from(low)
    }
}

/// Hashes a word, with the same result as for its four bytes in little-endian order.
pub(super) fn hash_word(word: u32, seed: u64) -> u64 {
    let mut mixer = Mixer::new(4, seed);
    mixer.add([word, 0, 0]);
    mixer.end()
}

/// Hashes bytes. With seed 0, the lower half is the 32-bit hash that SQL functions such as `hashtext` return.
pub fn hash_bytes_extended(bytes: &[u8], seed: u64) -> u64 {
    let mut mixer = Mixer::new(bytes.len(), seed);
    let mut rest = bytes.chunks_exact(12);
    let word = |part: &[u8]| part.iter().rev().fold(0u32, |word, byte| word << 8 | u32::from(*byte));
    for part in rest.by_ref() {
        mixer.add([word(&part[..4]), word(&part[4..8]), word(&part[8..])]);
        mixer.mix();
    }
    let rest = rest.remainder();
    let part = |from: usize, to: usize| word(&rest[from.min(rest.len())..to.min(rest.len())]);
    // The lowest byte of the last word is reserved for the length.
    mixer.add([part(0, 4), part(4, 8), part(8, 12) << 8]);
    mixer.end()
}
