//! Self-healing: each segment catches up and repairs itself from its peers, without a writer.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`gossip`] | compares state with peers and fetches missing epochs, truncation lists and log |
//! | [`copy`] | copies the changed pages from a peer when no peer retains the missing log |
//! | [`scrub`] | periodically rereads all data to detect corruption |
//! | [`mend`] | starts and retries the repair of all damage that is found |
//! | [`repair`] | replaces corrupt pages and log with a peer's copy |
//! | [`tail`] | lets a tail segment discard or skip log that every full segment has |
//! | [`dropped_copies`] | drops segments that have left their group or whose volume was dropped |
//! | [`generation`], [`stale_copies`] | notice a folder that was restored from an old copy, and repair it |
//! | [`quarantine`] | records removed copies that cannot be freed yet |
//! | [`blocks`] | rebuilds a lost page map block from a peer's images of its pages |
//!
//! The decision logic is in [`crate::core::gossip`], [`crate::core::copying`] and [`crate::core::tail`]. All of this is
//! rate-limited background work that never blocks an append.

mod blocks;
mod copy;
mod dropped_copies;
mod generation;
mod gossip;
mod mend;
mod quarantine;
mod repair;
mod scrub;
mod stale_copies;
mod tail;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::{Epochs, Reply, Request, SegmentError};
use sextant_redo::{Lsn, NodeId, SegmentId, SegmentKind};
use tokio::sync::oneshot;

use crate::admission::Admission;
use crate::context::Context;
use crate::core::gossip::schedule::Schedule;
use crate::core::gossip::turns::CopyTurns;
use crate::core::gossip::{Gossip, LocalState};
use crate::core::tail::PeerReports;
use crate::core::{CopyProgress, Entry, LogAddress};
use crate::log::NodeLog;
use crate::node::{Node, Segments};
use crate::pages::materializer::Materializer;
use crate::pages::node_pages::NodePages;
use crate::peers::{Loopback, PeerError, Peers};

pub use generation::{FolderWitness, GENERATION_FILE};
pub(crate) use repair::RepairRequests;

/// The maximum bytes fetched from a peer before its state is checked again.
const BURST_MAX: usize = 16 << 20;

/// Rate limits for catch-up from peers and for scrubbing.
#[derive(Debug, Clone, Copy)]
pub struct HealthOptions {
    /// Bytes per second that one segment may fetch from peers.
    pub copy_bytes_per_s: u64,
    /// The maximum read rate of scrubbing, in bytes per second.
    pub scrub_bytes_per_s: u64,
    /// The target duration of one scrub pass, if `scrub_bytes_per_s` allows.
    pub scrub_period: Duration,
}

/// Runtime overrides of the rates in [`HealthOptions`]. Zero means no override.
static COPY_BYTES_PER_S: AtomicU64 = AtomicU64::new(0);
static SCRUB_BYTES_PER_S: AtomicU64 = AtomicU64::new(0);

/// Sets [`HealthOptions::copy_bytes_per_s`] of all nodes in this process.
pub fn set_copy_rate(bytes_per_s: u64) {
    COPY_BYTES_PER_S.store(bytes_per_s, Ordering::Relaxed);
}

/// Sets [`HealthOptions::scrub_bytes_per_s`] of all nodes in this process.
pub fn set_scrub_rate(bytes_per_s: u64) {
    SCRUB_BYTES_PER_S.store(bytes_per_s, Ordering::Relaxed);
}

impl HealthOptions {
    fn copy_rate(&self) -> u64 {
        set_or(&COPY_BYTES_PER_S, self.copy_bytes_per_s)
    }

    /// Returns how many bytes may be fetched from a peer without pausing: the amount that the copy rate
    /// allows in 1/64 of a second. At least one part is always fetched.
    fn burst(&self) -> usize {
        usize::try_from(self.copy_rate() / 64).unwrap_or(usize::MAX).min(BURST_MAX)
    }

    fn scrub_rate(&self) -> u64 {
        set_or(&SCRUB_BYTES_PER_S, self.scrub_bytes_per_s)
    }
}

fn set_or(set: &AtomicU64, configured: u64) -> u64 {
    match set.load(Ordering::Relaxed) {
        0 => configured,
        set => set,
    }
}

/// The state shared by the gossip, scrub and repair tasks.
pub(crate) struct Health {
    context: Rc<Context>,
    segments: Segments,
    log: Rc<NodeLog>,
    pages: Rc<NodePages>,
    admission: Rc<Admission>,
    materializer: Rc<Materializer>,
    peers: Rc<dyn Peers>,
    loopback: Loopback,
    options: HealthOptions,
    gossip: RefCell<BTreeMap<SegmentId, Gossip>>,
    /// For each log-only (tail) segment, how much log its peers have reported having.
    heard: RefCell<BTreeMap<SegmentId, PeerReports>>,
    /// The segments with a gossip exchange in progress.
    talking: RefCell<BTreeSet<SegmentId>>,
    schedule: RefCell<Schedule>,
    copy_turns: RefCell<CopyTurns>,
    /// The page copies that this process has worked on and that have not ended.
    copies: RefCell<BTreeMap<SegmentId, copy::Progress>>,
    repairs: repair::Repairs,
    /// The page map blocks that are being rebuilt, by segment and block number.
    rebuilding: RefCell<BTreeSet<(SegmentId, u64)>>,
    /// A round-robin counter that selects the first peer to try for a repair.
    turn: Cell<usize>,
}

/// Starts the tasks. They end when the node fails.
pub fn start(node: &Rc<Node>, peers: Rc<dyn Peers>, options: HealthOptions) {
    start_healing(node, peers, options);
}

/// Like [`start`], and also checks whether the folder was restored from an old copy. The node refuses
/// requests until the returned receiver resolves.
pub fn start_with_witness(
    node: &Rc<Node>,
    peers: Rc<dyn Peers>,
    options: HealthOptions,
    witness: Rc<dyn FolderWitness>,
) -> oneshot::Receiver<()> {
    generation::start(start_healing(node, peers, options), witness)
}

fn start_healing(node: &Rc<Node>, peers: Rc<dyn Peers>, options: HealthOptions) -> Rc<Health> {
    let health = Rc::new(Health {
        context: node.context.clone(),
        segments: node.segments.clone(),
        log: node.log.clone(),
        pages: node.pages.clone(),
        admission: node.admission.clone(),
        materializer: node.materializer.clone(),
        peers,
        loopback: Loopback::connect(node.admission.clone()),
        options,
        gossip: RefCell::default(),
        heard: RefCell::default(),
        talking: RefCell::default(),
        schedule: RefCell::default(),
        copy_turns: RefCell::default(),
        copies: RefCell::default(),
        repairs: repair::Repairs::default(),
        rebuilding: RefCell::default(),
        turn: Cell::new(0),
    });
    node.materializer.reader.repairs.serve_by(&health);
    let host = node.context.host.clone();
    host.spawn(Box::pin(gossip::run(health.clone())));
    host.spawn(Box::pin(dropped_copies::run(health.clone())));
    host.spawn(Box::pin(mend::run(health.clone())));
    host.spawn(Box::pin(scrub::run(health.clone())));
    health
}

impl Health {
    /// Returns the other members of the segment's group, or none if this node is not a member.
    fn others(&self, segment: SegmentId) -> Vec<NodeId> {
        let me = self.context.identity.node;
        let members = self.peers.members(segment).map_or_else(Vec::new, |known| known.members);
        if members.contains(&me) {
            members.into_iter().filter(|node| *node != me).collect()
        } else {
            Vec::new()
        }
    }

    /// Returns whether `node` holds a full or a log-only (tail) copy of the segment.
    fn kind(&self, segment: SegmentId, node: NodeId) -> SegmentKind {
        let known = self.peers.members(segment);
        let tail = known.is_some_and(|known| known.members.contains(&node) && !known.full.contains(&node));
        if tail { SegmentKind::Tail } else { SegmentKind::Full }
    }

    /// Returns the IDs of this node's segments.
    fn segments(&self) -> Vec<SegmentId> {
        self.segments.borrow().segments().keys().copied().collect()
    }

    fn standing(&self, segment: SegmentId) -> Option<LocalState> {
        self.segments.borrow().segments().get(&segment).map(|slot| LocalState::from_segment(&slot.segment))
    }

    /// Returns the log address at which the segment was created. It distinguishes the segment from an earlier, dropped one with
    /// the same ID.
    fn birth(&self, segment: SegmentId) -> Result<LogAddress, PeerSyncError> {
        let birth = self.segments.borrow().creation_address(segment);
        birth.ok_or(PeerSyncError::Own(SegmentError::UnknownSegment { segment }))
    }

    /// Durably records copy progress, provided that the segment is still the incarnation created at `born`. A segment can be
    /// dropped and recreated at any time, and the new one must not be credited with pages that it never received.
    async fn record_copied(
        &self,
        (segment, born): (SegmentId, LogAddress),
        copied: CopyProgress,
    ) -> Result<(), PeerSyncError> {
        if self.birth(segment)? != born {
            return Err(PeerSyncError::Own(SegmentError::UnknownSegment { segment }));
        }
        self.loopback.write(Entry::Copied(segment, copied)).await?;
        Ok(())
    }

    async fn call(&self, node: NodeId, request: Request) -> Result<Reply, PeerError> {
        self.peers.call(node, request).await
    }

    /// Fetches whole batches with the log in `(after, up_to]` from a peer.
    async fn log_of(
        &self,
        peer: NodeId,
        (segment, epochs): (SegmentId, Epochs),
        (after, up_to): (Lsn, Lsn),
        max_bytes: u32,
    ) -> Result<Bytes, PeerSyncError> {
        let ask = Request::ReadLog { segment, epochs, after, up_to, max_bytes };
        match self.call(peer, ask).await? {
            Reply::Log { batches, .. } => Ok(batches),
            _ => Err(other_answer(peer)),
        }
    }

    /// Tries `attempt` with each peer in order until one succeeds, and returns that peer.
    async fn with_a_peer(
        &self,
        peers: Vec<NodeId>,
        attempt: impl AsyncFn(NodeId) -> Result<(), PeerSyncError>,
    ) -> Result<NodeId, PeerSyncError> {
        let mut failed =
            PeerSyncError::Own(SegmentError::Damaged { what: "no peer is available to repair from".into() });
        for peer in peers {
            match attempt(peer).await {
                Ok(()) => return Ok(peer),
                Err(error) => failed = error,
            }
        }
        Err(failed)
    }

    /// Returns the peers with full segments, starting with a different one on each call.
    fn full_in_turn(&self, segment: SegmentId) -> Vec<NodeId> {
        let mut peers = self.in_turn(segment);
        peers.retain(|peer| self.kind(segment, *peer).is_full());
        peers
    }

    /// Returns all peers, starting with a different one on each call.
    fn in_turn(&self, segment: SegmentId) -> Vec<NodeId> {
        let mut peers = self.others(segment);
        let turn = self.turn.get().wrapping_add(1);
        self.turn.set(turn);
        if !peers.is_empty() {
            let len = peers.len();
            peers.rotate_left(turn % len);
        }
        peers
    }

    /// Returns the time that `bytes` take at `rate` bytes per second.
    fn pace(bytes: usize, rate: u64) -> Duration {
        Duration::from_secs_f64(bytes as f64 / rate.max(1) as f64)
    }
}

/// Why fetching data from a peer failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PeerSyncError {
    /// The request to the peer failed.
    #[error(transparent)]
    Peer(#[from] PeerError),
    /// The local segment rejected the data.
    #[error("rejected by this node: {0}")]
    Own(#[from] SegmentError),
    /// The local disk is full.
    #[error("this node's disk is full")]
    NoSpace,
    /// The record index is full, so the log must wait for pages to be materialized.
    #[error("fetched log is delayed because this node's record index is full")]
    NoRoom,
    #[error("the node is stopping")]
    Stopping,
}

fn other_answer(node: NodeId) -> PeerSyncError {
    wrong(node, "a reply that does not match the request")
}

fn wrong(node: NodeId, what: impl Into<String>) -> PeerSyncError {
    PeerSyncError::Peer(PeerError::Wrong { node, what: what.into() })
}
