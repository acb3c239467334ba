//! The log writer's input queue: log entries with their pending replies, and appends delayed by back-pressure.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::VolumeId;
use tokio::sync::Notify;

use crate::append_backpressure::AppendBackpressure;
use crate::core::{DeferredReply, Entry, ReplyAddress};
use crate::fair_queue::FairQueue;
use crate::host::{self, Host};
use crate::log::{HotLog, LogFull, PreparedWrite, QueuedWrite, WriteGroup};
use crate::metrics::METRICS;

/// Entries and replies waiting for the log writer.
pub(crate) struct AppendQueue {
    host: Rc<dyn Host>,
    lanes: RefCell<FairQueue>,
    /// The items that have had their turn, and are written next.
    entries: RefCell<VecDeque<QueuedWrite>>,
    /// Since when the first of `entries` has been due.
    since: Cell<Duration>,
    /// The total size of the queued entries, in bytes.
    bytes: Cell<u64>,
    bytes_by_volume: RefCell<BTreeMap<VolumeId, u64>>,
    filled: Notify,
    pub(crate) backpressure: RefCell<AppendBackpressure>,
}

impl AppendQueue {
    /// Creates a queue for a node whose record index holds up to `pending_records_max` records.
    pub(crate) fn new(host: Rc<dyn Host>, pending_records_max: usize) -> AppendQueue {
        AppendQueue {
            host,
            lanes: RefCell::default(),
            entries: RefCell::default(),
            since: Cell::default(),
            bytes: Cell::new(0),
            bytes_by_volume: RefCell::default(),
            filled: Notify::new(),
            backpressure: RefCell::new(AppendBackpressure::new(pending_records_max)),
        }
    }

    /// Queues an entry for the log, and the reply to send once its volume's earlier entries are durable.
    pub(crate) fn push(&self, entry: Option<Entry>, answer: Option<(ReplyAddress, DeferredReply)>) {
        if let Some(entry) = &entry {
            let bytes = entry.encoded_len() as u64;
            self.bytes.set(self.bytes.get() + bytes);
            *self.bytes_by_volume.borrow_mut().entry(entry.segment().volume).or_default() += bytes;
        }
        if let Some(header) = entry.as_ref().and_then(Entry::batch_header) {
            self.backpressure.borrow_mut().on_enqueued(header);
        }
        self.lanes.borrow_mut().push(QueuedWrite { entry, answer }, self.host.now());
        self.filled.notify_one();
    }

    /// Returns the number of queued items.
    pub(crate) fn len(&self) -> usize {
        self.entries.borrow().len() + self.lanes.borrow().len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Resolves when something was queued since the last call.
    pub(crate) async fn filled(&self) {
        self.filled.notified().await;
    }

    /// Resolves when a resting volume may write again, or when something is queued.
    pub(crate) async fn rested(&self) {
        let Some(due) = self.lanes.borrow().next_due() else { return };
        // A host's clock may be coarser than the rest that remains.
        let rest = due.saturating_sub(self.host.now()).max(Duration::from_micros(100));
        host::timeout(&*self.host, rest, self.filled()).await;
    }

    /// Charges the volumes of a group whose write `took` so long ([`FairQueue::charge`]).
    pub(crate) fn charge(&self, group: &WriteGroup, took: Duration, pause: impl Fn(VolumeId) -> Duration) {
        let written = group.members.iter().map(|(queued, _)| queued);
        let rests = self.lanes.borrow_mut().charge(written, (self.host.now(), took), pause);
        if !rests.is_zero() {
            METRICS.throttle_seconds.observe(rests.as_secs_f64());
        }
    }

    /// Lets other tasks run after a connection's turn. A flooding connection waits while its volume rests.
    pub(crate) async fn end_turn(&self, connection: u64) {
        let rest = self.lanes.borrow().rest_of_sender(connection, self.host.now());
        match rest {
            Some(rest) => self.host.sleep(rest).await,
            None => tokio::task::yield_now().await,
        }
    }

    /// Returns since when the first entry of the newest group has been due, by the host's clock.
    pub(crate) fn since(&self) -> Duration {
        self.since.get()
    }

    /// Builds the next write group (the entries of one durable log write). Returns `None` if none is due.
    pub(crate) fn next_group(&self, log: &mut HotLog) -> Option<Result<PreparedWrite, LogFull>> {
        let mut entries = self.entries.borrow_mut();
        if entries.is_empty() {
            self.since.set(self.lanes.borrow_mut().take_turns(self.host.now(), &mut entries));
        }
        (!entries.is_empty()).then(|| log.prepare(&mut entries))
    }

    /// Drains the queue so that the caller can reject its contents.
    pub(crate) fn take_all(&self) -> Vec<QueuedWrite> {
        self.entries.borrow_mut().drain(..).chain(self.lanes.borrow_mut().take_all()).collect()
    }

    /// Subtracts entries that were applied or rejected from the queue's byte and record counts.
    pub(crate) fn on_done<'a>(&self, entries: impl Iterator<Item = &'a Entry>) {
        let (mut bytes, mut backpressure) = (0, self.backpressure.borrow_mut());
        let mut by_volume = self.bytes_by_volume.borrow_mut();
        for entry in entries {
            let (volume, len) = (entry.segment().volume, entry.encoded_len() as u64);
            bytes += len;
            match by_volume.get_mut(&volume) {
                Some(left) if *left > len => *left -= len,
                _ => {
                    by_volume.remove(&volume);
                }
            }
            if let Some(header) = entry.batch_header() {
                backpressure.on_dequeued(header);
            }
        }
        let left = self.bytes.get().saturating_sub(bytes);
        self.bytes.set(left);
        METRICS.queued_bytes.set(left as i64);
    }

    /// Returns the total size of the entries that are queued or being written, in bytes.
    pub(crate) fn admitted_bytes(&self) -> u64 {
        self.bytes.get()
    }

    /// Whether `bytes` more may wait if the queued and delayed appends are limited to `max`. A volume that
    /// has little waiting may exceed the limit by a quarter, so that only the one that fills it is refused.
    pub(crate) fn accepts(&self, volume: VolumeId, bytes: u64, max: u64) -> bool {
        let backpressure = self.backpressure.borrow();
        let total = self.bytes.get() + backpressure.held_bytes() + bytes;
        let queued = || self.bytes_by_volume.borrow().get(&volume).copied().unwrap_or(0);
        total <= max
            || (total - max <= max / 4 && queued() + backpressure.held_bytes_of(volume) + bytes <= max / 16)
    }

    /// Pretends that the tests' usual volume has queued `bytes`.
    #[cfg(test)]
    pub(crate) fn set_bytes(&self, bytes: u64) {
        self.bytes.set(bytes);
        self.bytes_by_volume.borrow_mut().insert(crate::testing::SEGMENT.volume, bytes);
    }

    /// Updates the metric for the bytes of delayed appends.
    pub(crate) fn publish_held_bytes(&self) {
        METRICS.append_waiting_bytes.set(self.backpressure.borrow().held_bytes() as i64);
    }
}
