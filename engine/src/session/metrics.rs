//! Session metrics. Every name starts with `sextant_sql_`.

use std::sync::LazyLock;

use prometheus::{HistogramOpts, IntCounterVec, Opts, register_int_counter_vec};
use sextant_sql::StatementKind;

use crate::striped_metrics::{StripedCounter, StripedHistogram};

/// Registers a latency histogram with buckets that double from 20 microseconds to about 10 seconds.
fn latency(name: &str, help: &str) -> StripedHistogram {
    let buckets = (0..20).map(|n| 0.000_02 * f64::from(1u32 << n)).collect();
    StripedHistogram::register(HistogramOpts::new(name, help).buckets(buckets))
}

/// Statements that completed, by kind.
static STATEMENTS: LazyLock<[StripedCounter; 8]> = LazyLock::new(|| {
    let opts = Opts::new("sextant_sql_statements_total", "Statements that completed, by kind");
    let kinds = ["select", "insert", "update", "delete", "copy", "ddl", "transaction", "other"];
    StripedCounter::register_each(opts, "kind", kinds)
});

/// Registers the metrics, so that they are exported from startup, even on a standby.
pub(crate) fn register() {
    LazyLock::force(&STATEMENTS);
    for seconds in [&SIMPLE, &EXTENDED, &COMMIT] {
        LazyLock::force(seconds);
    }
    for count in [&ROWS, &PLANS_REUSED, &PLANS_MADE] {
        LazyLock::force(count);
    }
    // Class 40 (serialization failures and deadlocks) is always exported. Other classes appear when they first occur.
    ERRORS.with_label_values(&["40"]);
}

/// Counts a statement that completed.
pub(crate) fn statement(kind: &StatementKind) {
    let [query, insert, update, delete, copy, ddl, block, other] = &*STATEMENTS;
    let counter = match kind {
        StatementKind::Query => query,
        StatementKind::Insert => insert,
        StatementKind::Update => update,
        StatementKind::Delete => delete,
        StatementKind::CopyFrom(_) | StatementKind::CopyTo(_) => copy,
        StatementKind::Ddl | StatementKind::DetachConcurrently => ddl,
        StatementKind::Begin(..) | StatementKind::Commit { .. } | StatementKind::Rollback { .. } => block,
        _ => other,
    };
    counter.inc();
}

/// Errors sent to clients, by SQLSTATE class.
static ERRORS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts =
        Opts::new("sextant_sql_errors_total", "Errors sent to clients, by the class of their SQLSTATE");
    register_int_counter_vec!(opts, &["class"]).expect("registered once")
});

/// The latency of a simple query, including its commit.
pub(crate) static SIMPLE: LazyLock<StripedHistogram> = LazyLock::new(|| {
    latency("sextant_sql_simple_seconds", "Latency of a simple query, from its arrival to its response")
});

/// The latency of one Execute message, excluding the commit at Sync.
pub(crate) static EXTENDED: LazyLock<StripedHistogram> = LazyLock::new(|| {
    latency("sextant_sql_execute_seconds", "Latency of one Execute message of the extended protocol")
});

/// The time that a commit waits for the VDL to reach its LSN.
pub(crate) static COMMIT: LazyLock<StripedHistogram> = LazyLock::new(|| {
    latency(
        "sextant_sql_commit_seconds",
        "Time until the commit of a writing transaction is durable on a write quorum",
    )
});

pub(crate) static ROWS: LazyLock<StripedCounter> =
    LazyLock::new(|| StripedCounter::register("sextant_sql_rows_sent_total", "Rows sent to clients"));

/// Hits in the sessions' plan caches.
pub(crate) static PLANS_REUSED: LazyLock<StripedCounter> = LazyLock::new(|| {
    StripedCounter::register("sextant_sql_plans_reused_total", "Statements that reused a cached plan")
});

/// The number of statements planned.
pub(crate) static PLANS_MADE: LazyLock<StripedCounter> = LazyLock::new(|| {
    StripedCounter::register("sextant_sql_plans_made_total", "Statements parsed and planned")
});

/// Counts an error sent to a client.
pub(crate) fn error(sqlstate: &str) {
    ERRORS.with_label_values(&[sqlstate.get(..2).unwrap_or("XX")]).inc();
}
