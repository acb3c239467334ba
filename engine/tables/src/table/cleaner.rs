//! The cleaner, a background task that removes dead rows, index entries and large values soon after they die. It works from the
//! queue that writers fill (`garbage`), so its cost depends on the number of changes and not on the table's size. It runs a
//! full-table vacuum only if that queue overflowed.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_pages::buffer::StorageError;

use super::garbage::{Candidate, GarbageKind};
use super::sweep::{Sweep, SweepOutcome};
use super::{Index, Table, VacuumReport};
use crate::txn::{Isolation, LockWait, Outcome, TableLock, TransactionSystem, TxnError};

const INTERVAL: Duration = Duration::from_millis(200);
/// The maximum number of candidates processed per table in one pass.
const AT_ONCE: usize = 10_000;
/// A full-table vacuum starts once this many cleanup candidates have been dropped from the full queue, provided that they also
/// amount to a fifth of the table.
const LOST_MIN: u64 = 1000;

/// A table and all of its indexes, as input to the cleaner.
#[derive(Debug, Clone)]
pub struct CleanupTarget {
    pub table: Table,
    pub indexes: Vec<Index>,
}

/// A callback that lists the current tables according to the newest committed catalog.
pub type ListTablesFn = Box<dyn Fn() -> Vec<CleanupTarget> + Send + Sync>;

/// Starts the cleaner, which runs until the transaction system is dropped.
pub(crate) fn spawn(system: &Arc<TransactionSystem>, tables: ListTablesFn) {
    let system = Arc::downgrade(system);
    tokio::spawn(passes(system, tables));
}

async fn passes(system: Weak<TransactionSystem>, tables: ListTablesFn) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        let Some(system) = system.upgrade() else {
            return;
        };
        match system.clean(&tables).await {
            Ok(_) => {}
            // The error is fatal, so end this task. The engine is stopping and reports the error elsewhere.
            Err(TxnError::Storage(StorageError::Volume(error))) if !error.is_retryable() => return,
            Err(error) => tracing::warn!(%error, "background cleanup of dead rows failed; will retry"),
        }
    }
}

impl Table {
    /// Whether the table may have dead rows, index entries or large values for the background cleaner to
    /// remove.
    #[must_use]
    pub fn has_garbage(&self) -> bool {
        self.garbage_count() > 0
    }

    /// Returns the number of deleted rows, obsolete index entries and large values that await cleanup.
    #[must_use]
    pub fn garbage_count(&self) -> u64 {
        self.shared.garbage.len() as u64 + self.shared.garbage.overflow_count()
    }

    /// Returns the number of rows deleted since [`Table::forget_deletions`], whether or not the deletions have committed.
    #[must_use]
    pub fn recent_deletions(&self) -> u64 {
        self.shared.recent_deletions.load(Ordering::Relaxed)
    }

    /// Restarts the count of deletions, once new statistics reflect them.
    pub fn forget_deletions(&self) {
        self.shared.recent_deletions.store(0, Ordering::Relaxed);
    }
}

impl TransactionSystem {
    /// Starts background cleanup of the tables that `tables` lists. Call this only once.
    pub fn clean_in_background(self: &Arc<Self>, tables: ListTablesFn) {
        spawn(self, tables);
    }

    /// Runs one cleanup pass over all tables.
    pub(crate) async fn clean(self: &Arc<Self>, tables: &ListTablesFn) -> Result<VacuumReport, TxnError> {
        let mut total = VacuumReport::default();
        for CleanupTarget { table, .. } in tables() {
            let garbage = &table.shared.garbage;
            let lost = garbage.overflow_count();
            let whole = lost >= LOST_MIN && lost.saturating_mul(5) >= table.shared.row_ids.so_far();
            if garbage.len() == 0 && !whole {
                continue;
            }
            let mut txn = self.begin(Isolation::RepeatableRead);
            let lock = txn.lock_table(table.oid, TableLock::ShareUpdateExclusive, LockWait::NoWait);
            if lock.await.is_err() {
                continue;
            }
            // DDL publishes its change before it releases its lock, so the catalog read below is current. A tree that is dropped
            // from now on is not freed while this snapshot is in use.
            txn.begin_statement();
            let now = tables().into_iter().find(|c| c.table.oid == table.oid && c.table.tree == table.tree);
            let Some(CleanupTarget { table, indexes }) = now else {
                continue;
            };
            if whole {
                table.vacuum(&indexes).await?;
            }
            let sweep = Sweep { table: &table, owner: txn.owner(), horizon: self.horizon() };
            let report = sweep.candidates(&indexes).await?;
            if whole || report != VacuumReport::default() {
                table.stats.record_vacuum(true);
            }
            total.rows_removed += report.rows_removed;
            total.entries_removed += report.entries_removed;
            total.values_removed += report.values_removed;
        }
        total.count();
        Ok(total)
    }
}

impl Sweep<'_> {
    async fn candidates(&self, indexes: &[Index]) -> Result<VacuumReport, TxnError> {
        let garbage = &self.table.shared.garbage;
        let mut report = VacuumReport::default();
        for n in 0..garbage.len().min(AT_ONCE) {
            let Some(candidate) = garbage.take() else {
                break;
            };
            match self.candidate(&candidate, indexes, &mut report).await {
                Ok(true) => {}
                Ok(false) => garbage.add(candidate),
                Err(error) => {
                    garbage.add(candidate);
                    return Err(error);
                }
            }
            if n % 32 == 31 {
                tokio::task::yield_now().await;
            }
        }
        Ok(report)
    }

    /// Processes one entry of the cleanup queue. Returns false if it must be retried later.
    async fn candidate(
        &self,
        candidate: &Candidate,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<bool, TxnError> {
        let row = candidate.row;
        let by_rollback = match self.pool().run(|| self.table.system.outcome(candidate.by)).await? {
            Outcome::Aborted if candidate.what != GarbageKind::Values => return Ok(true),
            Outcome::Aborted => true,
            Outcome::Committed(lsn) if lsn <= self.horizon => false,
            Outcome::Committed(_) | Outcome::InProgress => return Ok(false),
        };
        let swept = match &candidate.what {
            GarbageKind::Row => self.row(row, indexes).await?,
            GarbageKind::Entry(oid, key) => match indexes.iter().find(|index| index.oid == *oid) {
                Some(index) => self.entry(index, key, row).await?,
                None => SweepOutcome::Kept,
            },
            GarbageKind::Entries(oid, keys) => match indexes.iter().find(|index| index.oid == *oid) {
                Some(index) => self.entries(index, keys, row).await?,
                None => SweepOutcome::Kept,
            },
            // A rolled-back insert leaves a dead row as well as its large values, so try to remove the row.
            GarbageKind::Values if by_rollback => match self.row(row, indexes).await? {
                SweepOutcome::Kept => self.values(row).await?,
                swept => swept,
            },
            GarbageKind::Values => self.values(row).await?,
        };
        report.take(&swept);
        Ok(!matches!(swept, SweepOutcome::Busy))
    }
}
