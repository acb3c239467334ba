//! Decodes stored rows for a scan and applies its filter.

use sextant_catalog::{RowBatch, stored};
use sextant_expr::Expr;
use sextant_planner::Scan;
use sextant_tables::table::RowId;
use sextant_values::row::has_large_values;
use sextant_values::{Datum, SqlResult};

use crate::ExecCx;
use crate::eval::keep_last_if;

/// Decodes a row without applying the filter.
pub(super) fn decode_any(scan: &Scan, id: RowId, bytes: &[u8], data: &mut Vec<Datum>) -> SqlResult<bool> {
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

/// Like [`decode`], for a row with out-of-line values. Those that the scan's filter does not read are fetched
/// only if the row passes.
pub(super) async fn decode_large(
    scan: &Scan,
    filter: Option<&Expr>,
    id: RowId,
    bytes: &[u8],
    cx: &mut ExecCx<'_>,
    out: &mut RowBatch,
) -> SqlResult<Option<usize>> {
    let (table, mut asked) = (&scan.table.store, Vec::new());
    scan.filter.iter().for_each(|filter| filter.collect_columns(&mut asked));
    let row = table.inline_large_values(id, bytes, |n| asked.contains(&n)).await?;
    out.push_with(|data| decode_any(scan, id, &row, data))?;
    if !keep_last_if!(cx, &cx.eval_context(), filter, out) {
        return Ok(None);
    }
    out.pop();
    let fetched = |n: usize| scan.detoasted_columns.get(n).copied().unwrap_or(false);
    let row = table.inline_large_values(id, &row, fetched).await?;
    out.push_with(|data| decode_any(scan, id, &row, data))?;
    Ok(Some(row.len()))
}

/// Appends a row version that may be newer than the statement's type definitions, if it passes the filter.
pub(crate) async fn decode_newest(
    scan: &Scan,
    id: RowId,
    bytes: &[u8],
    cx: &mut ExecCx<'_>,
    out: &mut RowBatch,
) -> SqlResult<bool> {
    let Some(table) = cx.db.catalog.table_with_latest_types(cx.txn, &scan.table) else {
        return Ok(decode(scan, scan.filter.as_ref(), id, bytes, cx, out).await?.is_some());
    };
    let mut row = stored::decode(&table, id, bytes, |_| true).await?;
    row.extend(scan.outputs_row_id.then_some(Datum::Int8(id.0.cast_signed())));
    out.push(row);
    Ok(keep_last_if!(cx, &cx.eval_context(), &scan.filter, out))
}
