//! The router's Prometheus metrics. Every name starts with `sextant_router_`.

use std::sync::LazyLock;

use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, register_histogram,
    register_int_counter, register_int_counter_vec, register_int_gauge, register_int_gauge_vec,
};

use crate::conversation::Resolution;
use crate::conversation::placement::Reason;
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

fn gauge(name: &str, help: &str) -> IntGauge {
    register_int_gauge!(name, help).expect("registered once")
}

pub(crate) static POOL_CONNECTIONS: LazyLock<IntGauge> = LazyLock::new(|| {
    gauge(
        "sextant_router_pool_connections",
        "Engine connections that pools have opened, including pinned ones",
    )
});

pub(crate) static POOL_PINNED: LazyLock<IntGauge> = LazyLock::new(|| {
    gauge("sextant_router_pool_pinned", "Sessions that keep an engine connection although pooling is on")
});

pub(crate) static POOL_WAITING: LazyLock<IntGauge> =
    LazyLock::new(|| gauge("sextant_router_pool_waiting", "Clients that wait for a pooled connection"));

pub(crate) static POOL_WAIT: LazyLock<Histogram> = LazyLock::new(|| {
    let buckets = (0..10).map(|n| 0.0005 * 4f64.powi(n)).collect();
    let help = "Time that a client waited in the queue for a pooled connection";
    register_histogram!(HistogramOpts::new("sextant_router_pool_wait_seconds", help).buckets(buckets))
        .expect("registered once")
});

pub(crate) static POOL_REFUSED: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let help = "Requests that got no pooled connection, by reason";
    register_int_counter_vec!("sextant_router_pool_refused_total", help, &["reason"])
        .expect("registered once")
});

static INTERRUPTED: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let help = "Requests that were in flight when their engine was lost, by outcome";
    register_int_counter_vec!("sextant_router_interrupted_total", help, &["outcome"])
        .expect("registered once")
});

const OUTCOMES: [(Resolution, &str); 4] = [
    (Resolution::Resent, "resent"),
    (Resolution::RolledBack, "rolled_back"),
    (Resolution::Committed, "committed"),
    (Resolution::Unknown, "unknown"),
];

pub(crate) fn count_interrupted(resolution: Resolution) {
    if let Some((_, outcome)) = OUTCOMES.iter().find(|(one, _)| *one == resolution) {
        INTERRUPTED.with_label_values(&[outcome]).inc();
    }
}

/// The counters of placements, in the order of [`Reason::LABELS`].
static PLACEMENTS: LazyLock<[IntCounter; 7]> = LazyLock::new(|| {
    let help = "Transactions under sextant.route_reads, by the engine that ran them and the reason";
    let all = register_int_counter_vec!("sextant_router_placements_total", help, &["engine", "reason"])
        .expect("registered once");
    Reason::LABELS.map(|(reason, label)| {
        all.with_label_values(&[if reason == Reason::Accepted { "replica" } else { "writer" }, label])
    })
});

pub(crate) fn count_placement(reason: Reason) {
    Reason::LABELS
        .iter()
        .zip(&*PLACEMENTS)
        .filter(|((one, _), _)| *one == reason)
        .for_each(|(_, counter)| counter.inc());
}

pub(crate) static WEB_REQUESTS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    register_int_counter_vec!(
        "sextant_router_web_requests_total",
        "Requests on the web port, by HTTP status",
        &["status"]
    )
    .expect("registered once")
});

pub(crate) static WEB_SECONDS: LazyLock<Histogram> = LazyLock::new(|| {
    let buckets = (0..10).map(|n| 0.000_25 * 4f64.powi(n)).collect();
    let help = "Time from the headers of a request on the web port to the start of its response";
    register_histogram!(HistogramOpts::new("sextant_router_web_request_seconds", help).buckets(buckets))
        .expect("registered once")
});

pub(crate) static WEB_SOCKETS: LazyLock<IntGauge> =
    LazyLock::new(|| gauge("sextant_router_web_sockets", "Open WebSocket connections"));

pub(crate) static WEB_MEMORY: LazyLock<IntGauge> = LazyLock::new(|| {
    gauge("sextant_router_web_memory_bytes", "Memory that HTTP requests and responses have reserved")
});

/// Registers all metrics, so that they are exported before their first use.
pub(crate) fn register() {
    for side in [RouterPort::Writer, RouterPort::Reader] {
        SESSIONS.with_label_values(&[side.name()]);
    }
    for reason in ["queue_full", "timeout"] {
        POOL_REFUSED.with_label_values(&[reason]);
    }
    for (_, outcome) in OUTCOMES {
        INTERRUPTED.with_label_values(&[outcome]);
    }
    for gauge in [&POOL_CONNECTIONS, &POOL_PINNED, &POOL_WAITING, &WEB_SOCKETS, &WEB_MEMORY] {
        LazyLock::force(gauge);
    }
    WEB_REQUESTS.with_label_values(&["200"]);
    LazyLock::force(&WEB_SECONDS);
    LazyLock::force(&PLACEMENTS);
    LazyLock::force(&POOL_WAIT);
    LazyLock::force(&MOVED);
    LazyLock::force(&HELD);
    LazyLock::force(&GIVEN_UP);
}

/// A guard that adds one to a gauge until it is dropped.
pub(crate) struct GaugeGuard(IntGauge);

impl GaugeGuard {
    pub(crate) fn new(gauge: &IntGauge) -> GaugeGuard {
        gauge.inc();
        GaugeGuard(gauge.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Counts a new session on the port `side`.
pub(crate) fn session(side: RouterPort) -> GaugeGuard {
    GaugeGuard::new(&SESSIONS.with_label_values(&[side.name()]))
}

/// Returns the current number of sessions on both ports.
pub(crate) fn sessions() -> i64 {
    [RouterPort::Writer, RouterPort::Reader]
        .map(|side| SESSIONS.with_label_values(&[side.name()]).get())
        .iter()
        .sum()
}
