//! Gives the bank's volume limits, and checks that they outlast all faults. They are high enough for the bank.

use std::time::{Duration, Instant};

use sextant_node::http_get;

use crate::cluster::Cluster;
use crate::report::Report;
use crate::storm::START_LIMIT;

const SIZE_BYTES: u64 = 64 << 30;
const WRITE_BYTES_PER_S: u64 = 8 << 20;

async fn writer_metric(cluster: &Cluster, name: &str) -> Option<u64> {
    let value = http_get::metric(&cluster.writer_http_address(), name, START_LIMIT).await;
    value.ok().flatten().map(|value| value as u64)
}

/// Sets the limits once the bank is loaded, and notes how much of that load was compressed.
pub(crate) async fn set(cluster: &Cluster, report: &mut Report) {
    let (size, rate) = (SIZE_BYTES.to_string(), WRITE_BYTES_PER_S.to_string());
    let words = ["volume", "limit", "main", "--size", size.as_str(), "--write-rate", rate.as_str()];
    if let Err(why) = cluster.admin().json(&words).await {
        report.finding(format!("the volume's limits could not be set: {why}"));
    }
    let saved = writer_metric(cluster, "sextant_volume_compression_saved_bytes_total").await;
    report.events("KiB of the initial load saved by compression", saved.unwrap_or(0) >> 10);
}

/// Checks that the present writer has both limits.
pub(crate) async fn check(cluster: &Cluster, report: &mut Report) {
    let deadline = Instant::now() + START_LIMIT;
    for (name, expected) in [
        ("sextant_volume_size_limit_bytes", SIZE_BYTES),
        ("sextant_volume_write_rate_limit_bytes", WRITE_BYTES_PER_S),
    ] {
        while writer_metric(cluster, name).await != Some(expected) {
            if Instant::now() > deadline {
                return report.finding(format!("the writer's {name} is not {expected} after the faults"));
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
    report.event("the volume kept its limits");
}
