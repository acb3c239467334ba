//! Removes several entries of one leaf in one mini-transaction.

use super::Tree;
use super::change::remove_all;
use super::descend::Target;
use super::node::Node;
use crate::buffer::Step;
use crate::mtr::MiniTxn;

/// The result of [`Tree::delete_sorted`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Deleted {
    /// The number of leading keys that were handled, including those without an entry.
    pub done: usize,
    /// The number of entries removed.
    pub removed: usize,
}

impl Tree {
    /// Removes the entries of the first `keys`, while these ascend and belong to one leaf.
    ///
    /// `f` gets the position in `keys` and the value of each entry that exists, and returns whether to remove it. It
    /// runs under the leaf's exclusive latch, and may latch and stage pages outside this tree.
    pub fn delete_sorted<'k>(
        &self,
        mtr: &mut MiniTxn<'_>,
        keys: impl IntoIterator<Item = &'k [u8]>,
        mut f: impl FnMut(usize, &[u8], &mut MiniTxn<'_>) -> Step<bool>,
    ) -> Step<Deleted> {
        let mut keys = keys.into_iter().peekable();
        let Some(mut previous) = keys.peek().copied() else { return Ok(Deleted::default()) };
        let leaf = self.find_to_change(mtr, Target::At(previous), 0, true)?;
        let (mut value, mut positions, mut done, mut next) = (mtr.take_scratch(), Vec::new(), 0, 0);
        for key in keys {
            let node = Node(mtr.bytes(leaf));
            if key < previous || node.high().is_some_and(|high| key >= high) {
                break;
            }
            let found = if node.has_key(next, key) { Some(next) } else { node.search(key).ok() };
            if let Some(n) = found.filter(|n| *n >= next) {
                value.clear();
                value.extend_from_slice(node.value(n));
                if f(done, &value, mtr)? {
                    positions.push(n);
                }
                next = n + 1;
            }
            (previous, done) = (key, done + 1);
        }
        mtr.return_scratch(value);
        let empties_leaf = !positions.is_empty() && positions.len() == Node(mtr.bytes(leaf)).count();
        if !(empties_leaf && self.unlink(mtr, leaf)?) {
            remove_all(mtr, leaf, &positions);
        }
        Ok(Deleted { done, removed: positions.len() })
    }
}
