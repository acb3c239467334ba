//! Checks whether a history is serializable by brute force, trying every order.

use std::collections::BTreeMap;

/// A key of the model. Its value is the transaction that last wrote it, or `None` initially.
pub(super) type Key = u8;
pub(super) type State = BTreeMap<Key, usize>;

/// The reads and writes of a committed transaction.
#[derive(Clone, Debug, Default)]
pub(super) struct Done {
    /// The transaction's reads, except those of its own writes.
    pub(super) reads: Vec<(Key, Option<usize>)>,
    pub(super) writes: Vec<Key>,
}

/// Whether some serial order of the transactions reproduces all their reads and ends in the state `last`.
pub(super) fn is_serializable(txns: &BTreeMap<usize, Done>, last: &State) -> bool {
    let mut left: Vec<usize> = txns.keys().copied().collect();
    place(txns, &mut left, &State::new(), last)
}

fn place(txns: &BTreeMap<usize, Done>, left: &mut Vec<usize>, state: &State, last: &State) -> bool {
    if left.is_empty() {
        return state == last;
    }
    for n in 0..left.len() {
        let id = left[n];
        let txn = &txns[&id];
        if txn.reads.iter().any(|(key, seen)| state.get(key).copied() != *seen) {
            continue;
        }
        let mut next = state.clone();
        next.extend(txn.writes.iter().map(|key| (*key, id)));
        left.remove(n);
        if place(txns, left, &next, last) {
            return true;
        }
        left.insert(n, id);
    }
    false
}

#[test]
fn write_skew_is_not_serializable_and_its_halves_are() {
    let one = Done { reads: vec![(1, None), (2, None)], writes: vec![1] };
    let two = Done { reads: vec![(1, None), (2, None)], writes: vec![2] };
    let both = BTreeMap::from([(0, one.clone()), (1, two)]);
    assert!(!is_serializable(&both, &State::from([(1, 0), (2, 1)])));
    assert!(is_serializable(&BTreeMap::from([(0, one)]), &State::from([(1, 0)])));
    let two = Done { reads: vec![(1, Some(0)), (2, None)], writes: vec![2] };
    let both = BTreeMap::from([(0, Done { reads: vec![], writes: vec![1] }), (1, two)]);
    assert!(is_serializable(&both, &State::from([(1, 0), (2, 1)])));
}
