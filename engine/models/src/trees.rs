//! Concurrency models of the B+tree: searches that race with splits, merges and leaf removal.

use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};

use shuttle::future::block_on;

use crate::btree::{Direction, Edit, PositionHint, Resume, Tree, max_value};
use crate::cache::World;
use crate::space;
use crate::sync::scheduling_point;

/// The value size, large enough that a few entries fill a leaf.
const VALUE_BYTES: usize = 1800;

#[derive(Clone)]
struct TreeModel {
    world: World,
    tree: Tree,
    /// The bytes before the number in each key. Long keys fill an inner node with a few children.
    key_padding: usize,
}

type Entries = BTreeMap<Vec<u8>, Vec<u8>>;

impl TreeModel {
    fn new(frames: usize, keys: impl IntoIterator<Item = u8>) -> TreeModel {
        TreeModel::with_key_padding(frames, keys, 0)
    }

    fn with_key_padding(frames: usize, keys: impl IntoIterator<Item = u8>, key_padding: usize) -> TreeModel {
        let world = World::new(frames, 0);
        let tree = world.write(Tree::create);
        let grove = TreeModel { world, tree, key_padding };
        keys.into_iter().for_each(|n| grove.put(n));
        grove
    }

    /// Creates a tree with the multiples of ten up to `last`, and removes all but `kept`.
    fn sparse(last: u8, kept: &[u8], key_padding: usize) -> TreeModel {
        let keys = (10..=last).step_by(10);
        let grove = TreeModel::with_key_padding(24, keys.clone(), key_padding);
        block_on(space::raise_format(&grove.world.pool, space::FORMAT_WITH_AGING))
            .expect("storage does not fail here");
        // Start a free list, because the first page that is freed becomes its trunk and so is overwritten anyway.
        let spare = grove.world.write(Tree::create);
        grove.world.write(|mtr| mtr.free(spare.root));
        keys.filter(|n| !kept.contains(n)).for_each(|n| grove.remove(n));
        grove
    }

    fn key(&self, n: u8) -> Vec<u8> {
        [vec![0; self.key_padding], vec![n]].concat()
    }

    fn value(&self, n: u8) -> Vec<u8> {
        vec![n; VALUE_BYTES.min(max_value(self.key_padding + 1))]
    }

    /// Merges all sparse nodes, and returns the number of pages freed.
    fn merge(&self) -> usize {
        block_on(self.tree.merge_sparse(&self.world.pool, &[], &[u8::MAX]))
            .expect("storage does not fail here")
    }

    fn root_level(&self) -> u8 {
        block_on(self.world.pool.run(|| self.tree.root_level(&self.world.pool)))
            .expect("storage does not fail here")
    }

    /// Checks that lookups and both scans find the keys in `fixed`.
    fn read_and_check(&self, fixed: &[u8]) {
        let mut near = PositionHint::default();
        for n in fixed.iter().rev() {
            assert!(self.get_near(*n, &mut near) == Some(self.value(*n)), "key {n} was never removed");
        }
        self.scan_and_check(Direction::Forward, fixed);
        self.scan_and_check(Direction::Backward, fixed);
    }

    fn put(&self, n: u8) {
        self.world.write(|mtr| self.tree.edit(mtr, &self.key(n), |_, _| Ok((Edit::Put(self.value(n)), ()))));
    }

    fn remove(&self, n: u8) {
        let was = self
            .world
            .write(|mtr| self.tree.edit(mtr, &self.key(n), |old, _| Ok((Edit::Remove, old.is_some()))));
        assert!(was, "{n} was there");
    }

    fn get(&self, n: u8) -> Option<Vec<u8>> {
        self.get_near(n, &mut PositionHint::default())
    }

    /// Looks up a key, starting at the leaf of the previous lookup.
    fn get_near(&self, n: u8, near: &mut PositionHint) -> Option<Vec<u8>> {
        let pool = &self.world.pool;
        let step = || self.tree.lookup_near(pool, &self.key(n), near, |value| value.map(<[u8]>::to_vec));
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
            assert!(keys.contains(&self.key(*n)), "{direction:?}: {n} is missing from {keys:?}");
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
        let expected: Entries = keys.into_iter().map(|n| (after.key(n), after.value(n))).collect();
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
            assert_eq!(
                grove.get(n),
                Some(grove.value(n)),
                "key {n} must be found, because it was never removed"
            );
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
                Some(grove.value(n)),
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
            assert_eq!(grove.get(n), Some(grove.value(n)), "{n} was just put");
        }
    });
    grove.ended([remover, filler, putter], [10, 11, 23, 27, 50, 51, 60, 61, 62]);
}

/// Three leaves become two, so that keys move to the left out of a leaf that stays. Readers must find them, and a removal must
/// not go to the freed leaf.
pub fn merges_under_readers() {
    const FIXED: [u8; 7] = [10, 40, 50, 70, 80, 90, 120];
    let grove = TreeModel::sparse(120, &[10, 40, 50, 70, 80, 90, 100, 120], 0);
    let merger = grove.spawn(|grove| assert_eq!(grove.merge(), 1));
    let remover = grove.spawn(|grove| grove.remove(100));
    let reader = grove.spawn(|grove| grove.read_and_check(&FIXED));
    let scanner = grove.spawn(|grove| grove.scan_and_check(Direction::Forward, &FIXED));
    grove.ended([merger, remover, reader, scanner], FIXED);
}

/// Two threads merge three leaves into the root, while a third splits the leaves that they have chosen.
pub fn merges_during_splits() {
    let grove = TreeModel::sparse(120, &[10, 50, 60, 90], 0);
    let [one, other] = [(); 2].map(|()| grove.spawn(|grove| _ = grove.merge()));
    let putter = grove.spawn(|grove| [61, 62, 63].into_iter().for_each(|n| grove.put(n)));
    grove.ended([one, other, putter], [10, 50, 60, 61, 62, 63, 90]);
}

/// Inner nodes are merged and the tree loses a level, while other threads descend through them and split a leaf.
pub fn inner_merges_under_readers() {
    let grove = TreeModel::sparse(140, &[10, 140], 1500);
    assert_eq!(grove.root_level(), 2);
    let merger = grove.spawn(|grove| {
        grove.merge();
        assert!(grove.root_level() < 2, "the root must collapse");
    });
    let putter = grove.spawn(|grove| [141, 142].into_iter().for_each(|n| grove.put(n)));
    let reader = grove.spawn(|grove| grove.read_and_check(&[10, 140]));
    grove.ended([merger, putter, reader], [10, 140, 141, 142]);
}
