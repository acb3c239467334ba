//! Copies the entries of a B+tree one leaf at a time.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Resume, Tree};
use sextant_pages::buffer::BufferPool;

use super::values::is_value;
use super::{RowId, Table};
use crate::stats::progress;
use crate::txn::TxnError;

/// The copied keys and values of one leaf, and the bound at which the next leaf starts.
pub(super) type Copied = (Vec<(Vec<u8>, Vec<u8>)>, Option<Bound<Vec<u8>>>);

/// Copies the rows of one leaf of a table's tree. Stops at the large values, which follow the last row.
pub(super) async fn copy_rows(
    pool: &BufferPool,
    tree: &Tree,
    from: Bound<Vec<u8>>,
) -> Result<Copied, TxnError> {
    let (mut rows, mut next) = copy_leaf(pool, tree, from).await?;
    let count = rows.partition_point(|(key, _)| !is_value(key));
    if count < rows.len() || matches!(&next, Some(Bound::Included(key)) if is_value(key)) {
        rows.truncate(count);
        next = None;
    }
    Ok((rows, next))
}

impl Table {
    /// Starts a phase of the session's command that reads the whole table.
    pub(super) async fn begin_reported_scan(&self, phase: &'static str) -> Result<(), TxnError> {
        progress::begin_table_scan(phase);
        self.row_count_upper_bound().await.map(drop)
    }

    /// Reports that the session's command has read a leaf with these rows.
    pub(super) fn report_leaf(&self, rows: impl Iterator<Item = RowId>) {
        if let Some((before, RowId(last))) = rows.enumerate().last() {
            progress::count_leaf(before + 1, last, self.allocated_row_id_count());
        }
    }
}

/// Copies all entries of one leaf, starting at `from`.
pub(super) async fn copy_leaf(
    pool: &BufferPool,
    tree: &Tree,
    from: Bound<Vec<u8>>,
) -> Result<Copied, TxnError> {
    let (rows, resume) = pool
        .run(|| {
            let mut rows = Vec::new();
            let from = from.as_ref().map(Vec::as_slice);
            let resume = tree.scan_leaf(pool, from, Direction::Forward, &mut |key, value| {
                rows.push((key.to_vec(), value.to_vec()));
                ControlFlow::Continue(())
            })?;
            Ok((rows, resume))
        })
        .await?;
    let next = match resume {
        Resume::Continue(next) => Some(next),
        Resume::Done | Resume::Stopped => None,
    };
    Ok((rows, next))
}
