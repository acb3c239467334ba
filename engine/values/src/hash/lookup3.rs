//! Bob Jenkins' lookup3 hash, in PostgreSQL's variant.

struct Mixer([u32; 3]);

impl Mixer {
    fn new(len: usize, seed: u64) -> Mixer {
        let start = 0x9e37_79b9_u32.wrapping_add(len as u32).wrapping_add(3_923_095);
        let mut mixer = Mixer([start; 3]);
        if seed != 0 {
            mixer.0[0] = mixer.0[0].wrapping_add((seed >> 32) as u32);
            mixer.0[1] = mixer.0[1].wrapping_add(seed as u32);
            mixer.mix();
        }
        mixer
    }

    fn add(&mut self, words: [u32; 3]) {
        self.0.iter_mut().zip(words).for_each(|(state, word)| *state = state.wrapping_add(word));
    }

    fn mix(&mut self) {
        let [mut a, mut b, mut c] = self.0;
        a = a.wrapping_sub(c) ^ c.rotate_left(4);
        c = c.wrapping_add(b);
        b = b.wrapping_sub(a) ^ a.rotate_left(6);
        a = a.wrapping_add(c);
        c = c.wrapping_sub(b) ^ b.rotate_left(8);
        b = b.wrapping_add(a);
        a = a.wrapping_sub(c) ^ c.rotate_left(16);
        c = c.wrapping_add(b);
        b = b.wrapping_sub(a) ^ a.rotate_left(19);
        a = a.wrapping_add(c);
        c = c.wrapping_sub(b) ^ b.rotate_left(4);
        b = b.wrapping_add(a);
        self.0 = [a, b, c];
    }

    fn end(self) -> u64 {
        let [mut a, mut b, mut c] = self.0;
        c = (c ^ b).wrapping_sub(b.rotate_left(14));
        a = (a ^ c).wrapping_sub(c.rotate_left(11));
        b = (b ^ a).wrapping_sub(a.rotate_left(25));
        c = (c ^ b).wrapping_sub(b.rotate_left(16));
        a = (a ^ c).wrapping_sub(c.rotate_left(4));
        b = (b ^ a).wrapping_sub(a.rotate_left(14));
        c = (c ^ b).wrapping_sub(b.rotate_left(24));
        u64::from(b) << 32 | u64::from(c)
    }
}

/// Hashes a word like PostgreSQL's hash_bytes_uint32_extended().
pub(super) fn hash_word(word: u32, seed: u64) -> u64 {
    let mut mixer = Mixer::new(4, seed);
    mixer.add([word, 0, 0]);
    mixer.end()
}

/// Hashes bytes like PostgreSQL's hash_bytes_extended(). With seed 0, the lower half equals hash_bytes().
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
