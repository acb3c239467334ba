//! Finds sparse nodes and chooses the siblings to merge them with.
//!
//! Up to four adjacent children of one parent are merged if their entries fit in fewer nodes that are no fuller than after
//! a bulk load. Siblings therefore stay at least three quarters as full as freshly loaded ones. Merging only pairs would
//! guarantee half.
//!
//! The choice is made under one shared latch at a time, so it may be outdated. `merge` validates it.

use std::cmp::Reverse;
use std::ops::Range;

use sextant_redo::{PAGE_SIZE, PageId};

use super::Tree;
use super::descend::Target;
use super::node::{CAPACITY, Node, SLACK};
use crate::buffer::{BufferPool, Step, StorageError};
use crate::sync::yield_now;

/// The maximum number of nodes in one merge.
const GROUP_MAX: usize = 4;
/// The number of leaves after which a pass lets other tasks run.
const LEAVES_PER_YIELD: usize = 32;

/// How full a node is.
#[derive(Debug, Clone, Copy)]
struct Fill {
    /// The bytes of the entries.
    used: usize,
    /// The bytes that a bulk load would fill with entries.
    room: usize,
}

impl Fill {
    fn of(node: Node<'_>) -> Fill {
        let fences = node.low().len() + node.high().map_or(0, <[u8]>::len);
        Fill {
            used: CAPACITY.saturating_sub(node.free() + fences),
            room: (CAPACITY - SLACK).saturating_sub(fences).max(1),
        }
    }

    /// Whether `nodes` such nodes would fit in one fewer.
    fn is_sparse_among(self, nodes: usize) -> bool {
        self.used * nodes <= self.room * (nodes - 1)
    }
}

/// Adjacent siblings whose entries probably fit in fewer nodes.
#[derive(Debug, PartialEq, Eq)]
struct Group {
    siblings: Range<usize>,
    needed: usize,
}

/// Returns the groups that contain sibling `at`. Those that free the most pages come first, and of these the smallest.
fn groups(fills: &[Option<Fill>], at: usize) -> Vec<Group> {
    let group = |siblings: Range<usize>| {
        let (mut used, mut room) = (0, CAPACITY);
        for fill in fills.get(siblings.clone())? {
            let fill = (*fill)?;
            (used, room) = (used + fill.used, room.min(fill.room));
        }
        let needed = usize::div_ceil(used, room).max(1);
        (needed < siblings.len()).then_some(Group { siblings, needed })
    };
    let ranges = (0..=at).flat_map(|start| (at + 1..=start + GROUP_MAX).map(move |end| start..end));
    let mut found: Vec<Group> = ranges.filter_map(group).collect();
    found.sort_by_key(|group| (Reverse(group.siblings.len() - group.needed), group.needed));
    found
}

/// The children of one parent that a node could be merged with.
struct Siblings {
    pages: Vec<PageId>,
    /// The position of the node itself in `pages`.
    at: usize,
    /// The number of all children of the parent.
    children: usize,
}

impl Tree {
    /// Merges the sparse leaves that cover `first..=last` with their siblings, and likewise their ancestors. Returns the
    /// number of pages freed. It reads every leaf of the range, and the caller must keep the tree from being freed.
    ///
    /// Nothing is merged in a volume that older builds may read, because they expect inner nodes to stay.
    pub async fn merge_sparse(
        &self,
        pool: &BufferPool,
        first: &[u8],
        last: &[u8],
    ) -> Result<usize, StorageError> {
        let (mut key, mut freed, mut leaves) = (first.to_vec(), 0, 0usize);
        loop {
            let (pages, next) = self.merge_on_path(pool, &key).await?;
            freed += pages;
            let Some(next) = next.filter(|next| next.as_slice() <= last) else { return Ok(freed) };
            (key, leaves) = (next, leaves + 1);
            if leaves.is_multiple_of(LEAVES_PER_YIELD) {
                yield_now().await;
            }
        }
    }

    /// Does one step of [`Tree::merge_sparse`], and returns the key to pass next, or `None` at the end of the tree.
    pub async fn merge_sparse_from(
        &self,
        pool: &BufferPool,
        from: &[u8],
    ) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.merge_on_path(pool, from).await?.1)
    }

    /// Makes at most one merge on each level of the path to `key`. Returns the number of pages freed and the key to
    /// continue at. That is the same key after a merge, which gives nodes new siblings.
    async fn merge_on_path(
        &self,
        pool: &BufferPool,
        key: &[u8],
    ) -> Result<(usize, Option<Vec<u8>>), StorageError> {
        if !pool.has_aging_format() {
            return Ok((0, None));
        }
        let read_leaf = || {
            let leaf = self.find_leaf(pool, Target::At(key))?;
            Ok((Fill::of(Node(&leaf)), Node(&leaf).high().map(<[u8]>::to_vec)))
        };
        let (mut fill, next) = pool.run(read_leaf).await?;
        let mut freed = 0;
        for level in 0..u8::MAX {
            let Some((siblings, parent)) = pool.run(|| self.siblings(pool, key, level)).await? else { break };
            if siblings.children == 1 {
                let child = siblings.pages[0];
                if pool.run(|| self.root_level(pool)).await? == level + 1 {
                    freed += Box::pin(pool.write(|mtr| self.collapse_root(mtr, child))).await?.0;
                }
            } else if fill.is_sparse_among(GROUP_MAX) {
                freed += Box::pin(self.merge_among(pool, &siblings, level, fill)).await?;
            }
            // The parent of a full leaf can be sparse too, because emptied leaves are unlinked at once.
            if !parent.is_sparse_among(GROUP_MAX) {
                break;
            }
            fill = parent;
        }
        Ok((freed, if freed > 0 { Some(key.to_vec()) } else { next }))
    }

    /// Returns the nearest siblings of the node for `key` at `level`, and the fill of their parent.
    fn siblings(&self, pool: &BufferPool, key: &[u8], level: u8) -> Step<Option<(Siblings, Fill)>> {
        let Some(parent) = self.find_inner(pool, key, level + 1)? else { return Ok(None) };
        let node = Node(&parent.guard);
        let (first, children) = (parent.at.saturating_sub(GROUP_MAX - 1), node.count());
        let pages: Option<Vec<PageId>> =
            (first..children.min(parent.at + GROUP_MAX)).map(|n| node.child(n)).collect();
        let pages = pages.ok_or_else(|| self.damaged())?;
        Ok(Some((Siblings { pages, at: parent.at - first, children }, Fill::of(node))))
    }

    /// Makes the best possible merge of a node that has the fill `own`. Returns the number of pages freed.
    async fn merge_among(
        &self,
        pool: &BufferPool,
        siblings: &Siblings,
        level: u8,
        own: Fill,
    ) -> Result<usize, StorageError> {
        let fill_of = |page: &[u8; PAGE_SIZE]| {
            let node = Node(page);
            // A queue's empty first leaf stays. The leaves after it are unlinked as they drain, whereas merging would
            // copy each of them.
            let heads_queue = node.count() == 0 && node.low().is_empty() && siblings.children > 2;
            (node.is_of(self.root) && node.level() == level && !heads_queue).then(|| Fill::of(node))
        };
        // Many nodes of an index with random keys are a little sparse, which is not worth a read from storage.
        let may_fetch = own.is_sparse_among(GROUP_MAX - 1);
        let mut fills = Vec::with_capacity(siblings.pages.len());
        for page in &siblings.pages {
            let read = || match may_fetch {
                true => pool.read(*page).map(|guard| fill_of(&guard)),
                false => Ok(pool.read_resident(*page).and_then(|guard| fill_of(&guard))),
            };
            let fill = pool.run(read).await?;
            fills.push(fill);
        }
        for group in groups(&fills, siblings.at) {
            let (pages, needed) = (&siblings.pages[group.siblings], group.needed);
            let log_bytes = ((needed + 1) * PAGE_SIZE) as u64;
            let (freed, _) =
                pool.write_with_reservation(log_bytes, |mtr| self.merge(mtr, pages, level, needed)).await?;
            if freed > 0 {
                return Ok(freed);
            }
        }
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_best_group_frees_the_most_pages_for_the_least_copying() {
        let best = |percents: &[usize], at: usize| {
            let fills: Vec<_> = percents.iter().map(|used| Some(Fill { used: *used, room: 90 })).collect();
            groups(&fills, at).into_iter().next().map(|group| (group.siblings, group.needed))
        };
        assert_eq!(best(&[90, 40, 40, 90], 1), Some((1..3, 1)));
        assert_eq!(best(&[90, 55, 55, 55, 90], 2), Some((1..4, 2)));
        assert_eq!(best(&[65, 65, 65, 65], 3), Some((0..4, 3)));
        assert_eq!(best(&[80, 5, 5, 5, 5], 1), Some((1..5, 1)));
        assert_eq!(best(&[90, 90, 50, 50, 90, 90], 2), None, "a split is not undone");
    }
}
