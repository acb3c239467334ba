//! Frees a whole tree incrementally from its right end, in mini-transactions of bounded size. Leaves are freed by the page numbers
//! in their parents, without being read.

use super::Tree;
use super::change::{remove, truncate};
use super::node::Node;
use crate::buffer::Step;
use crate::mtr::MiniTxn;
use crate::space::{PAGE_TYPE, page_type};

/// The number of leaves freed in one MTR. This logs under two kilobytes, and latches the control page, which every split needs,
/// for only microseconds.
pub const LEAVES_FREED_PER_MTR: usize = 32;

/// The result of one call of [`Tree::free_page_batch`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FreeProgress {
    /// The number of pages freed.
    pub pages: usize,
    /// Whether the root was freed, so that the tree no longer exists.
    pub root: bool,
}

impl Tree {
    /// Frees some pages at the right end of the tree, with the root last. The tree must no longer be in use, and nothing may refer
    /// to the root once it is freed, because the page will be reused. A crash between two calls is safe.
    ///
    /// # Errors
    /// [`crate::buffer::StorageError::Corrupt`] if the root page is not the root of a tree.
    pub fn free_page_batch(&self, mtr: &mut MiniTxn<'_>) -> Step<FreeProgress> {
        let mut h = mtr.latch(self.root)?;
        if !Node(mtr.bytes(h)).is_of(self.root) {
            return Err(self.damaged().into());
        }
        let mut parent = None;
        loop {
            let node = Node(mtr.bytes(h));
            let (level, count) = (node.level(), node.count());
            if level == 0 || count == 0 {
                break;
            }
            let last = node.child(count - 1).ok_or_else(|| self.damaged())?;
            if level == 1 {
                let keep = count.saturating_sub(LEAVES_FREED_PER_MTR);
                let leaves: Vec<_> = (keep..count).filter_map(|n| node.child(n)).collect();
                truncate(mtr, h, keep);
                for leaf in &leaves {
                    mtr.free(*leaf)?;
                }
                return Ok(FreeProgress { pages: leaves.len(), root: false });
            }
            parent = Some((h, count - 1));
            h = mtr.latch(last)?;
        }
        mtr.set(h, PAGE_TYPE, &[page_type::DEAD]);
        if parent.is_none() {
            // Clear the leaf hints. The freed leaves still carry this root's page number, so they would look valid if that page
            // became the root of another tree.
            mtr.pool().clear_leaf_hints();
        }
        mtr.free(mtr.page(h))?;
        if let Some((parent, at)) = parent {
            remove(mtr, parent, at);
        }
        Ok(FreeProgress { pages: 1, root: parent.is_none() })
    }
}
