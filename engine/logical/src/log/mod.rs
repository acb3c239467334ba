//! The change log of a volume: a list of segments, each of which is a B+tree that holds the entries of one range of LSNs.
//!
//! | file | purpose |
//! | --- | --- |
//! | `directory` | the stored list of segments and slots |
//! | `segment` | the entries of one segment |
//! | `append` | writes a transaction's changes |
//! | `read` | returns transactions in commit order |
//! | `slots` | creates, uses and drops slots |
//! | `hold` | holds a slot at a position |
//! | `restart` | decides when a slot's `restart_lsn` advances |
//! | `maintain` | the background task: starts and frees segments, saves positions, enforces the size limit |
//!
//! An entry's key starts with its position, which is the end of the volume's log when the entry was started. A transaction's last
//! entry is written just before its commit record, so its position is below the commit LSN. The commit table says whether and where
//! the transaction committed.

mod append;
mod directory;
mod hold;
mod maintain;
mod read;
mod restart;
mod segment;
mod slots;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64};

pub(crate) use append::{Description, PendingChanges, saved_pieces};
use directory::Directory;
pub use hold::SlotHold;
pub(crate) use read::{Committed, Reader, Search};
use segment::Segment;
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_tables::txn::{TransactionSystem, TxId, TxnError};
use sextant_values::{SqlError, SqlResult};
pub(crate) use slots::Scope;
use slots::Slot;
pub use slots::{ActiveSlot, NewSlot, SenderProgress, SlotInfo, check_slot_name};
use tokio::sync::Notify;

use crate::Workers;

/// The default for the most change log that one slot can retain.
pub const DEFAULT_SLOT_BYTES_MAX: u64 = 16 << 30;

/// The size at which a segment is closed, unless the limit for slots is small. It bounds what a new reader scans in vain.
const SEGMENT_BYTES: u64 = 4 << 20;

/// The change log and the replication slots of all databases of a volume. On a replica, it is empty.
pub struct ChangeLog {
    txns: Arc<TransactionSystem>,
    is_replica: bool,
    /// The text that identifies the volume. A clone has another one.
    identity: String,
    state: Mutex<State>,
    /// The directory, once it exists. The lock orders its changes.
    directory: tokio::sync::Mutex<Option<Directory>>,
    /// The highest commit LSN of a transaction that may have changes in the log.
    last_commit: AtomicU64,
    /// The LSN that the latest change was given.
    last_change: AtomicU64,
    slot_bytes_max: AtomicU64,
    committed: Notify,
    rotated: Notify,
    slot_released: Notify,
    /// Wakes the background task before its next round is due.
    maintenance_wanted: Arc<Notify>,
    pub workers: Arc<Workers>,
}

#[derive(Default)]
struct State {
    /// The segments that can be read, oldest first. New entries go to the last one.
    segments: Vec<Arc<Segment>>,
    /// The segments that wait to be freed.
    retired: Vec<Arc<Segment>>,
    /// Whether a new segment is being created. No entry starts meanwhile.
    is_rotating: bool,
    /// The position of the last entry of each transaction that is about to commit.
    committing: BTreeSet<(Lsn, TxId)>,
    /// The position of the first piece of each running transaction that has written one.
    running: BTreeSet<(Lsn, TxId)>,
    slots: BTreeMap<String, Slot>,
    /// The [`Scope`] of each database, which its sessions read without a lock.
    scopes: BTreeMap<u32, Arc<AtomicU8>>,
}

fn storage_error(error: StorageError) -> SqlError {
    TxnError::from(error).into()
}

impl ChangeLog {
    /// Opens the log on the writer, and starts its background task. The slots of a volume's origin are dropped.
    pub async fn open(txns: Arc<TransactionSystem>) -> SqlResult<Arc<ChangeLog>> {
        let log = ChangeLog::new(txns, false);
        if let Some(directory) = Directory::find(log.pool()).await.map_err(storage_error)? {
            let contents = directory.load(&log.txns.shared_pool(), &log.identity).await?;
            *log.directory.lock().await = Some(directory);
            let mut state = log.state.lock();
            (state.retired, state.segments) =
                contents.segments.into_iter().map(Arc::new).partition(|segment| segment.stored.is_retired);
            state.slots =
                contents.slots.into_iter().map(|(name, stored)| (name, Slot::loaded(stored))).collect();
        }
        // The pieces of prepared transactions must be retained from now on, although their databases are opened later.
        for (info, state) in log.txns.unclaimed_prepared_states() {
            log.state
                .lock()
                .running
                .extend(saved_pieces(&state)?.first().map(|(position, _)| (*position, info.id)));
        }
        tokio::spawn(maintain::run(Arc::downgrade(&log), Arc::clone(&log.maintenance_wanted)));
        Ok(log)
    }

    /// Returns the log of a replica, which has no slots.
    pub fn on_replica(txns: Arc<TransactionSystem>) -> Arc<ChangeLog> {
        ChangeLog::new(txns, true)
    }

    fn new(txns: Arc<TransactionSystem>, is_replica: bool) -> Arc<ChangeLog> {
        let store = Arc::clone(txns.pool().store());
        let (cluster, volume) = store.identity().map_or((0, 0), |(cluster, volume)| (cluster.0, volume.0));
        Arc::new(ChangeLog {
            txns,
            is_replica,
            identity: format!("{cluster:032x}/{volume}"),
            state: Mutex::default(),
            directory: tokio::sync::Mutex::default(),
            last_commit: AtomicU64::new(store.vdl().0),
            last_change: AtomicU64::new(0),
            slot_bytes_max: AtomicU64::new(u64::MAX),
            committed: Notify::new(),
            rotated: Notify::new(),
            slot_released: Notify::new(),
            maintenance_wanted: Arc::default(),
            workers: Arc::default(),
        })
    }

    /// Sets the most change log that one slot can retain. There is no limit before the first call.
    pub fn set_slot_bytes_max(&self, bytes: u64) {
        self.slot_bytes_max.store(bytes, Relaxed);
    }

    /// Returns the `systemid` of IDENTIFY_SYSTEM, which is the same for all engines of a volume.
    pub fn system_identifier(&self) -> u64 {
        self.identity.bytes().fold(0u64, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into())) >> 1
    }

    pub(crate) fn identity(&self) -> &str {
        &self.identity
    }

    fn pool(&self) -> &BufferPool {
        self.txns.pool()
    }

    fn vdl(&self) -> Lsn {
        self.pool().store().vdl()
    }

    async fn wait_until_durable(&self, lsn: Lsn) -> SqlResult<()> {
        self.pool().store().durable(lsn).await.map_err(|error| storage_error(error.into()))
    }

    fn segment_bytes(&self) -> u64 {
        SEGMENT_BYTES.min(self.slot_bytes_max.load(Relaxed) / 8)
    }

    /// Returns the LSN for a new change. It is near the end of the volume's log, and no other change has it.
    pub(crate) fn next_change_lsn(&self) -> Lsn {
        self.last_change.fetch_max(self.pool().store().last().0, Relaxed);
        Lsn(self.last_change.fetch_add(1, Relaxed))
    }
}

impl State {
    /// Returns the index of the segment whose range has `position`, unless that has been retired.
    fn segment_index(&self, position: Lsn) -> Option<usize> {
        self.segments.partition_point(|segment| segment.start <= position).checked_sub(1)
    }

    /// Returns the index of the first segment that a slot at `position` needs.
    fn first_needed(&self, position: Lsn) -> usize {
        let needs_from = |n: usize| self.segment_index(Lsn(self.segments[n].stored.keep_from));
        self.segment_index(position).and_then(needs_from).unwrap_or(0)
    }

    /// Returns the position at which the search for the commits above `position` starts, unless its segment has been retired.
    fn scan_start(&self, position: Lsn) -> Option<Lsn> {
        // The segment may refer to one that was freed before the slot existed. The slot's creation has waited for its database's transactions
        // with entries there, so it needs none of them.
        let scan_from = Lsn(self.segments[self.segment_index(position)?].stored.scan_from);
        Some(scan_from.max(self.segments[0].start))
    }

    /// Returns the bytes that are kept for a slot at `position`.
    fn retained_bytes(&self, position: Lsn) -> u64 {
        let first = self.segments.get(self.first_needed(position));
        first.zip(self.segments.last()).map_or(0, |(first, last)| last.end_offset() - first.stored.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::segment::StoredSegment;
    use super::*;

    #[test]
    fn a_new_slot_does_not_search_a_freed_segment() {
        // Each segment was started while a transaction of the previous one was committing.
        let segment = |start: u64| {
            let stored =
                StoredSegment { scan_from: start - 10, keep_from: start - 10, ..StoredSegment::default() };
            Arc::new(Segment::new(Lsn(start), stored))
        };
        let state = State { segments: vec![segment(100), segment(200)], ..State::default() };
        assert_eq!(
            [99, 150, 250].map(|at| state.scan_start(Lsn(at))),
            [None, Some(Lsn(100)), Some(Lsn(190))]
        );
        assert_eq!([150, 250].map(|at| state.first_needed(Lsn(at))), [0, 0]);
    }
}
