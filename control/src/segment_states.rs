//! Asks every storage node for the states of its segments.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::{ClusterView, NodeInfo};
use sextant_node::BoxFuture;
use sextant_redo::wire::SegmentState;
use sextant_redo::{ClusterId, NodeId};
use sextant_segment_store::admin::{AdminClient, AdminError};
use tokio::task::JoinSet;
use tokio::time::timeout;

/// How long a storage node may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// One node's segment states in the order of their IDs, or the reason that it did not answer.
pub type States = Result<Vec<SegmentState>, String>;

/// Returns each node's sorted segment states, or the error from querying it.
pub fn fetch_segment_states(view: &ClusterView) -> BoxFuture<'_, BTreeMap<NodeId, States>> {
    Box::pin(async move {
        let mut asking = JoinSet::new();
        for NodeInfo { id, addr, .. } in &view.nodes {
            let (cluster, id, addr) = (view.cluster, *id, *addr);
            asking.spawn(async move {
                let states = match timeout(TIMEOUT, ask_node(cluster, id, addr)).await {
                    Ok(states) => states.map_err(|error| error.to_string()),
                    Err(_) => Err(format!("no answer within {TIMEOUT:?}")),
                };
                (id, states)
            });
        }
        asking.join_all().await.into_iter().collect()
    })
}

async fn ask_node(
    cluster: ClusterId,
    node: NodeId,
    addr: SocketAddr,
) -> Result<Vec<SegmentState>, AdminError> {
    let mut states = AdminClient::connect(addr, cluster, node, TIMEOUT).await?.status().await?;
    states.sort_unstable_by_key(|state| state.segment);
    Ok(states)
}
