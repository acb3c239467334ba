//! Prefetches the pages that changes by key will need, for a caller that knows the keys in advance.

use std::ops::ControlFlow;

use sextant_pages::btree::{Direction, Tree};

use super::index::split_entry;
use super::prefetch::REQUEST;
use super::row_id::row_key;
use super::{Index, Table};
use crate::txn::TxnError;
use crate::yielding;

/// The most rows that are prefetched for one key. A unique key has further entries only for dead rows.
const ROWS_PER_KEY: usize = 2;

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
                    Some((found, row)) if found == key && rows.len() < first + ROWS_PER_KEY => {
                        rows.push(row_key(row.0));
                        ControlFlow::Continue(())
                    }
                    _ => ControlFlow::Break(()),
                })
            })
            .await?;
            yielding::yield_if_due_amortized().await;
        }
        self.prefetch_leaves(self.tree, &rows).await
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
