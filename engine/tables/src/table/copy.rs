//! Fills the new B+tree of a rewritten table in a way that keeps its rows visible to snapshots taken before
//! the rewrite.
//!
//! CLUSTER, and an ALTER that only encodes values differently, copy each row with the versions that a snapshot may still see, under
//! the ids of their original writers. REFRESH MATERIALIZED VIEW inserts frozen rows, which carry the id of a transaction that every
//! snapshot sees as committed. Both are safe because other transactions cannot reach the new tree before the filling transaction
//! commits, and a rollback frees it.

use std::ops::Bound;

use sextant_pages::btree::RunEntry;
use sextant_values::row::has_large_values;

use super::leaves::copy_rows;
use super::modify::Change;
use super::purge::PurgePause;
use super::run::put_run;
use super::scan::row_of;
use super::{RowBytes, RowId, Table, row_key};
use crate::txn::version::Header;
use crate::txn::{Outcome, Transaction, TxnError};
use crate::yielding;

/// A row with the versions that a snapshot may still see.
pub struct RowVersions {
    /// The row's id in the table that it was read from.
    pub row_id: RowId,
    /// At least one version, oldest first.
    versions: Vec<(Header, Vec<u8>)>,
}

impl RowVersions {
    fn is_deleted(&self) -> bool {
        self.versions.last().is_some_and(|(newest, _)| newest.deleted)
    }

    /// Returns the encoded rows of all versions except deletions.
    pub fn rows_mut(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        self.versions.iter_mut().filter(|(header, _)| !header.deleted).map(|(_, bytes)| bytes)
    }
}

/// A scan that returns each row of a table with its older versions, including deleted rows. The caller must
/// block the table's writers.
pub struct RowVersionScan {
    /// The key at which the next leaf starts, or `None` after the last leaf.
    from: Option<Bound<Vec<u8>>>,
    pause: Option<PurgePause>,
}

impl Default for RowVersionScan {
    fn default() -> RowVersionScan {
        RowVersionScan { from: Some(Bound::Unbounded), pause: None }
    }
}

impl RowVersionScan {
    /// Returns the given rows with their versions, without moving the scan. Their large values stay while the scan exists.
    pub async fn look_up(&mut self, table: &Table, rows: &[RowId]) -> Result<Vec<RowVersions>, TxnError> {
        if self.pause.is_none() {
            self.pause = Some(table.pause_purge().await);
        }
        let mut histories = Vec::with_capacity(rows.len());
        for row in rows {
            if let Some(value) = table.stored(*row).await? {
                histories.extend(table.history(*row, &value).await?);
            }
        }
        Ok(histories)
    }

    /// Returns the next leaf's rows with their versions, skipping leaves that have none. Returns `None` at
    /// the end of the table.
    pub async fn next_batch(&mut self, table: &Table) -> Result<Option<Vec<RowVersions>>, TxnError> {
        if self.pause.is_none() {
            self.pause = Some(table.pause_purge().await);
        }
        while let Some(start) = self.from.take() {
            let (rows, next) = copy_rows(table.system.pool(), &table.tree, start).await?;
            self.from = next;
            let mut histories = Vec::new();
            for (row, value) in rows.iter().filter_map(|(key, value)| Some((row_of(key)?, value))) {
                histories.extend(table.history(row, value).await?);
            }
            if !histories.is_empty() {
                return Ok(Some(histories));
            }
        }
        Ok(None)
    }
}

impl Table {
    /// Returns a handle whose inserted rows are visible to every snapshot, for a tree that the caller's transaction has created.
    /// The rows get the id of an old committed transaction, taken from a row of the table `witness`. If `witness` has no such row,
    /// rows are inserted normally.
    pub async fn with_frozen_inserts(&self, witness: &Table) -> Result<Table, TxnError> {
        // A replica refuses the new tree to older snapshots, so a new writer need not wait for its horizon.
        let opened = self.system.replica_registry().unknown_up_to();
        let (pool, horizon) = (self.system.pool(), opened.unwrap_or_else(|| self.system.horizon()));
        let (rows, _) = copy_rows(pool, &witness.tree, Bound::Unbounded).await?;
        for (header, _) in rows.iter().filter_map(|(_, value)| Header::split(value)) {
            let outcome = pool.run(|| self.system.outcome(header.txid)).await?;
            if matches!(outcome, Outcome::Committed(lsn) if lsn <= horizon) {
                return Ok(Table { frozen_as: Some(header.txid), ..self.clone() });
            }
        }
        Ok(self.clone())
    }

    /// Appends the given rows of `source` in order, with their older versions. The caller must block writers of `source`.
    pub async fn copy_from(
        &self,
        txn: &mut Transaction,
        source: &Table,
        rows: &[RowId],
    ) -> Result<(), TxnError> {
        txn.pinned();
        let mut scan = RowVersionScan::default();
        let histories = scan.look_up(source, rows).await?;
        self.copy_histories(txn, source, &histories).await
    }

    /// Appends the deleted rows of `source` that an older snapshot may still see.
    pub async fn copy_deleted_from(&self, txn: &mut Transaction, source: &Table) -> Result<(), TxnError> {
        txn.pinned();
        let mut scan = RowVersionScan::default();
        while let Some(mut histories) = scan.next_batch(source).await? {
            histories.retain(RowVersions::is_deleted);
            self.copy_histories(txn, source, &histories).await?;
        }
        Ok(())
    }

    /// Appends rows with their older versions, under consecutive row ids starting at `first`. The caller has
    /// already re-encoded the versions for those ids.
    pub async fn insert_reencoded(
        &self,
        txn: &mut Transaction,
        first: RowId,
        mut histories: Vec<RowVersions>,
    ) -> Result<(), TxnError> {
        txn.pinned();
        for (header, bytes) in histories.iter_mut().flat_map(|history| &mut history.versions) {
            header.large = !header.deleted && has_large_values(bytes);
        }
        self.put_histories(txn, first, &histories).await
    }

    /// Returns the versions of a stored row that a snapshot may still see, or `None` if there are none.
    async fn history(&self, row: RowId, value: &[u8]) -> Result<Option<RowVersions>, TxnError> {
        yielding::yield_if_due_amortized().await;
        let horizon = self.system.horizon();
        let mut versions = Vec::new();
        let visit = |header: &Header, outcome, bytes: &[u8]| {
            versions.push((*header, bytes.to_vec()));
            Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= horizon))
        };
        self.system.each_version(&self.tree, row.0, value, visit).await?;
        versions.pop_if(|(oldest, _)| oldest.deleted);
        versions.reverse();
        Ok((!versions.is_empty()).then_some(RowVersions { row_id: row, versions }))
    }

    /// Appends rows of `source` unchanged, with their older versions and large values.
    async fn copy_histories(
        &self,
        txn: &mut Transaction,
        source: &Table,
        histories: &[RowVersions],
    ) -> Result<(), TxnError> {
        if histories.is_empty() {
            return Ok(());
        }
        let first = self.allocate_row_ids(histories.len() as u64).await?;
        for (row, history) in (first.0..).map(RowId).zip(histories) {
            let large = history.versions.iter().filter(|(header, _)| header.large);
            let large: Vec<&[u8]> = large.map(|(_, bytes)| &bytes[..]).collect();
            self.copy_values(row, (source, history.row_id), &large).await?;
        }
        self.put_histories(txn, first, histories).await
    }

    /// Inserts the oldest version of each row, and then applies each later version as an update or deletion.
    async fn put_histories(
        &self,
        txn: &mut Transaction,
        RowId(first): RowId,
        histories: &[RowVersions],
    ) -> Result<(), TxnError> {
        let mut oldest = Vec::with_capacity(histories.len());
        for (id, history) in (first..).zip(histories) {
            let (header, bytes) = &history.versions[0];
            oldest.push((row_key(id), Header { undo: None, ..*header }.encode_with_row(bytes)));
        }
        let run: Vec<RunEntry<'_>> = oldest.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        self.system.check_size_limit(self.oid).await?;
        put_run(self.system.pool(), &self.tree, &run).await?;
        for (row, history) in (first..).map(RowId).zip(histories) {
            for (header, bytes) in &history.versions[1..] {
                let new = (!header.deleted).then_some(RowBytes { bytes, large: header.large });
                let change = Change {
                    row,
                    new,
                    by: header.txid,
                    own: txn.own_ids().clone(),
                    command: header.command,
                    is_move: false,
                };
                self.apply(txn, change).await?;
            }
        }
        Ok(())
    }
}
