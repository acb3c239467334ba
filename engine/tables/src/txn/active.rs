//! Tracks in-progress transactions that have an id, and lets others wait for them to end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use foldhash::HashMap;
use roaring::RoaringTreemap;
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::Mutex;
use tokio::sync::Notify;

use super::{DatabaseNumber, LockOwner, Outcome, TxId};

/// An in-progress transaction that has an id.
#[derive(Debug)]
pub(crate) struct ActiveTxn {
    pub(crate) id: TxId,
    pub(crate) owner: LockOwner,
    /// The transaction's database. It is set before the first write, and is unknown if an earlier writer prepared the transaction.
    pub(super) database: OnceLock<DatabaseNumber>,
    /// When the transaction was first listed as a holder.
    pub(super) first_seen: OnceLock<Instant>,
    /// The page and offset of the transaction's slot in the commit table.
    pub(crate) slot: (PageId, usize),
    /// The LSN of the commit record, or 0 until that is appended.
    commit: AtomicU64,
    /// The subtransactions that have written and are not rolled back.
    subs: Mutex<RoaringTreemap>,
    over: AtomicBool,
    ended: Notify,
}

impl ActiveTxn {
    pub(crate) fn new(id: TxId, owner: LockOwner, slot: (PageId, usize)) -> Arc<ActiveTxn> {
        Arc::new(ActiveTxn {
            id,
            owner,
            database: OnceLock::new(),
            first_seen: OnceLock::new(),
            slot,
            commit: AtomicU64::new(0),
            subs: Mutex::default(),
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

    pub(super) fn subs(&self) -> RoaringTreemap {
        self.subs.lock().clone()
    }

    fn has_id(&self, id: TxId) -> bool {
        id == self.id || self.subs.lock().contains(id.0)
    }

    /// Removes the subtransactions from `first` on, calls `f` for each of the newest `most`, and wakes the waiters.
    pub(super) fn remove_subs(&self, first: TxId, most: usize, f: impl Fn(TxId)) {
        let mut subs = self.subs.lock();
        if subs.max() >= Some(first.0) {
            subs.iter().rev().map(TxId).take_while(|id| *id >= first).take(most).for_each(f);
            subs.remove_range(first.0..);
            self.ended.notify_waiters();
        }
    }

    pub(super) fn has_ended(&self, id: TxId) -> bool {
        self.over.load(Ordering::Acquire) || !self.has_id(id)
    }

    /// Waits until this transaction, or its subtransaction `id`, has appended its commit record or rolled back.
    pub(crate) async fn ended(&self, id: TxId) {
        loop {
            let mut notified = std::pin::pin!(self.ended.notified());
            notified.as_mut().enable();
            if self.has_ended(id) {
                return;
            }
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
pub(crate) struct ActiveSet(Mutex<Members>);

#[derive(Debug, Default)]
struct Members {
    by_id: HashMap<TxId, Arc<ActiveTxn>>,
    with_subs: BTreeMap<TxId, Arc<ActiveTxn>>,
}

impl ActiveSet {
    pub(crate) fn insert(&self, active: Arc<ActiveTxn>) {
        self.0.lock().by_id.insert(active.id, active);
    }

    /// Makes an id that no row has yet, or that an earlier writer left, a subtransaction of `top`.
    pub(super) fn adopt(&self, top: &Arc<ActiveTxn>, sub: TxId) {
        top.subs.lock().insert(sub.0);
        let mut members = self.0.lock();
        members.with_subs.entry(top.id).or_insert_with(|| top.clone());
        if let Some(alone) = members.by_id.remove(&sub) {
            alone.over.store(true, Ordering::Release);
            alone.ended.notify_waiters();
        }
    }

    /// Returns the transaction that has this id, or has a subtransaction with it.
    pub(crate) fn get(&self, id: TxId) -> Option<Arc<ActiveTxn>> {
        let members = self.0.lock();
        let parent = || members.with_subs.range(..id).rev().map(|(_, top)| top).find(|top| top.has_id(id));
        members.by_id.get(&id).or_else(parent).cloned()
    }

    /// Returns the ids of the top-level transactions, which are lower than those of their subtransactions.
    pub(crate) fn ids(&self) -> Vec<TxId> {
        self.0.lock().by_id.keys().copied().collect()
    }

    /// Returns the current outcome of a transaction, or `None` if it is not in the set.
    pub(crate) fn outcome(&self, id: TxId) -> Option<Outcome> {
        let active = self.get(id)?;
        let outcome = active.commit_lsn().map_or(Outcome::InProgress, Outcome::Committed);
        // A subtransaction may have rolled back between the search and the commit.
        active.has_id(id).then_some(outcome)
    }

    /// Removes a finished transaction and wakes the tasks that wait for it.
    pub(crate) fn end(&self, active: &ActiveTxn) {
        let mut members = self.0.lock();
        members.by_id.remove(&active.id);
        members.with_subs.remove(&active.id);
        drop(members);
        active.over.store(true, Ordering::Release);
        active.ended.notify_waiters();
    }
}
