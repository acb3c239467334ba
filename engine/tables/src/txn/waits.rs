//! How a transaction waits for others without taking a lock. Each wait obeys the lock timeout and takes part in deadlock detection.

use std::time::Duration;

use sextant_redo::Lsn;

use super::lock::{Awaited, WaitLimits};
use super::{LockKey, LockWait, TableLock, Transaction, TxId, TxnError};

impl Transaction {
    /// Sets the maximum time to wait for a lock, in place of the session's. `None` means no limit.
    pub fn set_lock_timeout(&mut self, timeout: Option<Duration>) {
        self.lock_timeout = Some(timeout);
    }

    /// Undoes [`Transaction::set_lock_timeout`].
    pub fn use_session_lock_timeout(&mut self) {
        self.lock_timeout = None;
    }

    /// Returns the maximum time to wait for a lock.
    #[must_use]
    pub fn lock_timeout(&self) -> Option<Duration> {
        self.wait_limits().read().lock
    }

    /// Returns how long a wait lasts before it checks for a deadlock.
    #[must_use]
    pub fn deadlock_timeout(&self) -> Duration {
        self.wait_limits().read().deadlock
    }

    /// Sets whether this transaction is the victim of the deadlocks that it is part of, whichever waiter checks first.
    pub fn set_yields_in_deadlocks(&mut self, yields: bool) {
        self.yields_in_deadlocks = yields;
    }

    /// Whether another session waits for a lock on the table that conflicts with this transaction's.
    #[must_use]
    pub fn blocks_table_request(&self, oid: u32) -> bool {
        let key = LockKey::table(self.system.number, oid);
        self.system.locks.has_waiter_against(key, self.locks.table_modes(key))
    }

    pub(super) fn wait_limits(&self) -> WaitLimits<'_> {
        WaitLimits {
            session: self.session_locks().map(|locks| &**locks),
            lock_timeout: self.lock_timeout,
            yields: self.yields_in_deadlocks,
            checks_at_once: false,
        }
    }

    /// Waits until the other sessions that now hold a lock that conflicts with `mode` on one of the tables have released it, and
    /// their commits are durable. Others may take such locks in the meantime.
    pub async fn wait_for_lockers(&mut self, tables: &[u32], mode: TableLock) -> Result<(), TxnError> {
        let locks = &self.system.locks;
        let mut releases = Vec::new();
        for oid in tables {
            releases.extend(locks.watch_lockers(
                self.session_owner(),
                LockKey::table(self.system.number, *oid),
                mode.into(),
            ));
        }
        Box::pin(locks.wait_for_releases(self.owner, releases, self.wait_limits())).await?;
        self.wait_until_durable(self.system.last_unlocked_commit()).await
    }

    /// Like [`Transaction::wait_for_lockers`], for one table.
    pub async fn wait_for_table_lockers(&mut self, oid: u32, lock: TableLock) -> Result<(), TxnError> {
        self.wait_for_lockers(&[oid], lock).await
    }

    /// Waits until every snapshot of the other sessions of this database and engine sees the commits up to `lsn`.
    pub async fn wait_for_older_snapshots(&mut self, lsn: Lsn) -> Result<(), TxnError> {
        self.wait_until_durable(lsn).await?;
        let releases = self.system.snapshots.watch_older(lsn, self.system.number, self.session_owner());
        Box::pin(self.system.locks.wait_for_releases(self.owner, releases, self.wait_limits())).await
    }

    /// Makes [`Transaction::wait_for_older_snapshots`] ignore the snapshots that this transaction takes from now on. It suits
    /// maintenance that reads only a table that it has locked against DDL.
    pub fn exempt_from_snapshot_waits(&mut self) {
        self.is_exempt_from_snapshot_waits = true;
    }

    /// Waits until another transaction has ended.
    pub(crate) async fn wait_for(&self, id: TxId, wait: LockWait) -> Result<(), TxnError> {
        let Some(active) = self.system.commits.active.get(id) else {
            return Ok(());
        };
        if wait == LockWait::NoWait {
            return Err(TxnError::LockNotAvailable);
        }
        let awaited = Awaited::End(active.clone(), id);
        Box::pin(self.system.locks.wait(self.owner, awaited, active.ended(id), self.wait_limits())).await
    }

    /// Waits until all transactions that have written so far have ended, and their commits are durable. This transaction must not
    /// have written.
    pub async fn wait_for_running_writers(&self) -> Result<(), TxnError> {
        self.wait_for_writers(self.system.running_writers()).await
    }

    /// Like [`Transaction::wait_for_running_writers`], but does not wait for transactions that are known to be in other databases.
    pub async fn wait_for_writers_of_database(&self) -> Result<(), TxnError> {
        let (system, mut ids) = (&self.system, self.system.running_writers());
        let (database, prepared) = (system.database_oid(), system.prepared_transactions());
        ids.retain(|id| match system.commits.active.get(*id).and_then(|txn| txn.database.get().copied()) {
            Some(number) => number == system.number,
            None => !prepared.iter().any(|info| info.id == *id && info.database != database),
        });
        self.wait_for_writers(ids).await
    }

    async fn wait_for_writers(&self, ids: Vec<TxId>) -> Result<(), TxnError> {
        for id in ids {
            self.wait_for(id, LockWait::Block).await?;
        }
        let store = self.system.pool().store();
        store.durable(store.last()).await.map_err(|e| TxnError::Storage(e.into()))
    }

    async fn wait_until_durable(&self, lsn: Lsn) -> Result<(), TxnError> {
        let store = self.system.pool().store();
        if lsn > store.vdl() {
            store.durable(lsn).await.map_err(|e| TxnError::Storage(e.into()))?;
        }
        Ok(())
    }
}
