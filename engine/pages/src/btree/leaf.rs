//! Copies whole leaves out of the cache, so that scans can read them without a latch. Copying eight kilobytes takes less time than
//! examining a few entries.

use std::ops::{Bound, Range};

use sextant_redo::{PAGE_SIZE, PageId};

use super::node::Node;
use super::read::resume_after;
use super::shape::start_of_child;
use super::{PositionHint, Resume, Tree};
use crate::buffer::{BufferPool, FrameLocation, Step};

/// A read-only view of the entries in a copied leaf.
#[derive(Clone, Copy)]
pub struct Leaf<'a> {
    node: Node<'a>,
    first: usize,
}

impl<'a> Leaf<'a> {
    /// Wraps a page copied by [`Tree::copy_leaf`], starting at entry `first`.
    #[must_use]
    pub fn new(page: &'a [u8; PAGE_SIZE], first: usize) -> Leaf<'a> {
        Leaf { node: Node(page), first }
    }

    /// Returns the prefix shared by all keys in the leaf.
    #[must_use]
    pub fn prefix(&self) -> &'a [u8] {
        self.node.prefix()
    }

    /// Returns each entry's key suffix and the byte range of its value in the page.
    #[inline]
    pub fn entries(&self) -> impl Iterator<Item = (&'a [u8], Range<usize>)> + use<'a> {
        let node = self.node;
        (self.first..node.count()).map(move |n| {
            let cell = node.cell(n);
            let start = cell.value_offset();
            // In a damaged page, a value that would extend beyond the page is treated as empty.
            let value =
                if start + cell.value_len <= PAGE_SIZE { start..start + cell.value_len } else { 0..0 };
            (node.0.get(cell.key_offset()..start).unwrap_or_default(), value)
        })
    }
}

/// The result of [`Tree::copy_leaf`].
pub struct CopiedLeaf {
    /// The index of the leaf's first entry that satisfies the scan's lower bound.
    pub first: usize,
    /// The point at which the scan continues after this leaf.
    pub next: Resume,
    /// The leaf's cache location if it is a bulk-read page. The scan passes it to [`BufferPool::release_bulk_read_frame`] when it is done with the
    /// leaf.
    pub guest: Option<FrameLocation>,
}

/// The next leaves that a scan will read, for prefetching.
#[derive(Debug, Default)]
pub struct UpcomingLeaves {
    /// The page numbers of the leaves.
    pub pages: Vec<PageId>,
    /// The estimated number of leaves in the whole tree.
    pub in_all: usize,
    /// The lowest key of the leaf that follows the listed ones, if there is one.
    pub behind: Option<Vec<u8>>,
}

impl Tree {
    /// Appends to `out` a copy of the leaf page that holds the first key at or after the bound.
    pub fn copy_leaf(&self, pool: &BufferPool, from: Bound<&[u8]>, out: &mut Vec<u8>) -> Step<CopiedLeaf> {
        self.copy_next_leaf(pool, from, &mut PositionHint::default(), out)
    }

    /// Like [`Tree::copy_leaf`], for a scan. It looks at `near` first, and points that to the right sibling.
    pub fn copy_next_leaf(
        &self,
        pool: &BufferPool,
        from: Bound<&[u8]>,
        near: &mut PositionHint,
        out: &mut Vec<u8>,
    ) -> Step<CopiedLeaf> {
        let (leaf, Ok(first) | Err(first)) = match from {
            Bound::Included(key) => self.find_near(pool, key, near)?,
            _ => self.leaf_from(pool, from).map(|(leaf, first)| (leaf, Ok(first)))?,
        };
        out.extend_from_slice(&leaf[..]);
        let copied = CopiedLeaf { first, next: resume_after(Node(&leaf)), guest: leaf.bulk_read_location() };
        let right = Node(&leaf).right();
        drop(leaf);
        *near = PositionHint::start_of(right.and_then(|page| pool.prefetch_resident(page)));
        Ok(copied)
    }

    /// Returns up to `most` leaves from `key` on, and up to `end` if given, that are children of a single parent node.
    pub fn leaves_from(
        &self,
        pool: &BufferPool,
        (key, end): (&[u8], Option<&[u8]>),
        most: usize,
    ) -> Step<UpcomingLeaves> {
        let Some(parent) = self.find_inner(pool, key, 1)? else { return Ok(UpcomingLeaves::default()) };
        let node = Node(&parent.guard);
        let end = end.filter(|end| key < *end && node.high().is_none_or(|high| *end < high));
        let end = end.map_or(node.count(), |end| node.search(end).unwrap_or_else(|n| n));
        let end = end.min(parent.at.saturating_add(most));
        let pages = (parent.at..end).filter_map(|n| node.child(n)).collect();
        Ok(UpcomingLeaves { pages, in_all: parent.nodes_below, behind: start_of_child(node, end) })
    }
}
