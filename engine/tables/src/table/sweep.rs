//! Removes a single row, index entry or set of large values that no snapshot can see any more.
//!
//! The row lock is held while an item is examined and removed, so no concurrent update can make the row need
//! a removed index entry again. A row that another transaction has locked is skipped. Each removal is its own
//! mini-transaction.

use std::collections::BTreeSet;

use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::{BufferPool, Step, StepInterruption, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_redo::Lsn;
use sextant_values::large;

use super::index::IndexKey;
use super::values::damaged_list;
use super::{Index, RowId, Table, VacuumReport, row_key};
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{LockKey, LockOwner, LockWait, Outcome, RowLock, TxId, TxnError};

/// The result of trying to remove a cleanup candidate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SweepOutcome {
    /// The item was removed. The report counts everything removed with it.
    Removed(VacuumReport),
    /// The item may still be visible, or was already removed.
    Kept,
    /// A transaction holds the row's lock.
    Busy,
}

/// The context for removing dead items from a table. The caller must hold a snapshot while it uses this context. Nothing newer
/// than `horizon` is removed.
pub(super) struct Sweep<'a> {
    pub(super) table: &'a Table,
    pub(super) owner: LockOwner,
    pub(super) horizon: Lsn,
}

/// A guard that holds a row lock during one removal.
pub(super) struct Held<'a>(&'a Sweep<'a>, RowId);

impl Drop for Held<'_> {
    fn drop(&mut self) {
        let key = LockKey::row(self.0.table.system.number, self.0.table.oid, self.1.0);
        self.0.table.system.locks.release(self.0.owner, [key]);
    }
}

impl Sweep<'_> {
    pub(super) fn pool(&self) -> &BufferPool {
        self.table.system.pool()
    }

    /// Removes an index entry, unless its key occurs in a row version that a snapshot may still see.
    pub(super) async fn entry(
        &self,
        index: &Index,
        key: &[u8],
        row: RowId,
    ) -> Result<SweepOutcome, TxnError> {
        let _held = match self.lock_if_obsolete(index, key, row).await? {
            Ok(held) => held,
            Err(outcome) => return Ok(outcome),
        };
        let removed = index.remove_key(self.table, key, row).await?;
        let report = VacuumReport { entries_removed: 1, ..VacuumReport::default() };
        Ok(if removed { SweepOutcome::Removed(report) } else { SweepOutcome::Kept })
    }

    /// Locks a row if no version that a snapshot may still see has a key that begins with `prefix`. Otherwise returns why not.
    pub(super) async fn lock_if_obsolete(
        &self,
        index: &Index,
        prefix: &[u8],
        row: RowId,
    ) -> Result<Result<Held<'_>, SweepOutcome>, TxnError> {
        if self.is_entry_needed(index, prefix, row).await? {
            return Ok(Err(SweepOutcome::Kept));
        }
        let Some(held) = self.lock(row).await else {
            return Ok(Err(SweepOutcome::Busy));
        };
        Ok(if self.is_entry_needed(index, prefix, row).await? { Err(SweepOutcome::Kept) } else { Ok(held) })
    }

    /// Removes a row if none of its versions is visible. Its index entries are removed before it, and its large values after it.
    pub(super) async fn row(&self, row: RowId, indexes: &[Index]) -> Result<SweepOutcome, TxnError> {
        let Some(value) = self.table.stored(row).await? else {
            return Ok(SweepOutcome::Kept);
        };
        if self.any_version(row, &value, |_, _| Ok(true)).await? {
            return Ok(SweepOutcome::Kept);
        }
        let Some(_held) = self.lock(row).await else {
            return Ok(SweepOutcome::Busy);
        };
        // Remove the entries of the last version. Entries of earlier versions were queued for cleanup when the key changed.
        let last = |index| self.last_keys(row, &value, index);
        let mut report = VacuumReport::default();
        for index in indexes {
            for key in self.pool().run(|| last(index)).await? {
                report.entries_removed += u64::from(index.remove_key(self.table, &key.bytes, row).await?);
            }
        }
        if !self.remove(&self.table.tree, &row_key(row.0), Some(&value)).await? {
            return Ok(SweepOutcome::Kept);
        }
        report.rows_removed = 1;
        if split(&self.table.tree, &value).is_ok_and(|(header, _)| header.large) {
            report.values_removed = self.unneeded_values(row).await?.0;
        }
        Ok(SweepOutcome::Removed(report))
    }

    fn last_keys(&self, row: RowId, value: &[u8], index: &Index) -> Step<Vec<IndexKey>> {
        let (header, last) = split(&self.table.tree, value)?;
        match index.keys(self.table, row, &header, last) {
            // If the row's large values are missing, an earlier pass removed them before a crash interrupted it. That pass had
            // already removed the index entries.
            Err(StepInterruption::Failed(StorageError::Corrupt { .. })) if header.large => Ok(Vec::new()),
            keys => keys,
        }
    }

    /// Removes a row's large values, except those referenced by a row version that a snapshot may still see.
    pub(super) async fn values(&self, row: RowId) -> Result<SweepOutcome, TxnError> {
        let Some(_held) = self.lock(row).await else {
            return Ok(SweepOutcome::Busy);
        };
        let (values_removed, busy) = self.unneeded_values(row).await?;
        let report = VacuumReport { values_removed, ..VacuumReport::default() };
        Ok(match (values_removed, busy) {
            (_, true) => SweepOutcome::Busy,
            (0, false) => SweepOutcome::Kept,
            (_, false) => SweepOutcome::Removed(report),
        })
    }

    /// Removes a row's unreferenced large values. Returns their number, and whether others must be rechecked later because their
    /// writers are in progress.
    async fn unneeded_values(&self, row: RowId) -> Result<(u64, bool), TxnError> {
        let names = self.table.values_of(row).await?;
        let (mut undecided, mut decided) = (false, Vec::new());
        for name in names {
            match self.pool().run(|| self.table.system.outcome(name.0)).await? {
                Outcome::InProgress => undecided = true,
                // The value's writer has ended, so the row that is read below already reflects that transaction's update.
                Outcome::Committed(_) | Outcome::Aborted => decided.push(name),
            }
        }
        let needed = match decided.is_empty() {
            true => BTreeSet::new(),
            false => self.needed_values(row).await?,
        };
        decided.retain(|name| !needed.contains(name));
        for name in &decided {
            self.remove_value(row, *name).await?;
        }
        Ok((decided.len() as u64, undecided))
    }

    /// Returns the large values that possibly visible versions of the row reference.
    async fn needed_values(&self, row: RowId) -> Result<BTreeSet<(TxId, u32)>, TxnError> {
        let Some(value) = self.table.stored(row).await? else {
            return Ok(BTreeSet::new());
        };
        let step = || {
            let mut needed = BTreeSet::new();
            self.table.system.each_version(&self.table.tree, row.0, &value, |header, outcome, bytes| {
                if header.large {
                    let refs = large::unfetched_refs(bytes).ok_or_else(|| damaged_list(&self.table.tree))?;
                    needed.extend(refs.iter().map(|at| (TxId(at.writer), at.number)));
                }
                Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
            })?;
            Ok(needed)
        };
        Ok(self.pool().run(step).await?)
    }

    async fn remove_value(&self, row: RowId, name: (TxId, u32)) -> Result<(), TxnError> {
        loop {
            let keys = self.table.some_chunks(row, name).await?;
            if keys.is_empty() {
                return Ok(());
            }
            for key in keys {
                self.remove(&self.table.tree, &key, None).await?;
            }
            tokio::task::yield_now().await;
        }
    }

    /// Whether any possibly visible version of the row has a key that begins with `key`.
    async fn is_entry_needed(&self, index: &Index, key: &[u8], row: RowId) -> Result<bool, TxnError> {
        match self.table.stored(row).await? {
            None => Ok(false),
            Some(value) => {
                let has_key = |header: &Header, bytes: &[u8]| {
                    let had = index.keys(self.table, row, header, bytes)?;
                    Ok(had.iter().any(|had| had.bytes.starts_with(key)))
                };
                self.any_version(row, &value, has_key).await
            }
        }
    }

    /// Whether any possibly visible version of the row, other than a deletion, passes `test`.
    async fn any_version(
        &self,
        row: RowId,
        value: &[u8],
        test: impl Fn(&Header, &[u8]) -> Step<bool> + Send + Sync,
    ) -> Result<bool, TxnError> {
        let step = || {
            let mut found = false;
            self.table.system.each_version(&self.table.tree, row.0, value, |header, outcome, bytes| {
                found = found || (!header.deleted && test(header, bytes)?);
                Ok(!found && !matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
            })?;
            Ok(found)
        };
        Ok(self.pool().run(step).await?)
    }

    /// Removes a key from a tree. If `examined` is given, does so only if the value still equals it.
    pub(super) async fn remove(
        &self,
        tree: &Tree,
        key: &[u8],
        examined: Option<&[u8]>,
    ) -> Result<bool, TxnError> {
        let step = |mtr: &mut MiniTxn<'_>| {
            tree.edit(mtr, key, |found, _| {
                let same = found.is_some() && (examined.is_none() || examined == found);
                Ok((if same { Edit::Remove } else { Edit::Keep }, same))
            })
        };
        Ok(self.pool().write(step).await?.0)
    }

    pub(super) async fn lock(&self, row: RowId) -> Option<Held<'_>> {
        let key = LockKey::row(self.table.system.number, self.table.oid, row.0);
        let lock = RowLock::Update.into();
        let got = self.table.system.locks.acquire(self.owner, key, lock, LockWait::NoWait, None);
        got.await.ok().map(|_| Held(self, row))
    }
}
