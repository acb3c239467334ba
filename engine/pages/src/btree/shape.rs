//! Reads the inner nodes of a tree, to measure it or to divide its keys into ranges of similar size.
//!
//! A caller continues by key and never by page number, because a node may be merged away between two calls.

use sextant_redo::PageId;

use super::Tree;
use super::descend::{MAX_RESTARTS, Target, Way, way};
use super::node::{CAPACITY, ENTRY, Node};
use crate::buffer::{BufferPool, ReadGuard, Step};

/// The maximum number of children of an inner node.
const CHILDREN_MAX: u64 = (CAPACITY / (ENTRY + size_of::<PageId>())) as u64;

/// A child of an inner node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Child {
    pub page: PageId,
    /// The key at which the next node of its level starts, if there is one.
    pub end: Option<Vec<u8>>,
}

/// An inner node under a shared latch.
pub(super) struct InnerNode<'p> {
    pub(super) guard: ReadGuard<'p>,
    /// The position of the child that holds the key that was searched for.
    pub(super) at: usize,
    /// The number of nodes on the level below, if all nodes have as many children as those on the search path.
    pub(super) nodes_below: usize,
    /// The number of nodes on the search path, including this one, that start at the key.
    starting_at_key: u64,
}

impl Tree {
    /// Returns the node for `key` at a level above the leaves, or `None` if the tree is lower or is being freed.
    pub(super) fn find_inner<'p>(
        &self,
        pool: &'p BufferPool,
        key: &[u8],
        level: u8,
    ) -> Step<Option<InnerNode<'p>>> {
        for _ in 0..MAX_RESTARTS {
            let (mut page, mut expected, mut nodes_below, mut starting_at_key) = (self.root, None, 1usize, 0);
            loop {
                let guard = pool.read(page)?;
                let node = Node(&guard);
                let next = way(*self, node, Target::At(key), level, expected);
                if matches!(next, Way::Here | Way::Down(_)) {
                    nodes_below = nodes_below.saturating_mul(node.count());
                    starting_at_key += u64::from(node.low() == key);
                }
                match next {
                    Way::Here => {
                        let at = node.search(key).unwrap_or_else(|n| n.saturating_sub(1));
                        return Ok(Some(InnerNode { guard, at, nodes_below, starting_at_key }));
                    }
                    Way::Right(right) => page = right,
                    Way::Down(child) => (page, expected) = (child, Some(node.level() - 1)),
                    Way::Restart if page == self.root => return Ok(None),
                    Way::Restart => break,
                }
            }
        }
        Ok(None)
    }

    /// Returns the level of the root, which is 0 if it is the only leaf.
    pub fn root_level(&self, pool: &BufferPool) -> Step<u8> {
        let root = pool.read(self.root)?;
        Ok(Node(&root).level())
    }

    /// Returns an upper bound on the number of entries whose values have at least `value_bytes`. It reads only the root.
    pub fn max_entries(&self, pool: &BufferPool, value_bytes: usize) -> Step<u64> {
        let guard = pool.read(self.root)?;
        let (level, count) = (Node(&guard).level(), Node(&guard).count() as u64);
        let Some(levels_between) = level.checked_sub(1) else { return Ok(count) };
        let leaves = CHILDREN_MAX.saturating_pow(levels_between.into()).saturating_mul(count);
        Ok(leaves.saturating_mul((CAPACITY / (ENTRY + value_bytes)) as u64))
    }

    /// Returns the node at `level` that holds `key`, followed by the later children of its parent. Returns the root if no
    /// level is above.
    pub fn nodes_from(&self, pool: &BufferPool, key: &[u8], level: u8) -> Step<Vec<Child>> {
        let Some(parent) = self.find_inner(pool, key, level.saturating_add(1))? else {
            return Ok(vec![Child { page: self.root, end: None }]);
        };
        let node = Node(&parent.guard);
        let child = |n: usize| Some(Child { page: node.child(n)?, end: start_of_child(node, n + 1) });
        Ok((parent.at..node.count()).filter_map(child).collect())
    }

    /// Counts a tree's pages incrementally, without reading leaves. Each call covers one parent of leaves, and also returns
    /// the key to pass next. The first key is empty. Concurrently added or removed pages may or may not be counted.
    pub fn count_pages_from(&self, pool: &BufferPool, key: &[u8]) -> Step<(u64, Option<Vec<u8>>)> {
        let Some(parent) = self.find_inner(pool, key, 1)? else { return Ok((key.is_empty().into(), None)) };
        let node = Node(&parent.guard);
        Ok((parent.starting_at_key + (node.count() - parent.at) as u64, node.high().map(<[u8]>::to_vec)))
    }
}

/// Returns the key at which child `n` of an inner node starts, or the node's high fence if it has no such child.
pub(super) fn start_of_child(node: Node<'_>, n: usize) -> Option<Vec<u8>> {
    match n < node.count() {
        true => Some([node.prefix(), node.suffix(n)].concat()),
        false => node.high().map(<[u8]>::to_vec),
    }
}
