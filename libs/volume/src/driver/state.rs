//! The driver's state: groups and their members, nodes and their connections, and the log retained for lagging segments. The
//! driver's thread owns it, and nothing here waits.

use std::cell::OnceCell;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use prometheus::IntCounter;
use sextant_meta::{Member as MemberInfo, PgInfo};
use sextant_redo::wire::{Epochs, Reply};
use sextant_redo::{
    AzId, Feature, FeatureLevel, Lsn, MembershipEpoch, NodeId, SegmentId, SegmentKind, TruncationRange,
    VolumeEpoch,
};
use tokio::sync::{Notify, Semaphore, oneshot};

use crate::group_commit::GroupCommit;
use crate::host::{Connection, Moment};
use crate::membership::Membership;
use crate::metrics::METRICS;
use crate::quorum::MemberSet;
use crate::recovery::SegmentIndex;
use crate::tracker::Tracker;

/// The number of pieces of log that are copied to one node concurrently.
const COPIES_AT_ONCE: usize = 32;

/// A sealed batch, encoded once for all six copies.
pub(crate) struct OutBatch {
    pub(crate) bytes: Bytes,
    /// The compressed form, if that is smaller. It is made when the first node needs it.
    pub(crate) compressed: OnceCell<Option<Bytes>>,
    /// The LSN of the group's record that precedes this batch.
    pub(crate) prev_pg: Lsn,
    pub(crate) last: Lsn,
}

/// Bytes queued for writing to a connection: copied ones, followed by shared ones.
pub(crate) struct Outgoing(pub(crate) Vec<u8>, pub(crate) Bytes);

impl Outgoing {
    pub(crate) fn len(&self) -> usize {
        self.0.len() + self.1.len()
    }
}

pub(crate) struct Link {
    pub(crate) stream: Rc<dyn Connection>,
    pub(crate) out: VecDeque<Outgoing>,
    pub(crate) out_bytes: usize,
    /// The number of bytes of the first entry of `out` that are already written.
    pub(crate) written: usize,
    pub(crate) calls: BTreeMap<u64, oneshot::Sender<Reply>>,
    /// Wakes the task that waits for the connection to become writable.
    pub(crate) want_write: Rc<Notify>,
    /// Whether the handshake has completed.
    pub(crate) ready: bool,
    /// The node's feature level, from its last frame.
    pub(crate) level: FeatureLevel,
    /// The room for new pages that the node last reported, in bytes.
    pub(crate) room: u64,
    /// Whether the node has replied that it has all log of the volume that it ever acknowledged.
    pub(crate) is_vouched: bool,
    pub(crate) broken: bool,
    /// The number of frames with rounds that were queued.
    pub(crate) rounds: u64,
    pub(crate) frames_received: u64,
    pub(crate) frames_seen: u64,
    pub(crate) idle_ticks: u32,
}

impl Link {
    pub(crate) fn new(stream: Rc<dyn Connection>, want_write: Rc<Notify>) -> Link {
        Link {
            stream,
            out: VecDeque::new(),
            out_bytes: 0,
            written: 0,
            calls: BTreeMap::new(),
            want_write,
            ready: false,
            level: FeatureLevel::default(),
            room: u64::MAX,
            is_vouched: false,
            broken: false,
            rounds: 0,
            frames_received: 0,
            frames_seen: 0,
            idle_ticks: 0,
        }
    }
}

pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) az: AzId,
    pub(crate) addr: SocketAddr,
    /// Whether the node hosts a member of any group.
    pub(crate) is_used: bool,
    /// Whether a task maintains the connection to this node.
    pub(crate) linked: bool,
    pub(crate) link: Option<Link>,
    /// The number of connections made to this node so far.
    pub(crate) generation: u64,
    /// The groups whose member on this node has unsent batches.
    pub(crate) dirty: VecDeque<usize>,
    /// The usual latency of page reads, as the read lanes report it.
    pub(crate) read_latency_us: Arc<AtomicU64>,
    pub(crate) last_error: Option<String>,
    pub(crate) counters: NodeCounters,
    /// Limits the log that is being copied to this node, which may need it for thousands of groups at once.
    pub(crate) copy_permits: Rc<Semaphore>,
}

/// A node's metric counters, cached to avoid label lookups.
pub(crate) struct NodeCounters {
    pub(crate) sends: IntCounter,
    pub(crate) frames: IntCounter,
    pub(crate) sent_bytes: IntCounter,
    pub(crate) writes: IntCounter,
    pub(crate) acks: IntCounter,
    pub(crate) resends: IntCounter,
    pub(crate) reconnects: IntCounter,
}

impl Node {
    fn new(info: &MemberInfo) -> Node {
        let label = info.node.to_string();
        let counters = NodeCounters {
            sends: METRICS.sends.with_label_values(&[&label]),
            frames: METRICS.frames.with_label_values(&[&label]),
            sent_bytes: METRICS.sent_bytes.with_label_values(&[&label]),
            writes: METRICS.writes.with_label_values(&[&label]),
            acks: METRICS.acks.with_label_values(&[&label]),
            resends: METRICS.resends.with_label_values(&[&label]),
            reconnects: METRICS.reconnects.with_label_values(&[&label]),
        };
        Node {
            id: info.node,
            az: info.az,
            addr: info.addr,
            is_used: false,
            linked: false,
            link: None,
            generation: 0,
            dirty: VecDeque::new(),
            read_latency_us: Arc::default(),
            last_error: None,
            counters,
            copy_permits: Rc::new(Semaphore::new(COPIES_AT_ONCE)),
        }
    }

    pub(crate) fn connect(&mut self, link: Link) {
        self.generation += 1;
        self.link = Some(link);
    }

    /// Whether the node is known to support `feature`.
    pub(crate) fn knows(&self, feature: Feature) -> bool {
        self.link.as_ref().is_some_and(|link| link.level.supports(feature))
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.link.as_ref().is_some_and(|l| l.ready && !l.broken)
    }
}

pub(crate) struct Member {
    pub(crate) node: usize,
    /// Whether the segment stores log and pages (full) or only log (tail).
    pub(crate) kind: SegmentKind,
    pub(crate) created: bool,
    pub(crate) scl: Lsn,
    /// Whether new batches are sent to this member.
    pub(crate) live: bool,
    /// Whether a task is bringing this member up to date.
    pub(crate) joining: bool,
    /// Whether the member's segment is being opened together with the other segments of its node. This is the
    /// first step of bringing it up to date, so it has been sent no log yet.
    pub(crate) is_opening: bool,
    /// Whether the member rejected a batch and has accepted none since.
    pub(crate) refused: bool,
    /// Whether the segment refused to be opened because its folder was restored from an old copy.
    pub(crate) is_stale: bool,
    /// The [`Node::generation`] of the connection over which the segment was last opened.
    pub(crate) opened_on: u64,
    /// The sequence number of the next batch to send.
    pub(crate) next: u64,
    /// One above the highest sequence number ever put on a connection.
    pub(crate) sent: u64,
    /// The LSN up to which batches were queued on the current connection.
    pub(crate) sent_to: Lsn,
    /// Whether the member's group is in its node's `dirty` queue.
    pub(crate) queued: bool,
    /// The number of acknowledgements received.
    pub(crate) acks: u64,
    /// The SCL and acknowledgement count at the last tick.
    pub(crate) seen: (Lsn, u64),
    /// The VDL and PGMRPL in the last `Advance` request to this member.
    pub(crate) last_advance: (Lsn, Lsn),
}

pub(crate) struct Group {
    pub(crate) segment: SegmentId,
    pub(crate) membership: Membership,
    /// The members, indexed as in `membership`. Former members keep their entries but are sent nothing.
    pub(crate) members: Vec<Member>,
    /// Batches that some member may still need.
    pub(crate) log: VecDeque<OutBatch>,
    /// The sequence number of the first batch in `log`.
    pub(crate) log_base: u64,
    /// The LSN of the last record that was handed over for sending.
    pub(crate) last: Lsn,
    /// The latest membership epoch that this writer has confirmed to the metadata service.
    pub(crate) confirmed: MembershipEpoch,
    /// Whether the group is in [`Core::active`].
    pub(crate) is_active: bool,
    /// Whether the group is in [`Core::unpublished`].
    pub(crate) is_unpublished: bool,
}

impl Member {
    pub(crate) fn new(node: usize, info: &MemberInfo) -> Member {
        Member {
            node,
            kind: info.kind,
            created: info.created,
            scl: Lsn::ZERO,
            live: false,
            joining: false,
            is_opening: false,
            refused: false,
            is_stale: false,
            opened_on: 0,
            next: 0,
            sent: 0,
            sent_to: Lsn::ZERO,
            queued: false,
            acks: 0,
            seen: (Lsn::ZERO, 0),
            last_advance: (Lsn::ZERO, Lsn::ZERO),
        }
    }
}

impl Group {
    pub(crate) fn live(&self) -> MemberSet {
        self.members.iter().enumerate().filter(|(_, m)| m.live).map(|(n, _)| n).collect()
    }

    /// Returns the index of the member on `node`.
    pub(crate) fn member_on(&self, node: usize) -> Option<usize> {
        self.membership.members().find(|member| self.members[*member].node == node)
    }

    /// Returns the index of the first retained batch that a segment with this `scl` lacks.
    fn first_beyond(&self, scl: Lsn) -> usize {
        self.log.partition_point(|batch| batch.last <= scl)
    }

    /// Returns the sequence number after that of the newest batch.
    pub(crate) fn log_end(&self) -> u64 {
        self.log_base + self.log.len() as u64
    }
}

pub(crate) struct Core {
    pub(crate) groups: Vec<Group>,
    /// The groups that have changed since the last tick or still had work then. Periodic work skips all others.
    pub(crate) active: Vec<usize>,
    /// The groups that have changed since their routes were last published to the read lanes.
    pub(crate) unpublished: Vec<usize>,
    /// The first LSN and the group of each batch above the last published VCL, in order.
    pub(crate) undurable: VecDeque<(Lsn, usize)>,
    pub(crate) nodes: Vec<Node>,
    /// The tracker of acknowledgements. It is set once the volume is open.
    pub(crate) tracker: Option<Tracker>,
    /// The truncation ranges that were determined when the volume was opened.
    pub(crate) ranges: Vec<TruncationRange>,
    /// The last LSN of the round in flight, until all of it is durable.
    pub(crate) round_in_flight: Option<Lsn>,
    /// The node that most recently acknowledged log.
    pub(crate) acked_last: usize,
    pub(crate) commits: GroupCommit,
    /// When the next round is due. Set while log is accumulating.
    pub(crate) round_due: Option<Moment>,
    pub(crate) retained_bytes: usize,
    /// Whether sending has stopped because the volume is lost or closed.
    pub(crate) stopped: bool,
    pub(crate) next_request: u32,
    /// The volume epoch under which batches are sent.
    pub(crate) epoch: VolumeEpoch,
    /// The size from which a batch is compressed.
    pub(crate) compress_bytes_min: usize,
    /// The engine's zone, if it is known.
    pub(crate) own_zone: Option<AzId>,
}

impl Core {
    pub(crate) fn new(compress_bytes_min: usize) -> Core {
        Core {
            groups: Vec::new(),
            active: Vec::new(),
            unpublished: Vec::new(),
            undurable: VecDeque::new(),
            nodes: Vec::new(),
            tracker: None,
            ranges: Vec::new(),
            round_in_flight: None,
            acked_last: 0,
            commits: GroupCommit::default(),
            round_due: None,
            retained_bytes: 0,
            stopped: false,
            next_request: 1,
            epoch: VolumeEpoch(0),
            compress_bytes_min,
            own_zone: None,
        }
    }

    /// Adds a protection group.
    pub(crate) fn add_group(&mut self, segment: SegmentId, info: &PgInfo) {
        let group = Group {
            segment,
            membership: Membership::new(info),
            members: info.members.iter().map(|member| self.new_member(member)).collect(),
            log: VecDeque::new(),
            log_base: 0,
            last: Lsn::ZERO,
            confirmed: info.membership,
            is_active: false,
            is_unpublished: false,
        };
        if let Some(tracker) = &mut self.tracker {
            tracker.add_group(group.membership.quorums().clone(), group.members.len(), Lsn::ZERO);
        }
        self.groups.push(group);
        self.activate(self.groups.len() - 1);
    }

    /// Removes all groups.
    pub(crate) fn clear_groups(&mut self) {
        self.groups.clear();
        self.active.clear();
        self.unpublished.clear();
    }

    /// Marks a group for the next tick's periodic work, and for the next publication of routes.
    pub(crate) fn activate(&mut self, group: usize) {
        if !std::mem::replace(&mut self.groups[group].is_active, true) {
            self.active.push(group);
        }
        if !std::mem::replace(&mut self.groups[group].is_unpublished, true) {
            self.unpublished.push(group);
        }
    }

    /// Creates a member, and adds its node if that is not known yet.
    pub(crate) fn new_member(&mut self, info: &MemberInfo) -> Member {
        let known = self.nodes.iter().position(|n| n.id == info.node);
        let node = known.unwrap_or_else(|| {
            self.nodes.push(Node::new(info));
            self.nodes.len() - 1
        });
        Member::new(node, info)
    }

    /// Notes which nodes host a member, and returns those that have no connection task. The caller must start
    /// one for each.
    pub(crate) fn unlinked(&mut self) -> Vec<usize> {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            node.is_used = self.groups.iter().any(|group| group.member_on(index).is_some());
        }
        let idle: Vec<usize> = (0..self.nodes.len())
            .filter(|node| !self.nodes[*node].linked && self.nodes[*node].is_used)
            .collect();
        idle.iter().for_each(|node| self.nodes[*node].linked = true);
        idle
    }

    pub(crate) fn member(&mut self, at: SegmentIndex) -> &mut Member {
        self.activate(at.group);
        &mut self.groups[at.group].members[at.member]
    }

    pub(crate) fn node_of(&self, at: SegmentIndex) -> usize {
        self.groups[at.group].members[at.member].node
    }

    /// Returns the members that a node hosts.
    pub(crate) fn places_on(&self, node: usize) -> Vec<SegmentIndex> {
        let on_node = |(group, g): (usize, &Group)| Some(SegmentIndex { group, member: g.member_on(node)? });
        self.groups.iter().enumerate().filter_map(on_node).collect()
    }

    /// Removes and returns the outstanding call that a reply belongs to.
    pub(crate) fn take_call(&mut self, node: usize, request: u64) -> Option<oneshot::Sender<Reply>> {
        let link = self.nodes[node].link.as_mut()?;
        link.frames_received += 1;
        link.calls.remove(&request)
    }

    /// Handles an append acknowledgement. Fails if the segment is not part of this volume.
    pub(crate) fn on_appended(&mut self, node: usize, segment: SegmentId, scl: Lsn) -> Result<(), String> {
        self.nodes[node].counters.acks.inc();
        self.acked_last = node;
        let group = segment.pg.0 as usize;
        let Some(known) = self.groups.get(group).filter(|g| g.segment == segment) else {
            return Err(format!(
                "received an acknowledgement for {segment:?}, which is not a segment of this volume"
            ));
        };
        // The node may have left the group since the batch was sent.
        let Some(member) = known.member_on(node) else { return Ok(()) };
        self.groups[group].members[member].acks += 1;
        self.record_scl(SegmentIndex { group, member }, scl);
        Ok(())
    }

    /// Records a segment's SCL, advances the tracker, and drops the batches that all members have.
    pub(crate) fn record_scl(&mut self, at: SegmentIndex, scl: Lsn) {
        let member = self.member(at);
        member.scl = member.scl.max(scl);
        if let Some(tracker) = &mut self.tracker {
            tracker.record_ack(at.group, at.member, scl);
        }
        let group = &mut self.groups[at.group];
        let members = group.membership.members();
        let all = members.map(|m| group.members[m].scl).min().unwrap_or(Lsn::ZERO);
        while let Some(batch) = group.log.pop_front_if(|b| b.last <= all) {
            group.log_base += 1;
            self.retained_bytes -= batch.bytes.len();
        }
    }

    /// Starts or resumes sending to a segment that is complete up to `scl`. Returns false if it needs log that is no longer
    /// retained.
    pub(crate) fn go_live(&mut self, at: SegmentIndex, scl: Lsn) -> bool {
        let group = &mut self.groups[at.group];
        let at_batch = group.first_beyond(scl);
        let seamless = match group.log.get(at_batch) {
            Some(batch) => batch.prev_pg <= scl,
            None => scl >= group.last,
        };
        let member = &mut group.members[at.member];
        member.scl = scl;
        if seamless {
            member.live = true;
            member.last_advance = (Lsn::ZERO, Lsn::ZERO);
            member.next = group.log_base + at_batch as u64;
        }
        self.record_scl(at, scl);
        if seamless {
            // `record_scl` may have dropped retained batches, but none that this member lacks.
            self.enqueue(at);
        }
        seamless
    }

    /// Returns the retained batch that directly follows `scl` in the group's log.
    pub(crate) fn retained_batch_after(&self, group: usize, scl: Lsn) -> Option<Bytes> {
        let group = &self.groups[group];
        let next = group.log.get(group.first_beyond(scl))?;
        (next.prev_pg <= scl).then(|| next.bytes.clone())
    }

    /// Adds a member's group to its node's `dirty` queue if it has unsent batches.
    pub(crate) fn enqueue(&mut self, at: SegmentIndex) {
        let end = self.groups[at.group].log_end();
        let member = self.member(at);
        if member.live && !member.queued && member.next < end {
            member.queued = true;
            let node = member.node;
            self.nodes[node].dirty.push_back(at.group);
        }
    }

    /// Stops sending new batches to a segment until it has been brought up to date again.
    pub(crate) fn mark_not_live(&mut self, at: SegmentIndex) {
        let member = self.member(at);
        member.live = false;
        member.sent_to = Lsn::ZERO;
    }

    pub(crate) fn epochs(&self, group: usize, volume: VolumeEpoch) -> Epochs {
        Epochs { volume, membership: self.groups[group].membership.epoch() }
    }
}
