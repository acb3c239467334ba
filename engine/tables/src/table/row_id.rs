//! Row ids, which are allocated sequentially from an in-memory counter that starts after the table's last row.

use std::ops::{Bound, ControlFlow};
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_pages::btree::{Direction, Resume, Tree};
use sextant_pages::buffer::{BufferPool, StorageError};

use super::values::end_of_rows;

/// The identifier of a row in its table, stable for the row's lifetime. Ids start at 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct RowId(pub u64);

/// Returns a row's key in its table's B+tree.
#[must_use]
pub(crate) fn row_key(row: u64) -> [u8; 8] {
    row.to_be_bytes()
}

/// The row id counter of one table. It is 0 until it is initialized from the table's last row.
#[derive(Debug, Default)]
pub(crate) struct RowIds(AtomicU64);

impl RowIds {
    /// Returns the next row id, which is an upper bound on the row count, or 0 if the counter is not
    /// initialized yet.
    pub(crate) fn so_far(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Allocates `count` consecutive row ids and returns the first.
    pub(crate) async fn next(&self, pool: &BufferPool, tree: &Tree, count: u64) -> Result<u64, StorageError> {
        self.seed(pool, tree).await?;
        Ok(self.0.fetch_add(count, Ordering::AcqRel))
    }

    /// Initializes the counter from the table's last row, unless it is already initialized.
    pub(crate) async fn seed(&self, pool: &BufferPool, tree: &Tree) -> Result<(), StorageError> {
        if self.0.load(Ordering::Acquire) == 0 {
            let last = Box::pin(last_row_id(pool, tree)).await?;
            // If another task has initialized the counter meanwhile, keep its value. That value is correct,
            // because no row is inserted before initialization.
            let _ = self.0.compare_exchange(0, last + 1, Ordering::AcqRel, Ordering::Acquire);
        }
        Ok(())
    }

    /// Advances the counter past the table's last row. A replica must do this before each use, because the writer allocates the ids.
    pub(crate) async fn catch_up(&self, pool: &BufferPool, tree: &Tree) -> Result<(), StorageError> {
        self.0.fetch_max(last_row_id(pool, tree).await? + 1, Ordering::AcqRel);
        Ok(())
    }
}

/// Returns the highest row id in a table's tree, or 0 if the table is empty.
pub(super) async fn last_row_id(pool: &BufferPool, tree: &Tree) -> Result<u64, StorageError> {
    let (mut last, mut resume) = (None, Resume::Continue(Bound::Excluded(end_of_rows().to_vec())));
    // Older formats did not merge empty leaves, so there may be more of them than the cache holds.
    while let Resume::Continue(from) = resume {
        let mut keep = |key: &[u8], _: &[u8]| {
            last = Some(key.to_vec());
            ControlFlow::Break(())
        };
        let from = from.as_ref().map(Vec::as_slice);
        resume = pool.run(|| tree.scan_leaf(pool, from, Direction::Backward, &mut keep)).await?;
    }
    Ok(last.and_then(|key| key.try_into().ok()).map_or(0, u64::from_be_bytes))
}
