//! Tests how small trees stay when entries are removed and sparse nodes are merged.

use sextant_testkit::by_tier;
use sextant_volume_interface::memory::MemoryStore;

use super::{Tree, fresh, merge_at, put, random, remove, remove_sorted};
use crate::btree::Deleted;
use crate::buffer::BufferPool;
use crate::mtr::MiniTxn;
use crate::space;
use crate::testing::{check, check_cache, check_space};

const END: &[u8] = &[0xff; 9];

fn keys(numbers: impl IntoIterator<Item = u64>) -> Vec<Vec<u8>> {
    numbers.into_iter().map(|n| n.to_be_bytes().to_vec()).collect()
}

async fn load(pool: &BufferPool, tree: Tree, keys: &[Vec<u8>]) {
    for key in keys {
        put(pool, tree, key, &[1; 100]).await;
    }
}

async fn counted_pages(pool: &BufferPool, tree: Tree) -> usize {
    let (mut pages, mut next) = (0, Some(Vec::new()));
    while let Some(from) = next {
        let (some, more) = pool.run(|| tree.count_pages_from(pool, &from)).await.unwrap();
        (pages, next) = (pages + some as usize, more);
    }
    pages
}

#[tokio::test]
async fn random_churn_leaves_a_tree_near_the_size_of_a_fresh_one() {
    // New row ids ascend, and new index keys are random.
    for ascends in [true, false] {
        let (pool, tree) = fresh(MemoryStore::new(), 512).await;
        let (mut seed, mut live) = (5, Vec::new());
        for n in 0..by_tier(20_000u64, 60_000, 300_000) {
            let key = if ascends { n } else { random(&mut seed) }.to_be_bytes().to_vec();
            put(&pool, tree, &key, &[1; 100]).await;
            live.push(key);
            if live.len() > 3000 {
                let gone = live.swap_remove(random(&mut seed) as usize % live.len());
                remove(&pool, tree, &gone).await;
                merge_at(&pool, tree, &gone).await;
            }
        }
        live.sort();
        let (copy, _) = pool.write(Tree::create).await.unwrap();
        load(&pool, copy, &live).await;
        let (aged, copy) = (check(&pool, tree).await, check(&pool, copy).await);
        assert!(aged.entries == copy.entries);
        check_space(&pool, &[&aged, &copy]).await;
        let (aged, copy) = (aged.pages.len(), copy.pages.len());
        assert!(3 * aged <= 4 * copy, "{aged} pages, and {copy} when freshly loaded");
    }
}

#[tokio::test]
async fn a_tall_tree_shrinks_to_its_root() {
    let (pool, tree) = fresh(MemoryStore::new(), 64).await;
    // Neighbouring keys differ only at their ends, so separators are long and inner nodes have few children.
    let long = |n: u16| [&(n / 16).to_be_bytes()[..], &[7; 900][..], &n.to_be_bytes()[..]].concat();
    let mut live: Vec<Vec<u8>> = (0..2048).map(long).collect();
    load(&pool, tree, &live).await;
    assert!(pool.run(|| tree.root_level(&pool)).await.unwrap() >= 3);
    while live.len() > 2 {
        let gone: Vec<_> = live.iter().skip(1).step_by(2).cloned().collect();
        live = live.into_iter().step_by(2).collect();
        remove_sorted(&pool, tree, &gone).await;
        let before = counted_pages(&pool, tree).await;
        let freed = tree.merge_sparse(&pool, &[], END).await.unwrap();
        let sound = check(&pool, tree).await;
        assert!(sound.entries.keys().eq(&live));
        assert_eq!(sound.pages.len(), before - freed);
        check_space(&pool, &[&sound]).await;
        check_cache(&pool).await;
    }
    assert_eq!(counted_pages(&pool, tree).await, 1);
}

#[tokio::test]
async fn a_draining_queue_copies_no_leaves() {
    let (pool, tree) = fresh(MemoryStore::new(), 512).await;
    load(&pool, tree, &keys(0..3000)).await;
    let mut merged = 0;
    for batch in keys(0..2000).chunks(200) {
        remove_sorted(&pool, tree, batch).await;
        merged += tree.merge_sparse(&pool, &[], &batch[199]).await.unwrap();
    }
    assert!(merged <= 2, "{merged} pages were freed by merging, and not by unlinking");
    assert!(counted_pages(&pool, tree).await <= 20);
}

#[tokio::test]
async fn nothing_is_merged_while_older_builds_may_read_the_volume() {
    let pool = BufferPool::new(MemoryStore::new(), 1 << 20).unwrap();
    space::format_if_new(&pool).await.unwrap();
    let (tree, _) = pool.write(Tree::create).await.unwrap();
    load(&pool, tree, &keys(0..1000)).await;
    remove_sorted(&pool, tree, &keys((0..1000).filter(|n| n % 25 != 0))).await;
    assert_eq!(tree.merge_sparse(&pool, &[], END).await.unwrap(), 0);
    space::raise_format(&pool, space::FORMAT_WITH_AGING).await.unwrap();
    tree.merge_sparse(&pool, &[], END).await.unwrap();
    assert_eq!(counted_pages(&pool, tree).await, 1);
}

#[tokio::test]
async fn a_sorted_deletion_asks_once_about_each_entry_of_one_leaf() {
    let (pool, tree) = fresh(MemoryStore::new(), 64).await;
    load(&pool, tree, &keys((0..1000).step_by(2))).await;
    let wanted = keys([2, 2, 3, 4, 8, 900]);
    let step = |mtr: &mut MiniTxn<'_>| {
        let mut asked = Vec::new();
        let deleted = tree.delete_sorted(mtr, wanted.iter().map(Vec::as_slice), |n, _, _| {
            asked.push(n);
            Ok(n != 3)
        })?;
        Ok((asked, deleted))
    };
    assert_eq!(pool.write(step).await.unwrap().0, (vec![0, 3, 4], Deleted { done: 5, removed: 2 }));
    assert!(check(&pool, tree).await.entries.into_keys().take(4).eq(keys([0, 4, 6, 10])));
}
