//! The lock table: sharded lock queues, and requests that may wait in them.
//!
//! Mutex order: the registry of waits or a stripe of the fast path, then a shard. Only a deadlock check holds several shards.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use sextant_resources::sync::Mutex;

use super::fast_path::FastPath;
use super::queue::Queue;
use super::shard::{Answer, Request, Shard};
use super::wait::Waits;
use super::{Awaited, Block, BlockRow, LockKey, LockWait, Mode, WaitLimits};
use crate::txn::{LockOwner, TxnError};

const SHARDS: usize = 64;

/// A record that an owner acquired an additional mode on a lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AcquiredLock {
    pub(crate) key: LockKey,
    /// The modes that the owner held on the lock before.
    pub(crate) before: u8,
}

/// The lock table, with deadlock detection.
pub(crate) struct LockManager {
    pub(super) shards: Vec<Mutex<Shard>>,
    pub(super) hasher: RandomState,
    pub(super) fast_path: FastPath,
    pub(super) waits: Mutex<Waits>,
}

impl LockManager {
    pub(crate) fn new() -> LockManager {
        LockManager {
            shards: (0..SHARDS).map(|_| Mutex::default()).collect(),
            hasher: RandomState::default(),
            fast_path: FastPath::new(),
            waits: Mutex::default(),
        }
    }

    fn shard_number_of_block(&self, block: Block) -> usize {
        self.hasher.hash_one(block) as usize % SHARDS
    }

    pub(super) fn shard_number(&self, key: LockKey) -> usize {
        match key {
            LockKey::Row(database, table, row) | LockKey::Turn(database, table, row) => {
                self.shard_number_of_block(BlockRow::new(database, table, row).block)
            }
            _ => self.hasher.hash_one(key) as usize % SHARDS,
        }
    }

    pub(crate) fn shard_of_block(&self, block: Block) -> &Mutex<Shard> {
        &self.shards[self.shard_number_of_block(block)]
    }

    fn shard(&self, key: LockKey) -> &Mutex<Shard> {
        &self.shards[self.shard_number(key)]
    }

    pub(super) fn with_queue<R>(&self, key: LockKey, f: impl FnOnce(&mut Queue) -> R) -> R {
        self.shard(key).lock().with_queue(key, f)
    }

    /// Acquires a lock for which no row version can stand, waiting if `wait` allows it.
    /// Returns the modes held before, or `None` if those already covered `mode`.
    pub(crate) async fn acquire(
        &self,
        owner: LockOwner,
        key: LockKey,
        mode: Mode,
        wait: LockWait,
        limits: WaitLimits<'_>,
    ) -> Result<Option<u8>, TxnError> {
        let request = Request { owner, key, mode, wait, is_compact: false };
        let answer = self.shard(key).lock().request(request);
        self.complete(request, answer, limits).await
    }

    /// Waits if the request was queued. Returns the modes held before, if the owner has gained one in the lock's queue.
    pub(crate) async fn complete(
        &self,
        Request { owner, key, mode, .. }: Request,
        answer: Answer,
        limits: WaitLimits<'_>,
    ) -> Result<Option<u8>, TxnError> {
        match answer {
            Answer::Granted(before) => Ok(before),
            Answer::GrantedInBitmap(_) => Ok(None),
            Answer::Refused => Err(TxnError::LockNotAvailable),
            Answer::Queued { woken, held, is_deadlock } => {
                let limits = WaitLimits { checks_at_once: is_deadlock, ..limits };
                // The wait is boxed because most locks are free, and it would enlarge the future of every caller.
                let woken =
                    Box::pin(self.wait(owner, Awaited::Grant(key, owner, mode), woken, limits)).await?;
                // The channel does not close early, because its sender stays in the queue until this waiter gives up.
                woken.map(|()| Some(held)).map_err(|_| TxnError::LockNotAvailable)
            }
        }
    }

    /// Acquires a lock if that is possible without waiting. Returns whether it is now held.
    pub(crate) fn try_acquire(&self, owner: LockOwner, key: LockKey, mode: Mode) -> bool {
        let request = Request { owner, key, mode, wait: LockWait::NoWait, is_compact: false };
        !matches!(self.shard(key).lock().request(request), Answer::Refused)
    }

    /// Returns the modes that `owner` holds on a row or an advisory lock.
    pub(crate) fn modes_of(&self, owner: LockOwner, key: LockKey) -> u8 {
        self.shard(key).lock().modes_of(owner, key)
    }

    /// Gives `owner` modes that are known to be free, or that it takes over from another owner.
    pub(crate) fn restore(&self, owner: LockOwner, key: LockKey, modes: u8) {
        self.with_queue(key, |queue| queue.add_modes(owner, modes));
        if matches!(key, LockKey::Table(..)) {
            self.record_table_lock(owner, key, modes);
        }
    }

    /// Whether a waiter for the lock conflicts with one of `modes`.
    pub(crate) fn has_waiter_against(&self, key: LockKey, modes: u8) -> bool {
        self.with_queue(key, |queue| queue.first_blocked_by(modes).is_some())
    }

    /// Returns every lock in a queue as (key, owner, modes, granted).
    pub(crate) fn all(&self) -> Vec<(LockKey, LockOwner, u8, bool)> {
        let mut all = Vec::new();
        for shard in &self.shards {
            for (key, queue) in &shard.lock().queues {
                all.extend(queue.entries().map(|(owner, modes, held)| (*key, owner, modes, held)));
            }
        }
        all
    }

    /// Releases every mode that `owner` holds on these keys.
    pub(crate) fn release(&self, owner: LockOwner, keys: impl IntoIterator<Item = LockKey>) {
        for key in keys {
            self.shard(key).lock().release(owner, key);
        }
    }

    /// Undoes the given acquisitions in reverse order, restoring the modes that `owner` held before.
    pub(crate) fn retract(&self, owner: LockOwner, taken: &[AcquiredLock]) {
        for AcquiredLock { key, before } in taken.iter().rev() {
            self.with_queue(*key, |queue| queue.reduce(owner, *before));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::txn::{DatabaseNumber, RowLock};

    const X: LockKey = LockKey::Row(DatabaseNumber::FIRST, 1, 1);
    const Y: LockKey = LockKey::Row(DatabaseNumber::FIRST, 1, 2);

    async fn take(manager: &LockManager, owner: u64, key: LockKey, lock: RowLock) -> Result<bool, TxnError> {
        let taken = manager
            .acquire(LockOwner(owner), key, lock.into(), LockWait::Block, WaitLimits::default())
            .await?;
        Ok(taken == Some(0))
    }

    async fn until_waiting(manager: &LockManager, owner: u64) {
        while !manager.current_waits().contains_key(&LockOwner(owner)) {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn who_closes_the_cycle_is_the_victim_and_the_other_goes_on() {
        let manager = Arc::new(LockManager::new());
        take(&manager, 1, X, RowLock::Update).await.unwrap();
        take(&manager, 2, Y, RowLock::Update).await.unwrap();
        let first = {
            let manager = manager.clone();
            tokio::spawn(async move { take(&manager, 1, Y, RowLock::Update).await })
        };
        until_waiting(&manager, 1).await;
        let second = take(&manager, 2, X, RowLock::Update).await;
        assert!(matches!(second, Err(TxnError::Deadlock)));
        manager.release(LockOwner(2), [Y]);
        assert!(first.await.unwrap().unwrap());
        assert!(manager.current_waits().is_empty());
    }

    #[tokio::test]
    async fn a_timeout_and_a_dropped_wait_leave_nothing_behind() {
        let manager = Arc::new(LockManager::new());
        take(&manager, 1, X, RowLock::Update).await.unwrap();
        let limit =
            WaitLimits { lock_timeout: Some(Some(Duration::from_millis(10))), ..WaitLimits::default() };
        let late = manager.acquire(LockOwner(2), X, RowLock::Share.into(), LockWait::Block, limit).await;
        assert!(matches!(late, Err(TxnError::LockTimeout)));
        let dropped = {
            let manager = manager.clone();
            tokio::spawn(async move { take(&manager, 3, X, RowLock::Share).await })
        };
        until_waiting(&manager, 3).await;
        dropped.abort();
        assert!(dropped.await.unwrap_err().is_cancelled());
        manager.release(LockOwner(1), [X]);
        assert!(manager.current_waits().is_empty());
        assert!(manager.shards.iter().all(|s| s.lock().queues.is_empty()));
        let busy =
            manager.acquire(LockOwner(4), X, RowLock::Update.into(), LockWait::NoWait, WaitLimits::default());
        assert_eq!(busy.await.unwrap(), Some(0));
    }
}
