//! Skip scans, which repeat the ranges of an index's later columns for each value of its first column.

use std::ops::Bound;

use sextant_planner::IndexAccess;
use sextant_tables::table::{IndexScan, RowBatch, Table};
use sextant_values::{SqlError, SqlResult, key};

use super::direction;
use super::range::KeyRange;
use crate::ExecCx;

/// The progress of a skip scan through the values of the first column.
pub(super) struct SkipScan {
    /// The ranges of the columns after the first.
    suffixes: Vec<KeyRange>,
    /// The encoded value that was found last.
    current: Option<Vec<u8>>,
}

impl SkipScan {
    pub(super) fn new(suffixes: Vec<KeyRange>) -> SkipScan {
        SkipScan { suffixes, current: None }
    }

    /// Finds the next value of the first column and returns its key ranges, or `None` after the last value.
    pub(super) async fn next_ranges(
        &mut self,
        access: &IndexAccess,
        table: &Table,
        cx: &ExecCx<'_>,
    ) -> SqlResult<Option<Vec<KeyRange>>> {
        let after = self.current.clone().map_or(Bound::Unbounded, Bound::Excluded);
        let (lower, upper) =
            if access.is_backward { (Bound::Unbounded, after) } else { (after, Bound::Unbounded) };
        let mut scan = IndexScan::new(cx.snapshot, &access.index.store, lower, upper, direction(access))
            .starting_with_at_most(1);
        let mut entries = RowBatch::new();
        while entries.is_empty() {
            if !scan.next_batch(table, &mut entries).await? {
                return Ok(None);
            }
        }
        let first = &access.index.columns[0];
        let value = key::first_column(entries.get(0).1, first.ty, first.order).ok_or_else(|| {
            SqlError::internal(format!("index \"{}\" has an entry with an incomplete key", access.index.name))
        })?;
        self.current = Some(value.to_vec());
        let extended = |bound: &Bound<Vec<u8>>| match bound {
            Bound::Unbounded => Bound::Included(value.to_vec()),
            _ => bound.as_ref().map(|suffix| [value, suffix].concat()),
        };
        Ok(Some(self.suffixes.iter().map(|(lower, upper)| (extended(lower), extended(upper))).collect()))
    }
}
