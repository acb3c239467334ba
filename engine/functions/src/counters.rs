//! The functions that read and reset cumulative statistics (`pg_stat_get_*`, `pg_stat_reset*`).

use sextant_catalog::{Relation, TableInfo};
use sextant_expr::EvalCx;
use sextant_tables::stats::{RelationCounter as R, RelationStats};
use sextant_values::{Datum, SqlResult, function};

use super::SessionFunction;
use super::privileges::require_execute;
use super::session::nothing;

fn oid(a: &[Datum]) -> u32 {
    a[0].as_i64().unwrap_or_default() as u32
}

/// Returns the estimate that `n_live_tup` and `pg_stat_get_live_tuples` show.
pub fn live_tuples(table: &TableInfo) -> Datum {
    let rows = (table.estimated_row_count() as u64).saturating_sub(table.store.recent_deletions());
    Datum::Int8(rows.cast_signed())
}

/// Calls `read` with the counters of the table or index in the first argument. Other objects count as 0.
fn with_stats(cx: &EvalCx<'_>, a: &[Datum], read: impl FnOnce(&RelationStats) -> u64) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let count = match view.relation(oid(a)) {
        Some(Relation::Table(table)) => read(&table.store.stats.table),
        Some(Relation::Index(index)) => {
            view.table(index.table).map_or(0, |table| read(&table.store.stats.index(index.oid)))
        }
        _ => 0,
    };
    Ok(Datum::Int8(count.cast_signed()))
}

fn sum(cx: &EvalCx<'_>, a: &[Datum], counters: &[R]) -> SqlResult<Datum> {
    with_stats(cx, a, |stats| counters.iter().map(|counter| stats.get(*counter)).sum())
}

fn variadic_statistics() -> sextant_values::SqlError {
    sextant_values::SqlError::unsupported("restoring statistics from a VARIADIC array")
}

pub(super) static ALL: &[SessionFunction] = &[
    // The binder passes the arguments of these two to routines, unless they come in a VARIADIC array.
    function!(volatile "pg_restore_relation_stats", variadic [ANY] -> BOOL, |_, _| Err(variadic_statistics())),
    function!(volatile "pg_restore_attribute_stats", variadic [ANY] -> BOOL, |_, _| Err(variadic_statistics())),
    function!(stable "pg_stat_get_live_tuples", [OID] -> INT8, |cx, a| {
        Ok(cx.catalog_snapshot()?.table(oid(a)).map_or(Datum::Int8(0), |table| live_tuples(table)))
    }),
    function!(stable "pg_stat_get_dead_tuples", [OID] -> INT8, |cx, a| {
        Ok(Datum::Int8(cx.catalog_snapshot()?.table(oid(a)).map_or(0, |table| table.store.garbage_count().cast_signed())))
    }),
    function!(stable "pg_stat_get_numscans", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Scans])),
    function!(stable "pg_stat_get_tuples_returned", [OID] -> INT8, |cx, a| sum(cx, a, &[R::RowsRead])),
    function!(stable "pg_stat_get_tuples_fetched", [OID] -> INT8, |cx, a| sum(cx, a, &[R::RowsFetched])),
    function!(stable "pg_stat_get_tuples_inserted", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Inserted])),
    function!(stable "pg_stat_get_tuples_updated", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Updated])),
    function!(stable "pg_stat_get_tuples_hot_updated", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Updated])),
    function!(stable "pg_stat_get_tuples_deleted", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Deleted])),
    function!(stable "pg_stat_get_blocks_fetched", [OID] -> INT8, |cx, a| sum(cx, a, &[R::BlocksHit, R::BlocksRead])),
    function!(stable "pg_stat_get_blocks_hit", [OID] -> INT8, |cx, a| sum(cx, a, &[R::BlocksHit])),
    function!(stable "pg_stat_get_vacuum_count", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Vacuums])),
    function!(stable "pg_stat_get_autovacuum_count", [OID] -> INT8, |cx, a| sum(cx, a, &[R::AutoVacuums])),
    function!(stable "pg_stat_get_analyze_count", [OID] -> INT8, |cx, a| sum(cx, a, &[R::Analyzes])),
    function!(stable "pg_stat_get_autoanalyze_count", [OID] -> INT8, |cx, a| sum(cx, a, &[R::AutoAnalyzes])),
    function!(volatile "pg_stat_reset", [] -> VOID, |cx, _| {
        require_execute(cx, "pg_stat_reset")?;
        cx.db()?.txns.stats().reset();
        nothing()
    }),
    function!(volatile "pg_stat_reset_single_table_counters", [OID] -> VOID, |cx, a| {
        require_execute(cx, "pg_stat_reset_single_table_counters")?;
        let database = cx.db()?.txns.stats();
        with_stats(cx, a, |stats| {
            database.reset_relation(stats);
            0
        })?;
        nothing()
    }),
    // Counters are always current, so there is nothing to clear or flush.
    function!(volatile "pg_stat_clear_snapshot", [] -> VOID, |_, _| nothing()),
    function!(volatile "pg_stat_force_next_flush", [] -> VOID, |_, _| nothing()),
];
