//! Checks the invariants of trees, free space and the cache in tests. There must be no concurrent changes.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{PAGE_SIZE, PageId};

use crate::btree::node::{Node, SLOTS_OFFSET};
use crate::btree::{Tree, verify};
use crate::buffer::BufferPool;
use crate::space::{
    self, CONTROL, PAGE_TYPE, TRUNK_AT, TRUNK_COUNT_AT, TRUNK_NEXT_AT, TRUNK_PAGES_AT, page_type, u64_at,
};

type Image = Box<[u8; PAGE_SIZE]>;

/// Returns a copy of a page from the cache, fetching it if necessary.
pub async fn page(pool: &BufferPool, page: PageId) -> Image {
    pool.run(|| Ok(Box::new(*pool.read(page)?))).await.unwrap()
}

/// The contents of a tree that passed the invariant checks.
#[derive(Default)]
pub struct CheckedTree {
    /// All keys and values in the tree.
    pub entries: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The pages of all the tree's nodes.
    pub pages: BTreeSet<PageId>,
    /// The bytes used in each leaf, in key order.
    pub leaf_fill: Vec<usize>,
}

/// Checks all invariants of a tree and returns its contents. Panics on a violation.
pub async fn check(pool: &BufferPool, tree: Tree) -> CheckedTree {
    let mut sound = CheckedTree { entries: BTreeMap::new(), pages: BTreeSet::new(), leaf_fill: Vec::new() };
    let root = page(pool, tree.root).await;
    // Walk level by level. Each item is (page, low fence, high fence) as the parent level specifies them.
    let mut level = vec![(tree.root, Vec::new(), None)];
    for expected in (0..=Node(&root).level()).rev() {
        let mut below = Vec::new();
        for (at, (id, low, high)) in level.iter().enumerate() {
            assert!(sound.pages.insert(*id), "{id:?} is in the tree twice");
            let bytes = page(pool, *id).await;
            verify(&bytes).unwrap();
            let node = Node(&bytes);
            assert!(node.is_of(tree.root), "{id:?} belongs to another tree");
            assert_eq!(node.level(), expected, "{id:?}");
            assert_eq!((node.low(), node.high()), (&low[..], high.as_deref()), "{id:?}");
            assert_eq!(node.right(), level.get(at + 1).map(|(right, ..)| *right), "{id:?}");
            check_keys(*id, node);
            if expected == 0 {
                sound.leaf_fill.push(PAGE_SIZE - SLOTS_OFFSET - node.free());
                sound.entries.extend((0..node.count()).map(|n| (key(node, n), node.value(n).to_vec())));
                continue;
            }
            assert!(node.count() > 0, "{id:?} has no children");
            for n in 0..node.count() {
                let next = if n + 1 < node.count() { Some(key(node, n + 1)) } else { high.clone() };
                below.push((node.child(n).unwrap(), key(node, n), next));
            }
        }
        level = below;
    }
    sound
}

fn key(node: Node<'_>, n: usize) -> Vec<u8> {
    [node.prefix(), node.suffix(n)].concat()
}

fn check_keys(id: PageId, node: Node<'_>) {
    if let Some(high) = node.high() {
        assert!(
            high.starts_with(node.prefix()),
            "{id:?}: the high fence does not start with the node's key prefix"
        );
    }
    let keys: Vec<_> = (0..node.count()).map(|n| key(node, n)).collect();
    assert!(keys.is_sorted_by(|a, b| a < b), "{id:?}: keys out of order");
    if let (Some(first), Some(last)) = (keys.first(), keys.last()) {
        assert!(&first[..] >= node.low(), "{id:?}: a key below the low fence");
        assert!(
            node.level() == 0 || first == node.low(),
            "{id:?}: the first child starts elsewhere than at the node's low fence"
        );
        assert!(node.high().is_none_or(|high| &last[..] < high), "{id:?}: a key above the high fence");
    }
}

/// Returns every page on the free list, including trunk pages.
pub async fn free_pages(pool: &BufferPool) -> Vec<PageId> {
    let copy = async |page| pool.run(|| Ok(Box::new(*pool.read(page)?))).await.unwrap();
    let mut free = Vec::new();
    let mut next = u64_at(&*copy(CONTROL).await, TRUNK_AT);
    while next != 0 {
        let trunk = copy(PageId(next)).await;
        assert_eq!(trunk[PAGE_TYPE], page_type::TRUNK);
        free.push(PageId(next));
        let count = u64_at(&trunk, TRUNK_COUNT_AT) as usize;
        free.extend((0..count).map(|n| PageId(u64_at(&trunk, TRUNK_PAGES_AT + 8 * n))));
        next = u64_at(&trunk, TRUNK_NEXT_AT);
    }
    free
}

/// Asserts that every page of the volume is in one of the trees, is free, or is the control page.
pub async fn check_space(pool: &BufferPool, trees: &[&CheckedTree]) {
    let usage = pool.run(|| space::usage(pool)).await.unwrap();
    let mut seen: BTreeSet<PageId> = BTreeSet::from([PageId(0)]);
    for id in trees.iter().flat_map(|t| &t.pages) {
        assert!(seen.insert(*id), "{id:?} is used twice");
    }
    let free = free_pages(pool).await;
    assert_eq!(free.len() as u64, usage.free);
    for id in free {
        assert!(seen.insert(id), "{id:?} is both free and in use, or is on the free list twice");
    }
    let all: BTreeSet<PageId> = (0..usage.pages).map(PageId).collect();
    assert_eq!(seen, all, "pages have leaked");
}

/// Asserts that every cached page equals the page that the store builds from its records. Returns the number of pages compared.
pub async fn check_cache(pool: &BufferPool) -> usize {
    let usage = pool.run(|| space::usage(pool)).await.unwrap();
    let mut compared = 0;
    for id in (0..usage.pages).map(PageId) {
        let Some(cached) = pool.read(id).ok().map(|guard| Box::new(*guard)) else {
            continue;
        };
        let stored = pool.store().read_page(id).await.unwrap();
        assert!(cached == stored.0, "the cached copy of {id:?} differs from the page built from its records");
        compared += 1;
    }
    compared
}
