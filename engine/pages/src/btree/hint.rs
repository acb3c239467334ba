//! Computes the hash under which the hint to a key's leaf is stored (`buffer/hints.rs`).
//!
//! Keys share a hint if they belong to the same tree and differ only in their last four bits. Sixteen rows with consecutive ids
//! therefore share one, as do sixteen consecutive numbers in an index.

use sextant_redo::PageId;

use super::PositionHint;
use super::Tree;
use super::descend::Target;
use super::node::Node;
use crate::buffer::{BufferPool, Step};

/// A mask for the last byte of a key. Keys that differ only in these bits share a leaf hint.
const RANGE: u8 = 0x0f;
/// The hash multiplier, an odd number with well-mixed bits (2^64 / golden ratio).
const ODD: u64 = 0x9e37_79b9_7f4a_7c15;

impl Tree {
    /// Returns the hash under which the hint to the target's leaf is stored.
    pub(super) fn hint(&self, target: Target<'_>) -> Option<u64> {
        let (Target::At(key) | Target::Below(key)) = target else { return None };
        Some(hash(self.root, key))
    }

    /// Issues CPU prefetches for two upcoming lookups: the hint slot for the key `far`, and the start of the leaf for the key
    /// `soon`, which an earlier call passed as `far`. In a large tree, every cache line that a search touches is a CPU cache miss,
    /// and waiting for these misses one after another dominates the search time.
    pub fn prefetch(&self, pool: &BufferPool, far: Option<&[u8]>, soon: Option<&[u8]>) {
        if let Some(key) = far {
            pool.prefetch_hint(hash(self.root, key));
        }
        if let Some(key) = soon {
            pool.prefetch_hinted(hash(self.root, key));
        }
    }

    /// Like [`Tree::lookup`], but remembers the place of the entry (`buffer/entry_hints.rs`) under `id`, which stands for the key.
    #[inline]
    pub fn lookup_remembered<R>(
        &self,
        pool: &BufferPool,
        (key, id): (&[u8], u64),
        f: impl FnOnce(Option<&[u8]>) -> R,
    ) -> Step<R> {
        let hash = entry_hash(self.root, id);
        if let Some((leaf, n)) = pool.read_hinted_entry(hash)
            && let node = Node(&leaf)
            && node.is_of(self.root)
            && node.level() == 0
            && node.has_key(n, key)
        {
            return Ok(f(Some(node.value(n))));
        }
        let (leaf, at) = self.find_near(pool, key, &mut PositionHint::default())?;
        if let Ok(n) = at {
            pool.set_entry_hint(hash, &leaf, n, Node(&leaf).cell(n).key_offset());
        }
        Ok(f(at.ok().map(|n| Node(&leaf).value(n))))
    }

    /// Issues CPU prefetches for the first `bytes` bytes of remembered entries.
    #[inline]
    pub fn prefetch_remembered(
        &self,
        pool: &BufferPool,
        ids: impl Iterator<Item = u64> + Clone,
        bytes: usize,
    ) {
        pool.prefetch_entries(ids.map(|id| entry_hash(self.root, id)), bytes);
    }
}

/// Returns the hash under which the place of the entry `id` is remembered.
#[inline]
fn entry_hash(root: PageId, id: u64) -> u64 {
    mix(root.0.wrapping_mul(ODD), id)
}

/// Returns a hash that is equal for the keys of a tree that share a hint, and almost never for other keys.
fn hash(root: PageId, key: &[u8]) -> u64 {
    let Some((last, front)) = key.split_last() else {
        return mix(root.0, u64::MAX);
    };
    let mut hash = mix(root.0, u64::from(last & !RANGE) | (key.len() as u64) << 8);
    let (words, rest) = front.as_chunks::<8>();
    for word in words {
        hash = mix(hash, u64::from_le_bytes(*word));
    }
    if rest.is_empty() {
        return hash;
    }
    let mut word = [0; 8];
    word[..rest.len()].copy_from_slice(rest);
    mix(hash, u64::from_le_bytes(word))
}

/// Mixes a word into a hash so that every input bit affects every output bit. The low bits select a slot, and the high bits
/// distinguish entries.
#[inline]
fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word ^ ODD).wrapping_mul(u128::from(ODD));
    let folded = product as u64 ^ (product >> 64) as u64;
    (folded ^ (folded >> 29)).wrapping_mul(ODD)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::sync::Arc;

    use sextant_volume_interface::memory::MemoryStore;

    use super::super::node::Node;
    use super::super::tests::{free_all, fresh, get, put, remove};
    use super::*;

    fn of(root: u64, key: impl AsRef<[u8]>) -> u64 {
        hash(PageId(root), key.as_ref())
    }

    #[test]
    fn sixteen_neighbours_share_a_hint() {
        let first = of(9, 320u64.to_be_bytes());
        assert!((320..336u64).all(|n| of(9, n.to_be_bytes()) == first));
        assert_ne!(of(9, 336u64.to_be_bytes()), first);
        assert_ne!(of(10, 320u64.to_be_bytes()), first, "another tree");
    }

    #[test]
    fn all_of_a_key_counts() {
        let keys = [
            "",
            "a",
            "q",
            "aa",
            "ab",
            "a\0",
            "a\0\0",
            "aaaaaaaaq",
            "baaaaaaaq",
            "aaaaaaaaaaaaaaaaq",
            "aaaaaaaabaaaaaaaq",
        ];
        let hashes: HashSet<u64> = keys.iter().map(|key| of(1, key)).collect();
        // "aa" and "ab" differ only in the last four bits.
        assert_eq!(hashes.len(), keys.len() - 1);
    }

    #[test]
    fn low_and_high_bits_spread() {
        let hashes: Vec<u64> = (0..4096u64).map(|n| of(3, (n << 4).to_be_bytes())).collect();
        let distinct = |bits: fn(&u64) -> u64| hashes.iter().map(bits).collect::<HashSet<_>>().len();
        // Hashing n keys uniformly into n buckets hits 63 % of the buckets.
        for found in [distinct(|h| h % 4096), distinct(|h| h >> 52)] {
            assert!((2450..2750).contains(&found), "{found}");
        }
    }

    const KEYS: u64 = 1000;

    /// Builds a tree with several leaves and looks up each key range once.
    async fn known() -> (Arc<BufferPool>, Tree) {
        let (pool, tree) = fresh(MemoryStore::new(), 64).await;
        for n in 0..KEYS {
            put(&pool, tree, &n.to_be_bytes(), &[1; 100]).await;
        }
        for n in 0..KEYS {
            assert!(get(&pool, tree, &n.to_be_bytes()).await.is_some());
        }
        (pool, tree)
    }

    /// Returns how many keys are found through a hint alone, and asserts that no hint leads to a wrong leaf.
    fn found(pool: &BufferPool, tree: Tree) -> usize {
        let is_found = |n: &u64| {
            let key = n.to_be_bytes();
            let Some((_, leaf)) = tree.hinted(pool, Target::At(&key)) else { return false };
            assert!(Node(&leaf).search(&key).is_ok());
            true
        };
        (0..KEYS).filter(is_found).count()
    }

    #[tokio::test]
    async fn hints_lead_to_leaves_until_their_pages_are_gone() {
        let (pool, tree) = known().await;
        // Not every key is found through a hint, because two key ranges may collide in one hint slot.
        assert!(found(&pool, tree) > KEYS as usize / 2, "{}", found(&pool, tree));
        for n in 0..200 {
            drop(pool.fetch(PageId(10_000 + n)).await);
        }
        assert_eq!(found(&pool, tree), 0, "the frames hold other pages");
        for n in 0..KEYS {
            assert!(get(&pool, tree, &n.to_be_bytes()).await.is_some());
        }
        assert!(found(&pool, tree) > KEYS as usize / 2);
    }

    #[tokio::test]
    async fn writers_follow_hints_and_look_again() {
        let (pool, tree) = known().await;
        for n in 0..KEYS {
            put(&pool, tree, &n.to_be_bytes(), &[2; 300]).await;
        }
        found(&pool, tree);
        for n in 0..KEYS {
            assert_eq!(get(&pool, tree, &n.to_be_bytes()).await, Some(vec![2; 300]), "leaves were split");
            assert!(remove(&pool, tree, &n.to_be_bytes()).await.0);
            assert_eq!(get(&pool, tree, &n.to_be_bytes()).await, None);
        }
    }

    #[tokio::test]
    async fn a_tree_that_gets_the_root_of_a_freed_one_has_none_of_its_entries() {
        let (pool, old) = known().await;
        free_all(&pool, old).await.unwrap();
        let mut new = pool.write(Tree::create).await.unwrap().0;
        while new != old {
            new = pool.write(Tree::create).await.unwrap().0;
        }
        for n in 0..KEYS {
            assert_eq!(get(&pool, new, &n.to_be_bytes()).await, None);
        }
    }
}
