//! Wraps the SSI core in a mutex, and provides each transaction's handle to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use tokio::sync::Notify;

use super::core::{KeyPredicate, KeyRange, Limits, SafetyCheckId, SerializationFailure, Ssi, Sxact};
use crate::txn::{FIRST_USER_OID, LockOwner, METRICS, Transaction, TxId, TxnError};

/// The shared SSI state of a database's serializable transactions.
#[derive(Debug)]
pub(crate) struct SsiManager {
    pub(super) core: Mutex<Ssi>,
    /// Notified when a transaction ends while a safe-snapshot check is pending.
    pub(super) ended: Notify,
    /// Counts the waiters for a safe snapshot: each holds a clone of this `Arc`, so its reference count gives their number. The
    /// `Arc` is replaced when they are woken.
    pub(super) round: Mutex<Arc<()>>,
    /// The owner that waits for each safe-snapshot check.
    pub(super) checks: Mutex<BTreeMap<SafetyCheckId, LockOwner>>,
}

/// The SSI handle of one serializable transaction, shared with its snapshots.
#[derive(Debug)]
pub(crate) struct SsiHandle {
    all: Arc<SsiManager>,
    id: Sxact,
}

impl SsiManager {
    pub(crate) fn new() -> Arc<SsiManager> {
        Arc::new(SsiManager {
            core: Mutex::new(Ssi::new(Limits::default())),
            ended: Notify::new(),
            round: Mutex::default(),
            checks: Mutex::default(),
        })
    }

    /// Starts a serializable transaction with the snapshot from `take`. Returns no [`SsiHandle`] if the transaction needs no
    /// tracking.
    pub(crate) fn begin<P>(
        self: &Arc<Self>,
        owner: LockOwner,
        read_only: bool,
        take: impl FnOnce() -> (Lsn, P),
    ) -> (P, Option<Arc<SsiHandle>>) {
        let mut core = self.core.lock();
        let (snapshot, pin) = take();
        let begun = core.begin(snapshot, read_only).inspect(|id| core.set_owner(*id, owner));
        METRICS.serializable_kept.set(core.len() as i64);
        (pin, begun.map(|id| Arc::new(SsiHandle { all: self.clone(), id })))
    }

    /// Registers a prepared transaction of an earlier writer, which wrote with `ids` and read the relations `reads`.
    pub(crate) fn recover(
        self: &Arc<Self>,
        snapshot: Lsn,
        ids: impl Iterator<Item = TxId>,
        reads: &[u32],
    ) -> Arc<SsiHandle> {
        Arc::new(SsiHandle { all: self.clone(), id: self.core.lock().recover(snapshot, ids, reads) })
    }

    /// Promotes all reads of a dropped index to reads of its whole table.
    pub(crate) fn index_dropped(&self, index: u32, table: u32) {
        self.core.lock().index_dropped(index, table);
    }
}

impl Transaction {
    /// Returns the SSI handle, if the transaction is tracked.
    pub(crate) fn ssi(&self) -> Option<&SsiHandle> {
        self.tracked.as_deref()
    }
}

impl SsiHandle {
    fn ask(
        &self,
        f: impl FnOnce(&mut Ssi, Sxact) -> Result<(), SerializationFailure>,
    ) -> Result<(), TxnError> {
        f(&mut self.all.core.lock(), self.id).map_err(|SerializationFailure| {
            METRICS.serializable_refused.inc();
            TxnError::Dependencies
        })
    }

    /// Registers a transaction id. Call this before writing anything with it.
    pub(crate) fn writes_as(&self, id: TxId) {
        self.all.core.lock().writes_as(self.id, id);
    }

    /// Takes a SIREAD lock on a range of a table or index. Call this before reading. As in PostgreSQL, system catalogs are not
    /// tracked.
    pub(crate) fn reads(&self, relation: u32, range: &KeyRange) -> Result<(), TxnError> {
        if relation < FIRST_USER_OID {
            return Ok(());
        }
        self.ask(|core, me| core.read(me, relation, range))
    }

    /// Takes a SIREAD lock on the rows that a search of an index may return. Call this before searching.
    pub(crate) fn searches(&self, index: u32, predicate: Arc<dyn KeyPredicate>) -> Result<(), TxnError> {
        self.ask(|core, me| core.search(me, index, predicate))
    }

    /// Whether any of these concurrent writers may be serializable.
    pub(crate) fn tracks_any(&self, writers: &[TxId]) -> bool {
        let core = self.all.core.lock();
        writers.iter().any(|id| core.possible_writer(*id).is_some())
    }

    /// Records that the reader skipped a version, written by `by`, that is newer than its snapshot.
    pub(crate) fn skipped_version(&self, relation: u32, by: TxId) -> Result<(), TxnError> {
        if relation < FIRST_USER_OID {
            return Ok(());
        }
        self.ask(|core, me| core.skipped_version(me, by))
    }

    /// Checks a written range of a table or index for conflicts with readers. Call this after writing.
    pub(crate) fn wrote(&self, relation: u32, range: &KeyRange) -> Result<(), TxnError> {
        self.ask(|core, me| core.wrote(me, relation, range))
    }

    /// Like [`SsiHandle::wrote`], for a row whose previous version `replaced` wrote.
    pub(crate) fn replaced_version(&self, table: u32, row: u64, replaced: TxId) -> Result<(), TxnError> {
        let row = KeyRange::numbers(row..row + 1);
        self.ask(|core, me| core.replaced_version(me, table, &row, replaced))
    }

    /// Like [`SsiHandle::wrote`], for a row that has gained `entries` in an index, where it now has the sorted `keys`.
    pub(crate) fn wrote_keys(
        &self,
        index: u32,
        entries: &[KeyRange],
        keys: &[Vec<u8>],
    ) -> Result<(), TxnError> {
        self.ask(|core, me| core.wrote_keys(me, index, entries, keys))
    }

    /// Returns the OIDs of the tables and indexes that the transaction has read.
    pub(crate) fn relations_read(&self) -> Vec<u32> {
        self.all.core.lock().relations_read(self.id)
    }

    /// Runs the pre-commit check. Call this before appending the commit record.
    pub(crate) fn prepare(&self) -> Result<(), TxnError> {
        self.ask(Ssi::prepare)
    }

    /// Records the commit. `lsn` is the commit record's LSN, or `None` if nothing was written.
    pub(crate) fn committed(&self, lsn: Option<Lsn>) {
        self.end(|core, me| core.committed(me, lsn));
    }

    pub(crate) fn rolled_back(&self) {
        self.end(Ssi::rolled_back);
    }

    fn end(&self, f: impl FnOnce(&mut Ssi, Sxact)) {
        let mut core = self.all.core.lock();
        f(&mut core, self.id);
        if core.has_safety_checks() {
            *self.all.round.lock() = Arc::default();
            self.all.ended.notify_waiters();
        }
    }
}
