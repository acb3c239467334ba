//! Releases the notifications of concurrent commits in log order, once they are durable.
//!
//! Just before it commits, a transaction reserves a place at the end of the log, which holds back the notifications of later
//! commits. The place then moves to the LSN of the commit record. No commit waits for another.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{Transaction, TransactionAttachment, TxId, TxnError};
use sextant_volume::{BoxFuture, LogStore};
use tokio::runtime::Handle;
use tokio::sync::Notify;

use super::NotificationHub;
use super::segment::Notification;

/// An LSN, and a serial number that orders the transactions without a commit record.
pub(super) type Place = (Lsn, u64);

/// The notifications of one transaction.
struct Batch {
    notifications: Vec<Arc<Notification>>,
    store: Arc<dyn LogStore>,
}

#[derive(Default)]
struct Places {
    /// A place is empty until its transaction has committed.
    all: BTreeMap<Place, Option<Batch>>,
    last: u64,
}

#[derive(Default)]
pub(super) struct CommitOrder {
    places: Mutex<Places>,
    advanced: Notify,
}

impl CommitOrder {
    /// Waits until the notifications at a place have reached their listeners' inboxes.
    pub(super) async fn released(&self, place: Place) {
        loop {
            let advanced = self.advanced.notified();
            if !self.places.lock().all.contains_key(&place) {
                return;
            }
            advanced.await;
        }
    }
}

impl NotificationHub {
    /// Changes the places, and releases the durable commits that no reserved place precedes.
    fn advance(&self, change: impl FnOnce(&mut BTreeMap<Place, Option<Batch>>)) {
        let mut places = self.order.places.lock();
        change(&mut places.all);
        while let Some(first) = places.all.first_entry()
            && first.get().as_ref().is_some_and(|batch| batch.store.vdl() >= first.key().0)
            && let ((lsn, _), Some(batch)) = first.remove_entry()
        {
            self.release(lsn, batch.notifications);
        }
        self.order.advanced.notify_waiters();
    }
}

/// The notifications of a transaction that is committing. Dropping it settles them, also if the commit is no longer awaited.
pub(super) struct Outgoing {
    hub: Arc<NotificationHub>,
    store: Arc<dyn LogStore>,
    batch: Option<Batch>,
    place: Option<Place>,
    is_committed: bool,
    /// Whether the transaction's LISTEN or UNLISTEN must take effect first.
    changes_channels: bool,
}

impl Outgoing {
    /// Ties notifications to a transaction that is about to commit.
    pub(super) fn attach(
        hub: Arc<NotificationHub>,
        txn: &mut Transaction,
        notifications: Vec<Arc<Notification>>,
        changes_channels: bool,
    ) -> Arc<Mutex<Outgoing>> {
        let store = txn.system().pool().store().clone();
        let batch = Some(Batch { notifications, store: store.clone() });
        let mut outgoing = Outgoing { hub, store, batch, place: None, is_committed: false, changes_channels };
        if txn.id().is_none() {
            // Without a commit record, the transaction follows everything that is in the log.
            txn.record_read_dependency(outgoing.reserve());
        }
        let outgoing = Arc::new(Mutex::new(outgoing));
        txn.attach(Box::new(CommitHook(outgoing.clone())));
        outgoing
    }

    fn reserve(&mut self) -> Lsn {
        let mut places = self.hub.order.places.lock();
        places.last += 1;
        let place = *self.place.get_or_insert((self.store.last(), places.last));
        places.all.insert(place, None);
        place.0
    }

    fn logged(&mut self, lsn: Lsn) {
        let Some(reserved) = self.place else { return };
        let (place, is_ready) = ((lsn, reserved.1), !self.changes_channels);
        let batch = self.batch.take_if(|_| is_ready);
        (self.place, self.is_committed) = (Some(place), true);
        self.hub.advance(|places| {
            places.remove(&reserved);
            places.insert(place, batch);
        });
    }

    /// Records that the commit has succeeded, and returns its place.
    pub(super) fn confirm(&mut self) -> Option<Place> {
        self.is_committed = true;
        self.place
    }
}

impl Drop for Outgoing {
    fn drop(&mut self) {
        let Some(place) = self.place else { return };
        if !self.is_committed {
            return self.hub.advance(|places| _ = places.remove(&place));
        }
        let (is_durable, batch) = (self.store.vdl() >= place.0, self.batch.take());
        self.hub.advance(|places| places.extend(batch.map(|batch| (place, Some(batch)))));
        if !is_durable && let Ok(runtime) = Handle::try_current() {
            let (hub, store) = (self.hub.clone(), self.store.clone());
            runtime.spawn(async move {
                match store.durable(place.0).await {
                    Ok(()) => hub.advance(|_| {}),
                    Err(_) => hub.advance(|places| _ = places.remove(&place)),
                }
            });
        }
    }
}

struct CommitHook(Arc<Mutex<Outgoing>>);

impl TransactionAttachment for CommitHook {
    fn before_commit(&mut self, _: TxId) -> Option<BoxFuture<'_, Result<(), TxnError>>> {
        self.0.lock().reserve();
        None
    }

    fn committed(&mut self, lsn: Lsn) {
        self.0.lock().logged(lsn);
    }

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _: usize) {}
}
