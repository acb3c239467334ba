//! Slows a node's periodic checks while it writes nothing. They then share one wake-up a second, and the next write wakes them at once.

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::Notify;

use crate::host::Host;

/// A node is idle when it has written neither log nor pages for this long.
const IDLE_AFTER: Duration = Duration::from_secs(5);
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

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

    /// Sleeps for `interval`, or on an idle node until the next tick of a second or the next write.
    pub(crate) async fn sleep(&self, host: &dyn Host, interval: Duration) {
        if host.now() < self.written_at.get() + IDLE_AFTER {
            return host.sleep(interval).await;
        }
        self.has_sleepers.set(true);
        tokio::select! {
            biased;
            () = self.written.notified() => {}
            () = host.tick(IDLE_INTERVAL) => {}
        }
    }
}
