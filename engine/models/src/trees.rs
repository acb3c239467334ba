//! Concurrency models of the B+tree: searches that race with splits and leaf removal, in a cache smaller than the tree.

use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};

use shuttle::future::block_on;

use crate::btree::{Direction, Edit, PositionHint, Resume, Tree};
use crate::cache::World;
use crate::sync::scheduling_point;

/// The value size, large enough that a few entries fill a leaf.
const VALUE_BYTES: usize = 1800;

#[derive(Clone)]
struct TreeModel {
    world: World,
    tree: Tree,
}

type Entries = BTreeMap<Vec<u8>, Vec<u8>>;

fn key(n: u8) -> Vec<u8> {
    vec![n]
}

fn value(n: u8) -> Vec<u8> {
    vec![n; VALUE_BYTES]
}

impl TreeModel {
    fn new(frames: usize, keys: impl IntoIterator<Item = u8>) -> TreeModel {
        let world = World::new(frames, 0);
        let tree = world.write(Tree::create);
        let grove = TreeModel { world, tree };
        keys.into_iter().for_each(|n| grove.put(n));
        grove
    }

    fn put(&self, n: u8) {
        self.world.write(|mtr| self.tree.edit(mtr, &key(n), |_, _| Ok((Edit::Put(value(n)), ()))));
    }

    fn remove(&self, n: u8) {
        let was =
            self.world.write(|mtr| self.tree.edit(mtr, &key(n), |old, _| Ok((Edit::Remove, old.is_some()))));
        assert!(was, "{n} was there");
    }

    fn get(&self, n: u8) -> Option<Vec<u8>> {
        self.get_near(n, &mut PositionHint::default())
    }

    /// Looks up a key, starting at the leaf of the previous lookup.
    fn get_near(&self, n: u8, near: &mut PositionHint) -> Option<Vec<u8>> {
        let pool = &self.world.pool;
        let step = || self.tree.lookup_near(pool, &key(n), near, |value| value.map(<[u8]>::to_vec));
        block_on(pool.run(step)).expect("storage does not fail here")
    }

    /// Returns all entries in scan order.
    fn scan(&self, direction: Direction) -> Vec<(Vec<u8>, Vec<u8>)> {
        let pool = &self.world.pool;
        let (mut all, mut from) = (Vec::new(), Bound::Unbounded);
        loop {
            let step = || {
                let mut leaf = Vec::new();
                let bound = from.as_ref().map(Vec::as_slice);
                let resume = self.tree.scan_leaf(pool, bound, direction, &mut |key, value| {
                    leaf.push((key.to_vec(), value.to_vec()));
                    ControlFlow::Continue(())
                })?;
                Ok((resume, leaf))
            };
            let (resume, leaf) = block_on(pool.run(step)).expect("storage does not fail here");
            all.extend(leaf);
            match resume {
                Resume::Continue(next) => from = next,
                Resume::Done | Resume::Stopped => return all,
            }
            scheduling_point();
        }
    }

    /// Checks that a scan is ordered and contains the keys in `fixed`, which no thread modifies.
    fn scan_and_check(&self, direction: Direction, fixed: &[u8]) {
        let keys: Vec<_> = self.scan(direction).into_iter().map(|(key, _)| key).collect();
        let ordered = match direction {
            Direction::Forward => keys.is_sorted_by(|a, b| a < b),
            Direction::Backward => keys.is_sorted_by(|a, b| a > b),
        };
        assert!(ordered, "{direction:?}: {keys:?}");
        for n in fixed {
            assert!(keys.contains(&key(*n)), "{direction:?}: {n} is missing from {keys:?}");
        }
    }

    fn spawn(&self, run: impl FnOnce(TreeModel) + Send + 'static) -> shuttle::thread::JoinHandle<()> {
        let grove = self.clone();
        self.world.spawn(move |_| run(grove))
    }

    /// Joins the threads, then checks that forward and backward scans return exactly `keys`.
    fn ended(
        self,
        threads: impl IntoIterator<Item = shuttle::thread::JoinHandle<()>>,
        keys: impl IntoIterator<Item = u8>,
    ) {
        let after = self.clone();
        self.world.ended(threads);
        let expected: Entries = keys.into_iter().map(|n| (key(n), value(n))).collect();
        let forward = after.scan(Direction::Forward);
        let mut backward = after.scan(Direction::Backward);
        backward.reverse();
        assert!(forward == backward, "forward and backward scans must return the same entries");
        assert!(forward.is_sorted_by(|a, b| a.0 < b.0), "in order");
        assert_eq!(forward.iter().map(|(k, _)| k).collect::<Vec<_>>(), expected.keys().collect::<Vec<_>>());
        assert!(forward.into_iter().eq(expected), "the scan must return the values that were inserted");
    }
}

/// Two threads insert until adjacent leaves and the root split, while a third must always find the existing keys.
pub fn splits_under_readers() {
    let grove = TreeModel::new(7, [10, 20, 30]);
    let left = grove.spawn(|grove| [11, 12, 13].into_iter().for_each(|n| grove.put(n)));
    let right = grove.spawn(|grove| [29, 28].into_iter().for_each(|n| grove.put(n)));
    let reader = grove.spawn(|grove| {
        for n in [30, 10, 20] {
            assert_eq!(grove.get(n), Some(value(n)), "key {n} must be found, because it was never removed");
        }
        grove.scan_and_check(Direction::Forward, &[10, 20, 30]);
    });
    grove.ended([left, right, reader], [10, 11, 12, 13, 20, 28, 29, 30]);
}

/// Adjacent keys to delete, enough that at least one leaf contains no other keys.
const GOING: [u8; 8] = [20, 22, 24, 26, 28, 30, 32, 34];

fn with_a_leaf_to_go() -> TreeModel {
    TreeModel::new(8, [10, 11].into_iter().chain(GOING).chain([50, 51]))
}

/// One thread empties a leaf, which is unlinked and whose page is reused for another leaf, while other threads are descending to
/// it.
pub fn unlinked_leaves_under_readers() {
    let grove = with_a_leaf_to_go();
    let remover = grove.spawn(|grove| GOING.into_iter().for_each(|n| grove.remove(n)));
    let filler = grove.spawn(|grove| [60, 61, 62, 63].into_iter().for_each(|n| grove.put(n)));
    let reader = grove.spawn(|grove| {
        let mut near = PositionHint::default();
        for n in [11, 10, 50, 51] {
            assert_eq!(
                grove.get_near(n, &mut near),
                Some(value(n)),
                "key {n} must be found, because it was never removed"
            );
        }
        grove.scan_and_check(Direction::Backward, &[10, 11, 50, 51]);
    });
    grove.ended([remover, filler, reader], [10, 11, 50, 51, 60, 61, 62, 63]);
}

/// One thread inserts into a leaf that a second thread empties and whose page a third may reuse. The inserted keys must survive.
pub fn inserts_during_leaf_unlink() {
    let grove = with_a_leaf_to_go();
    let remover = grove.spawn(|grove| GOING.into_iter().for_each(|n| grove.remove(n)));
    let filler = grove.spawn(|grove| [60, 61, 62].into_iter().for_each(|n| grove.put(n)));
    let putter = grove.spawn(|grove| {
        for n in [27, 23] {
            grove.put(n);
            assert_eq!(grove.get(n), Some(value(n)), "{n} was just put");
        }
    });
    grove.ended([remover, filler, putter], [10, 11, 23, 27, 50, 51, 60, 61, 62]);
}
