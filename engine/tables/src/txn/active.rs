//! Tracks in-progress transactions that have an id, and lets others wait for them to end.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use foldhash::HashMap;
use parking_lot::Mutex;
use sextant_redo::{Lsn, PageId};
use tokio::sync::Notify;

use super::{LockOwner, Outcome, TxId};

/// An in-progress transaction or subtransaction that has an id.
#[derive(Debug)]
pub(crate) struct ActiveTxn {
    pub(crate) id: TxId,
    pub(crate) owner: LockOwner,
    /// The page and offset of the transaction's slot in the commit table.
    pub(crate) slot: (PageId, usize),
    /// The LSN of the commit record, or 0 until that is appended.
    commit: AtomicU64,
    over: AtomicBool,
    ended: Notify,
}

impl ActiveTxn {
    pub(crate) fn new(id: TxId, owner: LockOwner, slot: (PageId, usize)) -> Arc<ActiveTxn> {
        Arc::new(ActiveTxn {
            id,
            owner,
            slot,
            commit: AtomicU64::new(0),
            over: AtomicBool::new(false),
            ended: Notify::new(),
        })
    }

    /// Records the commit LSN. Called under the log's lock when the commit record gets its LSN.
    pub(crate) fn committed_at(&self, lsn: Lsn) {
        self.commit.store(lsn.0, Ordering::Release);
    }

    /// Returns the LSN of the commit record, if it has been appended.
    pub(crate) fn commit_lsn(&self) -> Option<Lsn> {
        match self.commit.load(Ordering::Acquire) {
            0 => None,
            lsn => Some(Lsn(lsn)),
        }
    }

    /// Waits until the transaction has appended its commit record or rolled back.
    pub(crate) async fn ended(&self) {
        let mut notified = std::pin::pin!(self.ended.notified());
        notified.as_mut().enable();
        if !self.over.load(Ordering::Acquire) {
            notified.await;
        }
    }
}

/// A handle for checking whether a transaction's commit record has been appended to the log.
pub struct CommitLogStatus(pub(super) Option<Arc<ActiveTxn>>);

impl CommitLogStatus {
    /// Whether the commit record has been appended. It may not be durable yet.
    #[must_use]
    pub fn is_logged(&self) -> bool {
        self.0.as_ref().is_some_and(|active| active.commit_lsn().is_some())
    }
}

/// The set of in-progress transactions, by id.
#[derive(Debug, Default)]
pub(crate) struct ActiveSet {
    by_id: Mutex<HashMap<TxId, Arc<ActiveTxn>>>,
}

impl ActiveSet {
    pub(crate) fn insert(&self, active: Arc<ActiveTxn>) {
        self.by_id.lock().insert(active.id, active);
    }

    pub(crate) fn get(&self, id: TxId) -> Option<Arc<ActiveTxn>> {
        self.by_id.lock().get(&id).cloned()
    }

    pub(crate) fn ids(&self) -> Vec<TxId> {
        self.by_id.lock().keys().copied().collect()
    }

    /// Returns the current outcome of a transaction, or `None` if it is not in the set.
    pub(crate) fn outcome(&self, id: TxId) -> Option<Outcome> {
        let active = self.get(id)?;
        Some(active.commit_lsn().map_or(Outcome::InProgress, Outcome::Committed))
    }

    /// Removes a finished transaction and wakes the tasks that wait for it.
    pub(crate) fn end(&self, active: &ActiveTxn) {
        self.by_id.lock().remove(&active.id);
        active.over.store(true, Ordering::Release);
        active.ended.notify_waiters();
    }
}
