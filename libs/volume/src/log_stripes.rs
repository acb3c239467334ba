//! The buffers into which threads encode their records after they have left the log's lock.
//!
//! An append holds its stripe from before it gets its LSNs until its records are encoded. While the sender holds all stripes,
//! every record that has an LSN is therefore encoded.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use parking_lot::{Mutex, MutexGuard};
use sextant_redo::batch_layout::RecordSlot;
use sextant_redo::mtr::PageChange;

/// The number of stripes. Further threads share them.
const STRIPES: usize = 16;
/// A stripe whose buffer has grown beyond this many bytes is not reused.
const KEPT_BYTES: usize = 1024 * 1024;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static OWN_STRIPE: usize = THREADS.fetch_add(1, Relaxed) % STRIPES;
}

/// A record's batch, by its index in the round, and its place in that batch.
pub(crate) struct PlacedRecord {
    pub(crate) batch: usize,
    pub(crate) slot: RecordSlot,
}

/// Encoded records, one after another, and their places.
#[derive(Default)]
#[repr(align(128))]
pub(crate) struct Stripe {
    placed: Vec<PlacedRecord>,
    bytes: Vec<u8>,
}

impl Stripe {
    /// Returns the list of places, with room for `records` more.
    pub(crate) fn reserve(&mut self, records: usize) -> &mut Vec<PlacedRecord> {
        self.placed.reserve(records);
        &mut self.placed
    }

    /// Encodes the changes that were placed last.
    pub(crate) fn encode(&mut self, changes: &[PageChange]) {
        let newest = &self.placed[self.placed.len() - changes.len()..];
        for (placed, change) in newest.iter().zip(changes) {
            placed.slot.encode(&mut self.bytes, change);
        }
    }
}

#[derive(Default)]
pub(crate) struct LogStripes {
    open: [Mutex<Stripe>; STRIPES],
    /// For each stripe, the buffers that replace it when it is taken. They are empty between rounds.
    spare: Mutex<[Stripe; STRIPES]>,
}

impl LogStripes {
    pub(crate) fn lock_own(&self) -> MutexGuard<'_, Stripe> {
        self.open[OWN_STRIPE.try_with(|own| *own).unwrap_or(0)].lock()
    }

    /// Calls `close` while no append is in progress, and takes all records that are encoded by then.
    pub(crate) fn take_after<T>(&self, close: impl FnOnce() -> T) -> (T, TakenRecords<'_>) {
        let mut taken = self.spare.lock();
        let held = self.open.each_ref().map(Mutex::lock);
        let closed = close();
        for (mut stripe, spare) in held.into_iter().zip(taken.iter_mut()) {
            if !stripe.placed.is_empty() {
                std::mem::swap(&mut *stripe, spare);
            }
        }
        (closed, TakenRecords(taken))
    }
}

/// The records of one round.
#[must_use]
pub(crate) struct TakenRecords<'a>(MutexGuard<'a, [Stripe; STRIPES]>);

impl TakenRecords<'_> {
    /// Passes on each record, in no particular order.
    pub(crate) fn drain(mut self, mut take: impl FnMut(&PlacedRecord, &[u8])) {
        for stripe in self.0.iter_mut().filter(|stripe| !stripe.placed.is_empty()) {
            let mut rest = &stripe.bytes[..];
            for placed in stripe.placed.drain(..) {
                let (record, later) = rest.split_at(placed.slot.bytes());
                take(&placed, record);
                rest = later;
            }
            stripe.bytes.clear();
            if stripe.bytes.capacity() > KEPT_BYTES {
                *stripe = Stripe::default();
            }
        }
    }
}
