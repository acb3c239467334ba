//! The lock table: sharded lock queues, the waits-for graph, and lock waits.
//!
//! Deadlocks are detected when a wait begins. The waiter is added to the graph and the graph is searched from it, both under the
//! graph's mutex. If several waits close a cycle together, exactly the last one to be added therefore sees the cycle. Edges are
//! read from the queues during the search. Mutex order: the graph, then one shard.

use std::collections::BTreeSet;
use std::hash::BuildHasher;
use std::time::Duration;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use parking_lot::Mutex;
use sextant_pages::waits::WaitTimer;
use tokio::sync::oneshot;

use super::queue::Queue;
use super::shard::{Answer, Request, Shard};
use super::{Block, BlockRow, LockKey, LockWait, Mode};
use crate::txn::metrics::METRICS;
use crate::txn::{LockOwner, TxId, TxnError};

const SHARDS: usize = 64;

/// A record that an owner acquired an additional mode on a lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AcquiredLock {
    pub(crate) key: LockKey,
    /// The modes that the owner held on the lock before.
    pub(crate) before: u8,
}

/// The event for which a lock owner is waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WaitsFor {
    /// The grant of a lock.
    Lock(LockKey),
    /// The end of another owner's transaction or subtransaction with this id.
    End(LockOwner, TxId),
    /// Another owner's release of a lock. The waiter does not acquire the lock itself.
    Release(LockOwner, LockKey, Mode),
}

/// The lock table, with deadlock detection.
pub(crate) struct LockManager {
    shards: Vec<Mutex<Shard>>,
    hasher: RandomState,
    graph: Mutex<HashMap<LockOwner, WaitsFor>>,
}

/// A guard that removes a waiter from the graph and the queue however its wait ends, including by a dropped future.
struct Waiting<'a> {
    manager: &'a LockManager,
    owner: LockOwner,
    lock: Option<(LockKey, Mode, u8)>,
    /// Adds the time spent waiting to the session's wait statistics.
    _waits: WaitTimer,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.manager.graph.lock().remove(&self.owner);
        if let Some((key, mode, held)) = self.lock {
            self.manager.with_queue(key, |queue| queue.give_up(self.owner, mode, held));
        }
    }
}

impl LockManager {
    pub(crate) fn new() -> LockManager {
        LockManager {
            shards: (0..SHARDS).map(|_| Mutex::default()).collect(),
            hasher: RandomState::default(),
            graph: Mutex::default(),
        }
    }

    pub(crate) fn shard_of_block(&self, block: Block) -> &Mutex<Shard> {
        &self.shards[(self.hasher.hash_one(block) % SHARDS as u64) as usize]
    }

    fn shard(&self, key: LockKey) -> &Mutex<Shard> {
        match key {
            LockKey::Row(database, table, row) | LockKey::Turn(database, table, row) => {
                self.shard_of_block(BlockRow::new(database, table, row).block)
            }
            _ => &self.shards[(self.hasher.hash_one(key) % SHARDS as u64) as usize],
        }
    }

    fn with_queue<R>(&self, key: LockKey, f: impl FnOnce(&mut Queue) -> R) -> R {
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
        timeout: Option<Duration>,
    ) -> Result<Option<u8>, TxnError> {
        let request = Request { owner, key, mode, wait, is_compact: false };
        let answer = self.shard(key).lock().request(request);
        self.complete(request, answer, timeout).await
    }

    /// Waits if the request was queued. Returns the modes held before, if the owner has gained one in the lock's queue.
    pub(crate) async fn complete(
        &self,
        Request { owner, key, mode, .. }: Request,
        answer: Answer,
        timeout: Option<Duration>,
    ) -> Result<Option<u8>, TxnError> {
        match answer {
            Answer::Granted(before) => Ok(before),
            Answer::GrantedInBitmap(_) => Ok(None),
            Answer::Refused => Err(TxnError::LockNotAvailable),
            // The wait is boxed because most locks are free, and it would enlarge the future of every caller.
            Answer::Queued(woken, held) => {
                Box::pin(self.wait_for_grant(owner, (key, mode, held), woken, timeout)).await
            }
        }
    }

    /// Waits for a lock for which `owner` is already queued. Returns the modes that it held before.
    async fn wait_for_grant(
        &self,
        owner: LockOwner,
        lock: (LockKey, Mode, u8),
        woken: oneshot::Receiver<()>,
        timeout: Option<Duration>,
    ) -> Result<Option<u8>, TxnError> {
        let (key, _, held) = lock;
        let mut waiting = Waiting { manager: self, owner, lock: Some(lock), _waits: WaitTimer::for_lock() };
        self.enter(owner, WaitsFor::Lock(key))?;
        // The channel does not close early, because its sender stays in the lock's queue until the lock is
        // granted or this waiter gives up.
        within(timeout, woken).await?.map_err(|_| TxnError::LockNotAvailable)?;
        waiting.lock = None;
        Ok(Some(held))
    }

    /// Acquires a lock if that is possible without waiting. Returns whether it is now held.
    pub(crate) fn try_acquire(&self, owner: LockOwner, key: LockKey, mode: Mode) -> bool {
        let request = Request { owner, key, mode, wait: LockWait::NoWait, is_compact: false };
        !matches!(self.shard(key).lock().request(request), Answer::Refused)
    }

    /// Returns the modes that `owner` holds on a lock.
    pub(crate) fn modes_of(&self, owner: LockOwner, key: LockKey) -> u8 {
        self.shard(key).lock().modes_of(owner, key)
    }

    /// Gives `owner` modes that are known to be free, or that it takes over from another owner.
    pub(crate) fn restore(&self, owner: LockOwner, key: LockKey, modes: u8) {
        self.with_queue(key, |queue| queue.add_modes(owner, modes));
    }

    /// Waits for `ended`, which signals the end of another transaction, with deadlock detection.
    pub(crate) async fn wait_for_end(
        &self,
        owner: LockOwner,
        (other, id): (LockOwner, TxId),
        ended: impl Future<Output = ()>,
        timeout: Option<Duration>,
    ) -> Result<(), TxnError> {
        let _waiting = Waiting { manager: self, owner, lock: None, _waits: WaitTimer::for_lock() };
        self.enter(owner, WaitsFor::End(other, id))?;
        within(timeout, ended).await
    }

    pub(crate) fn holders_against(&self, owner: LockOwner, key: LockKey, mode: Mode) -> Vec<LockOwner> {
        self.shard(key)
            .lock()
            .queues
            .get(&key)
            .map(|queue| queue.holders_against(owner, mode))
            .unwrap_or_default()
    }

    /// Waits until every current holder of a mode that conflicts with `mode` has released it, without blocking new acquisitions.
    /// It polls, because its callers are long-running operations.
    pub(crate) async fn wait_for_holders(
        &self,
        owner: LockOwner,
        key: LockKey,
        mode: Mode,
        timeout: Option<Duration>,
    ) -> Result<(), TxnError> {
        for other in self.holders_against(owner, key, mode) {
            let _waiting = Waiting { manager: self, owner, lock: None, _waits: WaitTimer::for_lock() };
            self.enter(owner, WaitsFor::Release(other, key, mode))?;
            let released = async {
                while self.holders_against(owner, key, mode).contains(&other) {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            };
            within(timeout, released).await?;
        }
        Ok(())
    }

    /// Adds a wait to the graph, or fails with a deadlock if it would close a cycle. A rejected edge is removed under the same
    /// mutex, so no other waiter finds a cycle through it.
    fn enter(&self, owner: LockOwner, what: WaitsFor) -> Result<(), TxnError> {
        METRICS.lock_waits.inc();
        let mut graph = self.graph.lock();
        graph.insert(owner, what);
        let mut seen = BTreeSet::new();
        let mut todo = self.blockers(owner, what);
        while let Some(next) = todo.pop() {
            if next == owner {
                graph.remove(&owner);
                METRICS.deadlocks.inc();
                return Err(TxnError::Deadlock);
            }
            if seen.insert(next)
                && let Some(what) = graph.get(&next)
            {
                todo.extend(self.blockers(next, *what));
            }
        }
        Ok(())
    }

    fn blockers(&self, owner: LockOwner, what: WaitsFor) -> Vec<LockOwner> {
        match what {
            WaitsFor::End(other, _) | WaitsFor::Release(other, ..) => vec![other],
            WaitsFor::Lock(key) => {
                self.shard(key).lock().queues.get(&key).map(|queue| queue.blockers(owner)).unwrap_or_default()
            }
        }
    }

    /// Returns the number of owners that are still blocked. A waiter that was woken but has not run yet does not count.
    pub(crate) fn waiting(&self, runs: impl Fn(TxId) -> bool) -> usize {
        let graph = self.graph.lock();
        let waits = |(owner, what): &(&LockOwner, &WaitsFor)| match what {
            WaitsFor::End(_, id) => runs(*id),
            WaitsFor::Lock(_) => !self.blockers(**owner, **what).is_empty(),
            WaitsFor::Release(other, key, mode) => self.holders_against(**owner, *key, *mode).contains(other),
        };
        graph.iter().filter(waits).count()
    }

    /// Returns the owners for which `owner` is waiting.
    pub(crate) fn blocking(&self, owner: LockOwner) -> Vec<LockOwner> {
        let graph = self.graph.lock();
        graph.get(&owner).map(|what| self.blockers(owner, *what)).unwrap_or_default()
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

async fn within<T>(timeout: Option<Duration>, what: impl Future<Output = T>) -> Result<T, TxnError> {
    match timeout {
        None => Ok(what.await),
        Some(limit) => tokio::time::timeout(limit, what).await.map_err(|_| TxnError::LockTimeout),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::txn::{DatabaseNumber, RowLock};

    const X: LockKey = LockKey::Row(DatabaseNumber::FIRST, 1, 1);
    const Y: LockKey = LockKey::Row(DatabaseNumber::FIRST, 1, 2);

    async fn take(manager: &LockManager, owner: u64, key: LockKey, lock: RowLock) -> Result<bool, TxnError> {
        let taken = manager.acquire(LockOwner(owner), key, lock.into(), LockWait::Block, None).await?;
        Ok(taken == Some(0))
    }

    async fn until_waiting(manager: &LockManager, owner: u64) {
        while !manager.graph.lock().contains_key(&LockOwner(owner)) {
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
        assert!(manager.graph.lock().is_empty());
    }

    #[tokio::test]
    async fn waiting_for_an_end_counts_in_a_cycle() {
        let manager = Arc::new(LockManager::new());
        take(&manager, 1, X, RowLock::Update).await.unwrap();
        let waits = {
            let manager = manager.clone();
            tokio::spawn(async move {
                let never = std::future::pending();
                manager.wait_for_end(LockOwner(1), (LockOwner(2), TxId(7)), never, None).await
            })
        };
        until_waiting(&manager, 1).await;
        let closes = take(&manager, 2, X, RowLock::Share).await;
        assert!(matches!(closes, Err(TxnError::Deadlock)));
        waits.abort();
    }

    #[tokio::test]
    async fn a_timeout_and_a_dropped_wait_leave_nothing_behind() {
        let manager = Arc::new(LockManager::new());
        take(&manager, 1, X, RowLock::Update).await.unwrap();
        let limit = Some(Duration::from_millis(10));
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
        assert!(manager.graph.lock().is_empty());
        assert!(manager.shards.iter().all(|s| s.lock().queues.is_empty()));
        let busy = manager.acquire(LockOwner(4), X, RowLock::Update.into(), LockWait::NoWait, None);
        assert_eq!(busy.await.unwrap(), Some(0));
    }
}
