//! Maintains the indexes of a mirror's copy.
//!
//! Rows are copied at different times, so two of them can share a unique key that they never had together. Such rows stay
//! suspects until both are known to be current.

use std::ops::Bound;

use roaring::RoaringTreemap;
use sextant_pages::btree::RunEntry;

use super::Mirror;
use super::versions::Version;
use crate::table::index::{entry_key, split_entry};
use crate::table::leaves::copy_leaf;
use crate::table::method::IndexStorage;
use crate::table::prefetch::TreePrefetch;
use crate::table::run::put_run;
use crate::table::unique::Conflict;
use crate::table::values::FetchedValues;
use crate::table::{Index, IndexKey, RowId, Table};
use crate::txn::{Transaction, TxnError};
use crate::yielding;

/// The number of buffered keys at which an index is written.
const BUFFERED_KEYS_MAX: usize = 4096;

pub(super) struct MirrorIndex {
    index: Index,
    gained: Vec<(RowId, Vec<u8>)>,
    lost: Vec<(RowId, Vec<u8>)>,
    /// The rows whose key may be a duplicate, if uniqueness must be checked.
    suspects: Option<RoaringTreemap>,
}

/// Returns the entries for those of the sorted `keys` that are not among the sorted `others`.
fn difference(row: RowId, keys: &[IndexKey], others: &[IndexKey]) -> Vec<(RowId, Vec<u8>)> {
    let own = keys.iter().filter(|key| others.binary_search_by(|other| other.bytes.cmp(&key.bytes)).is_err());
    own.map(|key| (row, key.bytes.clone())).collect()
}

impl MirrorIndex {
    async fn keys(
        &self,
        table: &Table,
        row: RowId,
        version: Option<&Version>,
    ) -> Result<Vec<IndexKey>, TxnError> {
        let Some(version) = version.filter(|version| !version.header.deleted) else { return Ok(Vec::new()) };
        let mut fetched = FetchedValues::default();
        let step = || self.index.keys_to_write(table, row, &version.header, &version.bytes, &mut fetched);
        Ok(table.system.pool().run(step).await?)
    }

    /// Buffers the keys that a row gains and loses with a new version.
    pub(super) async fn update(
        &mut self,
        txn: &mut Transaction,
        table: &Table,
        row: RowId,
        old: Option<&Version>,
        new: &Version,
    ) -> Result<(), TxnError> {
        let (before, after) = (self.keys(table, row, old).await?, self.keys(table, row, Some(new)).await?);
        self.gained.extend(difference(row, &after, &before));
        self.lost.extend(difference(row, &before, &after));
        if self.gained.len() + self.lost.len() >= BUFFERED_KEYS_MAX {
            self.flush(txn, table).await?;
        }
        Ok(())
    }

    /// Inserts the gained keys, and leaves the lost ones to purge.
    pub(super) async fn flush(&mut self, txn: &mut Transaction, table: &Table) -> Result<(), TxnError> {
        let (mut gained, lost) = (std::mem::take(&mut self.gained), std::mem::take(&mut self.lost));
        let root = self.index.tree.root;
        txn.write_notes(table, |notes| {
            for (row, key) in &lost {
                notes.lost_keys(root, row.0, [key.as_slice()]);
            }
        })
        .await?;
        if gained.is_empty() {
            return Ok(());
        }
        gained.sort_unstable();
        gained.dedup();
        if let Some(suspects) = &mut self.suspects {
            suspects.extend(gained.iter().map(|(row, _)| row.0));
        }
        if let Some(method) = self.index.method() {
            return method.insert(IndexStorage { index: &self.index, table }, &gained).await;
        }
        let mut entries: Vec<Vec<u8>> = gained.iter().map(|(row, key)| entry_key(key, *row)).collect();
        entries.sort_unstable();
        let run: Vec<RunEntry<'_>> = entries.iter().map(|entry| (&entry[..], &[][..])).collect();
        put_run(table.system.pool(), &self.index.tree, &run).await
    }

    /// Returns another live row with the same key as `row`.
    async fn twin_of(
        &self,
        txn: &mut Transaction,
        table: &Table,
        row: RowId,
    ) -> Result<Option<RowId>, TxnError> {
        let head = table.stored(row).await?.as_deref().and_then(Version::decode);
        let key = self.keys(table, row, head.as_ref()).await?.pop();
        let Some(key) = key.filter(|key| key.distinct) else { return Ok(None) };
        Ok(match self.index.unique_conflict(txn, table, &key.bytes, row).await? {
            Some(Conflict::Live(other)) => Some(other),
            Some(Conflict::Undecided(_)) | None => None,
        })
    }
}

/// Returns the rows whose entry has the same key as the entry before it.
async fn repeated_keys(table: &Table, index: &Index) -> Result<RoaringTreemap, TxnError> {
    let (mut rows, mut last) = (RoaringTreemap::new(), Vec::<u8>::new());
    let (mut from, mut prefetch) = (Some(Bound::Unbounded), TreePrefetch::default());
    while let Some(start) = from {
        yielding::yield_if_due().await;
        prefetch.next(&table.system, &index.tree, &start);
        let (entries, next) = copy_leaf(table.system.pool(), &index.tree, start).await?;
        for (key, row) in entries.iter().filter_map(|(entry, _)| split_entry(entry)) {
            if last == key {
                rows.insert(row.0);
            }
            key.clone_into(&mut last);
        }
        from = next;
    }
    Ok(rows)
}

impl Mirror {
    /// Starts to maintain an index that was built on the copy without a unique check. With `checks_uniqueness`,
    /// [`Mirror::find_duplicate`] covers it.
    pub async fn add_index(&mut self, index: &Index, checks_uniqueness: bool) -> Result<(), TxnError> {
        let suspects = if checks_uniqueness { Some(repeated_keys(&self.copy, index).await?) } else { None };
        self.indexes.push(MirrorIndex {
            index: index.clone(),
            gained: Vec::new(),
            lost: Vec::new(),
            suspects,
        });
        Ok(())
    }

    /// Replaces the handle of an index, whose definition was loaded again.
    pub fn replace_index(&mut self, index: &Index) {
        if let Some(own) = self.indexes.iter_mut().find(|own| own.index.oid == index.oid) {
            own.index = index.clone();
        }
    }

    /// Returns the OID of a unique index and a row that is known to violate it. While the table has no writers and the mirror no
    /// work, `None` proves that there is no such row.
    pub async fn find_duplicate(&mut self, txn: &mut Transaction) -> Result<Option<(u32, RowId)>, TxnError> {
        for n in 0..self.indexes.len() {
            let Some(suspects) = self.indexes[n].suspects.take() else { continue };
            let mut remaining = RoaringTreemap::new();
            for id in suspects {
                yielding::yield_if_due_amortized().await;
                let (index, row) = (&self.indexes[n], RowId(id));
                match index.twin_of(txn, &self.copy, row).await? {
                    Some(twin) if self.is_current(row) && self.is_current(twin) => {
                        return Ok(Some((index.index.oid, row)));
                    }
                    Some(_) => _ = remaining.insert(id),
                    None => {}
                }
            }
            self.indexes[n].suspects = Some(remaining);
        }
        Ok(None)
    }
}
