//! Collects the status of every process in a cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_control::health::Inspector;
use sextant_health::{Limits, Report};
use sextant_meta::Standby;
use sextant_node::http_get;
use tokio::task::JoinSet;

use super::StatusError;

/// How long any one process may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Queries the cluster's processes concurrently and builds the report.
pub(crate) async fn collect(meta: Vec<SocketAddr>) -> Result<Report, StatusError> {
    Ok(Inspector::new(meta, Limits::default()).look().await?)
}

/// Returns the standbys' `/health` details by HTTP address.
pub(crate) async fn fetch_standby_health(standbys: &[Standby]) -> BTreeMap<String, serde_json::Value> {
    let mut asking = JoinSet::new();
    for Standby { http, .. } in standbys.iter().cloned() {
        asking.spawn(async move {
            let health = http_get::health(&http, TIMEOUT).await;
            (http, health.map(|health| health["detail"].clone()).unwrap_or_default())
        });
    }
    asking.join_all().await.into_iter().collect()
}
