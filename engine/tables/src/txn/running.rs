//! Computes the ids of the transactions that a snapshot does not see, for `pg_current_snapshot`.
//!
//! A snapshot is an LSN. Ids are assigned in order but commit in any order, so each id's outcome is looked up, starting from the
//! oldest that may still be in progress. The background pass periodically records that starting point.

use std::collections::{HashMap, VecDeque};

use sextant_redo::Lsn;

use super::{LockOwner, Outcome, Snapshot, TransactionSystem, TxId, TxnError};
use crate::yielding;

/// The number of ids examined between checks of the time slice.
const AT_ONCE: u64 = 1 << 14;

/// Ascending pairs of (LSN, id). All transactions below the id had ended by that LSN, so a snapshot at or above it need not
/// examine them.
#[derive(Debug)]
pub(super) struct XminHistory(VecDeque<(Lsn, u64)>);

/// A snapshot in PostgreSQL's form: `xmin`, `xmax` and the ids in progress between them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunningTransactions {
    /// All lower ids have ended, and are visible if they committed.
    pub xmin: u64,
    /// This and all higher ids had not ended as of the snapshot.
    pub xmax: u64,
    /// The ids between `xmin` and `xmax` that had not ended. As in PostgreSQL, the transaction's own ids are omitted.
    pub others: Vec<u64>,
}

impl XminHistory {
    /// Creates the initial state, in which all transactions below the id `first` have ended by the LSN `opened_at`.
    pub(super) fn before(first: u64, opened_at: Lsn) -> XminHistory {
        XminHistory(VecDeque::from([(opened_at, first)]))
    }

    /// Returns an id below which all transactions had ended for a snapshot that is in use.
    fn ended_below(&self, snapshot: Lsn) -> Option<u64> {
        let later = self.0.partition_point(|(at, _)| *at <= snapshot);
        self.0.get(later.saturating_sub(1)).map(|(_, first)| *first)
    }
}

impl TransactionSystem {
    /// Records the id below which all transactions have ended, and discards records that no snapshot needs, here or on a replica.
    pub(super) fn note_ended(&self) {
        let begun = self.commits.next_id_synchronized();
        let oldest = self.horizon();
        let mut ended = self.ended.lock();
        let Some((mut at, first)) = ended.0.back().copied() else { return };
        let mut next = first;
        while next < begun {
            match self.commits.recent_outcome(TxId(next)) {
                Some(Outcome::InProgress) => break,
                Some(Outcome::Committed(lsn)) => at = at.max(lsn),
                Some(Outcome::Aborted) => {}
                None if self.commits.active.get(TxId(next)).is_some() => break,
                None => at = at.max(self.last_unlocked_commit()),
            }
            next += 1;
        }
        if next > first {
            ended.0.push_back((at, next));
        }
        while ended.0.get(1).is_some_and(|(at, _)| *at <= oldest) {
            ended.0.pop_front();
        }
    }

    /// Returns an id below which all transactions have ended and released their resources.
    pub(crate) fn ended_below(&self) -> TxId {
        self.note_ended();
        let decided = TxId(self.ended.lock().0.back().map_or(0, |(_, id)| *id));
        self.commits.active.ids().into_iter().fold(decided, TxId::min)
    }

    /// Returns the transactions that a snapshot sees as in progress. Not for use on replicas, which assign no ids.
    pub async fn running_transactions(&self, snapshot: &Snapshot) -> Result<RunningTransactions, TxnError> {
        self.running_at(snapshot.lsn, |id| snapshot.own.contains(id)).await
    }

    /// Like [`TransactionSystem::running_transactions`], for a replica's snapshot at `lsn`. Returns `None` if that is older than
    /// this writer, or than every snapshot that it keeps versions for.
    pub async fn running_on_replica(&self, lsn: Lsn) -> Result<Option<RunningTransactions>, TxnError> {
        let running = self.running_at(lsn, |_| false).await?;
        Ok(self.ended.lock().0.front().is_some_and(|(oldest, _)| *oldest <= lsn).then_some(running))
    }

    async fn running_at(
        &self,
        at: Lsn,
        is_own: impl Fn(TxId) -> bool,
    ) -> Result<RunningTransactions, TxnError> {
        let begun = self.commits.next_id_synchronized();
        let first = self.ended.lock().ended_below(at).unwrap_or(begun);
        let (mut xmax, mut own, mut others) = (first, None, Vec::new());
        for id in first..begun {
            if id % AT_ONCE == 0 {
                yielding::yield_if_due().await;
            }
            let outcome = match self.cached_outcome(TxId(id)) {
                Some(outcome) => outcome,
                // The ids after a recovered prepared transaction include those that the restart skipped.
                None => self.read_outcome(id).await?.unwrap_or(Outcome::Aborted),
            };
            let has_ended = match outcome {
                Outcome::Committed(lsn) => lsn <= at,
                Outcome::Aborted => true,
                Outcome::InProgress => false,
            };
            match has_ended {
                true => xmax = id + 1,
                false if is_own(TxId(id)) => own = own.or(Some(id)),
                false => others.push(id),
            }
        }
        let xmin = others.first().copied().into_iter().chain(own).min().unwrap_or(xmax);
        others.retain(|id| *id < xmax);
        Ok(RunningTransactions { xmin: xmin.min(xmax), xmax, others })
    }

    /// Returns the `xmin` of the oldest snapshot of each session that holds one. Not for use on replicas.
    #[must_use]
    pub fn xmin_of_sessions(&self) -> HashMap<LockOwner, TxId> {
        let (mut xmin, mut sessions) = (0, HashMap::new());
        let begun = self.commits.next_id_synchronized();
        // A later snapshot has no lower `xmin`, so each search continues the previous one.
        for (lsn, session) in self.snapshots.of_sessions() {
            let has_ended = |id: u64| match self.cached_outcome(TxId(id)) {
                Some(Outcome::Committed(at)) => at <= lsn,
                Some(Outcome::Aborted) => true,
                Some(Outcome::InProgress) | None => false,
            };
            let first = self.ended.lock().ended_below(lsn).unwrap_or(begun).max(xmin);
            xmin = (first..begun).find(|id| !has_ended(*id)).unwrap_or(begun);
            sessions.entry(session).or_insert(TxId(xmin));
        }
        sessions
    }

    /// Returns the outcome of a transaction id, or `None` if it is no longer cached or was never assigned.
    #[must_use]
    pub fn recent_transaction_outcome(&self, number: u64) -> Option<Outcome> {
        self.cached_outcome(TxId(number))
            .filter(|_| number < self.commits.next_id() && !self.is_outcome_forgotten(number))
    }

    /// Whether a transaction is too old for its outcome to be known.
    #[must_use]
    pub fn is_outcome_forgotten(&self, number: u64) -> bool {
        self.commits.is_forgotten(TxId(number))
    }

    /// Returns the outcome of a transaction id, also from before a restart, or `None` if the id is in the future or forgotten. On a replica, a
    /// transaction without a commit record counts as in progress.
    pub async fn read_outcome(&self, number: u64) -> Result<Option<Outcome>, TxnError> {
        Ok(self.pool().run(|| self.commits.outcome_of_any(self.pool(), TxId(number))).await?)
    }

    /// Returns the ids of the transactions of all databases that have written and not ended.
    #[must_use]
    pub fn running_writers(&self) -> Vec<TxId> {
        self.commits.active.ids()
    }

    /// Returns the next transaction id to be assigned.
    #[must_use]
    pub fn next_id(&self) -> u64 {
        self.commits.next_id()
    }
}
