//! Two-phase commit.
//!
//! A transaction's row versions are in the log already, and an engine takes every id without a commit record for rolled back.
//! Preparing a transaction therefore only stores its ids and locks (`record`) in a durable list (`list`), from which the next writer
//! learns that it is still in progress (`recovery`).
//!
//! Invariants:
//! - A transaction with a complete record is never marked as rolled back, not even when its handle is dropped.
//! - The commit record decides a commit, and the removal of the record decides a rollback. Both are in the log before the locks are
//!   released.
//!
//! The futures of this module must run to their end, unless the engine stops.

mod list;
mod record;
mod recovery;

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::OpenTransaction;

use self::list::List;
use self::record::Record;
pub use self::record::{PreparedInfo, PreparedState};
use self::recovery::Unclaimed;
use super::lock::{BlockRow, HeldLocks};
use super::{Isolation, LockKey, Transaction, TransactionSystem, TxId, TxnError};

/// The most transactions that can be prepared at a time, which `max_prepared_transactions` shows.
pub const PREPARED_TRANSACTIONS_MAX: usize = 10_000;

/// The prepared transactions of all databases of a volume.
#[derive(Default)]
pub(super) struct PreparedTransactions {
    list: List,
    /// The identifiers in use.
    listed: Mutex<BTreeMap<String, Listed>>,
    unclaimed: Mutex<Vec<Unclaimed>>,
}

enum Listed {
    /// The transaction's record is being written.
    Reserved,
    Prepared(PreparedInfo),
}

/// A transaction that belongs to no session and can only be committed or rolled back.
pub struct PreparedTransaction {
    txn: Transaction,
    pub info: PreparedInfo,
    pub state: PreparedState,
    /// The number of parts of the stored record.
    parts: u32,
}

impl PreparedTransactions {
    fn reserve(&self, gid: &str) -> SqlResult<()> {
        let mut listed = self.listed.lock();
        if listed.contains_key(gid) {
            let message = format!("transaction identifier \"{gid}\" is already in use");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        if listed.len() >= PREPARED_TRANSACTIONS_MAX {
            return Err(SqlError::new("53200", "maximum number of prepared transactions reached")
                .hint("Commit or roll back the transactions in pg_prepared_xacts."));
        }
        listed.insert(gid.to_owned(), Listed::Reserved);
        Ok(())
    }
}

impl TransactionSystem {
    /// Returns the prepared transactions of all databases. A replica has none.
    #[must_use]
    pub fn prepared_transactions(&self) -> Vec<PreparedInfo> {
        let info = |listed: &Listed| match listed {
            Listed::Reserved => None,
            Listed::Prepared(info) => Some(info.clone()),
        };
        self.prepared.listed.lock().values().filter_map(info).collect()
    }

    /// Returns one prepared transaction of any database.
    #[must_use]
    pub fn prepared_transaction(&self, gid: &str) -> Option<PreparedInfo> {
        match self.prepared.listed.lock().get(gid)? {
            Listed::Reserved => None,
            Listed::Prepared(info) => Some(info.clone()),
        }
    }
}

impl Transaction {
    /// Returns the OIDs of the relations that the transaction has locked.
    pub fn locked_relations(&self) -> impl Iterator<Item = u32> {
        self.locks.keys().filter_map(|key| match key {
            LockKey::Table(_, oid) => Some(oid),
            _ => None,
        })
    }

    /// Detaches the transaction from its session and stores it under the identifier `gid`, for the role `owner`. It survives a crash
    /// once the returned LSN is durable. After an error, it is rolled back.
    pub async fn prepare(
        mut self,
        gid: &str,
        owner: u32,
        state: PreparedState,
    ) -> SqlResult<(PreparedTransaction, Lsn)> {
        if !self.exported.is_empty() {
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "cannot PREPARE a transaction that has exported snapshots",
            ));
        }
        self.release_savepoint(0);
        self.receipt = None;
        let (id, system) = (self.assign_id().await?, self.system.clone());
        if let Some(session) = self.session.clone() {
            session
                .leave_to_transaction(system.new_owner())?
                .into_iter()
                .for_each(|lock| self.locks.push(lock));
            self.session = None;
        }
        if let Some(tracked) = &self.tracked {
            tracked.prepare()?;
        }
        let info = PreparedInfo {
            gid: gid.to_owned(),
            id,
            database: system.database_oid(),
            owner,
            time: sextant_values::now_micros(),
        };
        let record = self.record(info, state);
        let all = &system.prepared;
        all.reserve(gid)?;
        let written = all.list.add(system.pool(), id, &record.encode()).await;
        let (parts, lsn) =
            written.inspect_err(|_| _ = all.listed.lock().remove(gid)).map_err(TxnError::from)?;
        all.listed.lock().insert(gid.to_owned(), Listed::Prepared(record.info.clone()));
        self.attached.retain_mut(|attached| attached.prepared());
        Ok((PreparedTransaction::new(self, record.info, record.state, parts), lsn))
    }

    fn record(&self, info: PreparedInfo, state: PreparedState) -> Record {
        let mut keys: BTreeSet<LockKey> = self.locks.keys().collect();
        let mut blocks: Vec<_> = self.locks.blocks().into_iter().collect();
        if !self.system.pool().has_aging_format() {
            // An older writer, which may take over, reads only single locks.
            for (block, locks) in std::mem::take(&mut blocks) {
                keys.extend(locks.offsets().into_iter().map(|offset| BlockRow { block, offset }.key()));
            }
        }
        let subs: Vec<_> = self.active.iter().flat_map(|top| top.subs()).map(TxId).collect();
        let modes = |key| match key {
            LockKey::Table(..) => self.locks.table_modes(key),
            _ => self.system.locks.modes_of(self.owner, key),
        };
        Record {
            locks: keys.into_iter().map(|key| (key, modes(key))).collect(),
            moves: subs.iter().chain([&info.id]).flat_map(|by| self.system.moves.of(*by)).collect(),
            reads: self.tracked.as_ref().map(|tracked| tracked.relations_read()),
            info,
            subs,
            blocks,
            state,
        }
    }
}

impl PreparedTransaction {
    /// Releases what only a running transaction needs. Above all, a prepared one holds no snapshot, and so delays no cleanup.
    fn new(
        mut txn: Transaction,
        info: PreparedInfo,
        state: PreparedState,
        parts: u32,
    ) -> PreparedTransaction {
        (txn.open, txn.pin) = (OpenTransaction::default(), None);
        txn.undo.give_back(&txn.system.undo);
        PreparedTransaction { txn, info, state, parts }
    }

    /// Returns the transaction, so that higher layers can attach their state to it again. It must not read or write rows.
    pub fn transaction(&mut self) -> &mut Transaction {
        &mut self.txn
    }

    /// Begins a transaction for reading, which sees the commits up to its snapshot and the changes of this one.
    #[must_use]
    pub fn begin_observer(&self) -> Transaction {
        let mut observer = self.txn.system.begin(Isolation::RepeatableRead);
        (observer.own_ids, observer.command) = (self.txn.own_ids.clone(), u32::MAX);
        observer
    }

    /// Whether the transaction has been committed or rolled back, even if that has not become durable.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.txn.active.is_none()
    }

    /// Commits and waits until that is durable. Returns the LSN of the commit record.
    pub async fn commit(&mut self) -> Result<Lsn, TxnError> {
        let logged = self.txn.log_commit().await;
        if self.is_finished() {
            self.forget(0).await;
        }
        self.txn.wait_for_commit(logged?).await
    }

    /// Rolls back and waits until that is durable.
    pub async fn rollback(&mut self) -> Result<Lsn, TxnError> {
        let system = self.txn.system.clone();
        let lsn = system.prepared.list.remove(system.pool(), self.info.id, 0).await?;
        self.txn.finish();
        self.forget(1).await;
        self.txn.wait_for_commit(lsn).await
    }

    /// Frees the identifier and removes the stored parts from `first` on. The next writer removes what an error leaves.
    async fn forget(&self, first: u32) {
        let system = &self.txn.system;
        system.prepared.listed.lock().remove(&self.info.gid);
        for part in first..self.parts {
            if system.prepared.list.remove(system.pool(), self.info.id, part).await.is_err() {
                return;
            }
        }
    }
}

impl Drop for PreparedTransaction {
    /// Leaves an unfinished transaction in progress, with its locks, for the next writer.
    fn drop(&mut self) {
        let txn = &mut self.txn;
        (txn.active, txn.tracked) = (None, None);
        txn.locks = HeldLocks::default();
        txn.attached.iter_mut().for_each(|attached| attached.abandoned());
    }
}
