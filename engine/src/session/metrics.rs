//! Session metrics. Every name starts with `sextant_sql_`.

use std::sync::LazyLock;

use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntCounterVec, Opts, register_histogram, register_int_counter,
    register_int_counter_vec,
};
use sextant_sql::StatementKind;

/// Registers a latency histogram with buckets that double from 20 microseconds to about 10 seconds.
fn latency(name: &str, help: &str) -> Histogram {
    let buckets = (0..20).map(|n| 0.000_02 * f64::from(1u32 << n)).collect();
    register_histogram!(HistogramOpts::new(name, help).buckets(buckets)).expect("registered once")
}

fn counter(name: &str, help: &str) -> IntCounter {
    register_int_counter!(name, help).expect("registered once")
}

/// Statements that completed, by kind.
static STATEMENTS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new("sextant_sql_statements_total", "Statements that completed, by kind");
    register_int_counter_vec!(opts, &["kind"]).expect("registered once")
});

macro_rules! kinds {
    ($($name:ident = $label:literal;)*) => {
        $(static $name: LazyLock<IntCounter> = LazyLock::new(|| STATEMENTS.with_label_values(&[$label]));)*
    };
}

kinds! {
    QUERY = "select";
    INSERT = "insert";
    UPDATE = "update";
    DELETE = "delete";
    COPY = "copy";
    DDL = "ddl";
    BLOCK = "transaction";
    OTHER = "other";
}

/// Registers the metrics, so that they are exported from startup, even on a standby.
pub(crate) fn register() {
    for kind in [&QUERY, &INSERT, &UPDATE, &DELETE, &COPY, &DDL, &BLOCK, &OTHER] {
        LazyLock::force(kind);
    }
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
    let counter = match kind {
        StatementKind::Query => &QUERY,
        StatementKind::Insert => &INSERT,
        StatementKind::Update => &UPDATE,
        StatementKind::Delete => &DELETE,
        StatementKind::CopyFrom(_) | StatementKind::CopyTo(_) => &COPY,
        StatementKind::Ddl | StatementKind::DetachConcurrently => &DDL,
        StatementKind::Begin(..) | StatementKind::Commit { .. } | StatementKind::Rollback { .. } => &BLOCK,
        _ => &OTHER,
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
pub(crate) static SIMPLE: LazyLock<Histogram> = LazyLock::new(|| {
    latency("sextant_sql_simple_seconds", "Latency of a simple query, from its arrival to its response")
});

/// The latency of one Execute message, excluding the commit at Sync.
pub(crate) static EXTENDED: LazyLock<Histogram> = LazyLock::new(|| {
    latency("sextant_sql_execute_seconds", "Latency of one Execute message of the extended protocol")
});

/// The time that a commit waits for the VDL to reach its LSN.
pub(crate) static COMMIT: LazyLock<Histogram> = LazyLock::new(|| {
    latency(
        "sextant_sql_commit_seconds",
        "Time until the commit of a writing transaction is durable on a write quorum",
    )
});

pub(crate) static ROWS: LazyLock<IntCounter> =
    LazyLock::new(|| counter("sextant_sql_rows_sent_total", "Rows sent to clients"));

/// Hits in the sessions' plan caches.
pub(crate) static PLANS_REUSED: LazyLock<IntCounter> =
    LazyLock::new(|| counter("sextant_sql_plans_reused_total", "Statements that reused a cached plan"));

/// The number of statements planned.
pub(crate) static PLANS_MADE: LazyLock<IntCounter> =
    LazyLock::new(|| counter("sextant_sql_plans_made_total", "Statements parsed and planned"));

/// Counts an error sent to a client.
pub(crate) fn error(sqlstate: &str) {
    ERRORS.with_label_values(&[sqlstate.get(..2).unwrap_or("XX")]).inc();
}
