//! The simulated metadata service: three members with the real state machine and leases, sharing an already committed log (Raft
//! itself is tested in `meta/tests`). Followers apply the log late, but the leader applies all of it before responding. A deposed
//! leader that still believes it leads responds to nothing, because it has no quorum. A new leader knows of no earlier lease
//! renewals. At the end all members must have equal state (invariant I10).

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use sextant_meta::backup::{LogPosition, MetadataBackup};
use sextant_meta::lease::Leases;
use sextant_meta::promotion::PromotionCoordinator;
use sextant_meta::region::{RegionChange, Upstream};
use sextant_meta::state::{Applied, Command, CommandResult, MetaState, NodeRecord};
use sextant_meta::{LeaseGrant, MetaError, Origin, VolumeInfo, WriterInfo};
use sextant_redo::{
    AzId, ClusterId, Geometry, MembershipEpoch, NodeId, PgId, SegmentLayout, VolumeEpoch, VolumeId,
};

use crate::clock::Clock;
use crate::mutant::Mutant;
use crate::schedule::Time;

/// The cluster ID used in every run.
pub(crate) const CLUSTER: ClusterId = ClusterId(0x5e);
/// The name of the first volume of every run.
pub(crate) const NAME: &str = "bank";
/// Length of a writer's lease.
pub(crate) const LEASE: Duration = Duration::from_millis(1000);
const PORT: u16 = 1000;

/// A request to the simulated metadata service.
#[derive(Debug, Clone)]
pub(crate) enum MetaCall {
    /// Looks up a volume by name.
    Named(String),
    /// A request about the given volume.
    Of(VolumeId, MetaRequest),
}

/// A request about one volume, usually from its writer. An operator sends [`MetaRequest::BeginReplacement`],
/// [`MetaRequest::RevertReplacement`] and [`MetaRequest::DropVolume`]. The writer discovers a replacement through
/// [`MetaCall::Named`], brings the new copy up to date and completes the change. A storage node sends [`MetaRequest::CopyGone`]. A
/// new volume inherits the geometry and segment kinds of the volume that the request addresses.
#[derive(Debug, Clone)]
pub(crate) enum MetaRequest {
    Acquire { instance: String },
    Renew { instance: String, epoch: VolumeEpoch },
    AddPg { epoch: VolumeEpoch, pg: PgId },
    MarkCreated { epoch: VolumeEpoch, pg: PgId, membership: MembershipEpoch, node: NodeId },
    BeginReplacement { pg: PgId, membership: MembershipEpoch, old: NodeId },
    MarkHydrated { epoch: VolumeEpoch, pg: PgId, new: NodeId },
    FinishReplacement { pg: PgId, membership: MembershipEpoch, old: NodeId, new: NodeId },
    RevertReplacement { pg: PgId, membership: MembershipEpoch, old: NodeId, new: NodeId },
    MembersKnown { epoch: VolumeEpoch, pg: PgId, membership: MembershipEpoch },
    DropVolume,
    CopyGone { pg: PgId, membership: MembershipEpoch, node: NodeId },
    ForgetOrigin { epoch: VolumeEpoch },
    CreateBranch { name: String, origin: Origin },
    CreateFollower { name: String, follows: Upstream },
    ExchangeNames { with: VolumeId },
    Region(RegionChange),
}

/// A successful response of the metadata service.
#[derive(Debug, Clone)]
pub(crate) enum MetaReply {
    Granted(LeaseGrant),
    /// The lease was renewed under this epoch, which is current.
    Renewed(VolumeEpoch),
    Volume(VolumeInfo),
    Done,
}

/// The number of members in the metadata group.
pub(crate) const MEMBERS: usize = 3;

struct Member {
    state: MetaState,
    applied: usize,
    leases: Leases,
    promotions: PromotionCoordinator,
    clock: Clock,
}

impl Member {
    /// Applies the outstanding log entries and returns the outcome of the last one.
    fn catch_up(&mut self, log: &[Command]) -> Option<Result<Applied, MetaError>> {
        let mut last = None;
        for (at, command) in log.iter().enumerate().skip(self.applied) {
            let CommandResult(outcome) = self.state.apply(at as u64 + 1, command);
            last = Some(outcome);
        }
        self.applied = log.len();
        last
    }

    fn now(&self, now: Time) -> Duration {
        Duration::from_micros(self.clock.read(now))
    }
}

/// The simulated metadata group.
pub(crate) struct Meta {
    log: Vec<Command>,
    members: Vec<Member>,
    leader: usize,
    term: u64,
    /// A former leader that believes it still leads.
    deposed: Option<usize>,
    /// The volume under test. Its writer is restarted automatically, and it is verified at the end of the run.
    pub(crate) volume: VolumeId,
    /// Node IDs, by node index in the run.
    pub(crate) nodes: Vec<NodeId>,
    mutant: Option<Mutant>,
}

fn addr(node: usize) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, PORT + node as u16).into()
}

/// Returns the index of the node with this address.
pub(crate) fn node_at(addr: SocketAddr) -> usize {
    usize::from(addr.port() - PORT)
}

impl Meta {
    pub(crate) fn new(
        nodes_per_az: usize,
        shape: (Geometry, SegmentLayout),
        clocks: [Clock; MEMBERS],
        mutant: Option<Mutant>,
        origin: Option<Origin>,
    ) -> Meta {
        let member = |clock| Member {
            state: MetaState::default(),
            applied: 0,
            leases: Leases::new(LEASE),
            promotions: PromotionCoordinator::default(),
            clock,
        };
        let mut meta = Meta {
            log: Vec::new(),
            members: clocks.into_iter().map(member).collect(),
            leader: 0,
            term: 0,
            deposed: None,
            volume: VolumeId(0),
            nodes: Vec::new(),
            mutant,
        };
        meta.elect(0, 0);
        meta.found(nodes_per_az, shape, origin).expect("setting up a new cluster cannot fail");
        meta
    }

    fn found(
        &mut self,
        nodes_per_az: usize,
        (geometry, segments): (Geometry, SegmentLayout),
        origin: Option<Origin>,
    ) -> Result<(), MetaError> {
        self.apply(Command::InitCluster { cluster: CLUSTER })?;
        for n in 0..3 * nodes_per_az {
            self.register(AzId((n / nodes_per_az) as u16))?;
        }
        let alive = self.nodes.iter().copied().collect();
        let name = NAME.to_owned();
        let create = match origin {
            None => Command::CreateVolume { name, geometry, segments, alive },
            Some(origin) => {
                Command::CreateBranch { name, geometry, segments, origin, alive, encrypted: false }
            }
        };
        if let Applied::Volume(info) = self.apply(create)? {
            self.volume = info.id;
        }
        Ok(())
    }

    /// Registers the next node, which has an empty folder.
    pub(crate) fn register(&mut self, az: AzId) -> Result<(), MetaError> {
        let n = self.nodes.len();
        let node = NodeRecord { uuid: format!("disk-{n}"), az, addr: addr(n), http: addr(n) };
        if let Applied::Node(_, id) = self.apply(Command::RegisterNode { node, cluster: None })? {
            self.nodes.push(id);
        }
        Ok(())
    }

    /// Returns the current state as a storage node would keep it.
    pub(crate) fn backup(&self) -> MetadataBackup {
        let index = self.log.len() as u64;
        MetadataBackup::of(self.state(), LogPosition { term: self.term, index }, index)
    }

    /// Restarts all members with `state`.
    pub(crate) fn restart_with(&mut self, state: &MetaState, now: Time) {
        for member in &mut self.members {
            (member.state, member.applied) = (state.clone(), self.log.len());
        }
        self.elect(self.leader, now);
    }

    /// Returns the time since the writer of a volume last renewed its lease.
    pub(crate) fn writer_silence(&self, volume: &VolumeInfo, now: Time) -> Duration {
        let leader = &self.members[self.leader];
        leader.leases.time_since_renewal(volume.id, volume.epoch, leader.now(now))
    }

    /// Commits a command and applies it on the leader.
    pub(crate) fn apply(&mut self, command: Command) -> Result<Applied, MetaError> {
        self.log.push(command);
        let outcome = self.members[self.leader].catch_up(&self.log);
        outcome.unwrap_or_else(|| Err(MetaError::Refused { reason: "nothing was applied".into() }))
    }

    /// Makes `member` the leader. The previous leader learns of it immediately.
    pub(crate) fn elect(&mut self, member: usize, now: Time) {
        self.term += 1;
        self.leader = member;
        self.deposed = None;
        let leader = &mut self.members[member];
        leader.catch_up(&self.log);
        leader.leases.become_leader(self.term, leader.now(now));
        leader.promotions.step_down();
    }

    /// Makes the next member the leader, without the previous leader noticing.
    pub(crate) fn depose(&mut self, now: Time) {
        let before = self.leader;
        self.elect((before + 1) % MEMBERS, now);
        self.deposed = Some(before);
    }

    /// Returns the index of the leader.
    pub(crate) fn leader(&self) -> usize {
        self.leader
    }

    /// Lets the deposed leader notice that it no longer leads.
    pub(crate) fn end_deposed(&mut self) {
        self.deposed = None;
    }

    /// Whether two members believe that they lead.
    pub(crate) fn has_deposed(&self) -> bool {
        self.deposed.is_some()
    }

    /// Returns a member's clock.
    pub(crate) fn clock(&mut self, member: usize) -> &mut Clock {
        &mut self.members[member].clock
    }

    /// Whether all members have the same state after applying the whole log.
    pub(crate) fn members_agree(&mut self) -> bool {
        self.members.iter_mut().for_each(|member| drop(member.catch_up(&self.log)));
        self.members.windows(2).all(|pair| pair[0].state == pair[1].state)
    }

    pub(crate) fn state(&self) -> &MetaState {
        &self.members[self.leader].state
    }

    /// Returns the zone of a node.
    pub(crate) fn az_of(&self, node: usize) -> AzId {
        self.state().nodes[&self.nodes[node]].az
    }

    /// Returns the current metadata of the volume under test.
    pub(crate) fn info(&self) -> Option<VolumeInfo> {
        self.info_of(self.volume)
    }

    /// Returns a volume's current metadata, or `None` if it was dropped.
    pub(crate) fn info_of(&self, volume: VolumeId) -> Option<VolumeInfo> {
        self.state().volume_info(volume).ok()
    }

    /// Returns the volumes that were dropped.
    pub(crate) fn dropped(&self) -> &BTreeSet<VolumeId> {
        &self.state().dropped
    }

    /// Returns a deposed leader's response. Unless a bug is injected, it is `None`, because no quorum confirms the leader.
    pub(crate) fn on_deposed(&mut self, question: &MetaCall) -> Option<Result<MetaReply, MetaError>> {
        let believed = self.deposed.filter(|_| self.mutant == Some(Mutant::MetaWithoutQuorum))?;
        let MetaCall::Of(volume, MetaRequest::Renew { epoch, .. }) = question else { return None };
        let known = self.members[believed].state.volume(*volume).ok()?.epoch;
        (known == *epoch).then_some(Ok(MetaReply::Renewed(known)))
    }

    /// Handles a request. `alive` has the nodes that are considered alive.
    pub(crate) fn handle_request(
        &mut self,
        now: Time,
        question: &MetaCall,
        alive: BTreeSet<NodeId>,
    ) -> Result<MetaReply, MetaError> {
        let (id, request) = match question {
            MetaCall::Of(id, request) => (*id, request),
            MetaCall::Named(name) => {
                let id = self.state().volume_id_by_name(name);
                let id = id.ok_or_else(|| MetaError::UnknownVolume { name: name.clone() })?;
                return self.state().volume_info(id).map(MetaReply::Volume);
            }
        };
        let volume = |applied| match applied {
            Applied::Volume(info) => Ok(MetaReply::Volume(info)),
            _ => Err(MetaError::Refused { reason: "the state machine returned an unexpected result".into() }),
        };
        match request.clone() {
            MetaRequest::Acquire { instance } => self.acquire(now, id, instance).map(MetaReply::Granted),
            MetaRequest::Renew { instance, epoch } => {
                let record = self.state().volume(id)?;
                let held =
                    record.epoch == epoch && record.writer.as_ref().is_some_and(|w| w.instance == instance);
                if !held {
                    return Err(MetaError::Fenced { current: record.epoch });
                }
                self.renewed(id, epoch, now);
                Ok(MetaReply::Renewed(epoch))
            }
            MetaRequest::AddPg { epoch, pg } => {
                self.apply(Command::AddPg { volume: id, epoch, pg, alive }).and_then(volume)
            }
            MetaRequest::MarkCreated { epoch, pg, membership, node } => {
                let (membership, nodes) = (Some(membership), vec![node]);
                self.apply(Command::MarkCreated { volume: id, epoch, pg, membership, nodes }).and_then(volume)
            }
            MetaRequest::BeginReplacement { pg, membership, old } => {
                let begin =
                    Command::BeginReplacement { volume: id, pg, membership, old, automatic: false, alive };
                self.apply(begin).and_then(volume)
            }
            MetaRequest::MarkHydrated { epoch, pg, new } => {
                self.sabotage_repair((id, pg), &alive)?;
                self.apply(Command::MarkHydrated { volume: id, epoch, pg, new }).and_then(volume)
            }
            MetaRequest::FinishReplacement { pg, membership, old, new } => {
                let finish = Command::FinishReplacement { volume: id, pg, membership, old, new };
                self.apply(finish).and_then(volume)
            }
            MetaRequest::RevertReplacement { pg, membership, old, new } => {
                let revert = Command::RevertReplacement { volume: id, pg, membership, old, new };
                self.apply(revert).and_then(volume)
            }
            MetaRequest::MembersKnown { epoch, pg, membership } => {
                self.apply(Command::MembersKnown { volume: id, epoch, pg, membership })?;
                self.state().volume_info(id).map(MetaReply::Volume)
            }
            MetaRequest::ForgetOrigin { epoch } => {
                self.apply(Command::ForgetOrigin { volume: id, epoch }).and_then(volume)
            }
            MetaRequest::CreateBranch { name, origin } => {
                let VolumeInfo { geometry, segments, .. } = self.state().volume_info(id)?;
                let create =
                    Command::CreateBranch { name, geometry, segments, origin, alive, encrypted: false };
                self.apply(create).and_then(volume)
            }
            MetaRequest::CreateFollower { name, follows } => {
                let VolumeInfo { geometry, segments, .. } = self.state().volume_info(id)?;
                let create =
                    Command::CreateFollower { name, geometry, segments, follows, alive, encrypted: false };
                self.apply(create).and_then(volume)
            }
            MetaRequest::ExchangeNames { with } => self.exchange_names(now, id, with),
            MetaRequest::Region(change) => {
                self.apply(Command::Region { volume: id, change }).and_then(volume)
            }
            MetaRequest::DropVolume => self.drop_volume(now, id),
            MetaRequest::CopyGone { pg, membership, node } => {
                self.apply(Command::CopyGone { volume: id, pg, membership, node }).map(|_| MetaReply::Done)
            }
        }
    }

    fn sabotage_repair(&self, at: (VolumeId, PgId), alive: &BTreeSet<NodeId>) -> Result<(), MetaError> {
        let old =
            self.state().group(at)?.members.iter().take(6).filter(|member| alive.contains(&member.node));
        if self.mutant == Some(Mutant::RepairNeedsFour) && old.count() < 4 {
            return Err(MetaError::Refused { reason: "the old members have no write quorum".into() });
        }
        Ok(())
    }

    fn exchange_names(&mut self, now: Time, a: VolumeId, b: VolumeId) -> Result<MetaReply, MetaError> {
        let (a, b) = ((a, self.state().volume(a)?.epoch), (b, self.state().volume(b)?.epoch));
        let leader = &mut self.members[self.leader];
        let clock = leader.now(now);
        [a, b].into_iter().for_each(|(volume, epoch)| leader.leases.begin_grant(volume, epoch, clock));
        self.apply(Command::ExchangeNames { a, b }).map(|_| MetaReply::Done)
    }

    fn drop_volume(&mut self, now: Time, id: VolumeId) -> Result<MetaReply, MetaError> {
        let leader = &self.members[self.leader];
        let record = leader.state.volume(id)?;
        let expected = record.epoch;
        let remaining = leader.leases.remaining(id, expected, leader.now(now));
        if let Some(holder) = record.writer.as_ref().filter(|_| !remaining.is_zero()) {
            let remaining_ms = remaining.as_millis().max(1) as u64;
            return Err(MetaError::LeaseHeld { holder: holder.instance.clone(), remaining_ms });
        }
        self.apply(Command::DropVolume { volume: id, expected }).map(|_| MetaReply::Done)
    }

    fn renewed(&mut self, id: VolumeId, epoch: VolumeEpoch, now: Time) {
        let leader = &mut self.members[self.leader];
        leader.leases.record_renewal(id, epoch, leader.now(now));
    }

    fn acquire(&mut self, now: Time, id: VolumeId, instance: String) -> Result<LeaseGrant, MetaError> {
        let leader = &mut self.members[self.leader];
        let clock = leader.now(now);
        let record = leader.state.volume(id)?;
        let (expected, holder) = (record.epoch, record.lease_holder().map(ToOwned::to_owned));
        let held = (expected, holder.as_deref());
        let free = leader
            .promotions
            .on_acquire_request(&leader.leases, (id, &instance), held, clock)
            .map_err(|remaining| {
                let remaining_ms = remaining.as_millis().max(1) as u64;
                MetaError::LeaseHeld { holder: holder.clone().unwrap_or_default(), remaining_ms }
            })?;
        let lease_ms = LEASE.as_millis() as u64;
        if self.mutant == Some(Mutant::LeaseInsteadOfEpoch) && expected.0 > 0 {
            let volume = leader.state.volume_info(id)?;
            return Ok(LeaseGrant { epoch: expected, lease_ms, volume });
        }
        let writer = WriterInfo {
            instance: instance.clone(),
            advertise: "engine:5432".into(),
            http: "engine:9000".into(),
            epoch: VolumeEpoch(0),
        };
        match self.apply(Command::Acquire { volume: id, expected, writer })? {
            Applied::Volume(volume) => {
                self.renewed(id, volume.epoch, now);
                self.members[self.leader].promotions.record_grant(id, &instance, free, clock);
                Ok(LeaseGrant { epoch: volume.epoch, lease_ms, volume })
            }
            _ => Err(MetaError::Refused { reason: "the state machine returned an unexpected result".into() }),
        }
    }
}
