//! Collects the console's data from the metadata group, the storage nodes and the engines.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use sextant_node::http_get;
use sextant_redo::{NodeId, VolumeId};
use tokio::task::JoinSet;

use crate::vitals::VitalsRequest;
use crate::{ClusterView, FAILOVER_ALERT_THRESHOLD, MetaClient, Result, WriterInfo, recent_failover_counts};

/// The timeout for a request to a storage node or an engine.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for a request to the metadata group.
pub(super) const GROUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Collects everything that the console shows, as JSON. A process that does not respond appears as null.
pub(super) async fn gather(client: &MetaClient, token: Option<&str>) -> Result<Value> {
    let client = client.with_call_timeout(GROUP_TIMEOUT);
    let view = client.cluster().await?;
    // A leader of an older build has no event history.
    let events = client.events().await.unwrap_or_default();
    let (nodes, writers) = tokio::join!(ask_nodes(&view), ask_writers(&view, token));
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64);
    let mut failovers = recent_failover_counts(&events, now_ms);
    failovers.retain(|_, count| *count >= FAILOVER_ALERT_THRESHOLD);
    let health = client.vitals(VitalsRequest::Leader).await.ok().and_then(|leader| leader.findings);
    Ok(json!({
        "view": view, "events": events, "nodes": nodes, "writers": writers, "repeated_failovers": failovers,
        "health": health,
    }))
}

async fn ask_nodes(view: &ClusterView) -> BTreeMap<NodeId, Value> {
    let mut asking = JoinSet::new();
    for node in view.nodes.iter().filter(|node| node.alive) {
        let (id, http) = (node.id, node.http.to_string());
        asking
            .spawn(async move { Some((id, http_get::health(&http, TIMEOUT).await.ok()?["detail"].take())) });
    }
    asking.join_all().await.into_iter().flatten().collect()
}

async fn ask_writers(view: &ClusterView, token: Option<&str>) -> BTreeMap<VolumeId, Value> {
    let mut asking = JoinSet::new();
    for volume in &view.volumes {
        let Some(WriterInfo { http, .. }) = volume.writer.clone() else { continue };
        let (id, token) = (volume.id, token.map(str::to_owned));
        asking.spawn(async move { (id, ask_writer(&http, token.as_deref()).await) });
    }
    asking.join_all().await.into_iter().collect()
}

async fn ask_writer(http: &str, token: Option<&str>) -> Value {
    let (health, metrics, activity) = tokio::join!(
        http_get::health(http, TIMEOUT),
        http_get::metrics(http, TIMEOUT),
        http_get::get_json_authenticated(http, "/activity", token, TIMEOUT),
    );
    let metrics = metrics.unwrap_or_default();
    let metric = |name: &str| {
        let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.and_then(|value| value.parse::<f64>().ok())
    };
    let (sessions, error) = match activity {
        Ok(mut activity) => (activity["sessions"].take(), activity["error"].take()),
        Err(error) => (Value::Null, error.into()),
    };
    json!({
        "health": health.ok().map(|mut health| health["detail"].take()),
        "commits": metric("sextant_engine_commits_total"),
        "oldest_wait_s": metric("sextant_volume_oldest_commit_wait_seconds"),
        "sessions": sessions,
        "sessions_error": error,
    })
}
