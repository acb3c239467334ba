//! The engine's process-level metrics, which exist even before a volume is open.

use std::sync::LazyLock;

use prometheus::{Gauge, IntCounter, IntGauge, register_gauge, register_int_counter, register_int_gauge};

/// Whether this engine is the writer of its volume.
pub(crate) static WRITER: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!(
        "sextant_engine_writer",
        "1 while this engine has its volume open and serves SQL; 0 while it is a standby"
    )
    .expect("registered once")
});

/// The replica's lag behind the writer.
pub(crate) static REPLICA_LAG: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_engine_replica_lag_seconds",
        "Replication lag of this replica; 0 on a writer or standby"
    )
    .expect("registered once")
});

pub(crate) static REPLICA_FETCHED_BYTES: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_engine_replica_fetched_bytes_total",
        "Log that this replica fetched from storage because the writer no longer had it"
    )
    .expect("registered once")
});

pub(crate) static REPLICA_NOTIFICATIONS: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_engine_replica_notifications_total",
        "Notifications that this replica has received from the writer"
    )
    .expect("registered once")
});

/// The lag of cross-region replication.
pub(crate) static REGION_LAG: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_engine_region_lag_seconds",
        "Cross-region replication lag; 0 if the volume does not follow another region"
    )
    .expect("registered once")
});

/// Registers the engine's metrics at startup, so that a standby exports zeros instead of omitting them.
pub(crate) fn register() {
    LazyLock::force(&WRITER);
    LazyLock::force(&REPLICA_LAG);
    LazyLock::force(&REPLICA_FETCHED_BYTES);
    LazyLock::force(&REPLICA_NOTIFICATIONS);
    LazyLock::force(&REGION_LAG);
    crate::capacity::register_metrics();
    crate::auth::register_metrics();
    crate::auto_pause::register_metrics();
    crate::server::register_metrics();
    crate::session::register_metrics();
    crate::local_cache::register_metrics();
    crate::prewarm::register_metrics();
    crate::subscription::register_metrics();
    sextant_logical::register_metrics();
}
