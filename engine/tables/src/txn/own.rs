//! Determines which row versions a transaction wrote itself: those with its id, or with the id of a subtransaction that it has not
//! rolled back.

use std::sync::Arc;

use roaring::RoaringTreemap;

use super::TxId;

/// The ids of a transaction and of its subtransactions that are not rolled back. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnTxIds {
    top: Option<TxId>,
    /// `None` if there are no subtransactions.
    subs: Option<Arc<Subtransactions>>,
}

const NEWEST_IDS_MAX: usize = 256;

/// Subtransaction ids. Snapshots share them, so a change copies the newest ones, but seldom the older ones.
#[derive(Clone, Debug, Default)]
struct Subtransactions {
    older: Arc<RoaringTreemap>,
    /// In ascending order.
    newest: Vec<TxId>,
}

impl Subtransactions {
    fn contains(&self, id: TxId) -> bool {
        self.newest.binary_search(&id).is_ok() || self.older.contains(id.0)
    }

    fn push(&mut self, id: TxId) {
        if self.newest.len() == NEWEST_IDS_MAX {
            Arc::make_mut(&mut self.older).extend(self.newest.drain(..).map(|id| id.0));
        }
        self.newest.push(id);
    }

    fn remove_from(&mut self, first: TxId) {
        self.newest.truncate(self.newest.partition_point(|id| *id < first));
        if self.older.max() >= Some(first.0) {
            Arc::make_mut(&mut self.older).remove_range(first.0..);
        }
    }
}

impl OwnTxIds {
    /// Whether `id` is this transaction or one of its live subtransactions.
    pub(crate) fn contains(&self, id: TxId) -> bool {
        self.top == Some(id) || self.subs.as_ref().is_some_and(|subs| subs.contains(id))
    }

    /// Records the id of the top-level transaction.
    pub(crate) fn begin(&mut self, top: TxId) {
        self.top = Some(top);
    }

    /// Adds a subtransaction id, which must be greater than all earlier ones.
    pub(super) fn push(&mut self, sub: TxId) {
        Arc::make_mut(self.subs.get_or_insert_default()).push(sub);
    }

    /// Removes the subtransactions from `first` on, after a rollback to a savepoint.
    pub(super) fn remove_from(&mut self, first: TxId) {
        if let Some(subs) = &mut self.subs {
            Arc::make_mut(subs).remove_from(first);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_can_be_cut_anywhere() {
        let mut own = OwnTxIds::default();
        (0..1000).for_each(|n| own.push(TxId(2 * n)));
        for len in [1000, 999, 769, 768, 767, 256, 255, 1] {
            let mut shorter = own.clone();
            shorter.remove_from(TxId(2 * len));
            shorter.push(TxId(5000));
            let found: Vec<u64> = (0..5001).filter(|n| shorter.contains(TxId(*n))).collect();
            assert_eq!(found, (0..len).map(|n| 2 * n).chain([5000]).collect::<Vec<_>>());
        }
    }

    #[test]
    fn what_was_rolled_back_is_no_longer_ones_own() {
        let mut own = OwnTxIds::default();
        assert!(!own.contains(TxId(0)));
        own.begin(TxId(5));
        own.push(TxId(7));
        let before = own.clone();
        own.push(TxId(9));
        let has = |own: &OwnTxIds| [5, 6, 7, 9].map(|id| own.contains(TxId(id)));
        assert_eq!(has(&own), [true, false, true, true]);
        own.remove_from(TxId(8));
        assert_eq!(has(&own), [true, false, true, false]);
        own.remove_from(TxId(0));
        assert_eq!(has(&own), [true, false, false, false]);
        assert_eq!(has(&before), [true, false, true, false], "a snapshot keeps what it knew");
    }
}
