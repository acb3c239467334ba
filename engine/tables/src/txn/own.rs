//! Determines which row versions a transaction wrote itself: those with its id, or with the id of a subtransaction that it has not
//! rolled back.

use std::sync::Arc;

use super::TxId;

/// The ids of a transaction and of its subtransactions that are not rolled back. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnTxIds {
    top: Option<TxId>,
    /// `None` if there are no subtransactions.
    subs: Option<Arc<Subtransactions>>,
}

/// The number of ids in a full chunk.
const CHUNK_IDS: usize = 256;

/// Subtransaction ids in ascending order. Snapshots share the list, so a change copies it, but not its full chunks.
#[derive(Clone, Debug, Default)]
struct Subtransactions {
    full_chunks: Arc<Vec<Arc<[TxId]>>>,
    last_chunk: Vec<TxId>,
}

impl Subtransactions {
    fn contains(&self, id: TxId) -> bool {
        let at = self.full_chunks.partition_point(|chunk| chunk[CHUNK_IDS - 1] < id);
        self.full_chunks.get(at).map_or(&self.last_chunk[..], |chunk| chunk).binary_search(&id).is_ok()
    }

    fn push(&mut self, id: TxId) {
        if self.last_chunk.len() == CHUNK_IDS {
            Arc::make_mut(&mut self.full_chunks).push(std::mem::take(&mut self.last_chunk).into());
        }
        self.last_chunk.push(id);
    }

    fn truncate(&mut self, len: usize) {
        if let Some(chunk) = self.full_chunks.get(len / CHUNK_IDS) {
            self.last_chunk = chunk.to_vec();
            Arc::make_mut(&mut self.full_chunks).truncate(len / CHUNK_IDS);
        }
        self.last_chunk.truncate(len - self.full_chunks.len() * CHUNK_IDS);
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
    fn a_long_list_can_be_cut_anywhere() {
        let mut own = OwnTxIds::default();
        (0..1000).for_each(|n| own.push(TxId(2 * n)));
        for len in [1000, 999, 769, 768, 767, 256, 255, 1] {
            let mut shorter = own.clone();
            shorter.truncate(len as usize);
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
        own.truncate(1);
        assert_eq!(has(&own), [true, false, true, false]);
        own.truncate(0);
        assert_eq!(has(&own), [true, false, false, false]);
        assert_eq!(has(&before), [true, false, true, false], "a snapshot keeps what it knew");
    }
}
