//! Compares byte strings that are usually short, such as keys, without a call.

/// Whether two strings have the same bytes. Short ones are compared as two words, which may overlap. An empty one must not reach
/// `memcmp`, because its masked load from a dangling address takes hundreds of cycles.
#[inline(always)]
pub(crate) fn are_equal(a: &[u8], b: &[u8]) -> bool {
    fn have_equal_ends<const N: usize>(a: &[u8], b: &[u8]) -> bool {
        (a.first_chunk::<N>() == b.first_chunk()) & (a.last_chunk::<N>() == b.last_chunk())
    }
    a.len() == b.len()
        && match b.len() {
            0..2 => have_equal_ends::<1>(a, b),
            2..4 => have_equal_ends::<2>(a, b),
            4..8 => have_equal_ends::<4>(a, b),
            8..16 => have_equal_ends::<8>(a, b),
            16..=32 => have_equal_ends::<16>(a, b),
            _ => a == b,
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_counts_for_equality() {
        for len in 0..40 {
            let text = vec![b'a'; len];
            assert!(are_equal(&text, &text.clone()) && !are_equal(&text, &vec![b'a'; len + 1]));
            for at in 0..len {
                let mut other = text.clone();
                other[at] = b'b';
                assert!(!are_equal(&text, &other), "byte {at} of {len}");
            }
        }
    }
}
