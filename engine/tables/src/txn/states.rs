//! Caches the outcomes of recent transactions in a ring of atomics, which readers access without a lock.
//!
//! Invariant: although slots are reused, a reader never mistakes one transaction's outcome for another's. A slot is reused only
//! after `base` has moved past its previous transaction, and a reader loads `base` *after* the slot, so it always notices the
//! reuse.

use std::sync::atomic::{AtomicU64, Ordering};

use sextant_redo::Lsn;

use super::TxId;

/// The commit status of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The transaction has not ended. If it commits, its LSN will be above every current LSN.
    InProgress,
    /// The transaction committed at this LSN, which may still be above the VDL. Once no snapshot or replication slot
    /// can tell the difference, a lower LSN may be given.
    Committed(Lsn),
    /// The transaction was rolled back, or was in progress when an earlier engine stopped.
    Aborted,
}

/// The flag of an in-progress transaction's slot. The lower bits hold its id, so that `finish` replaces only that transaction's
/// entry.
const IN_PROGRESS: u64 = 1 << 63;
const ABORTED: u64 = u64::MAX;

impl Outcome {
    /// Encodes the outcome for a slot of the ring.
    fn encode(self, id: TxId) -> u64 {
        match self {
            Outcome::InProgress => IN_PROGRESS | id.0,
            Outcome::Committed(lsn) => lsn.0,
            Outcome::Aborted => ABORTED,
        }
    }

    fn decode(raw: u64) -> Outcome {
        match raw {
            ABORTED => Outcome::Aborted,
            raw if raw & IN_PROGRESS != 0 => Outcome::InProgress,
            lsn => Outcome::Committed(Lsn(lsn)),
        }
    }
}

/// A lock-free ring buffer of recent transaction outcomes.
pub(crate) struct RecentOutcomes {
    slots: Box<[AtomicU64]>,
    /// The lowest transaction id that is still in the ring.
    base: AtomicU64,
}

impl RecentOutcomes {
    /// Creates a ring of `len` slots for transaction ids starting at `first`.
    pub(crate) fn new(len: usize, first: TxId) -> RecentOutcomes {
        RecentOutcomes {
            slots: (0..len).map(|_| AtomicU64::new(ABORTED)).collect(),
            base: AtomicU64::new(first.0),
        }
    }

    fn slot(&self, id: TxId) -> &AtomicU64 {
        &self.slots[(id.0 % self.slots.len() as u64) as usize]
    }

    /// Marks a transaction as in progress. Ids are assigned in order, but two threads may call this concurrently.
    pub(crate) fn start(&self, id: TxId) {
        let lowest = (id.0 + 1).saturating_sub(self.slots.len() as u64);
        self.base.fetch_max(lowest, Ordering::AcqRel);
        self.slot(id).store(Outcome::InProgress.encode(id), Ordering::Release);
    }

    /// Records a transaction's outcome, unless a newer transaction has taken its slot. Readers then use the commit table instead.
    pub(crate) fn finish(&self, id: TxId, outcome: Outcome) {
        let before = Outcome::InProgress.encode(id);
        let after = outcome.encode(id);
        // A failure means that the slot was reused, so there is nothing to update.
        let _ = self.slot(id).compare_exchange(before, after, Ordering::AcqRel, Ordering::Acquire);
    }

    /// Returns a transaction's outcome, or `None` if it is not in the ring.
    pub(crate) fn get(&self, id: TxId) -> Option<Outcome> {
        let raw = self.slot(id).load(Ordering::Acquire);
        (id.0 >= self.base.load(Ordering::Acquire)).then(|| Outcome::decode(raw))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcomes_are_kept_until_their_slot_is_needed() {
        let ring = RecentOutcomes::new(4, TxId(10));
        assert_eq!(ring.get(TxId(9)), None);
        for id in 10..14 {
            ring.start(TxId(id));
        }
        ring.finish(TxId(10), Outcome::Committed(Lsn(77)));
        ring.finish(TxId(11), Outcome::Aborted);
        assert_eq!(ring.get(TxId(10)), Some(Outcome::Committed(Lsn(77))));
        assert_eq!(ring.get(TxId(11)), Some(Outcome::Aborted));
        assert_eq!(ring.get(TxId(12)), Some(Outcome::InProgress));
        ring.start(TxId(14));
        assert_eq!(ring.get(TxId(10)), None);
        assert_eq!(ring.get(TxId(14)), Some(Outcome::InProgress));
        ring.finish(TxId(10), Outcome::Aborted);
        assert_eq!(ring.get(TxId(14)), Some(Outcome::InProgress), "a late finish hits nobody else");
    }
}
