//! Filling a table's new tree so that snapshots older than the filling transaction still see rows in it.
//!
//! CLUSTER copies each row with the versions that a snapshot may still see, under the ids of their original writers. REFRESH
//! MATERIALIZED VIEW inserts frozen rows, which carry the id of a transaction that every snapshot sees as committed. Both are
//! safe because other transactions cannot reach the new tree before the filling transaction commits, and a rollback frees it.

use std::ops::Bound;

use sextant_pages::btree::RunEntry;

use super::leaves::copy_rows;
use super::modify::Change;
use super::run::put_run;
use super::scan::row_of;
use super::{RowBytes, RowId, Table, row_key};
use crate::txn::version::Header;
use crate::txn::{Outcome, Transaction, TxnError};
use crate::yielding;

/// The versions of a row that a snapshot may still see, oldest first.
type History = Vec<(Header, Vec<u8>)>;

impl Table {
    /// Returns a handle whose inserted rows are visible to every snapshot, for a tree that the caller's transaction has created.
    /// The rows get the id of an old committed transaction, taken from a row of the table `witness`. If `witness` has no such row,
    /// rows are inserted normally.
    pub async fn with_frozen_inserts(&self, witness: &Table) -> Result<Table, TxnError> {
        let (pool, horizon) = (self.system.pool(), self.system.horizon());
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
        let mut histories = Vec::with_capacity(rows.len());
        for row in rows {
            if let Some(value) = source.stored(*row).await? {
                histories.push((*row, source.history(*row, &value).await?));
            }
        }
        self.put_histories(txn, source, histories).await
    }

    /// Appends the deleted rows of `source` that an older snapshot may still see.
    pub async fn copy_deleted_from(&self, txn: &mut Transaction, source: &Table) -> Result<(), TxnError> {
        txn.pinned();
        let mut from = Some(Bound::Unbounded);
        while let Some(start) = from {
            let (rows, next) = copy_rows(self.system.pool(), &source.tree, start).await?;
            let mut histories = Vec::new();
            for (row, value) in rows.iter().filter_map(|(key, value)| Some((row_of(key)?, value))) {
                let history = source.history(row, value).await?;
                if history.last().is_some_and(|(newest, _)| newest.deleted) {
                    histories.push((row, history));
                }
            }
            self.put_histories(txn, source, histories).await?;
            from = next;
        }
        Ok(())
    }

    /// Returns the versions of a stored row that a snapshot may still see, which may be none.
    async fn history(&self, row: RowId, value: &[u8]) -> Result<History, TxnError> {
        yielding::yield_if_due_amortized().await;
        let horizon = self.system.horizon();
        let step = || {
            let mut history = History::new();
            self.system.each_version(&self.tree, row.0, value, |header, outcome, bytes| {
                history.push((*header, bytes.to_vec()));
                Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= horizon))
            })?;
            Ok(history)
        };
        let mut history = self.system.pool().run(step).await?;
        history.pop_if(|(oldest, _)| oldest.deleted);
        history.reverse();
        Ok(history)
    }

    /// Inserts the oldest version of each row, and replays the later ones over it.
    async fn put_histories(
        &self,
        txn: &mut Transaction,
        source: &Table,
        mut histories: Vec<(RowId, History)>,
    ) -> Result<(), TxnError> {
        histories.retain(|(_, history)| !history.is_empty());
        if histories.is_empty() {
            return Ok(());
        }
        let RowId(first) = self.allocate_row_ids(histories.len() as u64).await?;
        let mut oldest = Vec::with_capacity(histories.len());
        for (id, (_, history)) in (first..).zip(&histories) {
            let (header, bytes) = &history[0];
            oldest.push((row_key(id), Header { undo: None, ..*header }.encode_with_row(bytes)));
        }
        let run: Vec<RunEntry<'_>> = oldest.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        put_run(self.system.pool(), &self.tree, &run).await?;
        for (row, (from, history)) in (first..).map(RowId).zip(&histories) {
            let large: Vec<&[u8]> =
                history.iter().filter(|(header, _)| header.large).map(|(_, bytes)| &bytes[..]).collect();
            self.copy_values(row, (source, *from), &large).await?;
            for (header, bytes) in &history[1..] {
                let new = (!header.deleted).then_some(RowBytes { bytes, large: header.large });
                let change =
                    Change { row, new, by: header.txid, own: txn.own_ids().clone(), command: header.command };
                self.apply(txn, change).await?;
            }
        }
        Ok(())
    }
}
