//! How long an online rewrite waits and blocks other sessions for its swap.

use std::time::Duration;

/// The first attempt's limit for getting the locks.
pub(super) const LOCK_WAIT_MIN: Duration = Duration::from_millis(50);
/// The factor by which that limit grows with each attempt.
const LOCK_WAIT_GROWTH: u32 = 4;
/// The highest limit in a session without a `lock_timeout`.
const DEFAULT_LOCK_WAIT_MAX: Duration = Duration::from_millis(400);
/// The number of attempts that may use up `lock_timeout`. Giving up discards the copy, so one unlucky attempt is not enough.
const FULL_ATTEMPTS_MAX: u32 = 3;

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
