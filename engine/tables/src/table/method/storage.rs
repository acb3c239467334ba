//! The operations of index methods on the B+tree of an index.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Edit, Resume, RunEntry};
use sextant_pages::buffer::BufferPool;
use sextant_pages::mtr::MiniTxn;

use super::super::index::entry_key;
use super::super::run::put_run;
use super::super::{Index, RowId, Table};
use crate::stats::RelationCounter;
use crate::txn::{KeyRange, Snapshot, TxnError};
use crate::yielding;

/// An index and its table.
#[derive(Clone, Copy)]
pub struct IndexStorage<'a> {
    pub index: &'a Index,
    pub table: &'a Table,
}

/// A key and its value.
pub(super) type Entry = (Vec<u8>, Vec<u8>);

/// See [`IndexStorage::reserve_structure`].
pub(super) struct Reservation<'a>(&'a Table);

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        *self.0.shared.reserved_index.lock() = None;
    }
}

impl<'a> IndexStorage<'a> {
    pub(super) fn pool(self) -> &'a BufferPool {
        self.table.system.pool()
    }

    /// Returns the lock that separates changes of an index's structure from insertions. Scans do not take it.
    pub(super) fn structure(self) -> &'a tokio::sync::RwLock<()> {
        &self.table.shared.index_structure
    }

    /// Reserves the links or centers of an index for its concurrent build. Until the result is dropped, writers store their points
    /// without using them, and so need not wait. Nothing records this durably, because an interrupted build leaves an invalid index.
    pub(super) async fn reserve_structure(self) -> Reservation<'a> {
        *self.table.shared.reserved_index.lock() = Some(self.index.oid);
        let reservation = Reservation(self.table);
        drop(self.structure().write().await);
        reservation
    }

    /// If this returns false under the structure lock, no build changes the structure until that lock is released.
    pub(super) fn is_structure_reserved(self) -> bool {
        *self.table.shared.reserved_index.lock() == Some(self.index.oid)
    }

    pub(super) fn count_scan(self) {
        self.table.stats.index(self.index.oid).add(RelationCounter::Scans, 1);
    }

    /// Counts an approximate scan, which for a serializable transaction conflicts with every insertion into the index.
    pub(super) fn begin_scan(self, snapshot: &Snapshot) -> Result<(), TxnError> {
        self.count_scan();
        snapshot.tracked.iter().try_for_each(|tracked| tracked.reads(self.index.oid, &KeyRange::all()))
    }

    pub(super) async fn get(self, key: &[u8]) -> Result<Option<Vec<u8>>, TxnError> {
        Ok(self
            .pool()
            .run(|| self.index.tree.lookup(self.pool(), key, |value| value.map(<[u8]>::to_vec)))
            .await?)
    }

    /// Changes an entry atomically, and returns whether `decide` asked for a change.
    pub(super) async fn edit(
        self,
        key: &[u8],
        decide: impl Fn(Option<&[u8]>) -> Edit + Sync,
    ) -> Result<bool, TxnError> {
        let step = |mtr: &mut MiniTxn<'_>| {
            self.index.tree.edit(mtr, key, |found, _| {
                let edit = decide(found);
                let is_change = edit != Edit::Keep;
                Ok((edit, is_change))
            })
        };
        Ok(self.pool().write(step).await?.0)
    }

    pub(super) async fn put(self, key: &[u8], value: &[u8]) -> Result<bool, TxnError> {
        self.edit(key, |found| if found == Some(value) { Edit::Keep } else { Edit::Put(value.to_vec()) })
            .await
    }

    pub(super) async fn delete(self, key: &[u8]) -> Result<bool, TxnError> {
        let existed = self.edit(key, |found| if found.is_some() { Edit::Remove } else { Edit::Keep }).await?;
        self.index.tree.merge_sparse(self.pool(), key, key).await?;
        Ok(existed)
    }

    /// Inserts entries in ascending order, leaving existing ones unchanged. Those at the end of the tree are logged as whole pages.
    pub(super) async fn insert_sorted(self, entries: &[Entry]) -> Result<(), TxnError> {
        let run: Vec<RunEntry<'_>> = entries.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        put_run(self.pool(), &self.index.tree, &run).await
    }

    /// Inserts an entry without a value for each key, followed by its row id. Returns the entries.
    pub(super) async fn insert_row_keys(self, keys: &[(RowId, Vec<u8>)]) -> Result<Vec<Entry>, TxnError> {
        let mut entries: Vec<Entry> =
            keys.iter().map(|(row, key)| (entry_key(key, *row), Vec::new())).collect();
        entries.sort_unstable();
        entries.dedup();
        self.insert_sorted(&entries).await?;
        Ok(entries)
    }

    /// Calls `visit` for the entries from `from` on, until it breaks. It must not access the page cache.
    pub(super) async fn visit(
        self,
        from: Bound<&[u8]>,
        direction: Direction,
        mut visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()> + Send,
    ) -> Result<(), TxnError> {
        let mut next: Option<Bound<Vec<u8>>> = None;
        loop {
            let from = next.as_ref().map_or(from, |next| next.as_ref().map(Vec::as_slice));
            match self
                .pool()
                .run(|| self.index.tree.scan_leaf(self.pool(), from, direction, &mut visit))
                .await?
            {
                Resume::Continue(bound) => next = Some(bound),
                Resume::Done | Resume::Stopped => return Ok(()),
            }
            yielding::yield_if_due_amortized().await;
        }
    }

    /// Returns the first entry from `from` on.
    pub(super) async fn first(
        self,
        from: Bound<&[u8]>,
        direction: Direction,
    ) -> Result<Option<Entry>, TxnError> {
        let mut first = None;
        self.visit(from, direction, |key, value| {
            first = Some((key.to_vec(), value.to_vec()));
            ControlFlow::Break(())
        })
        .await?;
        Ok(first)
    }
}
