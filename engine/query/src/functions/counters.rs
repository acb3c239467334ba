//! PostgreSQL's table statistics functions (`pg_stat_get_*`), which administration tools call. Counters that Sextant does not
//! track are NULL, as in the views of `system::statistics`.

use sextant_values::{Datum, SqlResult, function};

use super::SessionFunction;
use super::privileges::require_execute;
use crate::expr::EvalCx;

fn uncounted(_: &EvalCx<'_>, _: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Null)
}

/// Does nothing, because there are no counters to reset or flush.
fn done(_: &EvalCx<'_>, _: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::text(""))
}

/// Like [`done`], but only for superusers.
fn reset(cx: &EvalCx<'_>, function: &str) -> SqlResult<Datum> {
    require_execute(cx, function)?;
    done(cx, &[])
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_stat_get_live_tuples", [OID] -> INT8, |cx, a| {
        let (view, table) = (cx.catalog_snapshot()?, a[0].as_i64().unwrap_or_default() as u32);
        Ok(Datum::Int8(view.table(table).map_or(0, |table| table.estimated_row_count() as i64)))
    }),
    function!(stable "pg_stat_get_dead_tuples", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_numscans", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_returned", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_fetched", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_inserted", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_updated", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_hot_updated", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_tuples_deleted", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_blocks_fetched", [OID] -> INT8, uncounted),
    function!(stable "pg_stat_get_blocks_hit", [OID] -> INT8, uncounted),
    function!(volatile "pg_stat_reset", [] -> VOID, |cx, _| reset(cx, "pg_stat_reset")),
    function!(volatile "pg_stat_reset_single_table_counters", [OID] -> VOID, |cx, _| {
        reset(cx, "pg_stat_reset_single_table_counters")
    }),
    function!(volatile "pg_stat_clear_snapshot", [] -> VOID, done),
    function!(volatile "pg_stat_force_next_flush", [] -> VOID, done),
];
