//! Samples and measures a table by its leaves. Row ids are no measure of an old table, because most of them may be gone.

use std::ops::Range;

use sextant_redo::PageId;
use sextant_redo::excerpt::{ROWS_END, row_id_lower_bound};

use super::prefetch::REQUEST;
use super::{RowBatch, RowId, Table, TableScan, row_key};
use crate::txn::version::HEADER_SIZE;
use crate::txn::{Snapshot, TxnError};
use crate::yielding;

/// A table with fewer row ids than this is small whatever its tree holds.
const FEW_ROW_IDS: u64 = 1 << 16;

/// A node of a table's tree. It is read by its row ids, which stay valid if it is split or merged.
struct SampledNode {
    /// The page to prefetch.
    page: PageId,
    ids: Range<u64>,
}

/// A scan of randomly chosen leaves, in row id order. Every row has the same chance of being read.
pub struct LeafSample {
    scan: TableScan,
    /// The runs of adjacent chosen leaves.
    runs: Vec<SampledNode>,
    /// The number of runs that the scan has started.
    started: usize,
    /// The estimated number of leaves that hold rows.
    leaves: usize,
    weight: f64,
}

impl Table {
    /// Like [`Table::row_count_upper_bound`], but also limited by what the tree can hold. It is no bound on row ids.
    pub async fn max_stored_rows(&self) -> Result<u64, TxnError> {
        let (pool, ids) = (self.system.pool(), self.row_count_upper_bound().await?);
        if ids < FEW_ROW_IDS {
            return Ok(ids);
        }
        Ok(ids.min(Box::pin(pool.run(|| self.tree.max_entries(pool, HEADER_SIZE))).await?))
    }

    /// Chooses up to `most` leaves. `random_below` returns a random number below its argument.
    ///
    /// On each level, it chooses among the children of the nodes chosen above, so the cost does not grow with the table.
    pub async fn sample_leaves(
        &self,
        snapshot: Snapshot,
        most: usize,
        mut random_below: impl FnMut(usize) -> usize + Send,
    ) -> Result<LeafSample, TxnError> {
        let pool = self.system.pool();
        let (mut chosen, mut weight) = (vec![SampledNode { page: self.tree.root, ids: 0..ROWS_END }], 1.0);
        for level in (0..pool.run(|| self.tree.root_level(pool)).await?).rev() {
            let (parents, mut seen) = (std::mem::take(&mut chosen), 0);
            for (n, parent) in parents.iter().enumerate() {
                self.prefetch_sampled(&parents, n, 0);
                for child in self.nodes_in(parent.ids.clone(), level).await? {
                    seen += 1;
                    if chosen.len() < most {
                        chosen.push(child);
                    } else if let Some(replaced) = chosen.get_mut(random_below(seen)) {
                        *replaced = child;
                    }
                }
            }
            chosen.sort_unstable_by_key(|node| node.ids.start);
            weight *= seen as f64 / chosen.len().max(1) as f64;
        }
        let leaves = (chosen.len() as f64 * weight) as usize;
        chosen.dedup_by(|next, run| {
            let is_adjacent = run.ids.end == next.ids.start;
            if is_adjacent {
                run.ids.end = next.ids.end;
            }
            is_adjacent
        });
        Ok(LeafSample { scan: TableScan::new(snapshot), runs: chosen, started: 0, leaves, weight })
    }

    /// Divides a range of row ids among the nodes at `level`.
    async fn nodes_in(&self, mut ids: Range<u64>, level: u8) -> Result<Vec<SampledNode>, TxnError> {
        let (pool, mut nodes) = (self.system.pool(), Vec::new());
        while !ids.is_empty() {
            yielding::yield_if_due().await;
            let from = row_key(ids.start);
            for child in pool.run(|| self.tree.nodes_from(pool, &from, level)).await? {
                let end = child.end.as_deref().map_or(ROWS_END, row_id_lower_bound).min(ids.end);
                if end > ids.start {
                    nodes.push(SampledNode { page: child.page, ids: ids.start..end });
                    ids.start = end;
                }
            }
        }
        Ok(nodes)
    }

    /// Prefetches the next nodes if needed. Call this before reading node `n`.
    fn prefetch_sampled(&self, nodes: &[SampledNode], n: usize, in_all: usize) {
        if nodes.len() > 1 && n.is_multiple_of(REQUEST) {
            let pages: Vec<PageId> = nodes[n..].iter().take(2 * REQUEST).map(|node| node.page).collect();
            self.system.shared_pool().prefetch(&pages, in_all);
        }
    }
}

impl LeafSample {
    /// Returns the number of the table's rows that each row of the sample stands for.
    #[must_use]
    pub fn weight(&self) -> f64 {
        self.weight
    }

    /// Reads the visible rows of the next leaf into `out`. Returns false at the end; earlier batches may be empty.
    pub async fn next_batch(&mut self, table: &Table, out: &mut RowBatch) -> Result<bool, TxnError> {
        while self.started == 0 || !self.scan.next_batch(table, out).await? {
            let Some(run) = self.runs.get(self.started) else { return Ok(false) };
            table.prefetch_sampled(&self.runs, self.started, self.leaves);
            self.scan.set_range(RowId(run.ids.start), RowId(run.ids.end));
            self.started += 1;
        }
        Ok(true)
    }
}
