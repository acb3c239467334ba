//! The reason why this instance has lost its volume. It is set once, and seen by all current and later waiters.

use std::sync::OnceLock;

use tokio::sync::Notify;

use crate::VolumeError;

/// A write-once cell for the error that ended this instance's use of the volume. It wakes waiters in arrival order.
#[derive(Debug, Default)]
pub(crate) struct LossSignal {
    reason: OnceLock<VolumeError>,
    said: Notify,
}

impl LossSignal {
    /// Sets the reason. Returns false if one was already set.
    pub(crate) fn set(&self, reason: VolumeError) -> bool {
        let is_first = self.reason.set(reason).is_ok();
        self.said.notify_waiters();
        is_first
    }

    pub(crate) fn reason(&self) -> Option<&VolumeError> {
        self.reason.get()
    }

    /// Resolves when the volume is lost.
    pub(crate) async fn wait(&self) -> VolumeError {
        loop {
            let said = self.said.notified();
            if let Some(reason) = self.reason() {
                return reason.clone();
            }
            said.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test]
    async fn the_first_reason_counts_and_reaches_everybody() {
        let lost = Arc::new(LossSignal::default());
        let waiting = tokio::spawn({
            let lost = Arc::clone(&lost);
            async move { lost.wait().await }
        });
        tokio::task::yield_now().await;
        assert!(lost.reason().is_none() && !waiting.is_finished());
        assert!(lost.set(VolumeError::Closed));
        assert!(!lost.set(VolumeError::Meta("later".to_owned())));
        assert_eq!(waiting.await.expect("no panic"), VolumeError::Closed);
        assert_eq!(lost.wait().await, VolumeError::Closed);
    }
}
