//! How long an online rewrite waits and blocks other sessions for its swap, and what it reports if that is not enough.

use std::pin::pin;
use std::time::Duration;

use sextant_session::{Notice, SessionContext};
use sextant_tables::txn::TxnError;
use sextant_values::SqlError;
use tokio::time::{Instant, timeout_at};

/// The first attempt's limit for getting the locks.
pub(super) const LOCK_WAIT_MIN: Duration = Duration::from_millis(50);
/// The factor by which that limit grows with each attempt.
const LOCK_WAIT_GROWTH: u32 = 4;
/// The highest limit in a session without a `lock_timeout`.
const DEFAULT_LOCK_WAIT_MAX: Duration = Duration::from_millis(400);
/// The number of attempts that may use up `lock_timeout`. Giving up discards the copy, so one unlucky attempt is not enough.
const FULL_ATTEMPTS_MAX: u32 = 3;
const FIRST_WARNING: Duration = Duration::from_secs(2);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// What has prevented a swap.
#[derive(Debug, Clone, Copy)]
pub(super) enum Obstacle {
    OldSnapshot,
    LongTransaction,
    OverlappingTransactions,
    ManyChanges,
    RelatedLock,
}

impl Obstacle {
    fn description(self) -> &'static str {
        match self {
            Obstacle::OldSnapshot => {
                "An old snapshot, possibly on a replica, may see a row version that the copy lacks."
            }
            Obstacle::LongTransaction => "A long transaction, possibly a prepared one, is using the table.",
            Obstacle::OverlappingTransactions => {
                "The transactions that use the table overlap, and last longer than the swap may block new ones."
            }
            Obstacle::ManyChanges => {
                "The last transactions changed more rows than the swap may copy while it blocks the table."
            }
            Obstacle::RelatedLock => {
                "Another transaction has locked an object that the statement must change too."
            }
        }
    }

    fn hint(self) -> &'static str {
        match self {
            Obstacle::OldSnapshot => {
                "End the oldest transactions in pg_stat_activity, on the writer and on its replicas."
            }
            _ => {
                "Find the transactions in pg_locks and end or pause them, or start over with a lock_timeout above their duration. The swap may then block the table for that long."
            }
        }
    }

    fn warning(self, table: &str) -> Notice {
        let notice = Notice::warning(format!(
            "the online rewrite cannot swap table \"{table}\" yet, and keeps trying"
        ));
        Notice { fields: notice.fields.detail(self.description()).hint(self.hint()), ..notice }
    }

    pub(super) fn timeout(self, table: &str) -> SqlError {
        let detail = format!(
            "The online rewrite could not swap table \"{table}\", which is unchanged. {}",
            self.description()
        );
        SqlError::from(TxnError::LockTimeout).detail(detail).hint(self.hint())
    }
}

pub(super) struct Patience {
    lock_timeout: Option<Duration>,
    lock_wait: Duration,
    full_attempts: u32,
    /// The time spent in vain on waits that block nobody, since the last attempt.
    waited: Duration,
}

impl Patience {
    pub(super) fn new(lock_timeout: Option<Duration>) -> Patience {
        Patience {
            lock_timeout,
            lock_wait: LOCK_WAIT_MIN.min(lock_timeout.unwrap_or(Duration::MAX)),
            full_attempts: 0,
            waited: Duration::ZERO,
        }
    }

    /// Returns the next attempt's limit for getting the locks.
    pub(super) fn lock_wait(&self) -> Duration {
        self.lock_wait
    }

    /// Returns what is left of `lock_timeout` for the waits before the next attempt.
    pub(super) fn remaining_wait(&self) -> Option<Duration> {
        self.lock_timeout.map(|limit| limit.saturating_sub(self.waited))
    }

    pub(super) fn record_failed_wait(&mut self, took: Duration) {
        self.waited += took;
    }

    pub(super) fn record_failed_attempt(&mut self) {
        self.waited = Duration::ZERO;
        self.full_attempts += u32::from(Some(self.lock_wait) == self.lock_timeout);
        self.lock_wait =
            self.lock_timeout.unwrap_or(DEFAULT_LOCK_WAIT_MAX).min(self.lock_wait * LOCK_WAIT_GROWTH);
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.full_attempts >= FULL_ATTEMPTS_MAX || self.remaining_wait() == Some(Duration::ZERO)
    }
}

/// Tells the client and the log at intervals why a rewrite has not swapped yet.
pub(super) struct Warnings<'a> {
    ctx: &'a SessionContext,
    table: &'a str,
    due: Option<Instant>,
}

impl<'a> Warnings<'a> {
    pub(super) fn new(ctx: &'a SessionContext, table: &'a str) -> Warnings<'a> {
        Warnings { ctx, table, due: None }
    }

    /// Runs a wait that `obstacle` has caused, and warns whenever that is due, but not in its first `grace`.
    pub(super) async fn during<T>(
        &mut self,
        obstacle: Obstacle,
        grace: Duration,
        wait: impl Future<Output = T>,
    ) -> T {
        let (mut wait, began) = (pin!(wait), Instant::now());
        loop {
            let due: Instant = *self.due.get_or_insert(began + FIRST_WARNING);
            if let Ok(outcome) = timeout_at(due.max(began + grace), wait.as_mut()).await {
                return outcome;
            }
            tracing::warn!(
                table = self.table,
                ?obstacle,
                "an online rewrite cannot swap its table yet, and keeps trying"
            );
            self.ctx.queue_notice(obstacle.warning(self.table));
            self.due = Some(Instant::now() + WARNING_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the limits in milliseconds of up to seven attempts that all fail.
    fn limits(lock_timeout_ms: Option<u64>) -> Vec<u128> {
        let (mut patience, mut limits) =
            (Patience::new(lock_timeout_ms.map(Duration::from_millis)), Vec::new());
        while !patience.is_exhausted() && limits.len() < 7 {
            limits.push(patience.lock_wait().as_millis());
            patience.record_failed_attempt();
        }
        limits
    }

    #[test]
    fn attempts_grow_up_to_the_lock_timeout_and_end_there() {
        assert_eq!(limits(None), [50, 200, 400, 400, 400, 400, 400]);
        assert_eq!(limits(Some(2000)), [50, 200, 800, 2000, 2000, 2000]);
        assert_eq!(limits(Some(20)), [20, 20, 20]);
    }
}
