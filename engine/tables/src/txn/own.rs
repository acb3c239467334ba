//! Determines which row versions a transaction wrote itself: those with its id, or with the id of a subtransaction that it has not
//! rolled back.

use std::sync::Arc;

use super::TxId;

/// The ids of a transaction and of its subtransactions that are not rolled back. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnTxIds {
    top: Option<TxId>,
    /// The subtransaction ids in ascending order, or `None` if there are none.
    subs: Option<Arc<Vec<TxId>>>,
}

impl OwnTxIds {
    /// Whether `id` is this transaction or one of its live subtransactions.
    pub(crate) fn contains(&self, id: TxId) -> bool {
        self.top == Some(id) || self.subs.as_ref().is_some_and(|subs| subs.binary_search(&id).is_ok())
    }

    /// Records the id of the top-level transaction.
    pub(crate) fn begin(&mut self, top: TxId) {
        self.top = Some(top);
    }

    /// Adds a subtransaction id, which must be greater than all earlier ones.
    pub(super) fn push(&mut self, sub: TxId) {
        Arc::make_mut(self.subs.get_or_insert_default()).push(sub);
    }

    /// Removes all but the first `len` subtransactions, after a rollback to a savepoint.
    pub(super) fn truncate(&mut self, len: usize) {
        match &mut self.subs {
            Some(_) if len == 0 => self.subs = None,
            Some(subs) => Arc::make_mut(subs).truncate(len),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        own.truncate(1);
        assert_eq!(has(&own), [true, false, true, false]);
        own.truncate(0);
        assert_eq!(has(&own), [true, false, false, false]);
        assert_eq!(has(&before), [true, false, true, false], "a snapshot keeps what it knew");
    }
}
