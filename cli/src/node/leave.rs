//! `sextant node resume` and `remove`.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_meta::{ClusterView, MetaClient};
use sextant_redo::{AzId, NodeId};

use super::{NodeError, Which, find};

/// The JSON output of `resume` and `remove`.
#[derive(Debug, Serialize)]
struct Outcome {
    node: NodeId,
    az: Option<AzId>,
    /// Number of protection group copies on the node.
    copies: usize,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// Nothing was changed: `--dry-run`.
    Planned,
    /// The node can receive copies again.
    Resumed,
    /// The node was removed from the cluster.
    Removed,
}

impl Display for Outcome {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Outcome { node, copies, state, .. } = self;
        match state {
            State::Planned => {
                write!(f, "storage node {node} holds {copies} copies; nothing was changed: --dry-run")
            }
            State::Resumed => write!(f, "storage node {node} can receive new copies again"),
            State::Removed => write!(
                f,
                "storage node {node} is removed from the cluster. Its process exits by itself; keep it from being started again, and delete its data \
                 folder when you like"
            ),
        }
    }
}

/// Runs `sextant node resume`.
pub(super) async fn resume(which: Which) -> Result<(), NodeError> {
    change(which, State::Resumed).await
}

/// Runs `sextant node remove`.
pub(super) async fn remove(which: Which) -> Result<(), NodeError> {
    change(which, State::Removed).await
}

async fn change(which: Which, to: State) -> Result<(), NodeError> {
    let Which { node, change } = which;
    let (client, id, dry_run) = (change.client()?, NodeId(node), change.dry_run);
    let view = client.cluster().await?;
    let az = match find(&view, id) {
        Ok(node) => Some(node.az),
        // An unlisted node may already have been removed. Send the request anyway, because the metadata group knows whether it
        // was.
        Err(_) if to == State::Removed && !dry_run => None,
        Err(error) => return Err(error),
    };
    let members = view.volumes.iter().flat_map(|volume| &volume.pgs).flat_map(|pg| &pg.members);
    let copies = members.filter(|member| member.node == id).count();
    if !dry_run {
        match to {
            State::Removed => client.remove_node(id).await?,
            _ => resume_node(&client, &view, id).await?,
        }
    }
    let state = if dry_run { State::Planned } else { to };
    Ok(change.ask.output.print(&Outcome { node: id, az, copies, state })?)
}

/// Ends maintenance or draining. Sends only the requests that apply, because an older metadata group may not support both.
async fn resume_node(client: &MetaClient, view: &ClusterView, id: NodeId) -> Result<(), NodeError> {
    let node = find(view, id)?;
    if node.maintenance_s.is_some() {
        client.set_maintenance_window(id, None).await?;
    }
    if node.draining || node.maintenance_s.is_none() {
        client.drain_node(id, false).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_says_what_is_left_to_do() {
        let outcome = Outcome { node: NodeId(9), az: Some(AzId(2)), copies: 0, state: State::Removed };
        assert!(outcome.to_string().contains("delete its data folder"), "{outcome}");
        let json = serde_json::to_value(&outcome).expect("JSON");
        assert_eq!((json["node"].as_u64(), json["state"].as_str()), (Some(9), Some("removed")));
    }
}
