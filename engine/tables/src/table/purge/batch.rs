//! Purges what a batch of undo records names.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use foldhash::{HashMap, HashSet};
use sextant_pages::buffer::StorageError;
use sextant_redo::PageId;

use super::{LeafWalk, Sweep};
use crate::table::{Index, RowId, SortedPrefetch, VacuumReport, row_key};
use crate::txn::undo::{Batch, DamagedRows, Garbage};
use crate::txn::{TxId, TxnError};

/// The most rows that are examined together.
const ROWS_AT_ONCE: usize = 16_384;

/// The possible garbage of a batch. Indexes are given by their roots.
#[derive(Default)]
struct Suspects {
    rows: Vec<Range<u64>>,
    /// The rows that may have unreferenced large values, each with the aborted writers of some.
    values: BTreeMap<RowId, BTreeSet<TxId>>,
    /// The rows that may have become shorter.
    shrunk: BTreeSet<RowId>,
    entries: HashMap<PageId, Vec<(RowId, Vec<u8>)>>,
    indexes: HashSet<PageId>,
}

impl Suspects {
    fn add(&mut self, row: u64, garbage: Garbage<'_>, aborted: Option<TxId>) {
        match garbage {
            Garbage::Rows(count) => self.rows.push(row..row.saturating_add(count)),
            Garbage::Values => self.values.entry(RowId(row)).or_default().extend(aborted),
            Garbage::Leaf => _ = self.shrunk.insert(RowId(row)),
            Garbage::Keys(index, keys) => {
                self.entries
                    .entry(index)
                    .or_default()
                    .extend(keys.iter().map(|key| (RowId(row), key.to_vec())));
            }
            Garbage::Index(index) => _ = self.indexes.insert(index),
        }
    }
}

impl Sweep<'_> {
    /// Purges the table's backlog, as far as it is due.
    pub(in crate::table) async fn backlog(
        &self,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        self.end_turn();
        // The background pass reports an unreadable undo page, which may belong to any table.
        _ = self.table.system.survey_undo().await;
        self.next_turn().await?;
        let Some(queue) = self.table.system.backlog.queue(self.table.tree.root) else { return Ok(()) };
        for _ in 0..queue.batch_count() {
            let Some(batch) = queue.take(self.horizon) else { break };
            self.batch(batch, indexes, report).await?;
        }
        Ok(())
    }

    /// Purges a batch. The tasks of damaged rows are kept for later, and their error is returned if they had failed before.
    pub(super) async fn batch(
        &self,
        batch: Batch,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<Option<StorageError>, TxnError> {
        *self.damaged.lock() = Some(DamagedRows::default());
        let result = self.remove_garbage(&batch, indexes, report).await;
        let DamagedRows { rows, error } = self.damaged.lock().take().unwrap_or_default();
        result?;
        let has_failed_again = self.table.system.finish_batch(batch, &rows).await?;
        Ok(error.filter(|_| has_failed_again))
    }

    async fn remove_garbage(
        &self,
        batch: &Batch,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        let mut suspects = Suspects::default();
        self.table
            .system
            .visit_garbage(batch, |row, garbage, aborted| suspects.add(row, garbage, aborted))
            .await?;
        for index in indexes {
            let entries = suspects.entries.remove(&index.tree.root).unwrap_or_default();
            report.entries_removed += self.entries(index, entries).await?;
        }
        self.row_ranges(suspects.rows, indexes, report).await?;
        suspects.shrunk.extend(suspects.values.keys());
        let shrunk: Vec<[u8; 8]> = suspects.shrunk.iter().map(|row| row_key(row.0)).collect();
        self.merge_at(&shrunk).await?;
        for (row, aborted) in suspects.values {
            let removed = self.values(row, Some(&aborted)).await;
            report.values_removed += self.unless_damaged(row, removed)?.unwrap_or_default();
        }
        for index in indexes {
            if suspects.indexes.contains(&index.tree.root) {
                Box::pin(self.index(index, LeafWalk::new(index.tree), None, report)).await?;
            }
        }
        Ok(())
    }

    /// Merges the leaves of the rows with these ascending keys, if they are sparse.
    async fn merge_at(&self, keys: &[[u8; 8]]) -> Result<(), TxnError> {
        let (pool, tree) = (self.pool(), self.table.tree);
        let mut prefetch = SortedPrefetch::new(&self.table.system, tree);
        for (at, key) in keys.iter().enumerate() {
            self.step().await?;
            pool.run(|| prefetch.on_miss(tree.lookup(pool, key, |_| ()), &keys[at..])).await?;
            tree.merge_sparse(pool, key, key).await?;
        }
        Ok(())
    }

    async fn row_ranges(
        &self,
        mut ranges: Vec<Range<u64>>,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        ranges.sort_unstable_by_key(|range| range.start);
        let (mut keys, mut next) = (Vec::new(), 0);
        for range in ranges {
            for row in range.start.max(next)..range.end {
                keys.push(row_key(row));
                if keys.len() == ROWS_AT_ONCE {
                    self.rows(&std::mem::take(&mut keys), indexes, report).await?;
                }
            }
            next = range.end.max(next);
        }
        self.rows(&keys, indexes, report).await
    }
}
