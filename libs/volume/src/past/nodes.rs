//! Sends requests to a volume's storage nodes from a process that is not its writer, pipelined over one connection per node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_node::cluster_transport;
use sextant_node::net::FrameReader;
use sextant_redo::wire::{PeerKind, Reply, Request, SegmentState};
use sextant_redo::{ClusterId, NodeId, PgId, TruncationRange, VolumeId, frame};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

/// The timeout for connecting to a node, and for each reply.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The states of a volume's copies.
pub(super) type States = BTreeMap<(PgId, NodeId), SegmentState>;

/// Returns the truncation list of the newest opening that any copy knows.
pub(super) fn newest_openings(states: &States) -> &[TruncationRange] {
    let lists = states.values().map(|state| &state.truncations[..]);
    lists.max_by_key(|list| list.last().map(|range| range.epoch)).unwrap_or_default()
}

/// The nodes that hold copies of a volume.
pub(super) struct Nodes {
    cluster: ClusterId,
    volume: VolumeId,
    addrs: BTreeMap<NodeId, SocketAddr>,
    timeout: Duration,
}

impl Nodes {
    pub(super) fn of(view: &ClusterView, volume: &VolumeInfo) -> Nodes {
        let members = volume.pgs.chunk_by(|a, b| a.members == b.members).flat_map(|run| &run[0].members);
        Nodes {
            cluster: view.cluster,
            volume: volume.id,
            addrs: members.map(|member| (member.node, member.addr)).collect(),
            timeout: TIMEOUT,
        }
    }

    /// Like `of`, but includes the nodes that are not members, and waits `timeout` for each.
    pub(super) fn of_cluster(view: &ClusterView, volume: &VolumeInfo, timeout: Duration) -> Nodes {
        let addrs = view.nodes.iter().map(|node| (node.id, node.addr)).collect();
        Nodes { cluster: view.cluster, volume: volume.id, addrs, timeout }
    }

    /// Returns the states of the copies on all nodes that respond.
    pub(super) async fn states(&self) -> States {
        let answers = self.call_all(self.addrs.keys().map(|node| (*node, Request::Status))).await;
        let of_node = |(node, reply)| match reply {
            Reply::Status(states) => {
                states.into_iter().map(|state| ((state.segment.pg, node), state)).collect()
            }
            _ => Vec::new(),
        };
        answers
            .into_iter()
            .flat_map(of_node)
            .filter(|(_, state)| state.segment.volume == self.volume)
            .collect()
    }

    /// Sends the requests and returns the replies that arrived, in no particular order.
    pub(super) async fn call_all(
        &self,
        requests: impl IntoIterator<Item = (NodeId, Request)>,
    ) -> Vec<(NodeId, Reply)> {
        let mut by_node = BTreeMap::<NodeId, Vec<Request>>::new();
        requests.into_iter().for_each(|(node, request)| by_node.entry(node).or_default().push(request));
        let ask = async |(node, requests): (NodeId, Vec<Request>)| {
            let replies = self.ask_node(node, &requests).await.unwrap_or_default();
            replies.into_iter().map(|reply| (node, reply)).collect::<Vec<_>>()
        };
        join_all(by_node.into_iter().map(ask)).await.into_iter().flatten().collect()
    }

    async fn ask_node(&self, node: NodeId, requests: &[Request]) -> Option<Vec<Reply>> {
        let (read, mut write) =
            cluster_transport::connect_within(*self.addrs.get(&node)?, self.timeout).await.ok()?.into_split();
        let hello = Request::Hello { cluster: self.cluster, node, peer: PeerKind::Admin };
        let mut out = Vec::new();
        for (id, request) in (1..).zip(std::iter::once(&hello).chain(requests)) {
            frame::encode(&mut out, request.kind(), id, &request.payload());
        }
        let receive = async {
            let (mut read, mut replies) = (FrameReader::new(read), Vec::new());
            while replies.len() <= requests.len() {
                let answer =
                    timeout(self.timeout, read.expect_next()).await.ok().and_then(Result::ok).ok_or(())?;
                replies.push(Reply::decode(answer.kind, &answer.payload).map_err(drop)?);
            }
            Ok::<_, ()>(replies)
        };
        let ((), mut replies) =
            tokio::try_join!(async { write.write_all(&out).await.map_err(drop) }, receive).ok()?;
        matches!(replies.remove(0), Reply::Hello { .. }).then_some(replies)
    }
}
