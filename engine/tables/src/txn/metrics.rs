//! The metrics of the transaction layer.

use std::sync::LazyLock;

use prometheus::{Gauge, IntCounter, IntGauge, register_gauge, register_int_counter, register_int_gauge};

pub(crate) static METRICS: LazyLock<Metrics> = LazyLock::new(Metrics::new);

pub(crate) struct Metrics {
    pub(crate) commits: IntCounter,
    pub(crate) rollbacks: IntCounter,
    pub(crate) savepoint_rollbacks: IntCounter,
    pub(crate) lock_waits: IntCounter,
    pub(crate) waiting: IntGauge,
    pub(crate) deadlocks: IntCounter,
    pub(crate) serializable_refused: IntCounter,
    pub(crate) serializable_kept: IntGauge,
    pub(crate) undo_pages: IntGauge,
    pub(crate) oldest_snapshot_lag: IntGauge,
    pub(crate) oldest_snapshot_age: Gauge,
    pub(crate) vacuumed_rows: IntCounter,
    pub(crate) vacuumed_index_entries: IntCounter,
    pub(crate) vacuumed_values: IntCounter,
    pub(crate) purge_backlog: IntGauge,
    pub(crate) purge_failures: IntCounter,
    pub(crate) purge_delays: IntCounter,
    pub(crate) tables_to_sweep: IntGauge,
    pub(crate) commit_table_ids: IntGauge,
    pub(crate) receipt_pages: IntGauge,
    pub(crate) aborted_set_ids: IntGauge,
    pub(crate) freed_pages: IntCounter,
    pub(crate) deallocated_pages: IntCounter,
    pub(crate) trees_to_free: IntGauge,
    pub(crate) tree_free_failures: IntCounter,
}

fn counter(name: &str, help: &str) -> IntCounter {
    register_int_counter!(name, help).expect("each metric is registered once")
}

fn gauge(name: &str, help: &str) -> IntGauge {
    register_int_gauge!(name, help).expect("each metric is registered once")
}

impl Metrics {
    fn new() -> Metrics {
        counter("sextant_engine_garbage_lost_total", "Always 0, because purge works from the undo log");
        Metrics {
            commits: counter("sextant_engine_commits_total", "Committed transactions that wrote data"),
            rollbacks: counter(
                "sextant_engine_rollbacks_total",
                "Rolled-back transactions that wrote data",
            ),
            savepoint_rollbacks: counter(
                "sextant_engine_savepoint_rollbacks_total",
                "Rollbacks to a savepoint, including those caused by an error after the savepoint",
            ),
            lock_waits: counter(
                "sextant_engine_lock_waits_total",
                "Waits for a lock or for a transaction's end",
            ),
            waiting: gauge(
                "sextant_engine_lock_waiting",
                "Transactions waiting for a lock or for another transaction to end, as of the last background pass",
            ),
            deadlocks: counter("sextant_engine_deadlocks_total", "Lock waits refused because they would deadlock"),
            serializable_refused: counter(
                "sextant_engine_serializable_refused_total",
                "Serialization failures of SERIALIZABLE transactions due to read/write dependencies",
            ),
            serializable_kept: gauge(
                "sextant_engine_serializable_kept",
                "SERIALIZABLE transactions tracked for conflicts (running, or overlapping a running one), sampled when the most recent one began",
            ),
            undo_pages: gauge("sextant_engine_undo_pages", "Undo pages tracked by this engine"),
            oldest_snapshot_lag: gauge(
                "sextant_engine_oldest_snapshot_lag_bytes",
                "Bytes of log between the oldest snapshot in use and the VDL",
            ),
            oldest_snapshot_age: register_gauge!(
                "sextant_engine_oldest_snapshot_age_seconds",
                "Age in seconds of the oldest snapshot in use here or on a replica of this writer; 0 if there is none"
            )
            .expect("each metric is registered once"),
            vacuumed_rows: counter("sextant_engine_vacuumed_rows_total", "Dead rows removed"),
            vacuumed_index_entries: counter(
                "sextant_engine_vacuumed_index_entries_total",
                "Dead index entries removed",
            ),
            vacuumed_values: counter(
                "sextant_engine_vacuumed_values_total",
                "Large values removed because no row references them any more",
            ),
            purge_backlog: gauge(
                "sextant_engine_purge_backlog_rows",
                "Dead rows, and rows with obsolete index entries or large values, that await purge",
            ),
            purge_failures: counter(
                "sextant_engine_purge_failures_total",
                "Failed attempts to purge a table or to reclaim undo pages",
            ),
            purge_delays: counter(
                "sextant_engine_purge_delays_total",
                "Pauses of writers because the purge of their table kept falling behind",
            ),
            tables_to_sweep: gauge(
                "sextant_engine_tables_to_sweep",
                "Tables that remain in the pass that removes the garbage from before format 25",
            ),
            commit_table_ids: gauge(
                "sextant_engine_commit_table_ids",
                "Transaction IDs above the commit table's watermark, which take up to 8 bytes each",
            ),
            receipt_pages: gauge(
                "sextant_engine_commit_table_receipt_pages",
                "Pages below the commit table's watermark that are kept for the sessions of routers",
            ),
            aborted_set_ids: gauge(
                "sextant_engine_commit_table_settled_ids",
                "Transaction IDs below the watermark whose outcome is still known, which take about one bit each at most",
            ),
            freed_pages: counter(
                "sextant_engine_freed_pages_total",
                "Pages freed from tables and indexes that were dropped or whose creation was rolled back",
            ),
            deallocated_pages: counter(
                "sextant_engine_deallocated_pages_total",
                "Free pages whose space was returned to storage",
            ),
            trees_to_free: gauge(
                "sextant_engine_trees_to_free",
                "B+trees of dropped tables and indexes that a snapshot still needs or that could not be freed, as of the last background pass",
            ),
            tree_free_failures: counter(
                "sextant_engine_tree_free_failures_total",
                "B+trees of dropped tables and indexes that could not be freed; the engine retries when it restarts",
            ),
        }
    }
}
