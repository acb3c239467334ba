//! Takes a snapshot of the cluster: first the metadata view, then every storage node's segment states.

use std::collections::BTreeMap;
use std::time::Instant;

use sextant_meta::{ClusterView, MetaClient, MetaError, NodeInfo, PgInfo, VolumeInfo};
use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, SegmentId};
use sextant_segment_store::admin::{AdminClient, AdminError};
use sextant_volume::quorum::QuorumSet;
use tokio::task::JoinSet;

use super::TIMEOUT;

/// One node's segment states, or the error from querying it.
pub(crate) type States = Result<BTreeMap<SegmentId, SegmentState>, String>;

/// Admin connections to all reachable storage nodes.
pub(crate) struct Nodes {
    clients: BTreeMap<NodeId, Result<AdminClient, String>>,
}

impl Nodes {
    /// Connects to all nodes concurrently.
    pub(crate) async fn connect(view: &ClusterView) -> Nodes {
        let mut connecting = JoinSet::new();
        for NodeInfo { id, addr, .. } in &view.nodes {
            let (cluster, id, addr) = (view.cluster, *id, *addr);
            connecting.spawn(async move {
                let client = AdminClient::connect(addr, cluster, id, TIMEOUT).await;
                (id, client.map_err(|error| error.to_string()))
            });
        }
        Nodes { clients: connecting.join_all().await.into_iter().collect() }
    }

    /// Queries all nodes' segment states concurrently. Broken connections are not reopened.
    pub(crate) async fn states(&mut self) -> BTreeMap<NodeId, States> {
        let mut asking = JoinSet::new();
        let mut states = BTreeMap::new();
        for (id, client) in std::mem::take(&mut self.clients) {
            match client {
                Ok(mut client) => {
                    asking.spawn(async move {
                        let states = client.status().await;
                        (id, client, states)
                    });
                }
                Err(why) => {
                    states.insert(id, Err(why.clone()));
                    self.clients.insert(id, Err(why));
                }
            }
        }
        for (id, client, answer) in asking.join_all().await {
            let answer = answer.map_err(|error: AdminError| error.to_string());
            self.clients.insert(id, answer.as_ref().map(|_| client).map_err(Clone::clone));
            let by_segment =
                |all: Vec<SegmentState>| all.into_iter().map(|state| (state.segment, state)).collect();
            states.insert(id, answer.map(by_segment));
        }
        states
    }

    /// Returns the connection to a node.
    pub(crate) fn client(&mut self, node: NodeId) -> Option<&mut AdminClient> {
        self.clients.get_mut(&node)?.as_mut().ok()
    }
}

/// The cluster, or the single volume, to verify.
pub(crate) struct Scope {
    pub(crate) meta: MetaClient,
    /// If set, only this volume is verified.
    pub(crate) volume: Option<String>,
}

impl Scope {
    async fn view(&self) -> Result<ClusterView, MetaError> {
        let mut view = self.meta.cluster().await?;
        if let Some(name) = &self.volume {
            view.volumes.retain(|volume| volume.name == *name);
            if view.volumes.is_empty() {
                return Err(MetaError::UnknownVolume { name: name.clone() });
            }
        }
        Ok(view)
    }
}

/// A snapshot of the metadata service's view and of every node's segment states, taken in that order.
pub(crate) struct ClusterSnapshot {
    pub(crate) asked: Instant,
    pub(crate) answered: Instant,
    pub(crate) view: ClusterView,
    pub(crate) states: BTreeMap<NodeId, States>,
}

/// A protection group's state in a snapshot.
pub(crate) struct Group<'a> {
    pub(crate) volume: &'a VolumeInfo,
    pub(crate) info: &'a PgInfo,
    pub(crate) segment: SegmentId,
    /// The copies that answered.
    pub(crate) copies: Vec<(NodeId, SegmentState)>,
    /// Error messages for the members that did not answer.
    pub(crate) silent: Vec<String>,
}

impl ClusterSnapshot {
    /// Takes a snapshot of the cluster.
    pub(crate) async fn take(scope: &Scope) -> Result<ClusterSnapshot, MetaError> {
        let asked = Instant::now();
        let view = scope.view().await?;
        let answered = Instant::now();
        let states = Nodes::connect(&view).await.states().await;
        Ok(ClusterSnapshot { asked, answered, view, states })
    }

    /// Returns the protection groups of all volumes.
    pub(crate) fn groups(&self) -> impl Iterator<Item = Group<'_>> {
        let volumes = self.view.volumes.iter();
        volumes.flat_map(|volume| volume.pgs.iter().map(|info| Group::new(volume, info, &self.states)))
    }

    /// Returns the reported state of the copy of `segment` on `node`.
    pub(crate) fn copy(&self, node: NodeId, segment: SegmentId) -> Option<&SegmentState> {
        self.states.get(&node)?.as_ref().ok()?.get(&segment)
    }
}

impl<'a> Group<'a> {
    /// Returns a protection group with the reported states of its copies.
    pub(crate) fn new(
        volume: &'a VolumeInfo,
        info: &'a PgInfo,
        states: &BTreeMap<NodeId, States>,
    ) -> Group<'a> {
        let segment = SegmentId { volume: volume.id, pg: info.pg };
        let (mut copies, mut silent) = (Vec::new(), Vec::new());
        for member in &info.members {
            let reported = match states.get(&member.node) {
                None => Err("the node is not registered".to_owned()),
                Some(Err(why)) => Err(why.clone()),
                Some(Ok(states)) => states
                    .get(&segment)
                    .ok_or_else(|| format!("the node has no segment of group {}", info.pg)),
            };
            match reported {
                Ok(state) => copies.push((member.node, state.clone())),
                Err(why) => silent.push(format!("node {}: {why}", member.node)),
            }
        }
        Group { volume, info, segment, copies, silent }
    }

    /// Returns the copies at the newest volume epoch. Copies at older epochs may hold records that have since been truncated.
    fn current(&self) -> impl Iterator<Item = &(NodeId, SegmentState)> {
        let newest = self.copies.iter().map(|(_, state)| state.epochs.volume).max();
        self.copies.iter().filter(move |(_, state)| Some(state.epochs.volume) == newest)
    }

    /// Returns an upper bound on the LSNs that have reached a write quorum, or `None` if too few copies answered.
    pub(crate) fn quorum_scl(&self) -> Option<Lsn> {
        let place = |node: NodeId| self.info.members.iter().position(|member| member.node == node);
        let mut scls = vec![Lsn::MAX; self.info.members.len()];
        for (node, state) in self.current() {
            scls[place(*node)?] = state.scl;
        }
        let quorums = QuorumSet::for_group(self.info, |node| place(node).unwrap_or_default());
        Some(quorums.write.quorum_lsn(&scls)).filter(|point| *point < Lsn::MAX)
    }

    /// Returns the copy with the highest SCL among those at the newest volume epoch.
    pub(crate) fn best(&self) -> Option<&(NodeId, SegmentState)> {
        self.current().max_by_key(|(_, state)| state.scl)
    }
}
