//! Removes an emptied leaf from the tree.
//!
//! In one MTR, the left sibling takes over the leaf's key range and right link, the parent loses its entry, and the page is marked
//! dead and freed. A search that reaches the dead page restarts.
//!
//! A leaf is unlinked only if it is not its parent's first child, and if the parent and left sibling can be
//! latched without waiting, because waiting for them would violate the latch order. Otherwise it stays in the
//! tree, empty, until it receives keys or is merged (`sparse`).

use super::Tree;
use super::build::{NodeHeaderPlan, build, entries, size};
use super::change::{remove, set_right};
use super::descend::Target;
use super::merge::free_node;
use super::node::{CAPACITY, Node};
use crate::buffer::{Step, StepInterruption};
use crate::mtr::{MiniTxn, PageHandle};

impl Tree {
    /// Unlinks a leaf whose last entries are being removed. Returns false and stages nothing if the leaf has to
    /// stay in the tree.
    pub(super) fn unlink(&self, mtr: &mut MiniTxn<'_>, leaf: PageHandle) -> Step<bool> {
        let low = Node(mtr.bytes(leaf)).low().to_vec();
        if low.is_empty() {
            return Ok(false);
        }
        let (parent, at, left) = match self.latch_neighbours(mtr, leaf, &low) {
            Ok(Some(latched)) => latched,
            Ok(None) | Err(StepInterruption::Contended(_)) => return Ok(false),
            Err(stop) => return Err(stop),
        };
        let (left_copy, leaf_copy) = (*mtr.bytes(left), *mtr.bytes(leaf));
        let (node, gone) = (Node(&left_copy), Node(&leaf_copy));
        let plan = NodeHeaderPlan {
            root: self.root,
            level: 0,
            low: node.low(),
            high: gone.high(),
            right: gone.right(),
        };
        if size(&plan, entries(node)) > CAPACITY {
            return Ok(false);
        }
        free_node(mtr, leaf)?;
        match gone.right().zip(gone.high()) {
            // The entries need not be logged again if they keep their prefix.
            Some((right, high))
                if high.starts_with(node.prefix()) && high.len() <= node.free() + low.len() =>
            {
                set_right(mtr, left, right, high);
            }
            _ => build(mtr, left, &plan, entries(node)),
        }
        remove(mtr, parent, at);
        Ok(true)
    }

    /// Latches the parent and left sibling without waiting, and returns them with the leaf's position in the parent. Returns
    /// `None` if the leaf is the parent's first child.
    fn latch_neighbours(
        &self,
        mtr: &mut MiniTxn<'_>,
        leaf: PageHandle,
        low: &[u8],
    ) -> Step<Option<(PageHandle, usize, PageHandle)>> {
        let page = mtr.page(leaf);
        let parent = self.find_to_change(mtr, Target::At(low), 1, false)?;
        let node = Node(mtr.bytes(parent));
        let Ok(at) = node.search(low) else {
            return Ok(None);
        };
        let before = at.checked_sub(1).and_then(|n| node.child(n));
        let (Some(before), true) = (before, node.child(at) == Some(page)) else {
            return Ok(None);
        };
        let (left, _) = mtr.try_latch(before)?;
        mtr.make_staged_visible(left);
        let sibling = Node(mtr.bytes(left));
        let joined = sibling.is_of(self.root) && sibling.level() == 0 && sibling.right() == Some(page);
        Ok(joined.then_some((parent, at, left)))
    }
}
