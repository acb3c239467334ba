//! Peer access over TCP. Each peer has one connection, opened on demand and reopened after a failure, and requests are multiplexed
//! on it by ID. Changes of membership are fetched from the metadata service every few seconds, and promptly
//! when a peer reports a newer one.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use sextant_meta::MetaClient;
use sextant_meta::topology::{GroupMembers, KnownGroups};
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, WriteHalf};
use sextant_node::net::FrameReader;
use sextant_node::tick;
use sextant_redo::wire::{PeerKind, Reply, Request};
use sextant_redo::{
    ClusterId, FeatureLevel, MembershipEpoch, NodeId, SegmentId, SegmentKind, VolumeId, frame,
};
use tokio::io::AsyncWriteExt;
use tokio::sync::{Mutex, Notify, oneshot};
use tokio::task::{AbortHandle, spawn_local};

use super::{Membership, PeerError, Peers};
use crate::disk::LocalFuture;

/// The timeout for a request to a peer, after which another peer is tried.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval between membership refreshes.
const REFRESH: Duration = Duration::from_secs(5);
/// The minimum interval between membership refreshes, however often peers report that it is stale.
const REFRESH_MIN: Duration = Duration::from_millis(250);
/// The minimum refresh interval grows by this much for each protection group in the cluster, because a
/// refresh costs more with many groups.
const REFRESH_PER_GROUP: Duration = Duration::from_micros(100);

/// A node without a heartbeat for this many milliseconds is considered down.
const SILENT_MS: u64 = 3000;

/// How long such a node is not asked again after a timeout. Each segment would otherwise wait for each lost
/// peer in turn.
const SILENT_PAUSE: Duration = Duration::from_secs(30);

/// The cluster state last reported by the metadata service.
#[derive(Debug, Default)]
struct View {
    groups: KnownGroups,
    /// How often `groups` has changed.
    changes: u64,
    /// The number of groups of all volumes.
    group_count: u32,
    /// The groups that each node has left, with their membership epochs.
    left: BTreeMap<NodeId, Vec<(SegmentId, MembershipEpoch)>>,
    addrs: BTreeMap<NodeId, SocketAddr>,
    /// Nodes from which the metadata leader has had no heartbeat for [`SILENT_MS`].
    silent: BTreeSet<NodeId>,
}

impl View {
    fn group(&self, segment: SegmentId) -> Option<&GroupMembers> {
        self.groups.get(segment.volume, segment.pg)
    }

    fn on_groups_changed(&mut self) {
        (self.changes, self.group_count, self.left) = (self.changes + 1, 0, BTreeMap::new());
        for (volume, pg, group) in self.groups.iter() {
            self.group_count += 1;
            for node in &group.former {
                self.left.entry(*node).or_default().push((SegmentId { volume, pg }, group.membership));
            }
        }
    }
}

/// The production implementation of `Peers`, over TCP and the metadata service.
pub struct TcpPeers {
    cluster: ClusterId,
    meta: MetaClient,
    view: RefCell<View>,
    links: RefCell<BTreeMap<NodeId, Rc<Mutex<Option<Link>>>>>,
    stale: Notify,
    /// When a request to each peer last timed out.
    timed_out: RefCell<BTreeMap<NodeId, Instant>>,
    levels: RefCell<BTreeMap<NodeId, FeatureLevel>>,
}

/// A connection to one peer.
struct Link {
    addr: SocketAddr,
    write: WriteHalf,
    calls: Rc<Calls>,
    reader: AbortHandle,
}

#[derive(Default)]
struct Calls {
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<Reply>>>,
    next: Cell<u64>,
    broken: Cell<bool>,
    /// The feature level of the last reply.
    level: Cell<FeatureLevel>,
}

impl Drop for Link {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

impl TcpPeers {
    /// Starts tracking the peers of a node in `cluster`, polling the metadata service until dropped. Must be called on the node's
    /// thread.
    #[must_use]
    pub fn start(cluster: ClusterId, meta: MetaClient) -> Rc<TcpPeers> {
        let peers = Rc::new(TcpPeers {
            cluster,
            meta,
            view: RefCell::default(),
            links: RefCell::default(),
            stale: Notify::new(),
            timed_out: RefCell::default(),
            levels: RefCell::default(),
        });
        let weak = Rc::downgrade(&peers);
        spawn_local(async move {
            while let Some(peers) = weak.upgrade() {
                peers.look().await;
                let pause = (REFRESH_PER_GROUP * peers.view.borrow().group_count).clamp(REFRESH_MIN, REFRESH);
                let earliest = tokio::time::Instant::now() + pause;
                let _ = tokio::time::timeout(tick::until_next(REFRESH), peers.stale.notified()).await;
                tokio::time::sleep_until(earliest).await;
            }
        });
        peers
    }

    async fn look(&self) {
        // If the service is unreachable, keep the last view. That is safe, because a node that is no longer a
        // member rejects requests.
        let known = self.view.borrow().groups.version();
        let Ok(view) = self.meta.topology(known).await else { return };
        if view.cluster != self.cluster {
            return tracing::warn!(theirs = %view.cluster, "the metadata service belongs to another cluster; ignoring it");
        }
        let mut ours = self.view.borrow_mut();
        ours.addrs = view.nodes.iter().map(|node| (node.id, node.addr)).collect();
        let silent = view.nodes.iter().filter(|node| node.silent_ms.is_some_and(|ms| ms >= SILENT_MS));
        ours.silent = silent.map(|node| node.id).collect();
        if ours.groups.apply(view.groups) {
            ours.on_groups_changed();
        }
    }

    /// Whether the last cluster view shows `node` as down, or as no longer a full member of the segment's group.
    pub(crate) fn is_gone(&self, segment: SegmentId, node: NodeId) -> bool {
        let view = self.view.borrow();
        view.silent.contains(&node)
            || view.group(segment).is_some_and(|group| !group.members.contains(&(node, SegmentKind::Full)))
    }

    async fn ask(&self, node: NodeId, request: &Request) -> Result<Reply, PeerError> {
        let unreachable = |why: String| PeerError::Unreachable { node, why };
        let addr = self.view.borrow().addrs.get(&node).copied();
        let addr = addr.ok_or_else(|| unreachable("its address is not known".into()))?;
        let link = self.links.borrow_mut().entry(node).or_default().clone();
        let answer = {
            let mut link = link.lock().await;
            if link.as_ref().is_none_or(|link| link.addr != addr || link.calls.broken.get()) {
                *link = None;
                *link = Some(connect(self.cluster, node, addr).await.map_err(unreachable)?);
            }
            let Some(open) = link.as_mut() else {
                return Err(unreachable("no connection".into()));
            };
            self.levels.borrow_mut().insert(node, open.calls.level.get());
            match open.send(request).await {
                Ok(answer) => answer,
                Err(why) => {
                    *link = None;
                    return Err(unreachable(why));
                }
            }
        };
        answer.await.map_err(|_| unreachable("the connection broke".into()))
    }
}

impl Link {
    async fn send(&mut self, request: &Request) -> Result<oneshot::Receiver<Reply>, String> {
        let id = self.calls.next.get();
        self.calls.next.set(id + 1);
        let (sender, receiver) = oneshot::channel();
        self.calls.waiting.borrow_mut().insert(id, sender);
        let mut bytes = Vec::new();
        frame::encode(&mut bytes, request.kind(), id, &request.payload());
        self.write.write_all(&bytes).await.map_err(|error| error.to_string())?;
        Ok(receiver)
    }
}

async fn connect(cluster: ClusterId, node: NodeId, addr: SocketAddr) -> Result<Link, String> {
    let stream =
        cluster_transport::connect_within(addr, CALL_TIMEOUT).await.map_err(|error| error.to_string())?;
    let (read, write) = stream.into_split();
    let calls = Rc::new(Calls::default());
    let reader = spawn_local(read_replies(FrameReader::new(read), calls.clone())).abort_handle();
    let mut link = Link { addr, write, calls, reader };
    let hello = Request::Hello { cluster, node, peer: PeerKind::Storage };
    match link.send(&hello).await?.await {
        Ok(Reply::Hello { cluster: theirs, node: who }) if (theirs, who) == (cluster, node) => Ok(link),
        Ok(other) => Err(format!("the peer answered Hello with {other:?}")),
        Err(_) => Err("it closed the connection".into()),
    }
}

async fn read_replies(mut reader: FrameReader<ReadHalf>, calls: Rc<Calls>) {
    while let Ok(Some(frame)) = reader.next().await {
        let Ok(reply) = Reply::decode(frame.kind, &frame.payload) else { break };
        calls.level.set(frame.level);
        let waiting = calls.waiting.borrow_mut().remove(&frame.request);
        if let Some(waiting) = waiting {
            // Sending fails only if the caller has stopped waiting.
            let _ = waiting.send(reply);
        }
    }
    calls.broken.set(true);
    // Dropping the senders fails all pending calls.
    calls.waiting.borrow_mut().clear();
}

impl Peers for TcpPeers {
    fn members(&self, segment: SegmentId) -> Option<Membership> {
        let view = self.view.borrow();
        let group = view.group(segment)?;
        let members = group.members.iter().map(|(node, _)| *node).collect();
        let full = group.members.iter().filter(|(_, kind)| kind.is_full()).map(|(node, _)| *node).collect();
        Some(Membership { epoch: group.membership, members, full })
    }

    fn membership_changes(&self) -> Option<u64> {
        Some(self.view.borrow().changes)
    }

    fn dropped(&self, volumes: Vec<VolumeId>) -> LocalFuture<'_, Vec<VolumeId>> {
        Box::pin(async move { self.meta.dropped_volumes(self.cluster, &volumes).await.unwrap_or_default() })
    }

    fn left(&self, node: NodeId) -> Vec<(SegmentId, MembershipEpoch)> {
        self.view.borrow().left.get(&node).cloned().unwrap_or_default()
    }

    fn copy_is_gone(&self, node: NodeId, segment: SegmentId, epoch: MembershipEpoch) -> LocalFuture<'_, ()> {
        Box::pin(async move {
            let SegmentId { volume, pg } = segment;
            match self.meta.report_segment_deleted(volume, pg, epoch, node).await {
                Ok(()) => tracing::info!(?segment, "segment deleted; this node may rejoin its group"),
                Err(error) => {
                    tracing::debug!(?segment, %error, "cannot report the removed copy to the metadata service yet")
                }
            }
            self.refresh();
        })
    }

    fn level_of(&self, node: NodeId) -> FeatureLevel {
        self.levels.borrow().get(&node).copied().unwrap_or_default()
    }

    fn refresh(&self) {
        self.stale.notify_one();
    }

    fn call(&self, node: NodeId, request: Request) -> LocalFuture<'_, Result<Reply, PeerError>> {
        Box::pin(async move {
            let has_timed_out =
                self.timed_out.borrow().get(&node).is_some_and(|at| at.elapsed() < SILENT_PAUSE);
            if has_timed_out && self.view.borrow().silent.contains(&node) {
                return Err(PeerError::TimedOut { node });
            }
            let asked = Instant::now();
            let answer = tokio::time::timeout(CALL_TIMEOUT, self.ask(node, &request)).await;
            if asked.elapsed() >= CALL_TIMEOUT {
                self.timed_out.borrow_mut().insert(node, Instant::now());
            }
            match answer {
                Ok(Ok(Reply::Error(error))) => Err(PeerError::Refused { node, error }),
                Ok(answer) => answer,
                Err(_) => {
                    // A late reply could still arrive on this connection, so make the next call reconnect.
                    self.links.borrow_mut().remove(&node);
                    Err(PeerError::TimedOut { node })
                }
            }
        })
    }
}
