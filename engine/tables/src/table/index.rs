//! Indexes, and entering rows into them.

use std::fmt;
use std::sync::Arc;

use sextant_pages::btree::{Edit, Tree};
use sextant_pages::buffer::Step;
use tokio::sync::MutexGuard;

use super::garbage::{Candidate, What};
use super::unique::Conflict;
use super::{RowId, Table};
use crate::turn;
use crate::txn::runs::Before;
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{KeyRange, LockWait, Transaction, TxnError};

/// An index's key of one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexKey {
    /// The encoded columns, in memcmp order and free of prefixes: no full key begins with another.
    pub bytes: Vec<u8>,
    /// True when it must differ from other rows' in a unique index; false when a column is NULL, which differs from all.
    pub distinct: bool,
}

/// Makes the key of a row's bytes; `None` when the row is not in the index (partial indexes).
type OneKey = Arc<dyn Fn(&[u8]) -> Option<IndexKey> + Send + Sync>;

/// Makes any number of keys, ascending and each once. `None` stands for a row of which a value is longer than
/// [`super::MAX_KEY_SOURCE`].
type SeveralKeys = Arc<dyn Fn(Option<&[u8]>) -> Vec<Vec<u8>> + Send + Sync>;

/// What makes keys of a row's bytes.
#[derive(Clone)]
pub enum KeyOf {
    /// A row has one key at most.
    One(OneKey),
    /// It may have several; such an index is not unique.
    Several(SeveralKeys),
}

/// An index of a table.
#[derive(Clone)]
pub struct Index {
    /// Its oid.
    pub oid: u32,
    /// Its entries.
    pub tree: Tree,
    /// Whether no two live rows may have the same key.
    pub unique: bool,
    /// What its keys are made from.
    pub key_of: KeyOf,
    /// The columns that this reads.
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

/// An entry's key in the index's tree.
pub(super) fn entry_key(key: &[u8], row: RowId) -> Vec<u8> {
    let mut entry = Vec::with_capacity(key.len() + 8);
    entry.extend_from_slice(key);
    entry.extend_from_slice(&row.0.to_be_bytes());
    entry
}

/// Splits an entry into key and row.
pub(super) fn split_entry(entry: &[u8]) -> Option<(&[u8], RowId)> {
    let (key, row) = entry.split_last_chunk()?;
    Some((key, RowId(u64::from_be_bytes(*row))))
}

impl Index {
    /// The key of a version of a row, in an index that has one for each.
    pub(super) fn key(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
    ) -> Step<Option<IndexKey>> {
        let KeyOf::One(key_of) = &self.key_of else { return Ok(None) };
        if !header.large {
            return Ok(key_of(bytes));
        }
        Ok(key_of(&table.with_key_values(row, bytes, &self.reads)?))
    }

    /// All keys of a version of a row.
    pub(super) fn keys(
        &self,
        table: &Table,
        row: RowId,
        header: &Header,
        bytes: &[u8],
    ) -> Step<Vec<IndexKey>> {
        match &self.key_of {
            KeyOf::One(_) => Ok(self.key(table, row, header, bytes)?.into_iter().collect()),
            KeyOf::Several(keys_of) => {
                let keys = keys_of(self.whole(table, row, header, bytes)?.as_deref());
                Ok(keys.into_iter().map(|bytes| IndexKey { bytes, distinct: false }).collect())
            }
        }
    }

    /// Enters a row that was just inserted, or updated to this key. Without effect when the entry is there already.
    ///
    /// With `unique_check`, in a unique index: waits for the end of a transaction that is about to make, delete or
    /// change a row with this key, and fails with [`TxnError::UniqueViolation`] when there is a live one. Leave it out
    /// for keys with NULLs.
    pub async fn insert(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
        unique_check: bool,
    ) -> Result<(), TxnError> {
        let entry = entry_key(key, row);
        if !txn.is_fresh(&table.tree, row.0) {
            self.note_obsolete(txn, table, key, row).await?;
        }
        if !(self.unique && unique_check) {
            self.put_entry(table, &entry).await?;
            return txn.wrote(self.oid, || KeyRange::key(&entry));
        }
        let (gate, before) = self.free_key(txn, table, key, row).await?;
        self.put_entry(table, &entry).await?;
        drop(gate);
        if table.system.runs.entered_since(before) {
            Box::pin(self.ask(txn, table, key, row)).await?;
        }
        txn.wrote(self.oid, || KeyRange::key(&entry))
    }

    /// As [`Index::insert`] with a key that is asked later ([`Index::ask`]): whether it has
    /// to be, because another row has it, or may come to have it. Who enters the key second always hears so.
    pub async fn insert_unasked(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let entry = entry_key(key, row);
        if !txn.is_fresh(&table.tree, row.0) {
            self.note_obsolete(txn, table, key, row).await?;
        }
        let _gate = table.system.unique_gate(self.oid, key).await;
        let before = table.system.runs.before();
        let mut conflict = self.unique_conflict(txn, table, key, row).await?;
        self.put_entry(table, &entry).await?;
        if conflict.is_none() && table.system.runs.entered_since(before) {
            conflict = self.unique_conflict(txn, table, key, row).await?;
        }
        txn.wrote(self.oid, || KeyRange::key(&entry))?;
        Ok(conflict.is_some())
    }

    /// The row that has a key, after waiting for who may come to have it; `None` when the key is free. Not for keys with NULLs,
    /// which are always free.
    pub async fn row_with(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
    ) -> Result<Option<RowId>, TxnError> {
        loop {
            // No row has this number.
            match self.unique_conflict(txn, table, key, RowId(u64::MAX)).await? {
                None => return Ok(None),
                Some(Conflict::Live(row)) => return Ok(Some(row)),
                Some(Conflict::Undecided(by)) => txn.wait_for(by, LockWait::Block).await?,
            }
        }
    }

    /// As [`Index::insert`], but it waits for no transaction: false when another row has the key or may come to have it. The caller
    /// then deletes the row, which may have been entered.
    pub async fn insert_if_free(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let entry = entry_key(key, row);
        let _gate = table.system.unique_gate(self.oid, key).await;
        let before = table.system.runs.before();
        if self.unique_conflict(txn, table, key, row).await?.is_some() {
            return Ok(false);
        }
        self.put_entry(table, &entry).await?;
        if table.system.runs.entered_since(before)
            && self.unique_conflict(txn, table, key, row).await?.is_some()
        {
            return Ok(false);
        }
        txn.wrote(self.oid, || KeyRange::key(&entry))?;
        Ok(true)
    }

    /// Makes sure that no other row has the key of a row that was entered before, waiting for who may come to have it.
    pub async fn ask(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(), TxnError> {
        self.free_key(txn, table, key, row).await.map(drop)
    }

    /// The gate of a key that no other row has, after waiting for who may come to have it; and when that was so.
    async fn free_key<'t>(
        &self,
        txn: &mut Transaction,
        table: &'t Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(MutexGuard<'t, ()>, Before), TxnError> {
        loop {
            let gate = table.system.unique_gate(self.oid, key).await;
            let before = table.system.runs.before();
            match self.unique_conflict(txn, table, key, row).await? {
                None => return Ok((gate, before)),
                Some(Conflict::Live(other)) => {
                    // A serializable transaction that has checked for the key fails with 40001, so that its client retries.
                    txn.wrote(self.oid, || KeyRange::key(&entry_key(key, row)))?;
                    return Err(TxnError::UniqueViolation { index: self.oid, row: other.0 });
                }
                Some(Conflict::Undecided(by)) => {
                    drop(gate);
                    txn.wait_for(by, LockWait::Block).await?;
                }
            }
        }
    }

    /// An update took the row out of a partial index: the entry of the key that it had is garbage some day.
    pub async fn leave(&self, txn: &mut Transaction, table: &Table, row: RowId) -> Result<(), TxnError> {
        // No key is empty.
        self.note_obsolete(txn, table, &[], row).await
    }

    /// An update gave the row this key: the entry of the key that it had is garbage some day.
    async fn note_obsolete(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
        row: RowId,
    ) -> Result<(), TxnError> {
        if txn.id().is_none() {
            return Ok(());
        }
        let by = txn.write_id().await?;
        let Some(value) = table.stored(row).await? else {
            return Ok(());
        };
        let had = table
            .system
            .pool()
            .run(|| {
                let (header, bytes) = split(&table.tree, &value)?;
                let mut before = bytes.to_vec();
                let older = match header.txid == by {
                    true => table.system.older(&table.tree, row.0, &header, &mut before)?,
                    false => None,
                };
                match older {
                    Some(older) if !older.deleted => self.key(table, row, &older, &before),
                    _ => Ok(None),
                }
            })
            .await?;
        if let Some(had) = had
            && had.bytes != key
        {
            let what = What::Entry(self.oid, had.bytes);
            table.shared.garbage.add(Candidate { by, row, what });
        }
        Ok(())
    }

    pub(super) async fn put_entry(&self, table: &Table, entry: &[u8]) -> Result<(), TxnError> {
        turn::give_way_often().await;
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
