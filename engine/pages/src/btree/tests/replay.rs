//! Tests searches in a replica's cache while the writer's log is being applied.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use sextant_redo::{Lsn, PAGE_SIZE};
use sextant_volume_interface::LogStore;
use sextant_volume_interface::follow::{ReorderBuffer, ReplicaStore};
use sextant_volume_interface::memory::MemoryStore;

use super::super::{Direction, Tree};
use super::{fresh, merge_at, put, random, remove, scan};
use crate::buffer::BufferPool;

/// A summary of a tree's contents: the first byte and length of each key's value.
type State = BTreeMap<Vec<u8>, (u8, usize)>;

fn summary(value: &[u8]) -> (u8, usize) {
    (value[0], value.len())
}

/// The log of a writer that fills, empties and merges leaves, with the tree's contents after each mini-transaction.
struct History {
    store: Arc<MemoryStore>,
    tree: Tree,
    states: Arc<Vec<(Lsn, State)>>,
}

async fn write(steps: u64) -> History {
    let store = MemoryStore::new();
    store.retain_page_versions();
    let (pool, tree) = fresh(store.clone(), 512).await;
    let (mut seed, mut now) = (77, State::new());
    let mut states = vec![(pool.store().last(), now.clone())];
    for n in 0..steps {
        let start = random(&mut seed) % 600;
        let fill = random(&mut seed) % 5 < 3;
        for key in (start..start + 8).map(|n| n.to_be_bytes().to_vec()) {
            let lsn = if fill {
                let value = vec![n as u8; 200 + (random(&mut seed) % 1200) as usize];
                now.insert(key.clone(), summary(&value));
                put(&pool, tree, &key, &value).await
            } else {
                now.remove(&key);
                remove(&pool, tree, &key).await.1
            };
            if lsn != Lsn::ZERO {
                states.push((lsn, now.clone()));
            }
        }
        merge_at(&pool, tree, &start.to_be_bytes()).await;
        states.push((pool.store().last(), now.clone()));
    }
    History { store, tree, states: Arc::new(states) }
}

/// Creates a replica with an empty cache of `frames` frames.
fn follow(history: &History, frames: usize) -> (Arc<BufferPool>, Arc<ReplicaStore>, ReorderBuffer) {
    let begins = history.states[0].0;
    let store = ReplicaStore::new(history.store.clone(), begins, vec![begins]);
    let pool = BufferPool::new(store.clone(), frames * PAGE_SIZE).unwrap();
    let mut order = ReorderBuffer::new(begins);
    history.store.batches().iter().for_each(|batch| order.push(batch).unwrap());
    (pool, store, order)
}

async fn entries(pool: &BufferPool, tree: Tree) -> State {
    let all = scan(pool, tree, Bound::Unbounded, Direction::Forward).await;
    all.into_iter().map(|(key, value)| (key, summary(&value))).collect()
}

#[tokio::test]
async fn a_replica_has_each_state_of_the_writer() {
    let history = write(100).await;
    for frames in [32, 512] {
        let (pool, store, mut order) = follow(&history, frames);
        for (lsn, state) in history.states.iter() {
            pool.replay(&store, &mut order, *lsn).unwrap();
            assert!(store.applied_lsn() >= *lsn);
            assert!(entries(&pool, history.tree).await == *state, "at {lsn} with {frames} frames");
        }
        let evicted = pool.stats().evictions > 0;
        assert_eq!(evicted, frames == 32, "{:?}", pool.stats());
    }
}

/// Checks that while the replica applies log at full speed, every search finds the unchanged keys and none reports corruption.
#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn searches_meet_log_that_is_applied() {
    let history = write(200).await;
    for frames in [40, 512] {
        let (pool, store, mut order) = follow(&history, frames);
        let (done, at) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let looks = Arc::new(AtomicU64::new(0));
        let replay = std::thread::spawn({
            let (pool, done, at, looks) = (pool.clone(), done.clone(), at.clone(), looks.clone());
            let points: Vec<Lsn> = history.states.iter().map(|(lsn, _)| *lsn).collect();
            move || {
                for (n, lsn) in points.into_iter().enumerate() {
                    pool.replay(&store, &mut order, lsn).unwrap();
                    at.store(n as u64, Ordering::SeqCst);
                    // Wait for a search every few steps, so that searches overlap with replay even on a busy machine.
                    let before = looks.load(Ordering::SeqCst);
                    while n % 4 == 0 && looks.load(Ordering::SeqCst) == before {
                        std::thread::yield_now();
                    }
                }
                done.store(true, Ordering::SeqCst);
            }
        });
        let look = |mut seed: u64| {
            let (pool, done, at, tree) = (pool.clone(), done.clone(), at.clone(), history.tree);
            let (states, looks) = (history.states.clone(), looks.clone());
            tokio::spawn(async move {
                while !done.load(Ordering::SeqCst) {
                    let key = (random(&mut seed) % 608).to_be_bytes().to_vec();
                    let before = at.load(Ordering::SeqCst) as usize;
                    let found = super::get(&pool, tree, &key).await.map(|value| summary(&value));
                    // The replica may have applied one more MTR than the counter `at` shows.
                    let after = (at.load(Ordering::SeqCst) as usize + 1).min(states.len() - 1);
                    let possible =
                        states[before..=after].iter().any(|(_, state)| state.get(&key) == found.as_ref());
                    assert!(possible, "{key:?} between {before} and {after}");
                    looks.fetch_add(1, Ordering::SeqCst);
                }
            })
        };
        for searches in [look(3), look(4)] {
            searches.await.unwrap();
        }
        assert!(looks.load(Ordering::SeqCst) as usize >= history.states.len() / 4);
        replay.join().unwrap();
        assert!(Some(&entries(&pool, history.tree).await) == history.states.last().map(|(_, state)| state));
    }
}

/// A promoted replica keeps its cached pages and continues writing from them.
#[tokio::test]
async fn a_cache_that_moves_to_the_writers_store_keeps_its_pages() {
    let history = write(100).await;
    let (pool, store, mut order) = follow(&history, 512);
    let mut state = history.states.last().unwrap().1.clone();
    pool.replay(&store, &mut order, history.store.vdl()).unwrap();
    assert!(entries(&pool, history.tree).await == state);
    let before = pool.stats();
    let pool = Arc::into_inner(pool).unwrap().rebind_store(history.store.clone());
    assert!(entries(&pool, history.tree).await == state);
    let after = pool.stats();
    assert!(after.hits > before.hits && after.misses == before.misses, "{before:?} {after:?}");
    for key in (0..600u64).step_by(7).map(|n| n.to_be_bytes().to_vec()) {
        put(&pool, history.tree, &key, &[9; 300]).await;
        state.insert(key, (9, 300));
    }
    let cold = BufferPool::new(history.store.clone(), 512 * PAGE_SIZE).unwrap();
    for pool in [&pool, &cold] {
        assert!(entries(pool, history.tree).await == state);
    }
}
