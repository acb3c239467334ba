//! Prepares an index for index-only scans: removes its stale entries, stores its INCLUDE columns and builds its visibility map.
//!
//! Writers insert entries with empty values and never update them. The value of an entry is therefore valid only while its row is
//! in the visibility map.

use std::sync::Arc;

use sextant_pages::btree::{Edit, max_value};
use sextant_pages::mtr::MiniTxn;

use super::index::split_entry;
use super::purge::{LeafWalk, Sweep};
use super::values::FetchedValues;
use super::{Index, RowId, Table, VacuumReport};
use crate::txn::visibility::split;
use crate::txn::{Outcome, TxnError};

/// Encodes the INCLUDE columns of a row. Returns `None` if they are too long for an index entry.
pub type IncludedValuesFn = Arc<dyn Fn(&[u8]) -> Option<Vec<u8>> + Send + Sync>;

/// An index with at most one key for each row that index-only scans may read.
#[derive(Clone)]
pub struct CoveringIndex {
    pub index: Index,
    /// The function that computes the values of its entries, if it has INCLUDE columns.
    pub included_values: Option<IncludedValuesFn>,
}

impl Table {
    /// Vacuums one index and builds its visibility map. The caller must hold the same lock as for [`Table::vacuum`].
    /// It does nothing while a new writer waits for its replicas.
    pub async fn build_visibility_map(&self, covering: &CoveringIndex) -> Result<(), TxnError> {
        if self.system.replica_registry().awaits_replicas() {
            return Ok(());
        }
        let sweep = Sweep::begin(self).await?;
        let mut report = VacuumReport::default();
        sweep.index(&covering.index, LeafWalk::new(covering.index.tree), Some(covering), &mut report).await?;
        report.count();
        Ok(())
    }
}

impl Sweep<'_> {
    /// Stores the INCLUDE columns in an entry if scans can trust it, and returns whether they can. `stored` is its current value.
    pub(super) async fn prepare_entry(
        &self,
        covering: &CoveringIndex,
        entry: &[u8],
        stored: &[u8],
    ) -> Result<bool, TxnError> {
        let Some((key, row)) = split_entry(entry) else { return Ok(false) };
        let Some(value) = self.value_if_all_visible(covering, key, row).await? else { return Ok(false) };
        if value.len() > max_value(entry.len()) {
            return Ok(false);
        }
        if value != stored {
            self.replace_value(&covering.index, entry, &value).await?;
        }
        Ok(true)
    }

    /// Returns the value that an entry must have, if its row's last written version has this key and every snapshot sees it. All
    /// writers of such a row ended before the build began, so none can insert an entry that the build misses.
    async fn value_if_all_visible(
        &self,
        CoveringIndex { index, included_values }: &CoveringIndex,
        key: &[u8],
        row: RowId,
    ) -> Result<Option<Vec<u8>>, TxnError> {
        let Some(stored) = self.table.stored(row).await? else { return Ok(None) };
        let mut fetched = FetchedValues::default();
        let step = || {
            let (header, bytes) = split(&self.table.tree, &stored)?;
            let outcome = self.table.system.outcome(header.txid)?;
            if header.deleted
                || !matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon)
                || index
                    .key(self.table, row, &header, bytes, &mut fetched)?
                    .is_none_or(|own| own.bytes != key)
            {
                return Ok(None);
            }
            Ok(included_values.as_ref().map_or(Some(Vec::new()), |encode| encode(bytes)))
        };
        Ok(self.pool().run(step).await?)
    }

    async fn replace_value(&self, index: &Index, entry: &[u8], value: &[u8]) -> Result<(), TxnError> {
        let step = |mtr: &mut MiniTxn<'_>| {
            index.tree.edit(mtr, entry, |found, _| {
                Ok((if found.is_some() { Edit::Put(value.to_vec()) } else { Edit::Keep }, ()))
            })
        };
        self.pool().write(step).await?;
        Ok(())
    }
}
