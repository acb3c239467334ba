//! B+tree tests that use an in-memory log store.

mod alone;
mod crash;
mod failing;
mod growth;
mod limits;
mod log_bytes;
mod merges;
mod model;
mod replay;
mod stress;

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_volume_interface::LogStore;

use super::{Direction, Edit, Resume, Tree};
use crate::buffer::BufferPool;
use crate::space;

/// Retries an operation while it fails because no storage copy responds, which some tests' stores simulate. A failed attempt
/// changes nothing.
macro_rules! answered {
    ($ask:expr) => {
        loop {
            match $ask.await {
                Err(crate::buffer::StorageError::Volume(
                    sextant_volume_interface::VolumeError::Unreadable { .. },
                )) => {}
                result => break result.unwrap(),
            }
        }
    };
}
use answered;

/// Returns the next xorshift random number, which keeps tests reproducible.
pub(super) fn random(state: &mut u64) -> u64 {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    *state
}

/// Creates a formatted volume with an empty tree.
pub(super) async fn fresh(store: Arc<dyn LogStore>, frames: usize) -> (Arc<BufferPool>, Tree) {
    let pool = BufferPool::new(store, frames * sextant_redo::PAGE_SIZE).unwrap();
    assert!(space::format_if_new(&pool).await.unwrap());
    space::raise_format(&pool, space::FORMAT_WITH_AGING).await.unwrap();
    let (tree, _) = pool.write(Tree::create).await.unwrap();
    (pool, tree)
}

pub(super) async fn put(pool: &BufferPool, tree: Tree, key: &[u8], value: &[u8]) -> Lsn {
    let step =
        |mtr: &mut crate::mtr::MiniTxn<'_>| tree.edit(mtr, key, |_, _| Ok((Edit::Put(value.to_vec()), ())));
    answered!(pool.write(&step)).1
}

pub(super) async fn remove(pool: &BufferPool, tree: Tree, key: &[u8]) -> (bool, Lsn) {
    let step =
        |mtr: &mut crate::mtr::MiniTxn<'_>| tree.edit(mtr, key, |old, _| Ok((Edit::Remove, old.is_some())));
    answered!(pool.write(&step))
}

/// Removes ascending keys, a leaf at a time, and returns how many of them existed.
async fn remove_sorted(pool: &BufferPool, tree: Tree, mut keys: &[Vec<u8>]) -> usize {
    let mut removed = 0;
    while !keys.is_empty() {
        let step = |mtr: &mut crate::mtr::MiniTxn<'_>| {
            tree.delete_sorted(mtr, keys.iter().map(Vec::as_slice), |_, _, _| Ok(true))
        };
        let (deleted, _) = answered!(pool.write(&step));
        (keys, removed) = (&keys[deleted.done..], removed + deleted.removed);
    }
    removed
}

/// Merges the sparse nodes around a key.
async fn merge_at(pool: &BufferPool, tree: Tree, key: &[u8]) {
    answered!(tree.merge_sparse(pool, key, key));
}

pub(super) async fn get(pool: &BufferPool, tree: Tree, key: &[u8]) -> Option<Vec<u8>> {
    answered!(pool.run(|| tree.lookup(pool, key, |v| v.map(<[u8]>::to_vec))))
}

type Entries = Vec<(Vec<u8>, Vec<u8>)>;

/// Returns all entries from `from` on, in the scan's direction.
pub(super) async fn scan(
    pool: &BufferPool,
    tree: Tree,
    from: Bound<Vec<u8>>,
    direction: Direction,
) -> Entries {
    let mut all = Vec::new();
    let mut from = from;
    loop {
        let step = || {
            let mut some = Vec::new();
            let resume = tree.scan_leaf(pool, from.as_ref().map(Vec::as_slice), direction, &mut |k, v| {
                some.push((k.to_vec(), v.to_vec()));
                ControlFlow::Continue(())
            })?;
            Ok((resume, some))
        };
        let (resume, some) = answered!(pool.run(&step));
        all.extend(some);
        match resume {
            Resume::Continue(next) => from = next,
            Resume::Done => return all,
            Resume::Stopped => unreachable!("the callback never breaks off"),
        }
    }
}

/// Frees a whole tree.
pub(super) async fn free_all(pool: &BufferPool, tree: Tree) -> Result<(), crate::buffer::StorageError> {
    while !pool.write(|mtr| tree.free_page_batch(mtr)).await?.0.root {}
    Ok(())
}
