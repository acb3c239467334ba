//! Measures the time that a session waits for pages from storage and for locks. The totals are task-local, so the waiting code
//! need not know its session.

use std::cell::Cell;
use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use crate::wait_events::{WaitEvent, WaitEventGuard};

/// A session's cumulative wait times.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WaitTimes {
    /// The time spent waiting for pages that were not in the cache.
    pub pages: Duration,
    /// The time spent waiting for locks and for other transactions to end.
    pub locks: Duration,
}

impl WaitTimes {
    /// Returns the wait times accumulated since `before`.
    #[must_use]
    pub fn since(self, before: WaitTimes) -> WaitTimes {
        WaitTimes {
            pages: self.pages.saturating_sub(before.pages),
            locks: self.locks.saturating_sub(before.locks),
        }
    }
}

tokio::task_local! {
    static WAITED: Cell<WaitTimes>;
}

/// Runs a session's future and accumulates its wait times.
pub async fn track_wait_times<T>(session: impl Future<Output = T>) -> T {
    WAITED.scope(Cell::default(), session).await
}

/// Returns the wait times of the current task's session, or zeros outside a session.
#[must_use]
pub fn session_wait_times() -> WaitTimes {
    WAITED.try_with(Cell::get).unwrap_or_default()
}

/// The microseconds that all sessions together have waited.
static PAGE_WAIT_MICROS: AtomicU64 = AtomicU64::new(0);
static LOCK_WAIT_MICROS: AtomicU64 = AtomicU64::new(0);

/// Returns the sum of all sessions' wait times since the process started.
#[must_use]
pub fn total_wait_times() -> WaitTimes {
    let [pages, locks] =
        [&PAGE_WAIT_MICROS, &LOCK_WAIT_MICROS].map(|total| Duration::from_micros(total.load(Relaxed)));
    WaitTimes { pages, locks }
}

/// A guard that adds its lifetime to the session's wait time.
#[derive(Debug)]
pub struct WaitTimer {
    since: Instant,
    add: fn(&mut WaitTimes, Duration),
    total: &'static AtomicU64,
    _event: Option<WaitEventGuard>,
}

impl WaitTimer {
    /// Starts timing a wait for a page.
    #[must_use]
    pub fn for_page() -> WaitTimer {
        WaitTimer {
            since: Instant::now(),
            add: |waited, time| waited.pages += time,
            total: &PAGE_WAIT_MICROS,
            _event: Some(WaitEvent::PageRead.begin()),
        }
    }

    /// Starts timing a wait for a lock.
    #[must_use]
    pub fn for_lock() -> WaitTimer {
        WaitTimer {
            since: Instant::now(),
            add: |waited, time| waited.locks += time,
            total: &LOCK_WAIT_MICROS,
            _event: None,
        }
    }
}

impl Drop for WaitTimer {
    fn drop(&mut self) {
        // Background tasks have no session, so their waits are not counted.
        let _ = WAITED.try_with(|cell| {
            let (mut waited, time) = (cell.get(), self.since.elapsed());
            (self.add)(&mut waited, time);
            self.total.fetch_add(time.as_micros() as u64, Relaxed);
            cell.set(waited);
        });
    }
}

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `WaitTimer`")]
pub use self::WaitTimer as Wait;
#[deprecated(since = "0.3.0", note = "renamed to `WaitTimes`")]
pub use self::WaitTimes as Waited;
#[deprecated(since = "0.3.0", note = "renamed to `session_wait_times`")]
pub use self::session_wait_times as so_far;
#[deprecated(since = "0.3.0", note = "renamed to `track_wait_times`")]
pub use self::track_wait_times as counted;

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn waits_are_counted_for_the_session_they_are_in() {
        let wait = async |wait: fn() -> WaitTimer| {
            let _waits = wait();
            tokio::time::sleep(Duration::from_millis(5)).await;
        };
        let session = track_wait_times(async {
            wait(WaitTimer::for_page).await;
            let before = session_wait_times();
            wait(WaitTimer::for_lock).await;
            (before, session_wait_times().since(before))
        });
        let ((first, second), ()) = tokio::join!(session, wait(WaitTimer::for_page));
        assert!(first.pages >= Duration::from_millis(5) && first.locks.is_zero(), "{first:?}");
        assert!(second.locks >= Duration::from_millis(5) && second.pages.is_zero(), "{second:?}");
        assert_eq!(session_wait_times(), WaitTimes::default(), "no session");
    }
}
