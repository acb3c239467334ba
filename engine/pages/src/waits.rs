//! Measures the time that a session waits for pages from storage and for locks. The totals are task-local, so the waiting code
//! need not know its session.

use std::cell::Cell;
use std::future::Future;
use std::time::{Duration, Instant};

/// A session's cumulative wait times.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Waited {
    /// The time spent waiting for pages that were not in the cache.
    pub pages: Duration,
    /// The time spent waiting for locks and for other transactions to end.
    pub locks: Duration,
}

impl Waited {
    /// Returns the wait times accumulated since `before`.
    #[must_use]
    pub fn since(self, before: Waited) -> Waited {
        Waited {
            pages: self.pages.saturating_sub(before.pages),
            locks: self.locks.saturating_sub(before.locks),
        }
    }
}

tokio::task_local! {
    static WAITED: Cell<Waited>;
}

/// Runs a session's future and accumulates its wait times.
pub async fn counted<T>(session: impl Future<Output = T>) -> T {
    WAITED.scope(Cell::default(), session).await
}

/// Returns the wait times of the current task's session, or zeros outside a session.
#[must_use]
pub fn so_far() -> Waited {
    WAITED.try_with(Cell::get).unwrap_or_default()
}

/// A guard that counts the time until it is dropped as a wait.
#[derive(Debug)]
pub struct Wait {
    since: Instant,
    add: fn(&mut Waited, Duration),
}

impl Wait {
    /// Starts timing a wait for a page.
    #[must_use]
    pub fn for_page() -> Wait {
        Wait { since: Instant::now(), add: |waited, time| waited.pages += time }
    }

    /// Starts timing a wait for a lock.
    #[must_use]
    pub fn for_lock() -> Wait {
        Wait { since: Instant::now(), add: |waited, time| waited.locks += time }
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        // Background tasks have no session, so their waits are not counted.
        let _ = WAITED.try_with(|cell| {
            let mut waited = cell.get();
            (self.add)(&mut waited, self.since.elapsed());
            cell.set(waited);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn waits_are_counted_for_the_session_they_are_in() {
        let wait = async |wait: fn() -> Wait| {
            let _waits = wait();
            tokio::time::sleep(Duration::from_millis(5)).await;
        };
        let session = counted(async {
            wait(Wait::for_page).await;
            let before = so_far();
            wait(Wait::for_lock).await;
            (before, so_far().since(before))
        });
        let ((first, second), ()) = tokio::join!(session, wait(Wait::for_page));
        assert!(first.pages >= Duration::from_millis(5) && first.locks.is_zero(), "{first:?}");
        assert!(second.locks >= Duration::from_millis(5) && second.pages.is_zero(), "{second:?}");
        assert_eq!(so_far(), Waited::default(), "no session");
    }
}
