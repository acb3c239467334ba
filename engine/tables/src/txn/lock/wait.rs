//! Lock waits: their registry, their time limits, and the deadlock check that follows `deadlock_timeout`.
//!
//! One check for each wait is enough, because the last session to join a cycle checks after the cycle is complete. A waiter that
//! yields is invisible to the checks of those that do not, and so repeats its own.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;
use sextant_pages::waits::WaitTimer;
use sextant_resources::sync::MutexGuard;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::deadlock::{self, Blocked, Verdict, WaitGraph};
use super::queue::Queue;
use super::shard::Shard;
use super::{LockKey, LockManager, Mode};
use crate::txn::active::ActiveTxn;
use crate::txn::metrics::METRICS;
use crate::txn::{LockOwner, SessionLocks, TxId, TxnError};

/// The shortest pause before a check is repeated.
const RECHECK_DELAY_MIN: Duration = Duration::from_millis(10);

/// The time limits of a lock wait. By default, a wait checks for a deadlock at once and never times out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LockTimeouts {
    /// The time after which the wait fails.
    pub lock: Option<Duration>,
    /// The time after which the waiter checks for a deadlock.
    pub deadlock: Duration,
}

/// The source of a request's [`LockTimeouts`], which are read only if the request must wait.
#[derive(Clone, Copy, Default)]
pub(crate) struct WaitLimits<'a> {
    pub(crate) session: Option<&'a SessionLocks>,
    /// A lock timeout that replaces the session's.
    pub(crate) lock_timeout: Option<Option<Duration>>,
    /// Whether this waiter is the victim of every deadlock that it is part of.
    pub(crate) yields: bool,
    pub(crate) checks_at_once: bool,
}

impl WaitLimits<'_> {
    pub(crate) fn read(self) -> LockTimeouts {
        let set = self.session.map(SessionLocks::timeouts).unwrap_or_default();
        LockTimeouts {
            lock: self.lock_timeout.unwrap_or(set.lock),
            deadlock: if self.checks_at_once { Duration::ZERO } else { set.deadlock },
        }
    }
}

/// Signals that a session has released a table lock or a snapshot, by the closing of a channel.
#[derive(Clone, Debug)]
pub(crate) struct Release {
    pub(crate) session: LockOwner,
    pub(crate) channel: watch::Receiver<()>,
}

impl Release {
    fn is_pending(&self) -> bool {
        self.channel.has_changed().is_ok()
    }
}

/// The event for which a session waits.
#[derive(Clone, Debug)]
pub(crate) enum Awaited {
    /// The grant of a lock to this owner.
    Grant(LockKey, LockOwner, Mode),
    /// The end of a transaction, or of its subtransaction with this id.
    End(Arc<ActiveTxn>, TxId),
    Release(Release),
}

impl Awaited {
    fn blocked(&self) -> Option<Blocked> {
        match self {
            Awaited::Grant(key, owner, _) => Some(Blocked::InQueue(*key, *owner)),
            Awaited::End(other, id) => (!other.has_ended(*id)).then_some(Blocked::By(other.owner)),
            Awaited::Release(release) => release.is_pending().then_some(Blocked::By(release.session)),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Wait {
    pub(crate) awaited: Awaited,
    /// The start of the wait, as a SQL timestamp.
    pub(crate) since: i64,
    /// Whether the wait has passed its deadlock check.
    pub(crate) is_checked: bool,
    yields: bool,
}

#[derive(Default)]
pub(super) struct Waits {
    by_session: HashMap<LockOwner, Wait>,
    /// The session of each inner transaction. Any other owner is a session itself.
    sessions: HashMap<LockOwner, LockOwner>,
}

impl Waits {
    fn session_of(&self, owner: LockOwner) -> LockOwner {
        self.sessions.get(&owner).copied().unwrap_or(owner)
    }
}

/// The whole lock table, locked for a deadlock check.
struct Frozen<'a> {
    manager: &'a LockManager,
    checker_yields: bool,
    shards: Vec<MutexGuard<'a, Shard>>,
    waits: MutexGuard<'a, Waits>,
}

impl WaitGraph for Frozen<'_> {
    fn session_of(&self, owner: LockOwner) -> LockOwner {
        self.waits.session_of(owner)
    }

    fn wait_of(&self, session: LockOwner) -> Option<Blocked> {
        self.waits
            .by_session
            .get(&session)
            .filter(|wait| !wait.yields || self.checker_yields)?
            .awaited
            .blocked()
    }

    fn queue(&self, key: LockKey) -> Option<&Queue> {
        self.shards[self.manager.shard_number(key)].queues.get(&key)
    }

    fn queue_mut(&mut self, key: LockKey) -> Option<&mut Queue> {
        self.shards[self.manager.shard_number(key)].queues.get_mut(&key)
    }
}

/// A guard that removes a waiter from the registry and the queue however its wait ends, including by a dropped future.
struct Waiting<'a> {
    manager: &'a LockManager,
    session: LockOwner,
    /// The event, until it has happened.
    awaited: Option<Awaited>,
    _timer: WaitTimer,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(Awaited::Grant(key, owner, mode)) = self.awaited {
            self.manager.with_queue(key, |queue| queue.give_up(owner, mode));
        }
        self.manager.waits.lock().by_session.remove(&self.session);
    }
}

impl LockManager {
    /// Makes the locks and waits of `owner` count as those of `session`.
    pub(crate) fn join_session(&self, owner: LockOwner, session: LockOwner) {
        self.waits.lock().sessions.insert(owner, session);
    }

    pub(crate) fn leave_session(&self, owner: LockOwner) {
        self.waits.lock().sessions.remove(&owner);
    }

    /// Returns the session of each inner transaction.
    pub(crate) fn inner_owners(&self) -> HashMap<LockOwner, LockOwner> {
        self.waits.lock().sessions.clone()
    }

    /// Waits for `event`, which completes when `awaited` has happened.
    pub(crate) async fn wait<T>(
        &self,
        owner: LockOwner,
        awaited: Awaited,
        event: impl Future<Output = T>,
        limits: WaitLimits<'_>,
    ) -> Result<T, TxnError> {
        let mut waiting = self.register(owner, awaited, limits.yields);
        let timeouts = limits.read();
        let checked = self.wait_unless_deadlocked(&waiting, event, timeouts.deadlock, limits);
        let outcome = match timeouts.lock {
            None => checked.await?,
            Some(limit) => timeout(limit, checked).await.map_err(|_| TxnError::LockTimeout)??,
        };
        waiting.awaited = None;
        Ok(outcome)
    }

    /// Waits for one release after another. As in PostgreSQL, the time limits apply to each.
    pub(crate) async fn wait_for_releases(
        &self,
        owner: LockOwner,
        releases: Vec<Release>,
        limits: WaitLimits<'_>,
    ) -> Result<(), TxnError> {
        for release in releases {
            if release.is_pending() {
                let mut channel = release.channel.clone();
                let _closed = self.wait(owner, Awaited::Release(release), channel.changed(), limits).await?;
            }
        }
        Ok(())
    }

    fn register(&self, owner: LockOwner, awaited: Awaited, yields: bool) -> Waiting<'_> {
        METRICS.lock_waits.inc();
        let wait =
            Wait { awaited: awaited.clone(), since: sextant_values::now_micros(), is_checked: false, yields };
        let _timer = WaitTimer::for_lock();
        let mut waits = self.waits.lock();
        let session = waits.session_of(owner);
        waits.by_session.insert(session, wait);
        Waiting { manager: self, session, awaited: Some(awaited), _timer }
    }

    async fn wait_unless_deadlocked<T>(
        &self,
        waiting: &Waiting<'_>,
        event: impl Future<Output = T>,
        delay: Duration,
        limits: WaitLimits<'_>,
    ) -> Result<T, TxnError> {
        let mut event = pin!(event);
        if !delay.is_zero()
            && let Ok(outcome) = timeout(delay, event.as_mut()).await
        {
            return Ok(outcome);
        }
        let (reports, first_check) = (limits.session.and_then(SessionLocks::wait_reports), Instant::now());
        let log = |progress: &str| {
            if let (Some(reports), Some(awaited)) = (&reports, &waiting.awaited) {
                reports.log(waiting.session, progress, awaited, delay + first_check.elapsed());
            }
        };
        let mut is_first_check = true;
        let outcome = loop {
            let (verdict, cycle) = self.check_for_deadlock(waiting.session);
            if verdict == Verdict::Deadlock {
                METRICS.deadlocks.inc();
                log("detected deadlock while waiting for");
                return Err(reports.as_ref().map_or(TxnError::Deadlock, |reports| reports.deadlock(&cycle)));
            }
            if std::mem::take(&mut is_first_check) {
                log("still waiting for");
            }
            if verdict == Verdict::Clear && !limits.yields {
                break event.await;
            }
            if let Ok(outcome) = timeout(delay.max(RECHECK_DELAY_MIN), event.as_mut()).await {
                break outcome;
            }
        };
        log("acquired");
        Ok(outcome)
    }

    /// Runs a check, and also returns the waits that form a deadlock. A victim stops waiting before the next check can start, so
    /// that a cycle has only one.
    fn check_for_deadlock(&self, session: LockOwner) -> (Verdict, Vec<(LockOwner, Awaited)>) {
        let waits = self.waits.lock();
        let mut frozen = Frozen {
            manager: self,
            checker_yields: waits.by_session.get(&session).is_some_and(|wait| wait.yields),
            shards: self.shards.iter().map(|shard| shard.lock()).collect(),
            waits,
        };
        let verdict = deadlock::check(&mut frozen, session);
        if let Some(wait) = frozen.waits.by_session.get_mut(&session) {
            wait.is_checked = verdict == Verdict::Clear;
        }
        if verdict != Verdict::Deadlock {
            return (verdict, Vec::new());
        }
        let with_wait = |one: LockOwner| Some((one, frozen.waits.by_session.get(&one)?.awaited.clone()));
        let cycle = deadlock::cycle_of(&frozen, session).into_iter().filter_map(with_wait).collect();
        if let Some(wait) = frozen.waits.by_session.remove(&session)
            && let Awaited::Grant(key, owner, mode) = wait.awaited
            && let Some(queue) = frozen.queue_mut(key)
        {
            queue.give_up(owner, mode);
        }
        (verdict, cycle)
    }

    /// Returns the wait of each blocked session. A waiter that was woken but has not run yet does not count.
    pub(crate) fn current_waits(&self) -> HashMap<LockOwner, Wait> {
        let mut waits = self.waits.lock().by_session.clone();
        waits.retain(|_, wait| match wait.awaited.blocked() {
            Some(Blocked::InQueue(key, owner)) => self.with_queue(key, |queue| queue.waiter(owner).is_some()),
            other => other.is_some(),
        });
        waits
    }

    /// Returns the sessions for which the session of `owner` is waiting, in ascending order.
    pub(crate) fn blocking(&self, owner: LockOwner) -> Vec<LockOwner> {
        let waits = self.waits.lock();
        let owners =
            match waits.by_session.get(&waits.session_of(owner)).and_then(|wait| wait.awaited.blocked()) {
                None => Vec::new(),
                Some(Blocked::By(other)) => vec![other],
                Some(Blocked::InQueue(key, owner)) => self.with_queue(key, |queue| queue.blockers(owner)),
            };
        let mut sessions: Vec<LockOwner> = owners.into_iter().map(|owner| waits.session_of(owner)).collect();
        drop(waits);
        sessions.sort_unstable();
        sessions.dedup();
        sessions
    }
}
