//! Finds duplicates in a unique index that was filled while writers maintained it.

use std::ops::Bound;

use super::index::split_entry;
use super::leaves::copy_leaf;
use super::prefetch::TreePrefetch;
use super::values::FetchedValues;
use super::{Index, RowId, Table};
use crate::stats::progress;
use crate::txn::version::Header;
use crate::txn::{Snapshot, Transaction, TxnError};
use crate::yielding;

impl Index {
    /// Checks for a duplicate key in a unique index that already has entries for all rows. It reads the index in order, and only
    /// the rows of keys that have several entries.
    pub async fn validate_uniqueness(&self, txn: &mut Transaction, table: &Table) -> Result<(), TxnError> {
        if self.method().is_some() {
            return Ok(());
        }
        txn.pinned();
        progress::enter_phase("index validation: scanning index");
        // A writer that checked its key before the index was complete, and has not inserted it yet, now checks again.
        drop(table.system.runs.begin());
        let (mut from, mut prefetch) = (Some(Bound::Unbounded), TreePrefetch::default());
        let (mut previous, mut is_checked) = (Vec::new(), false);
        while let Some(start) = from {
            yielding::yield_if_due().await;
            prefetch.next(&table.system, &self.tree, &start);
            let entries;
            (entries, from) = copy_leaf(table.system.pool(), &self.tree, start).await?;
            for (entry, _) in &entries {
                let Some((key, row)) = split_entry(entry) else { continue };
                if previous != key {
                    key.clone_into(&mut previous);
                    is_checked = false;
                } else if !is_checked
                    && let Some(must_be_unique) = self.must_be_unique(table, key, row).await?
                {
                    is_checked = true;
                    if must_be_unique {
                        self.refuse_two_rows(txn, table, key).await?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns false for a key that a NULL exempts, and `None` if no version of the row has the key any more.
    async fn must_be_unique(&self, table: &Table, key: &[u8], row: RowId) -> Result<Option<bool>, TxnError> {
        let Some(value) = table.stored(row).await? else { return Ok(None) };
        let (mut found, mut fetched) = (None, FetchedValues::default());
        let visit = |header: &Header, _, bytes: &[u8]| {
            if !header.deleted {
                found = self.key(table, row, header, bytes, &mut fetched)?.filter(|had| had.bytes == key);
            }
            Ok(found.is_none())
        };
        table.system.each_version(&table.tree, row.0, &value, visit).await?;
        Ok(found.map(|had| had.distinct))
    }

    /// Fails if two rows have the key at the same time. Waits for the transactions that decide it.
    async fn refuse_two_rows(
        &self,
        txn: &mut Transaction,
        table: &Table,
        key: &[u8],
    ) -> Result<(), TxnError> {
        while let Some(first) = self.find_live_row(txn, table, key).await? {
            let checked = self.check_unique(txn, table, key, first).await;
            let Err(TxnError::UniqueViolation { row: second, .. }) = checked else { return checked };
            // The key may only have passed from the first row to the second.
            let now = txn.latest_snapshot();
            if self.has_key_in(&now, table, first, key).await?
                && self.has_key_in(&now, table, RowId(second), key).await?
            {
                return checked;
            }
            yielding::yield_if_due().await;
        }
        Ok(())
    }

    async fn has_key_in(
        &self,
        snapshot: &Snapshot,
        table: &Table,
        row: RowId,
        key: &[u8],
    ) -> Result<bool, TxnError> {
        let Some(value) = table.stored(row).await? else { return Ok(false) };
        self.sees_key(snapshot, table, row, &value, key).await
    }
}
