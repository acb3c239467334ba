//! Indexes, and the insertion of index entries with unique checks.

use std::fmt;
use std::sync::Arc;

use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::Step;
use tokio::sync::MutexGuard;

use super::long_key::{shorten_in_place, stored_key};
use super::method::{Gin, IndexMethod, IndexStorage};
use super::unique::Conflict;
use super::values::FetchedValues;
use super::{RowId, Table};
use crate::txn::bulk_inserts::BulkInsertMark;
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{KeyRange, LockWait, Transaction, TxnError};
use crate::yielding;

/// The key of one row in an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexKey {
    /// The encoded columns. They sort with memcmp, and no complete key is a prefix of another.
    pub bytes: Vec<u8>,
    /// Whether a unique index must check this key for duplicates. False if a column is NULL, because NULLs are distinct.
    pub distinct: bool,
}

/// Computes the key from a row's bytes. Returns `None` if a partial index excludes the row.
type OneKey = Arc<dyn Fn(&[u8]) -> Option<IndexKey> + Send + Sync>;

/// Computes any number of keys from a row's bytes, sorted and without duplicates. The argument is `None` for a row with a value
/// longer than [`super::MAX_INDEXED_VALUE_BYTES`].
type SeveralKeys = Arc<dyn Fn(Option<&[u8]>) -> Vec<Vec<u8>> + Send + Sync>;

/// The function that computes index keys from a row's bytes.
#[derive(Clone)]
pub enum KeyExtractor {
    /// Each row has at most one key.
    One(OneKey),
    /// A row may have several keys, as in an inverted index. Such an index is never unique.
    Several(SeveralKeys),
    /// Like `Several`, but an index method stores the keys.
    Method(SeveralKeys, Arc<dyn IndexMethod>),
}

/// How an update changes the key of a row in a B-tree. `None` means that a partial index excludes that version. In an inverted
/// index, each lost and each gained key is a change of its own.
#[derive(Debug)]
pub struct KeyChange {
    pub row: RowId,
    pub old: Option<Vec<u8>>,
    pub new: Option<Vec<u8>>,
}

/// A handle to an index of a table.
#[derive(Clone)]
pub struct Index {
    pub oid: u32,
    /// The B+tree that holds the index entries.
    pub tree: Tree,
    /// Whether the index forbids two live rows with the same key.
    pub unique: bool,
    /// The function that computes a row's keys.
    pub key_of: KeyExtractor,
    /// The table columns that `key_of` reads.
    pub reads: Arc<[usize]>,
}

impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Index")
            .field("oid", &self.oid)
            .field("tree", &self.tree)
            .field("unique", &self.unique)
            .finish_non_exhaustive()
    }
}

/// Builds an index entry's B+tree key: the index key followed by the row id.
pub(super) fn entry_key(key: &[u8], row: RowId) -> Vec<u8> {
    let mut entry = Vec::with_capacity(key.len() + 8);
    entry.extend_from_slice(key);
    entry.extend_from_slice(&row.0.to_be_bytes());
    entry
}

/// Splits an index entry into its key and row id.
pub(super) fn split_entry(entry: &[u8]) -> Option<(&[u8], RowId)> {
    let (key, row) = entry.split_last_chunk()?;
    Some((key, RowId(u64::from_be_bytes(*row))))
}

impl Table {
    /// Whether [`Index::before_insertion`] has anything to do for rows that are already written.
    pub(super) fn coordinates_with_purge(&self, txn: &Transaction) -> bool {
        !self.shared.claims.is_empty() || self.is_widened_by(txn)
    }
}

impl Index {
    /// Returns the method that stores the keys, or `None` for a B-tree.
    #[must_use]
    pub fn method(&self) -> Option<&dyn IndexMethod> {
        static POSTING_LISTS: Gin = Gin(Vec::new());
        match &self.key_of {
            KeyExtractor::One(_) => None,
            KeyExtractor::Several(_) => Some(&POSTING_LISTS),
            KeyExtractor::Method(_, method) => Some(&**method),
        }
    }

    /// Whether the index's tree holds nothing but keys followed by row ids.
    pub(super) fn has_plain_entries(&self) -> bool {
        self.method().is_none_or(|method| method.has_plain_entries())
    }

    /// Whether a search of the index finds the entry of a row's key.
    pub async fn has_entry(&self, table: &Table, key: &[u8], row: RowId) -> Result<bool, TxnError> {
        let at = IndexStorage { index: self, table };
        match self.method() {
            Some(method) => method.contains(at, row, key).await,
            None => {
                let (pool, entry) = (table.system.pool(), entry_key(&stored_key(key), row));
                Ok(pool.run(|| self.tree.lookup(pool, &entry, |value| value.is_some())).await?)
            }
        }
    }

    /// Returns the stored key of a row version, for an index with at most one key per row.
    pub(super) fn key(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Option<IndexKey>> {
        let Some(mut key) = self.whole_key(table, row, header, bytes, fetched)? else { return Ok(None) };
        shorten_in_place(&mut key.bytes, 0);
        Ok(Some(key))
    }

    /// Like [`Index::keys`], for keys that are about to be written.
    pub(super) fn keys_to_write(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Vec<IndexKey>> {
        if self.method().is_some() {
            return self.keys(table, row, header, bytes, fetched);
        }
        let Some(mut key) = self.whole_key(table, row, header, bytes, fetched)? else {
            return Ok(Vec::new());
        };
        table.check_key_length(key.bytes.len())?;
        shorten_in_place(&mut key.bytes, 0);
        Ok(vec![key])
    }

    fn whole_key(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Option<IndexKey>> {
        let KeyExtractor::One(key_of) = &self.key_of else { return Ok(None) };
        if !header.large {
            return Ok(key_of(bytes));
        }
        Ok(key_of(&table.with_key_values(row, bytes, self, fetched)?))
    }

    /// Returns all stored keys of a row version.
    pub(super) fn keys(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Vec<IndexKey>> {
        match &self.key_of {
            KeyExtractor::One(_) => Ok(self.key(table, row, header, bytes, fetched)?.into_iter().collect()),
            KeyExtractor::Several(keys_of) | KeyExtractor::Method(keys_of, _) => {
                let keys = keys_of(self.whole(table, row, header, bytes, fetched)?.as_deref());
                Ok(keys.into_iter().map(|bytes| IndexKey { bytes, distinct: false }).collect())
            }
        }
    }

    /// Inserts the entry for a row that was just inserted, or updated to this key. Does nothing if the entry exists.
    ///
    /// With `unique_check` on a unique index, waits for any in-progress transaction that is inserting, deleting or updating a row
    /// with this key, and fails with [`TxnError::UniqueViolation`] if a live row has it. Pass false for keys with NULLs.
    pub async fn insert(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
        unique_check: bool,
    ) -> Result<(), TxnError> {
        let key = &*table.key_to_write(key)?;
        let entry = entry_key(key, row);
        if !txn.is_newly_inserted(&table.tree, row.0) {
            Box::pin(self.note_key_change(txn, table, Some(key), row)).await?;
        }
        self.before_insertion(txn, table, key, row).await?;
        if !(self.unique && unique_check) {
            self.put_entry(table, &entry).await?;
        } else if !self.put_if_alone(table, key, &entry).await? {
            Box::pin(self.put_when_free(txn, table, key, row)).await?;
        }
        txn.record_write(self.oid, || KeyRange::key(&entry))
    }

    /// Inserts the entry of a unique key if the index has none with that key, so that no row must be checked.
    async fn put_if_alone(&self, table: &Table, key: &[u8], entry: &[u8]) -> Result<bool, TxnError> {
        // Another insertion of the key may be between its check and its entry.
        let Ok(_gate) = table.system.unique_key_gate(self.oid, key).try_lock() else { return Ok(false) };
        Ok(table.system.pool().write(|mtr| self.tree.insert_if_alone(mtr, entry, key.len())).await?.0)
    }

    /// Inserts the entry of a unique key after checking the rows of the other entries with that key.
    async fn put_when_free(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(), TxnError> {
        let (gate, before) = self.wait_for_free_key(txn, table, key, row).await?;
        self.put_entry(table, &entry_key(key, row)).await?;
        drop(gate);
        if table.system.runs.entered_since(before) {
            Box::pin(self.check_unique(txn, table, key, row)).await?;
        }
        Ok(())
    }

    /// Like [`Index::insert`], but defers the unique check. Returns true if another row has the key or may
    /// get it from an in-progress transaction, in which case the caller must later call
    /// [`Index::check_unique`]. Of two transactions that insert the same key, the second always gets true.
    pub async fn insert_with_deferred_check(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let key = &*table.key_to_write(key)?;
        let entry = entry_key(key, row);
        if !txn.is_newly_inserted(&table.tree, row.0) {
            Box::pin(self.note_key_change(txn, table, Some(key), row)).await?;
        }
        self.before_insertion(txn, table, key, row).await?;
        let _gate = table.system.lock_unique_key(self.oid, key).await;
        let before = table.system.runs.mark();
        let mut conflict = Box::pin(self.unique_conflict(txn, table, key, row)).await?;
        self.put_entry(table, &entry).await?;
        if conflict.is_none() && table.system.runs.entered_since(before) {
            conflict = Box::pin(self.unique_conflict(txn, table, key, row)).await?;
        }
        txn.record_write(self.oid, || KeyRange::key(&entry))?;
        Ok(conflict.is_some())
    }

    /// Returns the live row with this key, or `None` if the key is free. Waits for in-progress transactions that affect the
    /// answer. Do not use it for keys with NULLs, which never conflict.
    pub async fn find_live_row(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
    ) -> Result<Option<RowId>, TxnError> {
        let key = &*stored_key(key);
        let (mut has_waited, mut turn) = (false, None);
        loop {
            // No row has this id, so no row is excluded from the check.
            match self.unique_conflict(txn, table, key, RowId(u64::MAX)).await? {
                None => return Ok(None),
                Some(Conflict::Live(row)) => return Ok(Some(row)),
                // One writer has followed another, so the key is hot.
                Some(Conflict::Undecided(_)) if has_waited && turn.is_none() => {
                    turn = Some(Box::pin(table.system.take_turn_for_key(txn, self.oid, key)).await?);
                }
                Some(Conflict::Undecided(by)) => {
                    txn.wait_for(by, LockWait::Block).await?;
                    has_waited = true;
                }
            }
        }
    }

    /// Like [`Index::insert`], but never waits for another transaction. Returns false if another row has the
    /// key or may get it from an in-progress transaction. The caller must then delete its row, whose entry
    /// may already have been inserted.
    pub async fn insert_speculative(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let key = &*table.key_to_write(key)?;
        let entry = entry_key(key, row);
        self.before_insertion(txn, table, key, row).await?;
        if self.put_if_alone(table, key, &entry).await? {
            return txn.record_write(self.oid, || KeyRange::key(&entry)).map(|()| true);
        }
        let _gate = table.system.lock_unique_key(self.oid, key).await;
        let before = table.system.runs.mark();
        if self.unique_conflict(txn, table, key, row).await?.is_some() {
            return Ok(false);
        }
        self.put_entry(table, &entry).await?;
        if table.system.runs.entered_since(before)
            && self.unique_conflict(txn, table, key, row).await?.is_some()
        {
            return Ok(false);
        }
        txn.record_write(self.oid, || KeyRange::key(&entry))?;
        Ok(true)
    }

    /// Runs the unique check for a row whose entry is already in the index. Waits for in-progress transactions that affect the
    /// answer.
    pub async fn check_unique(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(), TxnError> {
        self.wait_for_free_key(txn, table, &stored_key(key), row).await.map(drop)
    }

    /// Waits until no other row has the key or may get it from an in-progress transaction, or fails with a unique violation.
    /// Returns the key's mutex guard, and a marker for detecting bulk insertions that ran since the check.
    async fn wait_for_free_key<'t>(
        &self,
        txn: &mut Transaction,
        table: &'t Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(MutexGuard<'t, ()>, BulkInsertMark), TxnError> {
        loop {
            let gate = table.system.lock_unique_key(self.oid, key).await;
            let before = table.system.runs.mark();
            match self.unique_conflict(txn, table, key, row).await? {
                None => return Ok((gate, before)),
                Some(Conflict::Live(other)) => {
                    // A serializable transaction that has already read this key fails with 40001 instead of a
                    // unique violation, so that its client retries.
                    txn.record_write(self.oid, || KeyRange::key(&entry_key(key, row)))?;
                    // The error tells the client that the other row exists, so a crash must not be able to lose that row.
                    txn.wait_for_read_dependencies().await?;
                    return Err(TxnError::UniqueViolation { index: self.oid, row: other.0 });
                }
                Some(Conflict::Undecided(by)) => {
                    drop(gate);
                    txn.wait_for(by, LockWait::Block).await?;
                }
            }
        }
    }

    /// Records that an update removed the row from a partial index, so that its old entry is cleaned up later.
    pub async fn mark_entry_obsolete(
        &self,
        txn: &mut Transaction,
        table: &Table,
        row: RowId,
    ) -> Result<(), TxnError> {
        Box::pin(self.note_key_change(txn, table, None, row)).await
    }

    /// Logs the purge notes for the keys that updates change. The caller must insert the new keys afterwards, with
    /// [`Index::insert_all`] or [`Index::insert_postings`].
    pub async fn note_key_changes(
        &self,
        txn: &mut Transaction,
        table: &Table,
        changes: &[KeyChange],
    ) -> Result<(), TxnError> {
        txn.write_notes(table, |notes| {
            if self.method().is_some() {
                for of_row in changes.chunk_by(|a, b| a.row == b.row) {
                    let (root, RowId(row)) = (self.tree.root, of_row[0].row);
                    notes.lost_keys(root, row, of_row.iter().filter_map(|change| change.old.as_deref()));
                    notes.gained_keys(root, row, of_row.iter().filter_map(|change| change.new.as_deref()));
                }
                return;
            }
            for KeyChange { row, old, new } in changes {
                notes.lost_keys(self.tree.root, row.0, old.as_deref().map(stored_key).as_deref());
                notes.gained_keys(self.tree.root, row.0, new.as_deref().map(stored_key).as_deref());
            }
        })
        .await
    }

    /// Coordinates the insertion of an entry with purge.
    pub(super) async fn before_insertion(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(), TxnError> {
        if table.is_widened_by(txn) {
            Box::pin(txn.write_notes(table, |notes| notes.gained_keys(self.tree.root, row.0, [key]))).await?;
        }
        table.shared.claims.wait(self, row, key).await;
        Ok(())
    }

    /// Logs the purge notes for the previous and the new key of a row, if it has been updated.
    async fn note_key_change(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: Option<&[u8]>,
        row: RowId,
    ) -> Result<(), TxnError> {
        let Some(value) = table.stored(row).await? else { return Ok(()) };
        let (own, mut fetched) = (txn.own_ids(), FetchedValues::default());
        let previous_key = || {
            let (header, bytes) = split(&table.tree, &value)?;
            if !own.contains(header.txid) {
                return Ok(None);
            }
            let mut before = bytes.to_vec();
            let older = table.system.previous_version(&table.tree, row.0, &header, &mut before)?;
            older.map(|older| self.key(table, row, &older, &before, &mut fetched)).transpose()
        };
        let Some(had) = table.system.pool().run(previous_key).await? else { return Ok(()) };
        txn.write_notes(table, |notes| {
            notes.lost_keys(self.tree.root, row.0, had.as_ref().map(|had| had.bytes.as_slice()));
            notes.gained_keys(self.tree.root, row.0, key);
        })
        .await
    }

    pub(super) async fn put_entry(&self, table: &Table, entry: &[u8]) -> Result<(), TxnError> {
        yielding::yield_if_due_amortized().await;
        let step = |mtr: &mut sextant_pages::mtr::MiniTxn<'_>| {
            self.tree.edit(mtr, entry, |found, _| {
                let edit = if found.is_some() { Edit::Keep } else { Edit::Put(Vec::new()) };
                Ok((edit, ()))
            })
        };
        table.system.pool().write(step).await?;
        Ok(())
    }
}
