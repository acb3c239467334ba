//! Leaves copied out of the cache whole, to be read without their latch: eight kilobytes are copied in less time than it takes to
//! look at a few entries.

use std::ops::{Bound, Range};

use sextant_redo::{PAGE_SIZE, PageId};

use super::node::Node;
use super::read::behind;
use super::{Resume, Tree};
use crate::buffer::{BufferPool, Spot, Step};

/// Entries of a leaf that was copied.
#[derive(Clone, Copy)]
pub struct Leaf<'a> {
    node: Node<'a>,
    first: usize,
}

impl<'a> Leaf<'a> {
    /// Reads a page of [`Tree::copy_leaf`], from the entry on that it named.
    #[must_use]
    pub fn new(page: &'a [u8; PAGE_SIZE], first: usize) -> Leaf<'a> {
        Leaf { node: Node(page), first }
    }

    /// What every key starts with.
    #[must_use]
    pub fn prefix(&self) -> &'a [u8] {
        self.node.prefix()
    }

    /// The entries: of each what follows the prefix in its key, and where its value lies in the page.
    pub fn entries(&self) -> impl Iterator<Item = (&'a [u8], Range<usize>)> + use<'a> {
        let node = self.node;
        (self.first..node.count()).map(move |n| {
            let cell = node.cell(n);
            let start = cell.value_at();
            // As everywhere, what would reach outside of a damaged page is empty.
            let value = if start + cell.value <= PAGE_SIZE { start..start + cell.value } else { 0..0 };
            (node.suffix(n), value)
        })
    }
}

/// What [`Tree::copy_leaf`] says of a leaf.
pub struct Copied {
    /// The entry that was looked for.
    pub first: usize,
    /// How to go on.
    pub next: Resume,
    /// Where the leaf is if it is a guest of the cache: to be given to [`BufferPool::let_go`] by a scan that needs it no more.
    pub guest: Option<Spot>,
}

/// Leaves that a scan comes to next.
#[derive(Debug, Default)]
pub struct Leaves {
    /// Their pages.
    pub pages: Vec<PageId>,
    /// About how many the whole tree has.
    pub in_all: usize,
    /// The least key of the leaf behind them, if there is one.
    pub behind: Option<Vec<u8>>,
}

impl Tree {
    /// Appends the page of the leaf to `out` that has the first key from a bound on.
    pub fn copy_leaf(&self, pool: &BufferPool, from: Bound<&[u8]>, out: &mut Vec<u8>) -> Step<Copied> {
        let (leaf, first) = self.leaf_from(pool, from)?;
        out.extend_from_slice(&leaf[..]);
        Ok(Copied { first, next: behind(Node(&leaf)), guest: leaf.guest() })
    }

    /// The leaves from a key on, and up to another if there is one, as far as one node above them names them, and at most so many.
    pub fn leaves_from(
        &self,
        pool: &BufferPool,
        (key, end): (&[u8], Option<&[u8]>),
        most: usize,
    ) -> Step<Leaves> {
        let (mut page, mut in_all) = (self.root, 1);
        loop {
            let guard = pool.read(page)?;
            let node = Node(&guard);
            if !node.is_of(self.root) || node.level() == 0 {
                return Ok(Leaves::default());
            }
            if let (Some(high), Some(right)) = (node.high(), node.right())
                && key >= high
            {
                page = right;
                continue;
            }
            let first = node.search(key).unwrap_or_else(|n| n.saturating_sub(1));
            // As if all nodes of a level had as many children as the one on the way.
            in_all *= node.count();
            if node.level() == 1 {
                let end = end.filter(|end| key < *end && node.high().is_none_or(|high| *end < high));
                let end = end.map_or(node.count(), |end| node.search(end).unwrap_or_else(|n| n));
                let end = end.min(first.saturating_add(most));
                let pages = (first..end).filter_map(|n| node.child(n)).collect();
                let behind = match end < node.count() {
                    true => Some([node.prefix(), node.suffix(end)].concat()),
                    false => node.high().map(<[u8]>::to_vec),
                };
                return Ok(Leaves { pages, in_all, behind });
            }
            let Some(child) = node.child(first) else { return Ok(Leaves::default()) };
            page = child;
        }
    }
}
