//! Index scans for one complete key. If the key has few rows and their pages are cached, they are read at
//! once. Otherwise the attempt has no effect, and the ordinary scan runs and raises any error.

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_planner::{AccessPath, IndexAccess, KeyValues, Scan};
use sextant_tables::table::RowId;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, key};

use super::FIRST_ROWS;
use super::decode::decode_any;
use super::range::{Key, to_key};
use crate::ExecCx;

/// Returns the scan's access path if it has a value for every column of the index.
fn key_access(scan: &Scan) -> Option<&IndexAccess> {
    let AccessPath::Index(access) = &scan.access else { return None };
    let is_plain = access.alternatives.is_empty() && !access.is_backward && scan.table.materialized.is_none();
    (is_plain && access.equality_prefix.len() == access.index.columns.len()).then_some(access)
}

/// Whether an expression can be evaluated here, and again by the ordinary scan.
pub(crate) fn is_repeatable(expr: &Expr) -> bool {
    matches!(expr, Expr::Const(_) | Expr::Param(_) | Expr::Outer(_))
        || !(expr.can_wait() || expr.has_side_effects())
}

/// Returns all rows of a scan without locking them, and puts their ids in `ids`.
pub(super) fn all_rows(
    scan: &Scan,
    stops_early: bool,
    cx: &ExecCx<'_>,
    ids: &mut Vec<RowId>,
) -> Option<RowBatch> {
    let access = key_access(scan).filter(|one| !one.is_index_only && (one.index.unique || !stops_early))?;
    let rows = read(scan, access, usize::MAX, cx, &mut |id| ids.push(id));
    if rows.is_none() {
        ids.clear();
    }
    rows
}

/// Returns the first row of a key that may have several, if that is the row of the key's first entry.
pub(super) fn first_row(scan: &Scan, cx: &ExecCx<'_>) -> Option<(RowId, RowBatch)> {
    let is_plain = scan.remaining_filter.is_none() && scan.locking.is_none();
    let access = key_access(scan).filter(|one| is_plain && !one.is_index_only && !one.index.unique)?;
    let mut found = None;
    let rows = read(scan, access, 1, cx, &mut |id| found = Some(id))?;
    Some((found?, rows))
}

/// Runs the scan of a unique key. The inner option holds its row, if there is one.
pub(crate) fn unique_row(scan: &Scan, cx: &ExecCx<'_>) -> Option<Option<(RowId, Vec<Datum>)>> {
    let is_plain = scan.locking.is_none() && cx.epq_rows.is_empty() && !scan.outputs_ctid();
    let (access, mut found) = (key_access(scan).filter(|one| is_plain && one.index.unique)?, None);
    let rows = read(scan, access, usize::MAX, cx, &mut |id| found = Some(id))?;
    // A deferred constraint or an old snapshot can show two rows with the key.
    (rows.len() <= 1).then(|| found.zip(rows.into_first_row()))
}

fn read(
    scan: &Scan,
    access: &IndexAccess,
    entries_max: usize,
    cx: &ExecCx<'_>,
    found: &mut dyn FnMut(RowId),
) -> Option<RowBatch> {
    if !scan.remaining_filter.as_ref().is_none_or(is_repeatable) {
        return None;
    }
    let (eval, mut wanted) = (cx.eval_context(), Vec::with_capacity(32));
    for (values, part) in access.equality_prefix.iter().zip(&access.index.columns) {
        let KeyValues::Values(values) = values else { return None };
        let only = values.first().filter(|only| values.len() == 1 && is_repeatable(only))?;
        let value = only.start(&[], &eval).ok()?;
        let Key::Exact(value) = to_key(&value, part.ty) else { return None };
        key::encode(&value, part.ty, part.order, &mut wanted);
    }
    let (mut out, mut own_key) = (RowBatch::new(scan.width()), Vec::with_capacity(wanted.len()));
    if !access.index.unique {
        out.reserve(FIRST_ROWS.min(entries_max));
    }
    let (of, mut removed) = ((&scan.table.store, cx.snapshot), 0);
    access.index.store.lookup_cached_up_to(of, &wanted, entries_max, &mut |id, bytes| {
        if has_large_values(bytes) {
            return None;
        }
        out.push_with(|data| decode_any(scan, id, bytes, data)).ok()?;
        let row = out.row(out.len() - 1);
        own_key.clear();
        let has_key = access.index.encode_key(row, &mut own_key).ok()?.is_some() && own_key == wanted;
        let passes = match &scan.remaining_filter {
            Some(filter) if has_key => filter.start_test(row, &eval).ok()?,
            _ => has_key,
        };
        removed += usize::from(has_key && !passes);
        match passes {
            true => found(id),
            false => out.pop(),
        }
        Some(())
    })?;
    cx.count_removed(removed);
    Some(out)
}
