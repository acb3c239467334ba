//! Inserts and removes the keys of an index that has an index method.
//!
//! All invariants of ordinary indexes apply. A row may have thousands of keys, so this code avoids rereading the row for each key.

use std::borrow::Cow;

use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::build::{BuildError, NeedsUniqueCheck};
use super::index::{entry_key, split_entry};
use super::method::IndexStorage;
use super::purge::{LeafWalk, Sweep};
use super::scan::row_of;
use super::values::FetchedValues;
use super::{Index, RowId, Table, VacuumReport};
use crate::spill::{Budget, SortedReader, Sorter};
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{KeyRange, Transaction, TxnError};
use crate::yielding;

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
        fetched: &mut FetchedValues,
    ) -> Step<Option<Cow<'b, [u8]>>> {
        if !header.large {
            return Ok(Some(bytes.into()));
        }
        match table.with_key_values(row, bytes, self, fetched) {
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
        let of_rows: Vec<&[(RowId, Vec<u8>)]> = keys.chunk_by(|a, b| a.0 == b.0).collect();
        for &of_row in &of_rows {
            let row = of_row[0].0;
            if !txn.is_newly_inserted(&table.tree, row.0) {
                txn.write_notes(table, |notes| {
                    notes.gained_keys(self.tree.root, row.0, of_row.iter().map(|(_, key)| key.as_slice()))
                })
                .await?;
            }
            for (_, key) in of_row {
                self.before_insertion(txn, table, key, row).await?;
            }
        }
        method.insert(IndexStorage { index: self, table }, &keys).await?;
        let Some(ssi) = txn.ssi() else { return Ok(()) };
        for of_row in of_rows {
            yielding::yield_if_due_amortized().await;
            let row = of_row[0].0;
            let mut all: Vec<Vec<u8>> = of_row.iter().map(|(_, key)| key.clone()).collect();
            let entries: Vec<KeyRange> = all.iter().map(|key| KeyRange::key(&entry_key(key, row))).collect();
            // A search may need a new key together with one that the row has kept.
            if !txn.is_newly_inserted(&table.tree, row.0)
                && let Some(value) = table.stored(row).await?
            {
                let ((header, bytes), mut fetched) = (split(&table.tree, &value)?, FetchedValues::default());
                let step = || self.keys(table, row, &header, bytes, &mut fetched);
                let current = table.system.pool().run(step).await?;
                all.extend(current.into_iter().map(|key| key.bytes));
            }
            all.sort_unstable();
            ssi.wrote_keys(self.oid, &entries, &all)?;
        }
        Ok(())
    }

    /// Records that an update removed these keys from a row, so that their entries are cleaned up later.
    pub async fn mark_keys_obsolete(
        &self,
        txn: &mut Transaction,
        table: &Table,
        row: RowId,
        keys: Vec<Vec<u8>>,
    ) -> Result<(), TxnError> {
        txn.write_notes(table, |notes| notes.lost_keys(self.tree.root, row.0, keys.iter().map(Vec::as_slice)))
            .await
    }
}

impl Sweep<'_> {
    /// Returns the sorted entries that the current versions of the rows need.
    async fn required_entries(&self, index: &Index) -> Result<SortedReader<NeedsUniqueCheck>, BuildError> {
        let mut sorter = Sorter::new(Budget::new(&self.table.system.spill, MEMORY), usize::MAX);
        let mut walk = LeafWalk::new(self.table.tree);
        while let Some(rows) = walk.next(self).await? {
            for (key, value) in rows {
                let Some(row) = row_of(&key) else { continue };
                yielding::yield_if_due().await;
                // Each entry that is missing here is checked on its own later, so the newest version is enough.
                let (mut keys, mut fetched) = (None, FetchedValues::default());
                let newest = |header: &Header, _, bytes: &[u8]| {
                    if !header.deleted {
                        keys = self.keys(index, row, header, bytes, &mut fetched)?;
                    }
                    Ok(false)
                };
                let system = &self.table.system;
                system.each_version(&self.table.tree, row.0, &value, newest).await.map_err(TxnError::from)?;
                for key in keys.unwrap_or_default() {
                    if sorter.push(entry_key(&key, row), NeedsUniqueCheck(false)) {
                        sorter.prune_or_spill().await?;
                    }
                }
            }
        }
        self.end_turn();
        let sorted = sorter.finish().await;
        self.next_turn().await?;
        Ok(sorted?)
    }

    /// Vacuums a multi-key index. The entries that the rows require are sorted and merged with the existing ones, and only the
    /// surplus entries are checked individually. Keys whose first byte is above `first_byte_max` are no entries.
    pub(super) async fn surplus_entries(
        &self,
        index: &Index,
        first_byte_max: u8,
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        let mut wanted = RequiredEntries::new(self.required_entries(index).await)?;
        let mut walk = LeafWalk::new(index.tree);
        while let Some(entries) = walk.next(self).await? {
            let mut surplus = Vec::new();
            for (entry, _) in entries {
                if entry.first().is_some_and(|first| *first > first_byte_max) {
                    break;
                }
                report.entries_seen += 1;
                if !wanted.has(&entry).await? {
                    surplus.extend(split_entry(&entry).map(|(key, row)| (row, key.to_vec())));
                }
            }
            report.entries_removed += self.entries(index, surplus).await?;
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
