//! Decodes stored rows for a scan and applies its filter.

use std::borrow::Cow;

use sextant_catalog::{RowBatch, stored};
use sextant_expr::{ColumnUse, Expr};
use sextant_planner::{MethodAccess, Scan};
use sextant_tables::table::RowId;
use sextant_values::large::{Deferral, DeferredValue, LargeValueLocation, large_columns};
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlResult};

use crate::ExecCx;
use crate::eval::keep_last_if;

/// Decodes a row without applying the filter.
pub(crate) fn decode_any(scan: &Scan, id: RowId, bytes: &[u8], data: &mut Vec<Datum>) -> SqlResult<bool> {
    scan.table.layout.decode_into(bytes, &scan.needed_columns, data)?;
    if scan.outputs_row_id {
        data.push(Datum::Int8(id.0 as i64));
    }
    Ok(true)
}

/// Appends a row to `out` if it passes `filter`. Returns the bytes fetched for a passing row's out-of-line values.
pub(super) async fn decode(
    scan: &Scan,
    filter: Option<&Expr>,
    id: RowId,
    bytes: &[u8],
    cx: &mut ExecCx<'_>,
    out: &mut RowBatch,
) -> SqlResult<Option<usize>> {
    if has_large_values(bytes) {
        return Box::pin(decode_large(scan, filter, id, bytes, cx, out)).await;
    }
    out.push_with(|data| decode_any(scan, id, bytes, data))?;
    Ok(keep_last_if!(cx, &cx.eval_context(), filter, out).then_some(0))
}

/// Like [`decode`], for a row with large values. Those that the scan's filter does not read whole are fetched
/// only if the row passes.
pub(super) async fn decode_large(
    scan: &Scan,
    filter: Option<&Expr>,
    id: RowId,
    bytes: &[u8],
    cx: &mut ExecCx<'_>,
    out: &mut RowBatch,
) -> SqlResult<Option<usize>> {
    let (table, layout) = (&scan.table.store, &scan.table.layout);
    let bytes = &*table.resolve_stub(id, bytes).await?;
    let mut uses = vec![ColumnUse::default(); scan.width()];
    scan.filter.iter().for_each(|filter| filter.for_each_column_use(&mut |n, used| uses[n].include(used)));
    let is_tested = |n: usize| uses.get(n).is_some_and(|used| used.whole || used.parts);
    let mut row = Cow::Borrowed(bytes);
    if let Some(filter) = filter {
        let deferral = |n: usize| uses[n].deferral(layout.column_type(n));
        row = table
            .inline_large_values(id, bytes, |n| is_tested(n) && deferral(n) != Deferral::Unread)
            .await?
            .into();
        out.push_with(|data| decode_deferring(scan, (id, bytes), &row, &deferral, data))?;
        let mut filter = Cow::Borrowed(filter);
        if uses.iter().any(|used| used.whole && used.storage.is_some()) {
            filter.to_mut().unwrap_whole_values(&|n| uses[n].storage);
        }
        let passes = cx.is_true(&filter, out.row(out.len() - 1)).await;
        out.pop();
        if !passes? {
            cx.count_removed(1);
            return Ok(None);
        }
    }
    let is_fetched = |n: usize| {
        (is_tested(n) || scan.detoasted_columns.get(n) == Some(&true))
            && layout.deferral(n) != Deferral::Unread
    };
    let row = table.inline_large_values(id, &row, is_fetched).await?;
    out.push_with(|data| decode_deferring(scan, (id, bytes), &row, &|n| layout.deferral(n), data))?;
    Ok(Some(row.len()))
}

/// Decodes `fetched`, which is the row `stored` with some of its large values, and defers the columns that `deferral` selects.
fn decode_deferring(
    scan: &Scan,
    (id, stored): (RowId, &[u8]),
    fetched: &[u8],
    deferral: &dyn Fn(usize) -> Deferral,
    data: &mut Vec<Datum>,
) -> SqlResult<bool> {
    let start = data.len();
    decode_any(scan, id, fetched, data)?;
    for (column, place) in large_columns(stored).unwrap_or_default() {
        if let LargeValueLocation::Elsewhere(at) = place
            && scan.needed_columns.get(column) == Some(&true)
            && deferral(column) != Deferral::None
        {
            let value = (deferral(column) == Deferral::WithValue).then_some(&data[start + column]);
            data[start + column] =
                DeferredValue { value, ..scan.table.store.deferred_value((id, stored), at) }.to_datum();
        }
    }
    Ok(true)
}

/// Appends a row version that may be newer than the statement's type definitions, if it passes the filter.
pub(crate) async fn decode_newest(
    scan: &Scan,
    id: RowId,
    bytes: &[u8],
    cx: &mut ExecCx<'_>,
    out: &mut RowBatch,
) -> SqlResult<bool> {
    let Some(table) = cx.db.catalog.table_for_newest_rows(cx.txn, &scan.table)? else {
        return Ok(decode(scan, scan.filter.as_ref(), id, bytes, cx, out).await?.is_some());
    };
    let mut row = stored::decode(&table, id, bytes, |_| true).await?;
    row.extend(scan.outputs_row_id.then_some(Datum::Int8(id.0.cast_signed())));
    out.push(row);
    Ok(keep_last_if!(cx, &cx.eval_context(), &scan.filter, out))
}

/// Whether a candidate row of an index method fails the index conditions. Only EXPLAIN ANALYZE tests them apart from the filter, which
/// decides about a row for which they raise an error.
pub(super) async fn fails_recheck(
    scan: &Scan,
    access: &MethodAccess,
    (id, bytes): (RowId, &[u8]),
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let mut cx = ExecCx { statistics: None, ..cx.reborrow() };
    for (condition, _) in &access.conditions {
        match decode(scan, Some(condition), id, bytes, &mut cx, &mut RowBatch::new(scan.width())).await {
            Ok(Some(_)) => {}
            Ok(None) => return Ok(true),
            Err(error) if error.is_about_data() => break,
            Err(error) => return Err(error),
        }
    }
    Ok(false)
}
