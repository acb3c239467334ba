//! Inserts and removes the keys of an index that has an index method.
//!
//! All invariants of ordinary indexes apply. A row may have thousands of keys, so this code avoids rereading the row for each key.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Bound;

use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::build::{BuildError, NeedsUniqueCheck};
use super::garbage::{Candidate, GarbageKind};
use super::index::{entry_key, split_entry};
use super::leaves::copy_leaf;
use super::method::IndexStorage;
use super::prefetch::TreePrefetch;
use super::sweep::{Sweep, SweepOutcome};
use super::{Index, RowId, Table, VacuumReport};
use crate::spill::SortedReader;
use crate::txn::version::Header;
use crate::txn::{KeyRange, Outcome, Transaction, TxnError};

/// The memory limit, in bytes, for vacuum's sort of the entries that an index should have.
const MEMORY: usize = 16 << 20;

impl Index {
    /// Returns a row version with the out-of-line values that the index reads filled in, or `None` if one is too long.
    pub(super) fn whole<'b>(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &'b [u8],
    ) -> Step<Option<Cow<'b, [u8]>>> {
        if !header.large {
            return Ok(Some(bytes.into()));
        }
        match table.with_key_values(row, bytes, self) {
            Err(StepInterruption::Failed(StorageError::KeySourceTooLarge { .. })) => Ok(None),
            whole => whole.map(Some),
        }
    }

    /// Inserts the keys of rows that were just inserted or updated. Existing entries are left unchanged.
    pub async fn insert_keys(
        &self,
        txn: &mut Transaction,
        table: &Table,
        keys: impl IntoIterator<Item = (RowId, Vec<u8>)>,
    ) -> Result<(), TxnError> {
        let keys: Vec<(RowId, Vec<u8>)> = keys.into_iter().collect();
        let Some(method) = self.method().filter(|_| !keys.is_empty()) else { return Ok(()) };
        method.insert(IndexStorage { index: self, table }, &keys).await?;
        keys.iter()
            .try_for_each(|(row, key)| txn.record_write(self.oid, || KeyRange::key(&entry_key(key, *row))))
    }

    /// Records that an update removed these keys from a row, so that their entries are cleaned up later.
    pub async fn mark_keys_obsolete(
        &self,
        txn: &mut Transaction,
        table: &Table,
        row: RowId,
        keys: Vec<Vec<u8>>,
    ) -> Result<(), TxnError> {
        let by = txn.id_for_write().await?;
        table.shared.garbage.add(Candidate { by, row, what: GarbageKind::Entries(self.oid, keys) });
        Ok(())
    }
}

impl Sweep<'_> {
    /// Removes the row's index entries for `keys`, except for keys that occur in a row version that a
    /// snapshot may still see.
    pub(super) async fn entries(
        &self,
        index: &Index,
        keys: &[Vec<u8>],
        row: RowId,
    ) -> Result<SweepOutcome, TxnError> {
        let Some(_held) = self.lock(row).await else {
            return Ok(SweepOutcome::Busy);
        };
        let needed = match self.table.stored(row).await? {
            Some(value) => self.needed_keys(index, row, &value).await?,
            None => BTreeSet::new(),
        };
        let mut report = VacuumReport::default();
        for key in keys.iter().filter(|key| !needed.contains(*key)) {
            let removed = index.remove_key(self.table, key, row).await?;
            report.entries_removed += u64::from(removed);
        }
        Ok(if report.entries_removed > 0 { SweepOutcome::Removed(report) } else { SweepOutcome::Kept })
    }

    /// Returns the keys of all row versions that a snapshot may still see.
    async fn needed_keys(
        &self,
        index: &Index,
        row: RowId,
        value: &[u8],
    ) -> Result<BTreeSet<Vec<u8>>, TxnError> {
        let step = || {
            let mut needed = BTreeSet::new();
            self.table.system.each_version(&self.table.tree, row.0, value, |header, outcome, bytes| {
                if !header.deleted {
                    let keys = index.keys(self.table, row, header, bytes)?;
                    needed.extend(keys.into_iter().map(|key| key.bytes));
                }
                Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
            })?;
            Ok(needed)
        };
        Ok(self.pool().run(step).await?)
    }

    /// Vacuums a multi-key index. The entries that the rows require are sorted and merged with the existing ones, and only the
    /// surplus entries are checked individually. Keys whose first byte is above `first_byte_max` are no entries.
    pub(super) async fn surplus_entries(
        &self,
        index: &Index,
        first_byte_max: u8,
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        let mut wanted = RequiredEntries::new(index.sorted_entries(self.table, MEMORY).await)?;
        let (mut from, mut ahead) = (Some(Bound::Unbounded), TreePrefetch::default());
        while let Some(start) = from {
            ahead.next(&self.table.system, &index.tree, &start);
            let (entries, next) = copy_leaf(self.pool(), &index.tree, start).await?;
            for (entry, _) in entries {
                if entry.first().is_some_and(|first| *first > first_byte_max) {
                    return Ok(());
                }
                report.entries_seen += 1;
                if !wanted.has(&entry).await?
                    && let Some((key, row)) = split_entry(&entry)
                {
                    report.take(&self.entry(index, key, row).await?);
                }
            }
            from = next;
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// The sorted entries that the index should contain, computed from the table's rows. If the local disk fails,
/// the list is treated as empty, so vacuum checks every index entry individually.
struct RequiredEntries {
    rest: Option<SortedReader<NeedsUniqueCheck>>,
    /// The first required entry that has not been skipped yet.
    next: Vec<u8>,
}

impl RequiredEntries {
    fn new(sorted: Result<SortedReader<NeedsUniqueCheck>, BuildError>) -> Result<RequiredEntries, TxnError> {
        let rest = match sorted {
            Ok(sorted) => Some(sorted),
            Err(BuildError::Txn(error)) => return Err(error),
            Err(BuildError::Spill(_)) => None,
        };
        Ok(RequiredEntries { rest, next: Vec::new() })
    }

    /// Whether `entry` is required. Successive calls must pass ascending entries.
    async fn has(&mut self, entry: &[u8]) -> Result<bool, TxnError> {
        while self.next.as_slice() < entry {
            let Some(rest) = &mut self.rest else { return Ok(false) };
            match rest.next().await {
                Ok(Some((next, _))) => self.next = next,
                Ok(None) | Err(_) => self.rest = None,
            }
        }
        Ok(self.next == entry)
    }
}
