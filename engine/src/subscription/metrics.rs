//! The metrics of subscriptions.

use std::sync::LazyLock;

use prometheus::{IntCounter, IntGaugeVec, register_int_counter, register_int_gauge_vec};
use sextant_logical::SubscriptionStatus;

static WORKERS: LazyLock<IntGaugeVec> = LazyLock::new(|| {
    register_int_gauge_vec!(
        "sextant_engine_subscriptions",
        "Enabled subscriptions, by state: working or failing",
        &["state"]
    )
    .expect("registered once")
});

pub(super) static ERRORS: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_engine_subscription_errors_total",
        "Errors that interrupted a subscription's worker"
    )
    .expect("registered once")
});

pub(super) static MISSING_ROWS: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_engine_subscription_missing_rows_total",
        "Replicated updates and deletions that were skipped because their row does not exist"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup.
pub(crate) fn register() {
    publish(&[]);
    LazyLock::force(&ERRORS);
    LazyLock::force(&MISSING_ROWS);
}

pub(super) fn publish(running: &[SubscriptionStatus]) {
    let failing = running.iter().filter(|status| status.last_error.is_some()).count();
    WORKERS.with_label_values(&["failing"]).set(failing as i64);
    WORKERS.with_label_values(&["working"]).set((running.len() - failing) as i64);
}
