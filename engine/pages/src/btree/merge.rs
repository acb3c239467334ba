//! Merges sibling nodes, and moves the root's only child into the root.
//!
//! One MTR spreads the siblings' entries evenly over the first of their pages, marks the other pages dead, frees them and
//! replaces the separators in the parent. Like a split, it latches the siblings from left to right, then the parent, and the
//! control page last. A search that arrives too late finds a dead page or fences that exclude its key (`descend`).

use std::ops::Range;

use sextant_redo::{PAGE_SIZE, PageId};

use super::Tree;
use super::build::{Entry, NodeHeaderPlan, build, entries, separator, size};
use super::change::{entry_size, insert, remove_all};
use super::descend::Target;
use super::node::{CAPACITY, ENTRY, Node, SLACK};
use crate::buffer::Step;
use crate::mtr::{MiniTxn, PageHandle};
use crate::space::{PAGE_TYPE, page_type};

/// The maximum bytes in a merged node. This is more than `sparse` aims at, because entries do not divide evenly and a wider
/// node may have a shorter key prefix.
const MERGED_MAX: usize = CAPACITY - SLACK / 2;

/// The low fence and the entries of a node after a merge.
struct Part {
    low: Vec<u8>,
    entries: Range<usize>,
}

/// The contents of adjacent siblings, as if they were one node.
struct Combined<'a> {
    header: NodeHeaderPlan<'a>,
    entries: Vec<Entry<'a>>,
    pages: &'a [PageId],
}

impl Combined<'_> {
    /// Divides the entries into `count` parts of similar size. Returns `None` if a part does not fit in a node.
    fn divide(&self, count: usize) -> Option<Vec<Part>> {
        let bytes_of = |(key, value): &Entry<'_>| entry_size(key.suffix.len(), value.len());
        let total: usize = self.entries.iter().map(bytes_of).sum();
        let mut parts = vec![Part { low: self.header.low.to_vec(), entries: 0..self.entries.len() }];
        let mut before = 0;
        for (n, entry) in self.entries.iter().enumerate() {
            if n > 0 && (before + bytes_of(entry) / 2) * count > total * parts.len() {
                parts.last_mut()?.entries.end = n;
                let low = separator(self.header.level, self.entries[n - 1].0, entry.0);
                parts.push(Part { low, entries: n..self.entries.len() });
            }
            before += bytes_of(entry);
        }
        let fits = |n: usize| size(&self.header_of(&parts, n), self.entries_of(&parts[n])) <= MERGED_MAX;
        (0..parts.len()).all(fits).then_some(parts)
    }

    fn header_of<'p>(&'p self, parts: &'p [Part], n: usize) -> NodeHeaderPlan<'p> {
        let (high, right) = match parts.get(n + 1) {
            Some(next) => (Some(&next.low[..]), Some(self.pages[n + 1])),
            None => (self.header.high, self.header.right),
        };
        NodeHeaderPlan { root: self.header.root, level: self.header.level, low: &parts[n].low, high, right }
    }

    fn entries_of(&self, part: &Part) -> impl Iterator<Item = Entry<'_>> {
        self.entries[part.entries.clone()].iter().copied()
    }
}

impl Tree {
    /// Merges the nodes in `pages` into `fewest` or more nodes, and returns the number of pages freed. It changes nothing
    /// unless they are still adjacent children of one parent at `level`, and fit in fewer pages.
    pub(super) fn merge(
        &self,
        mtr: &mut MiniTxn<'_>,
        pages: &[PageId],
        level: u8,
        fewest: usize,
    ) -> Step<usize> {
        let Some(handles) = self.latch_adjacent(mtr, pages, level)? else { return Ok(0) };
        let copies: Vec<[u8; PAGE_SIZE]> = handles.iter().map(|h| *mtr.bytes(*h)).collect();
        let [first, .., last] = &copies[..] else { return Ok(0) };
        let (low, high, right) = (Node(first).low(), Node(last).high(), Node(last).right());
        let combined = Combined {
            header: NodeHeaderPlan { root: self.root, level, low, high, right },
            entries: copies.iter().flat_map(|copy| entries(Node(copy))).collect(),
            pages,
        };
        let Some(parts) = (fewest..pages.len()).find_map(|count| combined.divide(count)) else {
            return Ok(0);
        };
        let parent = self.find_to_change(mtr, Target::At(low), level + 1, true)?;
        if !replace_children(mtr, parent, pages, &parts) {
            return Ok(0);
        }
        for (n, part) in parts.iter().enumerate() {
            build(mtr, handles[n], &combined.header_of(&parts, n), combined.entries_of(part));
        }
        for emptied in &handles[parts.len()..] {
            free_node(mtr, *emptied)?;
        }
        Ok(pages.len() - parts.len())
    }

    /// Latches `pages`, or returns `None` if they are no longer consecutive nodes at `level`.
    fn latch_adjacent(
        &self,
        mtr: &mut MiniTxn<'_>,
        pages: &[PageId],
        level: u8,
    ) -> Step<Option<Vec<PageHandle>>> {
        let mut handles = Vec::with_capacity(pages.len());
        for (n, page) in pages.iter().enumerate() {
            let h = mtr.latch(*page)?;
            let node = Node(mtr.bytes(h));
            let is_linked = pages.get(n + 1).is_none_or(|next| node.right() == Some(*next));
            if !(node.is_of(self.root) && node.level() == level && is_linked) {
                return Ok(None);
            }
            handles.push(h);
        }
        Ok(Some(handles))
    }

    /// Moves the node in `page` into the root if it is the root's only child. Returns the number of pages freed.
    pub(super) fn collapse_root(&self, mtr: &mut MiniTxn<'_>, page: PageId) -> Step<usize> {
        let (child, root) = (mtr.latch(page)?, mtr.latch(self.root)?);
        let above = Node(mtr.bytes(root));
        if above.level() == 0 || above.count() != 1 || above.child(0) != Some(page) {
            return Ok(0);
        }
        let copy = *mtr.bytes(child);
        let node = Node(&copy);
        let header =
            NodeHeaderPlan { root: self.root, level: node.level(), low: &[], high: None, right: None };
        if !node.is_of(self.root) || size(&header, entries(node)) > CAPACITY {
            return Err(self.damaged().into());
        }
        build(mtr, root, &header, entries(node));
        free_node(mtr, child)?;
        Ok(1)
    }
}

/// Replaces the parent's entries for the consecutive nodes `pages` by entries for `parts`. Returns false and stages nothing
/// if the last nodes have another parent by now, or if the new separators do not fit.
fn replace_children(mtr: &mut MiniTxn<'_>, parent: PageHandle, pages: &[PageId], parts: &[Part]) -> bool {
    let node = Node(mtr.bytes(parent));
    let Some(at) = node.search(&parts[0].low).ok().filter(|at| at + pages.len() <= node.count()) else {
        return false;
    };
    let (prefix, old) = (node.prefix_len(), (at + 1..at + pages.len()).collect::<Vec<_>>());
    let overhead = ENTRY + size_of::<PageId>();
    let released: usize = old.iter().map(|n| overhead + node.suffix(*n).len()).sum();
    let needed: usize = parts[1..].iter().map(|part| overhead + part.low.len() - prefix).sum();
    if needed > node.free() + released {
        return false;
    }
    mtr.track_staged(parent);
    remove_all(mtr, parent, &old);
    for (n, part) in parts.iter().enumerate().skip(1) {
        insert(mtr, parent, at + n, &part.low[prefix..], &pages[n].0.to_le_bytes());
    }
    true
}

/// Frees the page of a node, and marks it so that a search that still reaches it restarts.
pub(super) fn free_node(mtr: &mut MiniTxn<'_>, h: PageHandle) -> Step<()> {
    mtr.set(h, PAGE_TYPE, &[page_type::DEAD]);
    mtr.free(mtr.page(h))
}
