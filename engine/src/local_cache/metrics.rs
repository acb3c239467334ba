//! The metrics of the local cache.

use std::sync::LazyLock;

use prometheus::{IntCounter, register_int_counter};

pub(super) struct Metrics {
    pub(super) hits: IntCounter,
    pub(super) misses: IntCounter,
    pub(super) written: IntCounter,
    pub(super) skipped: IntCounter,
    pub(super) errors: IntCounter,
}

pub(super) static METRICS: LazyLock<Metrics> = LazyLock::new(|| {
    let counter = |name: &str, help: &str| {
        register_int_counter!(format!("sextant_local_cache_{name}_total"), help).expect("registered once")
    };
    Metrics {
        hits: counter("hits", "Pages read from the local cache"),
        misses: counter("misses", "Single-page reads that the local cache left to storage"),
        written: counter("written_pages", "Pages written to the local cache"),
        skipped: counter(
            "skipped_pages",
            "Evicted pages that were not written, because the local disk was too slow or had failed",
        ),
        errors: counter(
            "errors",
            "Reads and writes of the local cache that failed, timed out or found a damaged page",
        ),
    }
});

pub(crate) fn register_metrics() {
    LazyLock::force(&METRICS);
}
