//! Lists the primary and follower volumes with their replication lag.

use serde::Serialize;
use serde_json::Value;
use sextant_history::archive::LocalFuture;
use sextant_meta::vitals::VitalsRequest;
use sextant_meta::{MetaClient, VolumeInfo};

use super::{RegionError, engine_of, followers_of};
use crate::health::unless_older;

/// The replication state of a follower or primary volume.
#[derive(Debug, Serialize)]
pub struct ReplicationState {
    pub volume: String,
    /// `follower` or `primary`.
    pub role: &'static str,
    /// For a follower, the source volume and its cluster. For a primary, the engine that replicates from it.
    pub other: Option<String>,
    pub state: String,
    pub lag_ms: Option<f64>,
    pub lag_bytes: Option<u64>,
    /// For a primary, the follower lag in milliseconds above which commits wait.
    pub bound_ms: Option<u64>,
    pub problem: Option<String>,
}

/// Returns the state of every volume that is replicated from or to another region.
pub fn status(client: &MetaClient) -> LocalFuture<'_, Result<Vec<ReplicationState>, RegionError>> {
    Box::pin(async move {
        let view = client.cluster().await?;
        let followed = unless_older(client.vitals(VitalsRequest::Leader).await)?.followed;
        let mut volumes = Vec::new();
        for volume in &view.volumes {
            volumes.extend(lines(volume, &engine_of(volume).await, followed.contains(&volume.id)));
        }
        Ok(volumes)
    })
}

fn lines(volume: &VolumeInfo, engine: &Value, needs_follower: bool) -> Vec<ReplicationState> {
    let (bound_ms, region) = (volume.region.rpo_ms, &engine["region"]);
    let line = |role, other, state: &str| ReplicationState {
        volume: volume.name.clone(),
        role,
        other,
        state: state.to_owned(),
        lag_ms: None,
        lag_bytes: None,
        bound_ms,
        problem: None,
    };
    if let Some(follows) = &volume.region.follows {
        let other = format!("{} of cluster {}", follows.name, follows.cluster);
        let copied = region["pages"].as_u64().map(|pages| format!(", {pages} so far")).unwrap_or_default();
        let state = region["state"].as_str().unwrap_or("no engine has opened it");
        return vec![ReplicationState {
            lag_ms: region["lag_ms"].as_f64(),
            lag_bytes: region["lag_bytes"].as_u64(),
            problem: region["problem"].as_str().map(str::to_owned),
            ..line("follower", Some(other), &format!("{state}{copied}"))
        }];
    }
    let followed = followers_of(engine).map(|known| ReplicationState {
        lag_ms: known["lag_ms"].as_f64(),
        lag_bytes: known["lag_bytes"].as_u64(),
        ..line("primary", known["instance"].as_str().map(str::to_owned), "followed")
    });
    let mut lines: Vec<ReplicationState> = followed.collect();
    if lines.is_empty() && (needs_follower || bound_ms.is_some() || volume.region.left.is_some()) {
        let waits = "commits wait: a lag bound is set, and no follower in another region is connected";
        let lost = needs_follower.then_some("the region that follows it is not yet or no longer connected");
        lines.push(ReplicationState {
            problem: bound_ms.map(|_| waits).or(lost).map(str::to_owned),
            ..line("primary", None, "not followed")
        });
    }
    lines
}
