//! Uses `/health` to check whether storage nodes have caught up with their peers.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;
use sextant_node::http_get;
use tokio::task::JoinSet;

use crate::cluster::{Cluster, STORAGE_NODE_COUNT};

/// The timeout for a health request.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(1);

/// A segment, as volume and protection group.
type Segment = (u64, u64);
/// A copy's log position: volume epoch, then SCL.
type CopyPosition = (u64, u64);
/// For each segment, the position of the most complete copy when the fault ended. Copies with an older epoch are ignored, because
/// their extra log may have been truncated.
pub(crate) type Target = BTreeMap<Segment, CopyPosition>;

/// Whether the nodes in `victims` have caught up with `target`, which the first call sets to the positions of the most complete
/// peers. Log that recovery has truncated since then is not required.
pub(crate) async fn done(cluster: &Cluster, victims: &[usize], target: &mut Option<Target>) -> bool {
    let nodes = fetch_positions(cluster).await;
    let mut best = Target::new();
    for (segment, place) in nodes.values().flatten() {
        let known = best.entry(*segment).or_default();
        *known = (*known).max(*place);
    }
    let target = target.get_or_insert_with(|| best.clone());
    // In a run with backups, copies move and volumes are created and dropped, so ask the metadata service which copies each node
    // must have. Copies that were never created are skipped, because only an engine creates them.
    let view = match &cluster.tools {
        Some(tools) => Some(tools.meta.with_call_timeout(TIMEOUT).cluster().await),
        None => None,
    };
    let Ok(view) = view.transpose() else { return false };
    let is_due = |victim: usize, (volume, pg): &Segment| {
        let Some(view) = &view else { return true };
        let http = cluster.node_http_address(victim);
        let node = view.nodes.iter().find(|node| node.http.to_string() == http).map(|node| node.id);
        let group = view
            .volumes
            .iter()
            .find(|known| known.id.0 == *volume)
            .and_then(|known| known.pgs.get(*pg as usize));
        group.is_some_and(|group| {
            group.members.iter().any(|member| Some(member.node) == node && member.created)
        })
    };
    victims.iter().all(|victim| {
        let Some(copies) = nodes.get(victim) else { return false };
        target.iter().filter(|(segment, _)| is_due(*victim, segment)).all(|(segment, wanted)| {
            let needed = best.get(segment).map_or(*wanted, |now| (*now).min(*wanted));
            copies.get(segment).is_some_and(|place| *place >= needed)
        })
    })
}

/// Returns the positions of the copies on every node that responds and is healthy.
async fn fetch_positions(cluster: &Cluster) -> BTreeMap<usize, Target> {
    let mut asking = JoinSet::new();
    for node in 0..STORAGE_NODE_COUNT {
        let address = cluster.node_http_address(node);
        asking.spawn(async move { (node, http_get::health(&address, TIMEOUT).await) });
    }
    let answers = asking.join_all().await.into_iter();
    answers.filter_map(|(node, health)| Some((node, places(&health.ok()?)?))).collect()
}

fn places(health: &Value) -> Option<Target> {
    if health["ok"] != true {
        return None;
    }
    let place = |segment: &Value| {
        let name = (segment["volume"].as_u64()?, segment["pg"].as_u64()?);
        Some((name, (segment["epoch"].as_u64()?, segment["scl"].as_u64()?)))
    };
    health["detail"]["segments"].as_array()?.iter().map(place).collect()
}
