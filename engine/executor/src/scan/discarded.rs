//! Narrows the columns that a scan decodes. For the rows that an OFFSET discards, it decodes only those that decide whether a row
//! counts, and fetches no other out-of-line values.

use sextant_planner::{AccessPath, Scan};

use super::index;

/// The next rows of a scan, of which the consumer reads only some columns.
pub(super) struct DiscardedRows {
    count: usize,
    /// The plan by which they are decoded.
    narrow: Scan,
}

impl DiscardedRows {
    pub(super) fn new(scan: &Scan, count: usize, mut used: Vec<usize>) -> DiscardedRows {
        // Each row is checked against the key of its index entry.
        for access in [index(scan, true), index(scan, false)].into_iter().flatten() {
            used.extend_from_slice(&access.index.inputs);
        }
        DiscardedRows { count, narrow: narrowed(scan, used) }
    }

    /// Records that the scan has returned `rows` more rows.
    pub(super) fn advance(&mut self, rows: usize) {
        self.count = self.count.saturating_sub(rows);
    }
}

/// Returns the plan by which the row at `position` in the next batch of `scan` is decoded.
#[inline]
pub(super) fn decoding<'s>(
    scan: &'s Scan,
    discarded: Option<&'s DiscardedRows>,
    position: usize,
) -> &'s Scan {
    discarded.filter(|rows| position < rows.count).map_or(scan, |rows| &rows.narrow)
}

/// Returns a sequential scan that decodes only the columns `used` and those of the filter.
pub(super) fn narrowed(scan: &Scan, mut used: Vec<usize>) -> Scan {
    scan.filter.iter().chain(&scan.remaining_filter).for_each(|filter| filter.collect_columns(&mut used));
    let of_used = |columns: &[bool]| -> Vec<bool> {
        columns.iter().enumerate().map(|(n, is_wanted)| *is_wanted && used.contains(&n)).collect()
    };
    Scan {
        table: scan.table.clone(),
        alias: scan.alias.clone(),
        access: AccessPath::Table,
        filter: scan.filter.clone(),
        remaining_filter: scan.remaining_filter.clone(),
        entry_decoder: None,
        needed_columns: of_used(&scan.needed_columns),
        detoasted_columns: of_used(&scan.detoasted_columns),
        ..*scan
    }
}
