//! Prefetches the pages that lookups by key will need, for a caller that knows the keys in advance.

use std::ops::ControlFlow;

use sextant_pages::btree::{Direction, Tree};

use super::index::split_entry;
use super::prefetch::REQUEST;
use super::row_id::row_key;
use super::{Index, RowId, Table};
use crate::txn::TxnError;
use crate::yielding;

/// The most rows that are prefetched for one key. A scan that finds more prefetches them itself.
const ROWS_PER_KEY: usize = 4;

impl Table {
    /// Starts to read the leaves of `index` that hold `keys`.
    pub async fn prefetch_entries(&self, index: &Index, keys: &[Vec<u8>]) -> Result<(), TxnError> {
        self.prefetch_leaves(index.tree, keys).await
    }

    /// Looks `keys` up in `index`, and starts to read their rows. Call [`Table::prefetch_entries`] first.
    pub async fn prefetch_rows(&self, index: &Index, keys: &[Vec<u8>]) -> Result<(), TxnError> {
        let (pool, mut rows) = (self.system.pool(), Vec::with_capacity(keys.len()));
        for key in keys {
            let first = rows.len();
            pool.run(|| {
                rows.truncate(first);
                let from = std::ops::Bound::Included(&key[..]);
                index.tree.scan_leaf(pool, from, Direction::Forward, &mut |entry, _| match split_entry(entry)
                {
                    Some((found, row)) if found.starts_with(key) && rows.len() < first + ROWS_PER_KEY => {
                        rows.push(row);
                        ControlFlow::Continue(())
                    }
                    _ => ControlFlow::Break(()),
                })
            })
            .await?;
            yielding::yield_if_due_amortized().await;
        }
        self.prefetch_rows_by_id(&rows).await
    }

    /// Reads the entries of `index` that start with one of `keys`, and starts to read their rows.
    pub async fn prefetch_lookups(&self, index: &Index, keys: &[Vec<u8>]) -> Result<(), TxnError> {
        self.prefetch_entries(index, keys).await?;
        self.prefetch_rows(index, keys).await
    }

    /// Starts to read the leaves that hold `rows`.
    pub async fn prefetch_rows_by_id(&self, rows: &[RowId]) -> Result<(), TxnError> {
        let keys: Vec<_> = rows.iter().map(|row| row_key(row.0)).collect();
        self.prefetch_leaves(self.tree, &keys).await
    }

    async fn prefetch_leaves(&self, tree: Tree, keys: &[impl AsRef<[u8]> + Sync]) -> Result<(), TxnError> {
        let pool = self.system.pool();
        for keys in keys.chunks(REQUEST) {
            let mut leaves = Vec::with_capacity(keys.len());
            for key in keys {
                leaves.extend(pool.run(|| tree.leaves_from(pool, (key.as_ref(), None), 1)).await?.pages);
            }
            self.system.shared_pool().prefetch(&leaves, 0);
            yielding::yield_if_due().await;
        }
        Ok(())
    }
}
