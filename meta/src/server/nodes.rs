//! The leader's handlers for storage node registration and heartbeats.

use std::net::SocketAddr;

use sextant_redo::{ClusterId, FeatureLevel, NodeId};

use super::Member;
use super::requests::unexpected;
use crate::Result;
use crate::api::Reply;
use crate::raft::Group;
use crate::state::{Applied, Command, MetaState, NodeRecord};

impl Member {
    /// Registers a new storage node, or updates the address of a known one.
    pub(super) async fn register(
        &self,
        group: &Group,
        node: NodeRecord,
        cluster: Option<ClusterId>,
        (process, level): (Option<u64>, FeatureLevel),
    ) -> Result<Reply> {
        let term = group.read_barrier().await?;
        self.admit(&format!("storage node {} at {}", node.uuid, node.addr), level)?;
        let now = self.now();
        let led = self.leases().become_leader(term, now);
        let claim = |state: &MetaState| match state.nodes.iter().find(|(_, known)| known.uuid == node.uuid) {
            Some((id, known)) => {
                self.presence().check_registration((*id, known), (process, node.addr), led, now)
            }
            None => Ok(()),
        };
        self.store.read(claim).inspect_err(|refused| {
            if !refused.is_retryable() {
                tracing::warn!(uuid = node.uuid, %refused, "a second process was started on a copy of a storage node's data folder");
            }
        })?;
        match group.propose(Command::RegisterNode { node, cluster }).await? {
            Applied::Node(cluster, node) => {
                self.presence().registered(node, process, level, self.now());
                Ok(Reply::Node { cluster, node })
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Handles a storage node's heartbeat. Only a leader that recently heard from a quorum accepts it, because a partitioned
    /// leader would make nodes believe that the cluster sees them.
    pub(super) async fn heartbeat(
        &self,
        group: &Group,
        node: NodeId,
        (process, level): (Option<(u64, SocketAddr)>, FeatureLevel),
    ) -> Result<Reply> {
        let now = group.leadership();
        self.require_leader(&now)?;
        let known = || self.store.read(|state| state.nodes.contains_key(&node));
        if !now.confirmed || !known() {
            // The barrier also brings the local state up to date, before a node is told that it is not registered.
            group.read_barrier().await?;
        }
        let rival = self.store.read(|state| {
            let record = state.node(node)?;
            self.presence().record_heartbeat((node, record), process, (level, state.level), self.now())
        })?;
        Ok(if process.is_some() { Reply::Heard { rival } } else { Reply::Done })
    }
}
