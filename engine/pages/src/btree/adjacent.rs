//! Reads or replaces several entries of one leaf under one latch.

use std::ops::Range;

use super::change::{grow_all, replace};
use super::descend::{PositionHint, Target};
use super::node::Node;
use super::{Tree, max_value};
use crate::buffer::{BufferPool, Step};
use crate::mtr::MiniTxn;

impl Tree {
    /// Calls `f` with the first keys and their values, while their entries are in one cached leaf
    /// and `f` returns true. It runs under the leaf's shared latch, so it must not access the pool.
    pub fn lookup_adjacent<const N: usize>(
        &self,
        pool: &BufferPool,
        mut keys: impl Iterator<Item = [u8; N]>,
        near: &mut PositionHint,
        mut f: impl FnMut([u8; N], &[u8]) -> bool,
    ) {
        let Some(first) = keys.next() else { return };
        let Ok((leaf, Ok(at))) = self.find_near(pool, &first, near) else { return };
        let node = Node(&leaf);
        let mut next = at;
        for key in std::iter::once(first).chain(keys) {
            let found = if node.has_key(next, &key) { Ok(next) } else { node.search(&key) };
            match found {
                Ok(n) if f(key, node.value(n)) => next = n + 1,
                _ => break,
            }
            near.next = next;
        }
    }

    /// Replaces the values of the first `entries`, while they are in one leaf and fit there.
    /// Each is a key and the length of its new value, or `None` for the same length. Returns their number.
    ///
    /// `f` gets an entry's position in `entries` and its value. It writes the new value into the buffer, or
    /// returns false to stop. It may latch and stage pages outside this tree.
    pub fn replace_in_leaf<const N: usize>(
        &self,
        mtr: &mut MiniTxn<'_>,
        entries: impl Iterator<Item = ([u8; N], Option<usize>)>,
        mut f: impl FnMut(usize, &[u8], &mut Vec<u8>, &mut MiniTxn<'_>) -> Step<bool>,
    ) -> Step<usize> {
        let mut entries = entries.peekable();
        let Some((first, _)) = entries.peek().copied() else { return Ok(0) };
        let leaf = self.find_to_change(mtr, Target::At(&first), 0, true)?;
        let (mut old, mut new, mut done, mut next) = (Vec::<u8>::new(), Vec::<u8>::new(), 0, 0);
        // Longer values are written at the end, together. Each has its entry and its place in `longer`.
        let (mut grown, mut longer, mut growth) = (Vec::<(usize, Range<usize>)>::new(), Vec::<u8>::new(), 0);
        let mut is_layout_unchanged = true;
        for (key, len) in entries {
            // The staged changes move no key, so the search need not see them.
            let node = Node(mtr.bytes(leaf));
            let found = if node.has_key(next, &key) { Ok(next) } else { node.search(&key) };
            let Some(n) = found.ok().filter(|n| *n >= next || grown.is_empty()) else { break };
            // Values of the same length, in ascending order, do not touch each other and need no copy of the page.
            is_layout_unchanged &= n >= next && len.is_none_or(|len| len >= node.cell(n).value_len);
            if !is_layout_unchanged {
                mtr.make_staged_visible(leaf);
            }
            let node = Node(mtr.bytes(leaf));
            let cell = node.cell(n);
            let len = len.unwrap_or(cell.value_len);
            if len > max_value(N) || (len > cell.value_len && growth + len - cell.value_len > node.free()) {
                break;
            }
            old.clear();
            old.extend_from_slice(node.value(n));
            new.clear();
            if !f(done, &old, &mut new, mtr)? {
                break;
            }
            assert_eq!(new.len(), len, "a new value has the announced length");
            if len > cell.value_len {
                grown.push((n, longer.len()..longer.len() + len));
                longer.extend_from_slice(&new);
                growth += len - cell.value_len;
            } else {
                let is_replaced = replace(mtr, leaf, n, &new);
                assert!(is_replaced, "a value that does not grow fits in its place");
            }
            (done, next) = (done + 1, n + 1);
        }
        if !grown.is_empty() {
            mtr.make_staged_visible(leaf);
            let values: Vec<(usize, &[u8])> =
                grown.into_iter().map(|(n, place)| (n, &longer[place])).collect();
            grow_all(mtr, leaf, &values);
        }
        Ok(done)
    }
}
