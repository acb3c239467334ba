//! The router's Prometheus metrics. Every name starts with `sextant_router_`.

use std::sync::LazyLock;

use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntGauge, IntGaugeVec, Opts, register_histogram,
    register_int_counter, register_int_gauge_vec,
};

use crate::run::RouterPort;

static SESSIONS: LazyLock<IntGaugeVec> = LazyLock::new(|| {
    let opts = Opts::new("sextant_router_sessions", "Client sessions, by router port");
    register_int_gauge_vec!(opts, &["port"]).expect("registered once")
});

/// Counts sessions that moved to another engine.
pub(crate) static MOVED: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!("sextant_router_moved_total", "Sessions that moved to another engine")
        .expect("registered once")
});

/// The time that a statement waited while its session moved to another engine.
pub(crate) static HELD: LazyLock<Histogram> = LazyLock::new(|| {
    let buckets = (0..15).map(|n| 0.001 * f64::from(1u32 << n)).collect();
    let help = "Time that a statement waited while its session moved to another engine";
    register_histogram!(HistogramOpts::new("sextant_router_held_seconds", help).buckets(buckets))
        .expect("registered once")
});

/// Counts clients rejected because no engine became available in time.
pub(crate) static GIVEN_UP: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!(
        "sextant_router_given_up_total",
        "Clients that were refused because no engine became available in time"
    )
    .expect("registered once")
});

/// Registers all metrics, so that they are exported before their first use.
pub(crate) fn register() {
    for side in [RouterPort::Writer, RouterPort::Reader] {
        SESSIONS.with_label_values(&[side.name()]);
    }
    LazyLock::force(&MOVED);
    LazyLock::force(&HELD);
    LazyLock::force(&GIVEN_UP);
}

/// A guard that counts a session in the sessions gauge until it is dropped.
pub(crate) struct SessionGaugeGuard(IntGauge);

impl Drop for SessionGaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Counts a new session on the port `side`.
pub(crate) fn session(side: RouterPort) -> SessionGaugeGuard {
    let gauge = SESSIONS.with_label_values(&[side.name()]);
    gauge.inc();
    SessionGaugeGuard(gauge)
}

/// Returns the current number of sessions on both ports.
pub(crate) fn sessions() -> i64 {
    [RouterPort::Writer, RouterPort::Reader]
        .map(|side| SESSIONS.with_label_values(&[side.name()]).get())
        .iter()
        .sum()
}
