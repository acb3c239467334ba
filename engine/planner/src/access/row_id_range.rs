//! Ranges of `ctid`, with which clients read a large table in pieces.

use std::ops::Range;

use sextant_catalog::TableInfo;
use sextant_expr::{Expr, immutable};
use sextant_values::{Comparison, Datum, tid};

use super::{Bound, Bounds};
use crate::estimate::rows_of;
use crate::term::{Term, TermKind};

/// The assumed fraction of a table in a range whose bounds are not known yet.
const UNKNOWN_SHARE: f64 = 0.05;

/// Returns the range of `ctid` that the conditions allow, if they bound it.
pub(super) fn of_terms(table: &TableInfo, terms: &[Term<'_>]) -> Option<Bounds> {
    let mut range = Bounds::default();
    for term in terms.iter().filter(|term| term.is_of_column(table.columns.len())) {
        if let TermKind::Compare(op, value) = term.kind
            && op != Comparison::Eq
        {
            range.narrow(op, value);
        }
    }
    (range.ends() > 0).then_some(range)
}

impl Bounds {
    /// Returns the IDs of the rows that can have a `ctid` in a range, or `None` if `value` cannot compute a bound.
    pub fn row_ids(&self, value: &dyn Fn(&Expr) -> Option<Datum>) -> Option<Range<u64>> {
        // The inner result is `None` for NULL, with which no row compares.
        let first_after = |bound: &Bound, is_lower: bool| match bound {
            None => Some(Some(if is_lower { 0 } else { u64::MAX })),
            // After an update, any row of the block can be above the bound.
            Some((expr, _)) if is_lower => Some(value(expr)?.as_i64().map(tid::first_row_of_block)),
            Some((expr, is_included)) => {
                Some(value(expr)?.as_i64().map(|at| tid::first_row_from(at, !*is_included)))
            }
        };
        Some(match first_after(&self.lower, true)?.zip(first_after(&self.upper, false)?) {
            Some((from, end)) if from < end => from..end,
            _ => 0..0,
        })
    }
}

/// Estimates the fraction of a table's rows in a range of `ctid`.
pub(crate) fn range_share(table: &TableInfo, range: &Bounds) -> f64 {
    let Some(ids) = range.row_ids(&immutable::constant) else { return UNKNOWN_SHARE };
    let analyzed = table.table_statistics().map_or(0, |known| known.ids);
    let all = (table.store.allocated_row_id_count().max(analyzed) as f64).max(rows_of(table));
    ((ids.end as f64).min(all) - ids.start as f64).max(0.0) / all
}
