//! Advisory locks: locks on numbers whose meaning the application defines.
//!
//! A lock is held by a session or by its transaction. Both are the same owner in the lock table, so they never block each other,
//! as in PostgreSQL. This module counts the acquisitions of each mode and scope.
//!
//! Invariant: a mode is in the lock table exactly while its count is nonzero.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use sextant_resources::sync::{LocalArc, Mutex};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::lock::{AcquiredLock, LockTimeouts, Mode, WaitLimits};
use super::wait_reports::{LockWaitReporter, WaitReports};
use super::{DatabaseNumber, LockKey, LockOwner, LockWait, TransactionSystem, TxnError};

/// How long an advisory lock is held.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// Until it is unlocked as many times as it was locked, or the session ends.
    Session,
    /// Until the transaction ends or rolls back to an earlier savepoint.
    Transaction,
}

/// A request for an advisory lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AdvisoryLockRequest {
    /// The lock key. Pairs of 32-bit keys and single 64-bit keys are separate key spaces.
    pub number: u64,
    /// Whether the key was given as two 32-bit numbers.
    pub is_pair: bool,
    /// Whether the lock is shared rather than exclusive.
    pub shared: bool,
    /// Whether the lock lasts for the session or the transaction.
    pub scope: Scope,
}

impl AdvisoryLockRequest {
    fn key(&self, database: DatabaseNumber) -> LockKey {
        LockKey::Advisory(database, self.is_pair, self.number)
    }

    fn mode(&self) -> Mode {
        Mode::advisory(self.shared)
    }
}

#[derive(Debug, Default)]
struct Counts {
    /// One entry per acquisition, in acquisition order.
    held: Vec<AdvisoryLockRequest>,
}

/// A session's advisory locks and its identity in the lock table. Dropping it releases all the locks.
pub struct SessionLocks {
    pub(super) system: LocalArc<TransactionSystem>,
    /// The [`LockOwner`], which changes when a prepared transaction takes it along.
    owner: AtomicU64,
    counts: Mutex<Counts>,
    /// False until the first advisory lock, so that sessions without any pay only an atomic load.
    used: AtomicBool,
    timeouts: OnceLock<Box<dyn Fn() -> LockTimeouts + Send + Sync>>,
    reporter: OnceLock<Arc<dyn LockWaitReporter>>,
}

impl std::fmt::Debug for SessionLocks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SessionLocks").field("owner", &self.owner).finish_non_exhaustive()
    }
}

impl SessionLocks {
    pub(super) fn new(system: LocalArc<TransactionSystem>, owner: LockOwner) -> SessionLocks {
        SessionLocks {
            system,
            owner: owner.0.into(),
            counts: Mutex::default(),
            used: AtomicBool::new(false),
            timeouts: OnceLock::new(),
            reporter: OnceLock::new(),
        }
    }

    /// Sets the function that each of the session's lock waits calls for its time limits. Only the first call has an effect.
    pub fn read_timeouts_with(&self, read: impl Fn() -> LockTimeouts + Send + Sync + 'static) {
        let _ = self.timeouts.set(Box::new(read));
    }

    /// Sets the receiver of reports on the session's waits. Only the first call has an effect.
    pub fn report_waits_to(&self, reporter: Arc<dyn LockWaitReporter>) {
        let _ = self.reporter.set(reporter);
    }

    pub(super) fn wait_reports(&self) -> Option<WaitReports<'_>> {
        Some(WaitReports { system: &self.system, reporter: &**self.reporter.get()? })
    }

    pub(super) fn timeouts(&self) -> LockTimeouts {
        self.timeouts.get().map(|read| read()).unwrap_or_default()
    }

    /// Returns the session's identity in the lock table.
    #[must_use]
    pub fn owner(&self) -> LockOwner {
        LockOwner(self.owner.load(Ordering::Relaxed))
    }

    /// Whether the session has ever requested an advisory lock.
    pub(super) fn has_locked(&self) -> bool {
        self.used.load(Ordering::Relaxed)
    }

    /// Whether the session holds any session-level advisory lock.
    #[must_use]
    pub fn has_session_locks(&self) -> bool {
        self.has_locked() && self.counts.lock().held.iter().any(|held| held.scope == Scope::Session)
    }

    /// Acquires the lock if that is possible without waiting, and returns whether it did.
    pub fn try_lock(&self, request: AdvisoryLockRequest) -> bool {
        self.used.store(true, Ordering::Relaxed);
        let mut counts = self.counts.lock();
        let is_given =
            self.system.locks.try_acquire(self.owner(), request.key(self.system.number), request.mode());
        if is_given {
            counts.held.push(request);
        }
        is_given
    }

    /// Waits for a lock that [`SessionLocks::try_lock`] could not acquire.
    pub async fn wait(
        &self,
        request: AdvisoryLockRequest,
        timeout: Option<Duration>,
    ) -> Result<(), TxnError> {
        let (key, mode) = (request.key(self.system.number), request.mode());
        let limits = WaitLimits { session: Some(self), lock_timeout: Some(timeout), ..WaitLimits::default() };
        self.system.locks.acquire(self.owner(), key, mode, LockWait::Block, limits).await?;
        self.counts.lock().held.push(request);
        Ok(())
    }

    /// Releases one acquisition of a session-level lock. Returns false if the session does not hold it.
    pub fn unlock(&self, request: AdvisoryLockRequest) -> bool {
        let mut counts = self.counts.lock();
        let Some(at) = counts.held.iter().rposition(|held| *held == request) else {
            return false;
        };
        let gone = counts.held.remove(at);
        self.settle(&counts.held, &[gone]);
        true
    }

    /// Returns the number of acquisitions that have not been released.
    pub fn held_count(&self) -> usize {
        self.counts.lock().held.len()
    }

    /// Releases all session-level locks.
    pub fn unlock_all(&self) {
        self.drop_where(|held| held.scope == Scope::Session);
    }

    /// Releases all transaction-level locks.
    pub(super) fn end_transaction(&self) {
        if self.used.load(Ordering::Relaxed) {
            self.drop_where(|held| held.scope == Scope::Transaction);
        }
    }

    /// Leaves the session's identity and its transaction-level locks to a prepared transaction, and returns those locks. The session
    /// continues as `owner`. Others may be waiting for the transaction under its identity, so it is the session that gets a new one.
    pub(super) fn leave_to_transaction(&self, owner: LockOwner) -> SqlResult<Vec<AcquiredLock>> {
        let (mut counts, locks, former) = (self.counts.lock(), &self.system.locks, self.owner());
        let keys = |scope: Scope| -> BTreeSet<LockKey> {
            counts
                .held
                .iter()
                .filter(|held| held.scope == scope)
                .map(|held| held.key(self.system.number))
                .collect()
        };
        let (kept, left) = (keys(Scope::Session), keys(Scope::Transaction));
        if !kept.is_disjoint(&left) {
            let message = "cannot PREPARE while holding both session-level and transaction-level locks on the same object";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        kept.iter().for_each(|key| locks.restore(owner, *key, locks.modes_of(former, *key)));
        locks.release(former, kept);
        counts.held.retain(|held| held.scope == Scope::Session);
        self.owner.store(owner.0, Ordering::Relaxed);
        Ok(left.into_iter().map(|key| AcquiredLock { key, before: 0 }).collect())
    }

    /// Returns the number of transaction-level locks, as a mark for a savepoint.
    pub(super) fn mark(&self) -> usize {
        match self.used.load(Ordering::Relaxed) {
            true => self.counts.lock().held.iter().filter(|held| held.scope == Scope::Transaction).count(),
            false => 0,
        }
    }

    /// Releases the transaction-level locks acquired since [`SessionLocks::mark`] returned `mark`. As in PostgreSQL, session-level
    /// locks stay.
    pub(super) fn rollback_to(&self, mark: usize) {
        if self.used.load(Ordering::Relaxed) {
            let mut seen = 0;
            self.drop_where(|held| {
                seen += usize::from(held.scope == Scope::Transaction);
                held.scope == Scope::Transaction && seen > mark
            });
        }
    }

    fn drop_where(&self, mut gone: impl FnMut(&AdvisoryLockRequest) -> bool) {
        let mut counts = self.counts.lock();
        let held = std::mem::take(&mut counts.held);
        let (dropped, kept): (Vec<AdvisoryLockRequest>, Vec<AdvisoryLockRequest>) =
            held.into_iter().partition(|held| gone(held));
        counts.held = kept;
        self.settle(&counts.held, &dropped);
    }

    /// Updates the lock table after the locks in `gone` were released, leaving only the modes that are still in `held`.
    fn settle(&self, held: &[AdvisoryLockRequest], gone: &[AdvisoryLockRequest]) {
        let mut modes: std::collections::HashMap<_, _> =
            gone.iter().map(|gone| (gone.key(self.system.number), 0)).collect();
        for held in held {
            modes.entry(held.key(self.system.number)).and_modify(|bits| *bits |= held.mode().bit);
        }
        let left = modes.into_iter().map(|(key, before)| AcquiredLock { key, before });
        self.system.locks.retract(self.owner(), &left.collect::<Vec<_>>());
    }
}

impl Drop for SessionLocks {
    fn drop(&mut self) {
        self.drop_where(|_| true);
    }
}
