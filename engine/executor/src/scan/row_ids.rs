//! Fetches rows from a list of row ids, which are the values of `ctid` or the union of several index scans. Every row is checked
//! against all conditions, so the list may include rows that do not match.

use sextant_catalog::RowBatch;
use sextant_expr::KeyCx;
use sextant_pages::btree::{Direction, PositionHint};
use sextant_pages::buffer::PrefetchWindow;
use sextant_planner::{AccessPath, IndexAccess, KeyValues, Scan};
use sextant_tables::table;
use sextant_tables::table::{IndexScan, RowId};
use sextant_values::SqlResult;

use super::range::{ranges, values};
use super::{FETCH_MAX, FIRST_ROWS, ROWS_MAX, fetch_row, row_id_in};
use crate::ExecCx;

/// A union may always have this many rows.
const ALWAYS_FEW: u64 = 1000;
/// The most row ids that a union holds in memory.
const UNION_ROWS_MAX: u64 = 1 << 20;

/// A running scan of a list of rows.
pub(super) struct RowIdScan {
    ids: std::vec::IntoIter<RowId>,
    /// The position of the last row found, which speeds up the next lookup.
    near: PositionHint,
    /// The maximum number of rows in the next batch.
    batch: usize,
    prefetch: PrefetchWindow,
}

impl RowIdScan {
    /// Collects the row ids. Returns `None` if the table must be scanned instead, because there are too many of them or a key
    /// cannot be computed. The scan then raises the error only if it evaluates that key.
    pub(super) async fn start(
        scan: &Scan,
        keys: &KeyCx<'_>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<Option<RowIdScan>> {
        let ids = match &scan.access {
            AccessPath::RowIds(listed) => listed_ids(listed, keys),
            AccessPath::Union { scans, .. } => union(scan, scans, keys, cx).await?,
            _ => None,
        };
        Ok(ids.map(|mut ids| {
            ids.sort_unstable();
            ids.dedup();
            RowIdScan {
                ids: ids.into_iter(),
                near: PositionHint::default(),
                batch: FIRST_ROWS,
                prefetch: PrefetchWindow::default(),
            }
        }))
    }

    /// Appends rows that pass the filter to `out`. Returns false when the scan has ended.
    pub(super) async fn fill(
        &mut self,
        scan: &Scan,
        cx: &mut ExecCx<'_>,
        bytes: &mut Vec<u8>,
        (ids, out): (&mut Vec<RowId>, &mut RowBatch),
    ) -> SqlResult<bool> {
        let mut fetched = 0;
        loop {
            if let Some(upcoming) = self.prefetch.advance(0..self.ids.len()) {
                scan.table.store.prefetch_rows_by_id(&self.ids.as_slice()[upcoming]).await?;
            }
            let Some(id) = self.ids.next() else { return Ok(false) };
            if let Some(len) = fetch_row(scan, cx, (id, &mut self.near), bytes, out).await? {
                ids.push(id);
                fetched += len;
            }
            if out.len() >= self.batch || fetched >= FETCH_MAX {
                self.batch = (self.batch * 2).min(ROWS_MAX);
                return Ok(true);
            }
        }
    }
}

fn listed_ids(listed: &KeyValues, keys: &KeyCx<'_>) -> Option<Vec<RowId>> {
    if let KeyValues::Subquery(n) = listed {
        keys.eval.subquery_values(*n).ok()?.retained_values()?;
    }
    Some(values(listed, keys).ok()?.iter().filter_map(|value| row_id_in(value)).collect())
}

async fn union(
    scan: &Scan,
    scans: &[IndexAccess],
    keys: &KeyCx<'_>,
    cx: &ExecCx<'_>,
) -> SqlResult<Option<Vec<RowId>>> {
    let table = &scan.table.store;
    let most = (table.row_count_upper_bound().await? / 3).clamp(ALWAYS_FEW, UNION_ROWS_MAX);
    let (mut ids, mut entries) = (Vec::new(), table::RowBatch::new());
    for access in scans {
        let Ok(ranges) = ranges(access, keys) else { return Ok(None) };
        for (lower, upper) in ranges {
            let mut index =
                IndexScan::new(cx.snapshot, &access.index.store, lower, upper, Direction::Forward)
                    .with_complete_bounds(access.equality_prefix.len() == access.index.columns.len());
            while index.next_batch(table, &mut entries).await? {
                ids.extend((0..entries.len()).map(|n| entries.get(n).0));
                if ids.len() as u64 > most {
                    return Ok(None);
                }
            }
        }
    }
    Ok(Some(ids))
}
