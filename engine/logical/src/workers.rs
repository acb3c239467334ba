//! The state that SQL shares with the workers that apply subscriptions.
//!
//! A statement that changes a subscription locks it, stops its worker and requests a new one. The new worker waits for that lock and
//! then reads the definition, so it follows the statement's transaction whether that commits or not.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::TransactionAttachment;
use sextant_values::{SqlError, SqlResult, sqlstate};
use tokio::sync::{Notify, watch};

/// A subscription among those of all databases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SubscriptionKey {
    pub database: u32,
    pub subscription: u32,
}

/// What a subscription's worker has done since the engine started. Times are in microseconds since 2000-01-01 UTC.
#[derive(Debug, Clone, Default)]
pub struct SubscriptionStatus {
    /// The process ID of the worker, while it runs.
    pub pid: Option<i32>,
    /// Whether the worker is receiving changes.
    pub is_streaming: bool,
    /// The table that each copying worker is loading and the number of rows so far, by process ID.
    pub copying: BTreeMap<i32, (u32, u64)>,
    /// The publisher's position up to which messages have arrived.
    pub received: Lsn,
    /// The publisher's position before which all commits are applied and durable.
    pub applied: Lsn,
    /// The times at which the last message was sent and received.
    pub last_message: Option<(i64, i64)>,
    pub apply_errors: u64,
    pub copy_errors: u64,
    /// The error that interrupted the worker and its time, until the worker makes progress again.
    pub last_error: Option<(i64, SqlError)>,
}

/// The cells through which a subscription's worker reports, and is held back.
#[derive(Default)]
pub struct SubscriptionState {
    pub status: watch::Sender<SubscriptionStatus>,
    /// The publisher's position from which on no commit may be applied for now.
    pub hold: watch::Sender<Option<Lsn>>,
}

#[derive(Default)]
struct Entry {
    state: Arc<SubscriptionState>,
    is_requested: bool,
    /// The signal that stops the worker, while there is one.
    stop: Option<watch::Sender<bool>>,
}

/// The workers of all subscriptions of a volume.
#[derive(Default)]
pub struct Workers {
    entries: Mutex<BTreeMap<SubscriptionKey, Entry>>,
    changed: Notify,
}

/// The right to be the only worker of a subscription, until this is dropped.
pub struct WorkerPermit {
    workers: Arc<Workers>,
    pub key: SubscriptionKey,
    pub state: Arc<SubscriptionState>,
    stop: watch::Receiver<bool>,
}

/// Holds a subscription back until the transaction to which it is attached ends.
pub struct SubscriptionHold(pub Arc<SubscriptionState>);

impl Workers {
    /// Asks for a worker to be started as soon as the subscription has none.
    pub fn request(&self, key: SubscriptionKey) {
        self.entries.lock().entry(key).or_default().is_requested = true;
        self.changed.notify_one();
    }

    /// Stops the subscription's worker, and requests a new one. The caller must have locked the subscription.
    pub async fn restart(&self, key: SubscriptionKey) {
        let stop = self.entries.lock().get(&key).and_then(|entry| entry.stop.clone());
        self.request(key);
        if let Some(stop) = stop {
            stop.send_replace(true);
            stop.closed().await;
        }
    }

    /// Waits until a worker should be started.
    pub async fn next_permit(self: &Arc<Self>) -> WorkerPermit {
        loop {
            if let Some((key, entry)) =
                self.entries.lock().iter_mut().find(|(_, entry)| entry.is_requested && entry.stop.is_none())
            {
                let (sender, stop) = watch::channel(false);
                (entry.is_requested, entry.stop) = (false, Some(sender));
                return WorkerPermit {
                    workers: Arc::clone(self),
                    key: *key,
                    state: Arc::clone(&entry.state),
                    stop,
                };
            }
            self.changed.notified().await;
        }
    }

    pub fn state(&self, key: SubscriptionKey) -> Option<Arc<SubscriptionState>> {
        self.entries.lock().get(&key).map(|entry| Arc::clone(&entry.state))
    }

    /// Returns the status of each subscription that has a worker.
    pub fn running(&self) -> Vec<SubscriptionStatus> {
        self.entries
            .lock()
            .values()
            .filter(|entry| entry.stop.is_some())
            .map(|entry| entry.state.status.borrow().clone())
            .collect()
    }
}

impl WorkerPermit {
    /// Waits until the worker must stop.
    pub async fn stopped(&self) {
        let _ = self.stop.clone().wait_for(|must_stop| *must_stop).await;
    }
}

impl Drop for WorkerPermit {
    fn drop(&mut self) {
        self.state.status.send_modify(|status| {
            (status.pid, status.is_streaming, status.copying) = (None, false, BTreeMap::new())
        });
        if let Some(entry) = self.workers.entries.lock().get_mut(&self.key) {
            entry.stop = None;
        }
        self.workers.changed.notify_one();
    }
}

impl SubscriptionHold {
    /// Stops the worker before its next transaction. Fails with 55006 if another transaction holds it.
    pub fn new(state: Arc<SubscriptionState>) -> SqlResult<SubscriptionHold> {
        match state.hold.send_if_modified(|hold| hold.is_none() && hold.replace(Lsn::ZERO).is_none()) {
            true => Ok(SubscriptionHold(state)),
            false => {
                Err(SqlError::new(sqlstate::OBJECT_IN_USE, "the subscription is held by another transaction"))
            }
        }
    }
}

impl TransactionAttachment for SubscriptionHold {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}

impl Drop for SubscriptionHold {
    fn drop(&mut self) {
        self.0.hold.send_replace(None);
    }
}
