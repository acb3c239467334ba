//! Metrics for authentication and TLS.

use std::sync::LazyLock;
use std::time::{SystemTime, UNIX_EPOCH};

use prometheus::{
    Histogram, IntCounterVec, IntGauge, Opts, register_histogram, register_int_counter_vec,
    register_int_gauge,
};

use super::login::LoginFailure;

/// Logins that failed, by reason.
pub(super) static FAILURES: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new("sextant_sql_login_failures_total", "Failed logins, by reason");
    register_int_counter_vec!(opts, &["reason"]).expect("registered once")
});

/// TLS handshakes, by outcome.
pub(crate) static HANDSHAKES: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new(
        "sextant_sql_tls_handshakes_total",
        "TLS handshakes with clients, by outcome: done or failed",
    );
    register_int_counter_vec!(opts, &["outcome"]).expect("registered once")
});

pub(super) static PROVIDER_LOGINS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new(
        "sextant_sql_provider_logins_total",
        "Successful logins with a token or an LDAP password, by method",
    );
    register_int_counter_vec!(opts, &["method"]).expect("registered once")
});

pub(super) static KEY_LOADS: LazyLock<IntCounterVec> = LazyLock::new(|| {
    let opts = Opts::new(
        "sextant_sql_token_key_loads_total",
        "Attempts to load the keys of token issuers, by outcome: done or failed",
    );
    register_int_counter_vec!(opts, &["outcome"]).expect("registered once")
});

pub(super) static DIRECTORY_SECONDS: LazyLock<Histogram> = LazyLock::new(|| {
    register_histogram!("sextant_sql_ldap_seconds", "Time that a login waited for LDAP servers")
        .expect("registered once")
});

static CERTIFICATE_ENDS: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!(
        "sextant_sql_tls_certificate_end_seconds",
        "Unix time at which the server certificate for SQL clients expires; 0 without TLS"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup.
pub(crate) fn register() {
    LazyLock::force(&CERTIFICATE_ENDS);
    LoginFailure::ALL.iter().for_each(|why| _ = FAILURES.with_label_values(&[why.label()]));
    for outcome in ["done", "failed"] {
        HANDSHAKES.with_label_values(&[outcome]);
        KEY_LOADS.with_label_values(&[outcome]);
    }
    for method in ["jwt", "oauth", "ldap"] {
        PROVIDER_LOGINS.with_label_values(&[method]);
    }
    LazyLock::force(&DIRECTORY_SECONDS);
}

/// Publishes the expiry time of the server certificate.
pub(super) fn certificate_ends(at: Option<SystemTime>) {
    let seconds = at.and_then(|at| at.duration_since(UNIX_EPOCH).ok()).map_or(0, |since| since.as_secs());
    CERTIFICATE_ENDS.set(i64::try_from(seconds).unwrap_or(i64::MAX));
}
