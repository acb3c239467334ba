//! Stages only the bytes that differ from a page's current contents, to keep the log small.

use crate::mtr::{MiniTxn, PageHandle};

/// The approximate overhead of a patch in bytes. Two differing ranges are merged if no more equal bytes than this lie between
/// them.
const PATCH_COST: usize = 4;
/// The approximate size in bytes of a patch that moves data within a page. For a shorter range, logging the
/// bytes is cheaper.
const MOVE_COST: usize = 8;

/// Returns the bits in which two words differ. The lowest belong to their first byte.
fn differing_bits(a: &[u8; 8], b: &[u8; 8]) -> u64 {
    u64::from_le_bytes(*a) ^ u64::from_le_bytes(*b)
}

/// Returns the length of the common prefix of two keys or values.
#[inline]
#[must_use]
pub fn common_prefix(a: &[u8], b: &[u8]) -> usize {
    let words = a.as_chunks::<8>().0.iter().zip(b.as_chunks::<8>().0);
    let len = 8 * words.take_while(|(x, y)| x == y).count();
    len + a[len..].iter().zip(&b[len..]).take_while(|(x, y)| x == y).count()
}

/// Returns the length of the common suffix of two keys or values.
#[inline]
#[must_use]
pub fn common_suffix(a: &[u8], b: &[u8]) -> usize {
    let words = a.as_rchunks::<8>().1.iter().rev().zip(b.as_rchunks::<8>().1.iter().rev());
    let len = 8 * words.take_while(|(x, y)| x == y).count();
    let bytes = a[..a.len() - len].iter().rev().zip(b[..b.len() - len].iter().rev());
    len + bytes.take_while(|(x, y)| x == y).count()
}

/// Calls `f` for each range in which the equally long `old` and `new` differ, merging nearby ranges.
fn differences(old: &[u8], new: &[u8], mut f: impl FnMut(usize, usize)) {
    let mut run: Option<(usize, usize)> = None;
    let mut note = |at: usize| {
        run = match run {
            Some((from, to)) if at - to <= PATCH_COST => Some((from, at + 1)),
            Some((from, to)) => {
                f(from, to);
                Some((at, at + 1))
            }
            None => Some((at, at + 1)),
        };
    };
    let ((old_words, old_rest), (new_words, new_rest)) = (old.as_chunks::<8>(), new.as_chunks::<8>());
    for (n, (a, b)) in old_words.iter().zip(new_words).enumerate() {
        let mut bits = differing_bits(a, b);
        while bits != 0 {
            let byte = bits.trailing_zeros() as usize / 8;
            note(8 * n + byte);
            bits &= !(0xff_u64 << (8 * byte));
        }
    }
    for (n, (a, b)) in old_rest.iter().zip(new_rest).enumerate() {
        if a != b {
            note(8 * old_words.len() + n);
        }
    }
    if let Some((from, to)) = run {
        f(from, to);
    }
}

/// Stages writing `new` at offset `at`, skipping the bytes that are already equal.
pub(super) fn stage_bytes(mtr: &mut MiniTxn<'_>, h: PageHandle, at: usize, new: &[u8]) {
    stage_diff(mtr, h, at, at, new);
}

/// Stages writing `new` at offset `at`, logging only the bytes that differ from those now at `source`. The caller ensures that
/// those bytes are at `at` by the time this patch is applied.
fn stage_diff(mtr: &mut MiniTxn<'_>, h: PageHandle, at: usize, source: usize, new: &[u8]) {
    // The ranges of a version header and a column or two need no allocation.
    let (mut first, mut further, mut count) = ([(0usize, 0usize); 4], Vec::new(), 0usize);
    differences(&mtr.bytes(h)[source..source + new.len()], new, |from, to| match first.get_mut(count) {
        Some(range) => (*range, count) = ((from, to), count + 1),
        None => further.push((from, to)),
    });
    for &(from, to) in first[..count].iter().chain(&further) {
        mtr.set(h, at + from, &new[from..to]);
    }
}

/// Stages writing the value `new` at `at`, given the old value of `old_len` bytes at `source`. The two locations are identical or
/// do not overlap. A common prefix or suffix is left in place or moved instead of being logged.
pub(super) fn stage_value(
    mtr: &mut MiniTxn<'_>,
    h: PageHandle,
    at: usize,
    source: usize,
    old_len: usize,
    new: &[u8],
) {
    if at == source && old_len == new.len() {
        return stage_bytes(mtr, h, at, new);
    }
    let old = &mtr.bytes(h)[source..source + old_len];
    let most = old_len.min(new.len());
    let tail = common_suffix(old, new);
    let tail = if tail > MOVE_COST { tail } else { 0 };
    // The first `head` bytes of the new value are compared with the old value. The bytes between them and the common suffix are
    // logged in full.
    let head = most - tail;
    let rest = &new[head..new.len() - tail];
    if tail > 0 {
        mtr.copy_within(h, source + old_len - tail, at + new.len() - tail, tail);
    }
    if at != source && head > MOVE_COST {
        mtr.copy_within(h, source, at, head);
        stage_diff(mtr, h, at, source, &new[..head]);
    } else if at == source {
        stage_diff(mtr, h, at, source, &new[..head]);
    } else if head > 0 {
        mtr.set(h, at, &new[..head]);
    }
    if !rest.is_empty() {
        mtr.set(h, at + head, rest);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        proptest::collection::vec(prop_oneof![12 => Just(0u8), 1 => any::<u8>()], 0..50)
    }

    proptest! {
        #[test]
        fn words_compare_as_their_bytes_do(a in bytes(), b in bytes()) {
            let prefix = a.iter().zip(&b).take_while(|(x, y)| x == y).count();
            let suffix = a.iter().rev().zip(b.iter().rev()).take_while(|(x, y)| x == y).count();
            prop_assert_eq!((common_prefix(&a, &b), common_suffix(&a, &b)), (prefix, suffix));
            let len = a.len().min(b.len());
            let mut patched = a[..len].to_vec();
            differences(&a[..len], &b[..len], |from, to| {
                assert!(a[from] != b[from] && a[to - 1] != b[to - 1]);
                patched[from..to].copy_from_slice(&b[from..to]);
            });
            prop_assert_eq!(&patched[..], &b[..len]);
        }
    }
}
