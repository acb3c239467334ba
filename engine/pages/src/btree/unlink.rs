//! Removes an emptied leaf from the tree.
//!
//! In one MTR, the left sibling takes over the leaf's key range and right link, the parent loses its entry, and the page is marked
//! dead and freed. A search that reaches the dead page restarts.
//!
//! A leaf is unlinked only if it is not its parent's first child, and if the parent and left sibling can be
//! latched without waiting, because waiting for them would violate the latch order. Otherwise it stays in the
//! tree, empty, and receives later keys in its range. A queue that is filled at one end and drained at the
//! other thus leaves at most one empty leaf per parent. Sparse nodes are not merged, and inner nodes are
//! never removed.

use super::Tree;
use super::build::{Entry, NodeHeaderPlan, SplitKey, build, size};
use super::change::remove;
use super::descend::Target;
use super::node::{CAPACITY, Node};
use crate::buffer::{Step, StepInterruption};
use crate::mtr::{MiniTxn, PageHandle};
use crate::space::{PAGE_TYPE, page_type};

impl Tree {
    /// Unlinks a leaf whose last entry is being removed. Returns false and stages nothing if the leaf has to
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
        mtr.set(leaf, PAGE_TYPE, &[page_type::DEAD]);
        mtr.free(mtr.page(leaf))?;
        build(mtr, left, &plan, entries(node));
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

fn entries(node: Node<'_>) -> impl Iterator<Item = Entry<'_>> {
    let prefix = node.prefix();
    (0..node.count()).map(move |n| {
        let suffix = node.suffix(n);
        (SplitKey { prefix, suffix }, node.value(n))
    })
}
