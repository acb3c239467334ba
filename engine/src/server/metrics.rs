//! Metrics for SQL connections.

use std::sync::LazyLock;

use prometheus::{
    Gauge, IntCounter, IntCounterVec, IntGauge, Opts, register_gauge, register_int_counter,
    register_int_counter_vec, register_int_gauge,
};

use crate::striped_metrics::StripedCounter;

/// The number of open sessions.
pub(super) static CONNECTIONS: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!("sextant_sql_connections", "Sessions that are connected now")
        .expect("registered once")
});

/// The number of sessions that are idle in a transaction that holds locks.
pub(super) static IDLE_WITH_LOCKS: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!(
        "sextant_sql_idle_in_transaction",
        "Sessions that are idle in a transaction that holds locks"
    )
    .expect("registered once")
});

/// The longest time that a session has been idle in a transaction that holds locks.
pub(super) static IDLE_WITH_LOCKS_SECONDS: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_sql_idle_in_transaction_seconds",
        "Longest idle time of a session in a transaction that holds locks; 0 when there is none"
    )
    .expect("registered once")
});

/// Age of the oldest transaction.
pub(super) static TRANSACTION_SECONDS: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_sql_oldest_transaction_seconds",
        "How long the oldest transaction or statement has been open; 0 when there is none"
    )
    .expect("registered once")
});

pub(super) static MEMORY: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!("sextant_sql_memory_bytes", "Memory that the engine has allocated beside its page cache")
        .expect("registered once")
});

pub(super) static MEMORY_LIMIT: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_sql_memory_limit_bytes",
        "The limit on sextant_sql_memory_bytes (memory_bytes_max)"
    )
    .expect("registered once")
});

pub(super) static ABANDONED_CALLS: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_sql_abandoned_calls",
        "Function calls that still run although their statements were cancelled"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup, even on a standby.
pub(crate) fn register() {
    for gauge in [&CONNECTIONS, &IDLE_WITH_LOCKS] {
        LazyLock::force(gauge);
    }
    for gauge in [&IDLE_WITH_LOCKS_SECONDS, &TRANSACTION_SECONDS, &MEMORY, &MEMORY_LIMIT, &ABANDONED_CALLS] {
        LazyLock::force(gauge);
    }
    super::holder_reports::register_metrics();
    LazyLock::force(&PROTOCOL_ERRORS);
    for counter in [&BYTES_IN, &BYTES_OUT] {
        LazyLock::force(counter);
    }
    for outcome in ["session", "cancel", "refused", "garbage", "late", "gone"] {
        STARTUPS.with_label_values(&[outcome]);
    }
    LazyLock::force(&POLLS);
}

/// Accepted connections, by the outcome of their startup.
pub(super) static STARTUPS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new(
        "sextant_sql_startups_total",
        "Connections by startup outcome: session, cancel, refused, garbage (invalid startup), late (timed out), gone (disconnected)",
    );
    register_int_counter_vec!(opts, &["outcome"]).expect("registered once")
});

/// Connections closed because of a protocol violation.
pub(super) static PROTOCOL_ERRORS: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_sql_protocol_errors_total",
        "Connections closed because the client violated the protocol"
    )
    .expect("registered once")
});

pub(super) static BYTES_IN: LazyLock<StripedCounter> = LazyLock::new(|| {
    StripedCounter::register("sextant_sql_received_bytes_total", "Bytes received from clients")
});

pub(super) static BYTES_OUT: LazyLock<StripedCounter> =
    LazyLock::new(|| StripedCounter::register("sextant_sql_sent_bytes_total", "Bytes sent to clients"));

/// The number of times that a session thread polled before sleeping, by outcome.
pub(super) static POLLS: LazyLock<[StripedCounter; 3]> = LazyLock::new(|| {
    let opts = Opts::new(
        "sextant_sql_idle_polls_total",
        "Times that an idle session thread polled for work before sleeping, by outcome: found, contended (another thread needed the processor) or nothing",
    );
    StripedCounter::register_each(opts, "outcome", ["found", "contended", "nothing"])
});
