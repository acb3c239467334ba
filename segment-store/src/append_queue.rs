//! The log writer's input queue: log entries with their pending replies, and appends delayed by back-pressure.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Notify;

use crate::append_backpressure::AppendBackpressure;
use crate::core::{DeferredReply, Entry, ReplyAddress};
use crate::host::Host;
use crate::log::{HotLog, LogFull, PreparedWrite, QueuedWrite};
use crate::metrics::METRICS;

/// Entries and replies waiting for the log writer.
pub(crate) struct AppendQueue {
    host: Rc<dyn Host>,
    entries: RefCell<VecDeque<QueuedWrite>>,
    /// When the queue last became non-empty. No entry has waited longer.
    since: Cell<Duration>,
    /// The total size of the queued entries, in bytes.
    bytes: Cell<u64>,
    filled: Notify,
    pub(crate) backpressure: RefCell<AppendBackpressure>,
}

impl AppendQueue {
    /// Creates a queue for a node whose record index holds up to `pending_records_max` records.
    pub(crate) fn new(host: Rc<dyn Host>, pending_records_max: usize) -> AppendQueue {
        AppendQueue {
            host,
            entries: RefCell::default(),
            since: Cell::default(),
            bytes: Cell::new(0),
            filled: Notify::new(),
            backpressure: RefCell::new(AppendBackpressure::new(pending_records_max)),
        }
    }

    /// Queues an entry for the log, and the reply to send once everything queued before it is durable.
    pub(crate) fn push(&self, entry: Option<Entry>, answer: Option<(ReplyAddress, DeferredReply)>) {
        let bytes = entry.as_ref().map_or(0, |entry| entry.encoded_len() as u64);
        self.bytes.set(self.bytes.get() + bytes);
        if let Some(header) = entry.as_ref().and_then(Entry::batch_header) {
            self.backpressure.borrow_mut().on_enqueued(header);
        }
        let mut entries = self.entries.borrow_mut();
        if entries.is_empty() {
            self.since.set(self.host.now());
        }
        entries.push_back(QueuedWrite { entry, answer });
        drop(entries);
        self.filled.notify_one();
    }

    /// Returns the number of queued items.
    pub(crate) fn len(&self) -> usize {
        self.entries.borrow().len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.borrow().is_empty()
    }

    /// Resolves when something was queued since the last call.
    pub(crate) async fn filled(&self) {
        self.filled.notified().await;
    }

    /// Returns when the queue last became non-empty, by the host's clock. No queued entry has waited longer.
    pub(crate) fn since(&self) -> Duration {
        self.since.get()
    }

    /// Builds the next write group (the entries of one durable log write). Returns `None` if the queue is empty.
    pub(crate) fn next_group(&self, log: &mut HotLog) -> Option<Result<PreparedWrite, LogFull>> {
        let mut entries = self.entries.borrow_mut();
        (!entries.is_empty()).then(|| log.prepare(&mut entries))
    }

    /// Drains the queue so that the caller can reject its contents.
    pub(crate) fn take_all(&self) -> Vec<QueuedWrite> {
        self.entries.borrow_mut().drain(..).collect()
    }

    /// Subtracts entries that were applied or rejected from the queue's byte and record counts.
    pub(crate) fn on_done<'a>(&self, entries: impl Iterator<Item = &'a Entry>) {
        let (mut bytes, mut backpressure) = (0, self.backpressure.borrow_mut());
        for entry in entries {
            bytes += entry.encoded_len() as u64;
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

    /// Returns the total size of queued entries and delayed appends, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.get() + self.backpressure.borrow().held_bytes()
    }

    #[cfg(test)]
    pub(crate) fn set_bytes(&self, bytes: u64) {
        self.bytes.set(bytes);
    }

    /// Updates the metric for the bytes of delayed appends.
    pub(crate) fn publish_held_bytes(&self) {
        METRICS.append_waiting_bytes.set(self.backpressure.borrow().held_bytes() as i64);
    }
}
