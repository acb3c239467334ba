//! Stages only the bytes that differ from a page's current contents, to keep the log small.

use crate::mtr::{MiniTxn, PageHandle};

/// The approximate overhead of a patch in bytes. Two differing ranges are merged if no more equal bytes than this lie between
/// them.
const PATCH_COST: usize = 4;
/// The approximate size in bytes of a patch that moves data within a page. For a shorter range, logging the
/// bytes is cheaper.
const MOVE_COST: usize = 8;

/// Calls `f` for each range in which the equally long `old` and `new` differ, merging nearby ranges.
fn differences(old: &[u8], new: &[u8], mut f: impl FnMut(usize, usize)) {
    let mut run: Option<(usize, usize)> = None;
    // Most changes leave the end of a value alone, and a deletion all but its header.
    let chunks = old.as_rchunks::<16>().1.iter().rev().zip(new.as_rchunks::<16>().1.iter().rev());
    let end = old.len() - 16 * chunks.take_while(|(a, b)| old.len() == new.len() && a == b).count();
    for (at, _) in old[..end].iter().zip(new).enumerate().filter(|(_, (a, b))| a != b) {
        run = match run {
            Some((from, to)) if at - to <= PATCH_COST => Some((from, at + 1)),
            Some((from, to)) => {
                f(from, to);
                Some((at, at + 1))
            }
            None => Some((at, at + 1)),
        };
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
    let tail = old.iter().rev().zip(new.iter().rev()).take(most).take_while(|(a, b)| a == b).count();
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
