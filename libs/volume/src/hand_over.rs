//! An operator's request that this writer hand its volume over to another instance.

use std::sync::OnceLock;

use tokio::sync::Notify;

/// A pending switchover request. Only the first request counts.
#[derive(Debug, Default)]
pub(crate) struct HandOver {
    successor: OnceLock<String>,
    said: Notify,
}

impl HandOver {
    /// Requests a switchover to `successor`.
    pub(crate) fn request(&self, successor: String) {
        if self.successor.set(successor).is_ok() {
            self.said.notify_waiters();
        }
    }

    pub(crate) fn successor(&self) -> Option<&str> {
        self.successor.get().map(String::as_str)
    }

    /// Resolves when a switchover has been requested.
    pub(crate) async fn wait(&self) {
        loop {
            let said = self.said.notified();
            if self.successor().is_some() {
                return;
            }
            said.await;
        }
    }
}
