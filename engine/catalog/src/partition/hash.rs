//! Hashes partition keys as PostgreSQL does, so that rows dumped from a PostgreSQL hash partition belong to the same partition
//! here. Types whose PostgreSQL hash depends on the value's internals (numeric, floating point) hash their index key instead.

use sextant_values::key::KeyOrder;
use sextant_values::{Datum, key, trim_blanks};

use crate::objects::index::IndexColumn;

/// PostgreSQL's HASH_PARTITION_SEED.
const SEED: u64 = 0x7A5B_2236_7996_DCFD;

/// Returns the combined hash of a row's partition key values, ignoring NULLs.
pub(crate) fn hash_row(values: &[Datum], keys: &[IndexColumn]) -> u64 {
    let known = values.iter().zip(keys).filter(|(value, _)| !value.is_null());
    known.fold(0, |sum, (value, key)| combine(sum, hash(value, key)))
}

/// Combines two hashes like PostgreSQL's hash_combine64().
fn combine(a: u64, b: u64) -> u64 {
    a ^ b.wrapping_add(0x49a0_f4dd_15e5_a8e3).wrapping_add(a << 54).wrapping_add(a >> 7)
}

fn hash(value: &Datum, of: &IndexColumn) -> u64 {
    match value {
        Datum::Int2(n) => hash_number(i32::from(*n) as u32),
        Datum::Int4(n) => hash_number(*n as u32),
        Datum::Date(n) => hash_number(*n as u32),
        Datum::Oid(n) => hash_number(*n),
        Datum::Enum(label) => hash_number(label.oid),
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) => hash_number(fold_int8_for_hash(*n)),
        // Strings that are equal under the collation must have the same hash.
        Datum::Text(_) if !of.ty.text_order().is_deterministic() => hash_key(value, of),
        Datum::Text(text) if of.ty.oid == sextant_values::oids::BPCHAR => {
            hash_bytes(trim_blanks(text).as_bytes())
        }
        Datum::Text(text) if of.ty.oid == sextant_values::oids::CITEXT => {
            hash_bytes(text.to_lowercase().as_bytes())
        }
        Datum::Text(text) => hash_bytes(text.as_bytes()),
        Datum::Bytea(bytes) => hash_bytes(bytes),
        other => hash_key(other, of),
    }
}

/// Hashes the index key encoding of a value.
fn hash_key(value: &Datum, of: &IndexColumn) -> u64 {
    let mut bytes = Vec::new();
    key::encode(value, of.ty, KeyOrder::default(), &mut bytes);
    hash_bytes(&bytes)
}

/// The state of Bob Jenkins' lookup3 hash, as in PostgreSQL's hash_bytes_uint32_extended().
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

/// Folds a 64-bit integer into the 32 bits that are hashed. A value that fits in 32 bits is unchanged.
pub fn fold_int8_for_hash(n: i64) -> u32 {
    let (low, high) = (n as u32, (n >> 32) as u32);
    low ^ if n >= 0 { high } else { !high }
}

fn hash_number(n: u32) -> u64 {
    let mut mixer = Mixer::new(4, SEED);
    mixer.add([n, 0, 0]);
    mixer.end()
}

fn hash_bytes(bytes: &[u8]) -> u64 {
    hash_bytes_extended(bytes, SEED)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_those_of_postgresql() {
        // The expected values come from hashint4extended(1, 8816678312871386365) and related functions.
        assert_eq!(hash_number(1) as i64, 5_968_994_663_651_403_477);
        assert_eq!(hash_bytes(b"hello") as i64, -2_635_279_551_741_001_039);
        assert_eq!(hash_bytes(b"hello world, how are you") as i64, -5_693_038_418_912_497_156);
    }
}
