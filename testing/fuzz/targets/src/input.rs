//! Interprets fuzzer input as a sequence of numbers and choices. Reads never fail: past the end of the input they return zero.

/// The unread part of a fuzzer input.
#[derive(Debug, Clone)]
pub struct Input<'a> {
    rest: &'a [u8],
}

impl<'a> Input<'a> {
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Input<'a> {
        Input { rest: bytes }
    }

    /// Whether the whole input has been consumed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// Reads up to `n` bytes.
    pub fn read_bytes(&mut self, n: usize) -> &'a [u8] {
        let (head, rest) = self.rest.split_at(n.min(self.rest.len()));
        self.rest = rest;
        head
    }

    /// Reads all remaining bytes.
    pub fn read_remaining(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }

    pub fn u8(&mut self) -> u8 {
        self.read_bytes(1).first().copied().unwrap_or(0)
    }

    pub fn u16(&mut self) -> u16 {
        u16::from_le_bytes([self.u8(), self.u8()])
    }

    /// Reads a variable-length integer. Small values take one byte, and every `u64` can be expressed.
    pub fn read_varint(&mut self) -> u64 {
        match self.u8() {
            255 => {
                let mut raw = [0; 8];
                let bytes = self.read_bytes(8);
                raw[..bytes.len()].copy_from_slice(bytes);
                u64::from_le_bytes(raw)
            }
            254 => u64::from(self.u16()),
            small => u64::from(small),
        }
    }

    /// Reads a number in `0..n`. `n` must be at least 1.
    pub fn read_below(&mut self, n: usize) -> usize {
        usize::from(self.u16()) % n
    }
}

/// Returns pseudo-random bytes for seeds. Uses xorshift, so that the bytes are the same on every machine.
#[must_use]
pub fn pseudo_random_bytes(seed: u64, len: usize) -> Vec<u8> {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> 32) as u8
    };
    (0..len).map(|_| next()).collect()
}
