//! The queue of cleanup candidates that a table's writers leave for the cleaner: deleted rows, obsolete index entries, and large
//! values that are obsolete or would be orphaned by a rollback.
//!
//! The queue is in memory and bounded. A full-table vacuum finds whatever overflowed it or was lost in a crash.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::visibility_map::VisibilityMaps;
use super::{RowId, RowIds};
use crate::txn::{METRICS, TxId};

/// The capacity of one table's cleanup queue, in the units of `GarbageKind::weight`.
const LIMIT: usize = 100_000;

/// An item that becomes garbage once its transaction has committed and is visible to all snapshots. A large value can also become
/// garbage through a rollback.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Candidate {
    /// The transaction that made the item obsolete.
    pub(super) by: TxId,
    /// The row to which the item belongs.
    pub(super) row: RowId,
    pub(super) what: GarbageKind,
}

/// The kind of a cleanup candidate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum GarbageKind {
    /// A deleted row.
    Row,
    /// The index entry of a key that the row used to have, given as the index's OID and the key.
    Entry(u32, Vec<u8>),
    /// The index entries of several keys that the row used to have in one index.
    Entries(u32, Vec<Vec<u8>>),
    /// Large values of the row that may become unreferenced: replaced ones after a commit, and new ones after
    /// a rollback.
    Values,
}

impl GarbageKind {
    /// Returns how much this candidate counts toward the queue's limit.
    fn weight(&self) -> usize {
        match self {
            GarbageKind::Entries(_, keys) => 1 + keys.iter().map(|key| 1 + key.len() / 512).sum::<usize>(),
            _ => 1,
        }
    }
}

/// Cleanup candidates in arrival order, and their total weight.
#[derive(Debug, Default)]
struct Queue {
    candidates: VecDeque<Candidate>,
    weight: usize,
}

/// A table's bounded queue of cleanup candidates.
#[derive(Debug, Default)]
pub(crate) struct Garbage {
    queue: Mutex<Queue>,
    /// The number of candidates dropped because the queue was full.
    overflow_count: AtomicU64,
}

/// The state shared by all handles of one table.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) row_ids: RowIds,
    pub(super) garbage: Garbage,
    pub(super) visibility: VisibilityMaps,
    /// See `IndexStorage::structure`.
    pub(super) index_structure: tokio::sync::RwLock<()>,
    /// See `Table::recent_deletions`.
    pub(super) recent_deletions: AtomicU64,
}

impl Garbage {
    pub(super) fn add(&self, candidate: Candidate) {
        let (mut queue, weight) = (self.queue.lock(), candidate.what.weight());
        if queue.weight + weight <= LIMIT {
            queue.weight += weight;
            queue.candidates.push_back(candidate);
        } else {
            self.overflow_count.fetch_add(1, Ordering::Relaxed);
            METRICS.garbage_lost.inc();
        }
    }

    pub(super) fn take(&self) -> Option<Candidate> {
        let mut queue = self.queue.lock();
        let candidate = queue.candidates.pop_front()?;
        queue.weight -= candidate.what.weight();
        Some(candidate)
    }

    pub(super) fn len(&self) -> usize {
        self.queue.lock().candidates.len()
    }

    /// Returns the number of candidates dropped because the queue was full.
    pub(super) fn overflow_count(&self) -> u64 {
        self.overflow_count.load(Ordering::Relaxed)
    }

    /// Subtracts `lost` from the overflow count, after a full-table vacuum has cleaned up what did not fit in
    /// the queue.
    pub(super) fn clear_overflow(&self, lost: u64) {
        self.overflow_count.fetch_sub(lost, Ordering::Relaxed);
    }
}
