//! Slows a node's periodic checks while it writes no log. They then share one wake-up a second, and the next write wakes them at once.

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::Notify;

use crate::host::{self, Host};

/// A node is idle when it has written no log for this long.
const IDLE_AFTER: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct IdleTimer {
    written_at: Cell<Duration>,
    has_sleepers: Cell<bool>,
    written: Notify,
}

impl IdleTimer {
    pub(crate) fn record_write(&self, now: Duration) {
        self.written_at.set(now);
        if self.has_sleepers.take() {
            self.written.notify_waiters();
        }
    }

    /// Sleeps for `interval`, or on an idle node until the next whole second or the next write.
    pub(crate) async fn sleep(&self, host: &dyn Host, interval: Duration) {
        let now = host.now();
        if now < self.written_at.get() + IDLE_AFTER {
            return host.sleep(interval).await;
        }
        self.has_sleepers.set(true);
        let rest = Duration::from_secs(now.as_secs() + 1).saturating_sub(now);
        host::timeout(host, rest, self.written.notified()).await;
    }
}
