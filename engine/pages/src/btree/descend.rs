//! Searches a B+tree for a leaf while holding one latch at a time. A child is latched after its parent is released, so it may have
//! been split, merged or removed in between.
//! - If the target has moved to the right, the child's high fence shows that (Lehman and Yao).
//! - If the target has moved to the left, the page is marked dead, belongs to another tree or level, or starts after the target. The
//!   search then restarts at the root, which never moves. The stale parent entry is gone, because parent and child change in one MTR.
//!
//! Every node is validated this way, so a search may start at any page: where the previous search ended ([`PositionHint`]), or where a
//! search for the same or a neighbouring key ended ([`hint`]).

use sextant_redo::PageId;

use super::Tree;
use super::node::{Node, compare_keys, window};
use crate::buffer::{BufferPool, FrameLocation, ReadGuard, Step, StepInterruption, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

/// The number of restarts after which a search reports the tree as damaged.
pub(super) const MAX_RESTARTS: usize = 1000;

/// A cursor that remembers where the previous key was found. Rows that are consecutive in an index are often adjacent in the
/// table.
#[derive(Clone, Copy, Debug, Default)]
pub struct PositionHint {
    leaf: Option<FrameLocation>,
    /// The position of the entry that follows the last entry found.
    pub(super) next: usize,
    /// Whether the last two keys looked up are far apart in the tree.
    apart: bool,
    /// The outline of the leaf, if the leaf before it was of no use. Scattered lookups then do not latch two leaves each.
    outline: Option<Outline>,
}

/// The first eight bytes of a leaf's fences, and the number of its entries.
#[derive(Clone, Copy, Debug)]
struct Outline {
    low: u64,
    high: u64,
    count: usize,
}

impl Outline {
    fn of(node: Node<'_>) -> Outline {
        let high = node.high().map_or(u64::MAX, |high| window(high, 0));
        Outline { low: window(node.low(), 0), high, count: node.count() }
    }

    /// Whether a search that continues at position `next` would not find the leaf of `key` from here.
    fn excludes(self, key: &[u8], next: usize) -> bool {
        let start = window(key, 0);
        start < self.low || start > self.high && next != self.count
    }
}

impl PositionHint {
    /// Returns a hint to the first entry of a leaf.
    pub(super) fn start_of(leaf: Option<FrameLocation>) -> PositionHint {
        PositionHint { leaf, ..PositionHint::default() }
    }

    /// Whether the last two keys looked up are far apart in the tree, which suggests a random access pattern.
    #[must_use]
    pub fn is_random_access(&self) -> bool {
        self.apart
    }
}

/// The node that a search looks for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target<'k> {
    /// The node whose key range contains this key.
    At(&'k [u8]),
    /// The node whose key range contains the keys just below this key.
    Below(&'k [u8]),
    /// The rightmost node of its level.
    Last,
}

/// The next step of a search at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// The current node is the target.
    Here,
    /// The search continues at the right sibling.
    Right(PageId),
    /// The search continues at a child.
    Down(PageId),
    /// The search restarts at the root.
    Restart,
}

impl Target<'_> {
    fn is_right_of(&self, high: &[u8]) -> bool {
        match self {
            Target::At(key) => compare_keys(key, high).is_ge(),
            Target::Below(key) => *key > high,
            Target::Last => true,
        }
    }

    fn is_left_of(&self, low: &[u8]) -> bool {
        match self {
            Target::At(key) => compare_keys(key, low).is_lt(),
            Target::Below(key) => *key <= low && !low.is_empty(),
            Target::Last => false,
        }
    }

    /// Returns the child of an inner node at which the search continues.
    fn child(&self, node: Node<'_>) -> Option<PageId> {
        let n = match self {
            Target::At(key) => match node.search(key) {
                Ok(n) => n,
                Err(n) => n.checked_sub(1)?,
            },
            // The first child starts at the node's own low fence, so no child lies to its left.
            Target::Below(key) => match node.search(key) {
                Ok(n) | Err(n) => n.saturating_sub(1),
            },
            Target::Last => node.count().checked_sub(1)?,
        };
        (n < node.count()).then(|| node.child(n)).flatten()
    }
}

/// Returns the next step from `node` towards the target at `level`. `expected` is the level that `node` should have, given the
/// path to it.
pub(super) fn way(tree: Tree, node: Node<'_>, target: Target<'_>, level: u8, expected: Option<u8>) -> Way {
    let known = node.is_of(tree.root) && expected.is_none_or(|e| e == node.level());
    if !known || node.level() < level || target.is_left_of(node.low()) {
        return Way::Restart;
    }
    if let (Some(high), Some(right)) = (node.high(), node.right())
        && target.is_right_of(high)
    {
        return Way::Right(right);
    }
    if node.level() == level {
        return Way::Here;
    }
    target.child(node).map_or(Way::Restart, Way::Down)
}

impl Tree {
    pub(super) fn damaged(&self) -> StorageError {
        StorageError::Corrupt {
            page: self.root,
            what: "the page is not a B+tree root, or some nodes of its tree are unreachable",
        }
    }

    /// Returns the target leaf under a shared latch.
    pub(super) fn find_leaf<'p>(&self, pool: &'p BufferPool, target: Target<'_>) -> Step<ReadGuard<'p>> {
        Ok(self.descend(pool, target)?.1)
    }

    /// Returns the leaf for `key` and the key's position or insertion point, starting where the previous search ended.
    pub(super) fn find_near<'p>(
        &self,
        pool: &'p BufferPool,
        key: &[u8],
        near: &mut PositionHint,
    ) -> Step<(ReadGuard<'p>, Result<usize, usize>)> {
        let beside = self.search_near(pool, key, *near);
        let apart = beside.is_none();
        let (page, leaf, at) = match beside {
            Some(found) => found,
            None => {
                let (page, leaf) = self.descend(pool, Target::At(key))?;
                let at = Node(&leaf).search(key);
                (page, leaf, at)
            }
        };
        let outline = (apart && near.leaf.is_some()).then(|| Outline::of(Node(&leaf)));
        let next = at.map_or_else(|n| n, |n| n + 1);
        *near = PositionHint { leaf: Some(leaf.location(page)), next, apart, outline };
        Ok((leaf, at))
    }

    /// Looks for the key in the previous search's leaf, or in its right sibling if that search ended at the last entry. Both are
    /// validated like any node of a descent, so a leaf that was split, emptied or reused is rejected. An exact match needs no
    /// fence check, because a key exists in only one leaf.
    fn search_near<'p>(
        &self,
        pool: &'p BufferPool,
        key: &[u8],
        near: PositionHint,
    ) -> Option<(PageId, ReadGuard<'p>, Result<usize, usize>)> {
        let (spot, mut next) = (near.leaf?, near.next);
        if near.outline.is_some_and(|outline| outline.excludes(key, next)) {
            return None;
        }
        let (mut page, mut leaf) = (spot.page, pool.read_at(spot)?);
        loop {
            let node = Node(&leaf);
            if node.is_of(self.root) && node.level() == 0 && node.has_key(next, key) {
                return Some((page, leaf, Ok(next)));
            }
            match way(*self, node, Target::At(key), 0, Some(0)) {
                Way::Here => {
                    let at = node.search(key);
                    return Some((page, leaf, at));
                }
                Way::Right(right) if next > 0 && next == node.count() => {
                    drop(leaf);
                    (page, leaf, next) = (right, pool.read_resident(right)?, 0);
                }
                _ => return None,
            }
        }
    }

    /// Finds the target leaf through the cached leaf hint for its key. The hint may point to that leaf or to its left sibling.
    pub(super) fn hinted<'p>(
        &self,
        pool: &'p BufferPool,
        target: Target<'_>,
    ) -> Option<(PageId, ReadGuard<'p>)> {
        let (page, leaf) = pool.read_hinted(self.hint(target)?)?;
        match way(*self, Node(&leaf), target, 0, Some(0)) {
            Way::Here => Some((page, leaf)),
            Way::Right(right) => {
                drop(leaf);
                let leaf = pool.read_resident(right)?;
                (way(*self, Node(&leaf), target, 0, Some(0)) == Way::Here).then_some((right, leaf))
            }
            Way::Down(_) | Way::Restart => None,
        }
    }

    /// Returns the target leaf, and stores a hint to it for the next search. Storing the hint is safe because
    /// the tree cannot be freed while the caller uses it.
    fn descend<'p>(&self, pool: &'p BufferPool, target: Target<'_>) -> Step<(PageId, ReadGuard<'p>)> {
        if let Some(found) = self.hinted(pool, target) {
            return Ok(found);
        }
        let (page, leaf) = self.descend_from_root(pool, target)?;
        if let Some(hint) = self.hint(target) {
            pool.set_hint(hint, &leaf);
        }
        Ok((page, leaf))
    }

    fn descend_from_root<'p>(
        &self,
        pool: &'p BufferPool,
        target: Target<'_>,
    ) -> Step<(PageId, ReadGuard<'p>)> {
        for _ in 0..MAX_RESTARTS {
            let (mut page, mut expected) = (self.root, None);
            loop {
                let guard = pool.read(page)?;
                let node = Node(&guard);
                match way(*self, node, target, 0, expected) {
                    Way::Here => return Ok((page, guard)),
                    Way::Right(right) => page = right,
                    Way::Down(child) => {
                        expected = Some(node.level() - 1);
                        page = child;
                    }
                    Way::Restart => break,
                }
            }
        }
        Err(self.damaged().into())
    }

    /// Returns the target node at `level`, latched exclusively in `mtr`. Reading the node through `mtr` then includes its staged
    /// changes. The descent uses shared latches. `wait` specifies whether to wait for the exclusive latch.
    pub(super) fn find_to_change(
        &self,
        mtr: &mut MiniTxn<'_>,
        target: Target<'_>,
        level: u8,
        wait: bool,
    ) -> Step<PageHandle> {
        if level == 0
            && let Some(leaf) = self.hint(target).and_then(|hint| mtr.pool().hinted(hint))
        {
            match self.try_find_to_change(mtr, target, level, wait, (leaf, Some(0))) {
                Ok(None) | Err(StepInterruption::Missing(_)) => {}
                Ok(Some(found)) => return Ok(found),
                Err(stop) => return Err(stop),
            }
        }
        for _ in 0..MAX_RESTARTS {
            if let Some(found) = self.try_find_to_change(mtr, target, level, wait, (self.root, None))? {
                return Ok(found);
            }
        }
        Err(self.damaged().into())
    }

    /// Makes one attempt to reach the target node, starting from a page and its expected level.
    fn try_find_to_change(
        &self,
        mtr: &mut MiniTxn<'_>,
        target: Target<'_>,
        level: u8,
        wait: bool,
        from: (PageId, Option<u8>),
    ) -> Step<Option<PageHandle>> {
        let (mut page, mut expected) = from;
        loop {
            if expected == Some(level) {
                let (h, fresh) = if wait { mtr.latch_fresh(page)? } else { mtr.try_latch(page)? };
                mtr.make_staged_visible(h);
                let way = way(*self, Node(mtr.bytes(h)), target, level, expected);
                if way != Way::Here && fresh {
                    mtr.release(h);
                }
                match way {
                    Way::Here => return Ok(Some(h)),
                    Way::Right(right) => page = right,
                    Way::Down(_) | Way::Restart => return Ok(None),
                }
                continue;
            }
            let view = mtr.peek(page)?;
            let node = Node(&view);
            match way(*self, node, target, level, expected) {
                Way::Here => expected = Some(level),
                Way::Right(right) => page = right,
                Way::Down(child) => {
                    expected = Some(node.level() - 1);
                    page = child;
                }
                Way::Restart => return Ok(None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::node::{LEVEL_OFFSET, RIGHT_SIBLING_OFFSET, ROOT_PAGE_OFFSET};
    use super::*;
    use crate::btree::tests::{fresh, put};
    use crate::space::{PAGE_TYPE, page_type};
    use sextant_redo::PAGE_SIZE;
    use sextant_volume_interface::memory::MemoryStore;

    /// Returns a tree and a copy of a leaf from its middle.
    async fn middle() -> (Tree, Box<[u8; PAGE_SIZE]>) {
        let (pool, tree) = fresh(MemoryStore::new(), 64).await;
        for n in 0..1000u64 {
            put(&pool, tree, &n.to_be_bytes(), &[1; 100]).await;
        }
        let leaf = pool.run(|| Ok(Box::new(*tree.find_leaf(&pool, Target::At(&500u64.to_be_bytes()))?)));
        (tree, leaf.await.unwrap())
    }

    #[tokio::test]
    async fn a_node_that_is_not_what_was_promised_sends_back_to_the_root() {
        let (tree, leaf) = middle().await;
        let key = 500u64.to_be_bytes();
        let to =
            |page: &[u8; PAGE_SIZE], expected| way(tree, Node(page), Target::At(&key), 0, Some(expected));
        assert_eq!(to(&leaf, 0), Way::Here);
        assert_eq!(to(&leaf, 1), Way::Restart, "another level");
        for (at, byte) in [
            (PAGE_TYPE, page_type::DEAD),
            (PAGE_TYPE, page_type::TRUNK),
            (ROOT_PAGE_OFFSET, 77),
            (LEVEL_OFFSET, 3),
        ] {
            let mut other = leaf.clone();
            other[at] = byte;
            assert_eq!(to(&other, 0), Way::Restart, "byte {at} is {byte}");
        }
    }

    #[tokio::test]
    async fn a_leaf_that_was_near_is_taken_only_while_it_holds_the_key() {
        let pool_and_tree = fresh(MemoryStore::new(), 64).await;
        let (pool, tree) = (&pool_and_tree.0, pool_and_tree.1);
        for n in 0..1000u64 {
            put(pool, tree, &n.to_be_bytes(), &[1; 100]).await;
        }
        let mut near = PositionHint::default();
        let mut find = |n: u64| {
            let key = n.to_be_bytes();
            let Ok((leaf, at)) = tree.find_near(pool, &key, &mut near) else { panic!("{n} is not resident") };
            assert_eq!(at, Node(&leaf).search(&key));
            assert!(at.is_ok(), "{n} is not there");
            drop(leaf);
            near.leaf
        };
        let first = find(500);
        assert!(first.is_some());
        assert_eq!(find(501), first, "its neighbour");
        assert!((502..700).map(&mut find).any(|leaf| leaf != first), "on into the next leaf");
        assert_eq!(find(500), first);
        assert_ne!(find(900), first);
        assert_ne!(find(10), first);
        assert_eq!(find(500), first);
        // Try a page that is not a leaf, and positions that do not hold the key.
        let Ok(root) = pool.read(tree.root) else { panic!("the root is not resident") };
        let root = root.location(tree.root);
        for wrong in [
            PositionHint { leaf: Some(root), ..PositionHint::default() },
            PositionHint { next: 3, ..near },
            PositionHint { next: 9999, ..near },
        ] {
            let key = 7u64.to_be_bytes();
            let Ok((leaf, at)) = tree.find_near(pool, &key, &mut { wrong }) else {
                panic!("7 is not resident")
            };
            assert!(at.is_ok() && at == Node(&leaf).search(&key));
        }
    }

    #[tokio::test]
    async fn scattered_lookups_do_not_latch_the_previous_leaf() {
        let (pool, tree) = fresh(MemoryStore::new(), 64).await;
        for n in 0..1000u64 {
            put(&pool, tree, &n.to_be_bytes(), &[1; 100]).await;
        }
        let mut near = PositionHint::default();
        for n in [10u64, 900, 500] {
            assert!(tree.find_near(&pool, &n.to_be_bytes(), &mut near).is_ok());
        }
        let (hits, outline) = (pool.stats().hits, near.outline.unwrap());
        let finds =
            |n: u64, next| tree.search_near(&pool, &n.to_be_bytes(), PositionHint { next, ..near }).is_some();
        assert!(!finds(10, 0) && !finds(900, 0));
        assert_eq!(pool.stats().hits, hits);
        assert!(finds(499, 0) || finds(501, 0), "a neighbour in the same leaf");
        assert!(finds(outline.high + 1, outline.count), "the right sibling follows the last entry");
    }

    #[tokio::test]
    async fn fences_say_where_a_key_is() {
        let (tree, leaf) = middle().await;
        let node = Node(&leaf);
        let (low, high, right) = (node.low(), node.high().unwrap(), node.right().unwrap());
        let to = |target| way(tree, node, target, 0, Some(0));
        assert_eq!(to(Target::At(low)), Way::Here);
        assert_eq!(to(Target::At(high)), Way::Right(right));
        assert_eq!(to(Target::Below(high)), Way::Here);
        assert_eq!(to(Target::Below(low)), Way::Restart);
        assert_eq!(to(Target::Last), Way::Right(right));
        // Simulate a page that was freed and reused further right in the same tree.
        assert_eq!(to(Target::At(&low[..low.len() - 1])), Way::Restart);
        let mut last = leaf.clone();
        last[RIGHT_SIBLING_OFFSET..RIGHT_SIBLING_OFFSET + 8].fill(0);
        assert_eq!(way(tree, Node(&last), Target::Last, 0, None), Way::Here);
    }
}
