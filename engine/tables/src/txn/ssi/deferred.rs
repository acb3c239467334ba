//! Waits for a safe snapshot, for SERIALIZABLE READ ONLY DEFERRABLE transactions.

use std::sync::Arc;

use sextant_redo::Lsn;

use super::core::{Safety, SafetyCheckId};
use super::tracked::SsiManager;
use crate::txn::{LockOwner, TransactionSystem};

/// A guard for a snapshot that awaits the safe-snapshot check. Dropping it ends the check.
struct SafetyCheckGuard {
    all: Arc<SsiManager>,
    id: SafetyCheckId,
}

impl Drop for SafetyCheckGuard {
    fn drop(&mut self) {
        self.all.core.lock().end_safety_check(self.id);
        self.all.checks.lock().remove(&self.id);
    }
}

impl TransactionSystem {
    /// Returns the owners of the transactions that keep `owner` from getting a safe snapshot.
    #[must_use]
    pub fn safe_snapshot_blockers(&self, owner: LockOwner) -> Vec<LockOwner> {
        let check = self.serializable.checks.lock().iter().find(|(_, of)| **of == owner).map(|(id, _)| *id);
        check.map(|id| self.serializable.core.lock().blockers(id)).unwrap_or_default()
    }
}

impl SsiManager {
    /// Takes a snapshot with `take` and waits until it is known to be safe. If it is unsafe, returns the LSN that must be durable
    /// before the next attempt.
    pub(crate) async fn wait_for_safe_snapshot<P>(
        self: &Arc<Self>,
        owner: LockOwner,
        take: impl FnOnce() -> (Lsn, P),
    ) -> Result<P, Lsn> {
        let (judging, pin) = {
            let mut core = self.core.lock();
            let (snapshot, pin) = take();
            (SafetyCheckGuard { all: self.clone(), id: core.start_safety_check(snapshot) }, pin)
        };
        self.checks.lock().insert(judging.id, owner);
        loop {
            // Subscribe under the core's mutex, so that a transaction ending right after this check is not missed.
            let (ended, round, safety) = {
                let core = self.core.lock();
                (self.ended.notified(), Arc::downgrade(&self.round.lock()), core.safety(judging.id))
            };
            match safety {
                Safety::Safe => return Ok(pin),
                Safety::Unsafe { until } => return Err(until),
                Safety::Undecided => {
                    let _waiting = round.upgrade();
                    ended.await;
                }
            }
        }
    }

    /// Returns the number of transactions waiting for a safe snapshot. A woken waiter does not count, even before it runs.
    pub(crate) fn waiting(&self) -> usize {
        Arc::strong_count(&self.round.lock()) - 1
    }
}
