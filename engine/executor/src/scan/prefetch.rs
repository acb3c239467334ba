//! Prefetches the pages of index lookups whose keys are known in advance: those of a list of values, and those of a nested loop.

use std::ops::{Bound, Range};

use sextant_catalog::RowBatch;
use sextant_expr::{EvalCx, Expr, KeyCx};
use sextant_planner::{AccessPath, IndexAccess, Plan, Scan};
use sextant_values::{Datum, SqlResult};

use super::range::{KeyRange, ranges};
use crate::ExecCx;

/// The most ranges that are prefetched for one row of a nested loop. A scan that has more prefetches them itself.
const RANGES_PER_ROW: usize = 4;

/// Prefetches the first entries and rows of each range.
pub(super) async fn prefetch_ranges(scan: &Scan, access: &IndexAccess, ranges: &[KeyRange]) -> SqlResult<()> {
    let first_key = |(lower, _): &KeyRange| match lower {
        Bound::Included(key) | Bound::Excluded(key) => Some(key.clone()),
        Bound::Unbounded => None,
    };
    let keys: Vec<_> = ranges.iter().filter_map(first_key).collect();
    let (table, index) = (&scan.table.store, &access.index.store);
    // A backward scan may stop before it reaches the rows of the first entries.
    if access.is_index_only || access.is_backward {
        return Ok(table.prefetch_entries(index, &keys).await?);
    }
    Ok(table.prefetch_lookups(index, &keys).await?)
}

/// Prefetches what the inner side of a nested loop will read first for some rows of the outer side.
pub(crate) async fn prefetch_inner_side(
    inner: &Plan,
    outer_refs: &[Expr],
    (outer, rows): (&RowBatch, Range<usize>),
    cx: &ExecCx<'_>,
) -> SqlResult<()> {
    let Some((scan, access)) = leading_index_scan(inner) else { return Ok(()) };
    if scan.access.waiting_keys().exprs.into_iter().any(Expr::is_costly) {
        return Ok(());
    }
    let mut all = Vec::with_capacity(rows.len());
    for row in rows {
        let Some(values) = outer_values(outer_refs, outer.row(row), cx) else { return Ok(()) };
        // A key that cannot be computed is left to the scan, which decides whether that is an error.
        let keys = KeyCx::new(EvalCx { outer_values: &values, ..cx.eval_context() });
        let found = ranges(access, &keys).unwrap_or_default();
        all.extend(found.into_iter().take(RANGES_PER_ROW));
    }
    prefetch_ranges(scan, access, &all).await
}

/// Returns the values of the outer references, or `None` if one needs evaluation, which could have side effects.
fn outer_values(outer_refs: &[Expr], row: &[Datum], cx: &ExecCx<'_>) -> Option<Vec<Datum>> {
    let value = |expr: &Expr| match expr {
        Expr::Column(n) => row.get(*n).cloned(),
        Expr::Outer(n) => cx.outer_values.get(*n).cloned(),
        Expr::Const(value) => Some(value.clone()),
        _ => None,
    };
    outer_refs.iter().map(value).collect()
}

/// Returns the B-tree scan with which a plan starts, if it starts with one.
fn leading_index_scan(plan: &Plan) -> Option<(&Scan, &IndexAccess)> {
    match plan {
        Plan::Scan(scan) => match &scan.access {
            AccessPath::Index(access) if !access.is_skip_scan() => Some((scan, access)),
            _ => None,
        },
        Plan::Filter(input, _)
        | Plan::Project(input, _)
        | Plan::Aggregate(input, _)
        | Plan::Sort(input, _)
        | Plan::Lock(input, _)
        | Plan::Limit(input, ..)
        | Plan::Apply(input, ..)
        | Plan::Join(input, ..) => leading_index_scan(input),
        _ => None,
    }
}
