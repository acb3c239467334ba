//! What clients and members say to each other: frames of [`sextant_redo::frame`] with JSON payloads on one TCP port.
//!
//! | kind | payload | answered by |
//! | --- | --- | --- |
//! | 1 | [`Request`] | kind 2: `Result<Reply, MetaError>` |
//! | 16-31 | Raft, between members | kind 32 |
//!
//! Frames say what their sender's build knows ([`sextant_redo::level`]). A request that older members cannot read
//! ([`Request::feature`]) is sent to a member only once its frames say that it knows it; a reply that older clients cannot
//! read answers only such requests.
//!
//! A reply carries the request id of its request; replies to one connection may come in any order. A reply that is longer
//! than a frame comes as frames of kind 3 followed by one of kind 2, whose payloads are put together.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{
    AzId, ClusterId, Feature, Geometry, Level, MembershipEpoch, NodeId, PgId, Segments, VolumeEpoch, VolumeId,
};

use crate::packed::PackedGroups;
use crate::region::{RegionChange, Upstream};
use crate::room::{Place, Room};
use crate::state::{AuditRecord, Event, MetaState};
use crate::{
    Attended, Candidate, ClusterView, Engines, Grant, MemberChange, MembersPlan, Origin, PgInfo, Switchover,
    VolumeInfo, WriterInfo,
};

/// Frame kind of a client's request.
pub const KIND_REQUEST: u8 = 1;
/// Frame kind of the answer, or of its last part.
pub const KIND_REPLY: u8 = 2;
/// Frame kind of the parts of a long answer before the last.
pub const KIND_REPLY_PART: u8 = 3;
/// Bytes of each of these parts.
pub const REPLY_PART_BYTES: usize = 1 << 20;

/// A client's request. All but [`Request::Hello`] are for the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Request {
    /// See [`crate::MetaClient::cluster`].
    Cluster,
    /// See [`crate::MetaClient::register_node`].
    RegisterNode {
        /// Identity of the data folder.
        uuid: String,
        /// Zone.
        az: AzId,
        /// Segment service.
        addr: SocketAddr,
        /// `/metrics`.
        http: SocketAddr,
        /// The cluster that the folder belongs to, if any yet.
        cluster: Option<ClusterId>,
        /// Drawn at random by the process when it started.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        process: Option<u64>,
    },
    /// See [`crate::MetaClient::heartbeat`].
    Heartbeat {
        /// The sender.
        node: NodeId,
        /// The process, and the address that it registered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        process: Option<(u64, SocketAddr)>,
    },
    /// See [`crate::MetaClient::create_volume`].
    CreateVolume {
        /// Unique name.
        name: String,
        /// Page spread.
        geometry: Geometry,
        /// What its segments are; left out for full ones, as it was before there were others.
        #[serde(default, skip_serializing_if = "Segments::is_full")]
        segments: Segments,
    },
    /// See [`crate::MetaClient::volume`].
    Volume {
        /// Unique name.
        name: String,
    },
    /// See [`crate::MetaClient::acquire_writer`].
    Acquire {
        /// The volume.
        volume: VolumeId,
        /// The engine's name.
        instance: String,
        /// SQL front.
        advertise: String,
        /// `/metrics`.
        http: String,
    },
    /// See [`crate::MetaClient::renew`].
    Renew {
        /// The volume.
        volume: VolumeId,
        /// The engine's name.
        instance: String,
        /// As granted.
        epoch: VolumeEpoch,
    },
    /// See [`crate::MetaClient::release`] and [`crate::MetaClient::hand_over`].
    Release {
        /// The volume.
        volume: VolumeId,
        /// The engine's name.
        instance: String,
        /// As granted.
        epoch: VolumeEpoch,
        /// Who is to write next.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        successor: Option<String>,
    },
    /// See [`crate::MetaClient::drop_volume`].
    DropVolume {
        /// The volume.
        volume: VolumeId,
    },
    /// See [`crate::MetaClient::dropped`].
    Dropped {
        /// The cluster that the caller belongs to.
        cluster: ClusterId,
        /// Which are asked about.
        volumes: Vec<VolumeId>,
    },
    /// See [`crate::MetaClient::copy_gone`].
    CopyGone {
        /// The volume.
        volume: VolumeId,
        /// The group.
        pg: PgId,
        /// Its membership epoch as the node knows it.
        membership: MembershipEpoch,
        /// The node.
        node: NodeId,
    },
    /// See [`crate::MetaClient::add_pg`].
    AddPg {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group wanted.
        pg: PgId,
    },
    /// See [`crate::MetaClient::mark_created`].
    MarkCreated {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group.
        pg: PgId,
        /// Its membership epoch under which they were made.
        membership: MembershipEpoch,
        /// Members whose segment exists.
        nodes: Vec<NodeId>,
    },
    /// See [`crate::MetaClient::add_group`].
    AddGroup {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group wanted.
        pg: PgId,
    },
    /// See [`crate::MetaClient::mark_copy`].
    MarkCopy {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group.
        pg: PgId,
        /// Its membership epoch under which the segment was made.
        membership: MembershipEpoch,
        /// The member whose segment exists.
        node: NodeId,
    },
    /// See [`crate::MetaClient::successor`].
    Successor {
        /// The volume.
        volume: VolumeId,
        /// The group.
        pg: PgId,
        /// The member that would be replaced.
        old: NodeId,
    },
    /// See [`crate::MetaClient::begin_replacement`].
    BeginReplacement {
        /// The volume.
        volume: VolumeId,
        /// The group.
        pg: PgId,
        /// Its membership epoch as the caller knows it.
        membership: MembershipEpoch,
        /// The member to be replaced.
        old: NodeId,
    },
    /// See [`crate::MetaClient::mark_hydrated`].
    MarkHydrated {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group.
        pg: PgId,
        /// The successor.
        new: NodeId,
    },
    /// See [`crate::MetaClient::finish_replacement`].
    FinishReplacement {
        /// The volume.
        volume: VolumeId,
        /// The group.
        pg: PgId,
        /// Its membership epoch as the caller knows it.
        membership: MembershipEpoch,
        /// Who leaves.
        old: NodeId,
        /// Who stays.
        new: NodeId,
    },
    /// See [`crate::MetaClient::revert_replacement`].
    RevertReplacement {
        /// The volume.
        volume: VolumeId,
        /// The group.
        pg: PgId,
        /// Its membership epoch as the caller knows it.
        membership: MembershipEpoch,
        /// Who stays.
        old: NodeId,
        /// Who leaves.
        new: NodeId,
    },
    /// A member tells the group which data folder it runs on, so that a wiped one is recognised.
    JoinMember {
        /// Member id.
        id: u64,
        /// Identity of its data folder.
        uuid: String,
    },
    /// A member asks another one, before it starts, what that one knows. Answered by any member at any time, so clients ask
    /// it, too, to learn what a member's build knows.
    Hello {
        /// The asking member; 0 for a client.
        from: u64,
    },
    /// See [`crate::MetaClient::members_known`].
    MembersKnown {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
        /// The group.
        pg: PgId,
        /// Its membership epoch, recorded at a write quorum.
        membership: MembershipEpoch,
    },
    /// See [`crate::MetaClient::adopt`].
    Adopt {
        /// The level that knows the feature.
        level: Level,
    },
    /// A member whose file lacks a part of the group's history asks another one for its state. Answered by any member.
    State,
    /// See [`crate::MetaClient::events`].
    Events,
    /// See [`crate::MetaClient::attend`].
    Attend(Candidate),
    /// See [`crate::MetaClient::switch_over`].
    SwitchOver {
        /// The volume.
        volume: VolumeId,
        /// Who is to write; the best of those that attend where nobody is named.
        to: Option<String>,
        /// Also if the writer does not answer.
        force: bool,
        /// Only tell what would be done.
        dry_run: bool,
    },
    /// See [`crate::MetaClient::engines`].
    Engines {
        /// The volume's name.
        volume: String,
        /// The newest volume epoch that the caller knows.
        known: Option<VolumeEpoch>,
    },
    /// See [`crate::MetaClient::note`].
    Audited {
        /// What was noticed.
        records: Vec<AuditRecord>,
    },
    /// See [`crate::MetaClient::audit`].
    AuditTrail,
    /// A request that the audit trail is to name an operator with.
    By {
        /// Who wants it, as the operator's program says.
        who: String,
        /// What is wanted.
        request: Box<Request>,
    },
    /// See [`crate::MetaClient::node_encrypts`].
    NodeEncrypts {
        /// The node.
        node: NodeId,
    },
    /// See [`crate::MetaClient::create_encrypted_volume`].
    CreateEncrypted {
        /// Unique name.
        name: String,
        /// Page spread.
        geometry: Geometry,
        /// What its segments are.
        segments: Segments,
    },
    /// See [`crate::MetaClient::encrypt_volume`].
    EncryptVolume {
        /// The volume.
        volume: VolumeId,
    },
    /// See [`crate::MetaClient::create_branch`].
    CreateBranch {
        /// Unique name.
        name: String,
        /// Page spread.
        geometry: Geometry,
        /// What its segments are.
        segments: Segments,
        /// Where it begins.
        origin: Origin,
        /// It is kept on storage nodes that encrypt.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        encrypted: bool,
    },
    /// See [`crate::MetaClient::forget_origin`].
    ForgetOrigin {
        /// The volume.
        volume: VolumeId,
        /// As granted.
        epoch: VolumeEpoch,
    },
    /// See [`crate::MetaClient::create_follower`].
    CreateFollower {
        /// Unique name.
        name: String,
        /// Page spread.
        geometry: Geometry,
        /// What its segments are.
        segments: Segments,
        /// The volume that it is a copy of.
        follows: Upstream,
        /// It is kept on storage nodes that encrypt.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        encrypted: bool,
    },
    /// See [`crate::MetaClient::change_region`].
    Region {
        /// The volume.
        volume: VolumeId,
        /// How.
        change: RegionChange,
    },
    /// See [`crate::MetaClient::exchange_names`].
    ExchangeNames {
        /// A volume, and its newest epoch.
        a: (VolumeId, VolumeEpoch),
        /// The other one.
        b: (VolumeId, VolumeEpoch),
    },
    /// See [`crate::MetaClient::drain_node`].
    DrainNode {
        /// The node.
        node: NodeId,
        /// No new copies; else it takes them again.
        drains: bool,
    },
    /// See [`crate::MetaClient::remove_node`].
    RemoveNode {
        /// The node.
        node: NodeId,
    },
    /// A storage node tells how full its disk is.
    Room {
        /// The node.
        node: NodeId,
        /// Its disk.
        room: Room,
    },
    /// See [`crate::MetaClient::places`].
    Places,
    /// See [`crate::MetaClient::require_zones`].
    RequireZones {
        /// So many there must be.
        zones: u8,
    },
    /// See [`crate::MetaClient::volume_paused`].
    VolumePaused {
        /// Volume.
        volume: VolumeId,
        /// As it was granted.
        writer: WriterInfo,
    },
    /// See [`crate::MetaClient::maintain`].
    Maintain {
        /// The node.
        node: NodeId,
        /// For so many seconds; `None` ends it.
        for_s: Option<u64>,
    },
    /// See [`crate::MetaClient::change_members`].
    ChangeMembers {
        /// What is wanted.
        change: MemberChange,
        /// Only tell what it would mean.
        dry_run: bool,
    },
    /// See [`crate::MetaClient::writer_commits`].
    WriterCommits {
        /// The volume.
        volume: VolumeId,
        /// The writer's epoch.
        epoch: VolumeEpoch,
        /// How long ago the node saw the durable point rise, in milliseconds.
        age_ms: u64,
    },
    /// A member tells the group that it is reached at another address.
    MemberMoved {
        /// Member id.
        id: u64,
        /// Identity of its data folder.
        uuid: String,
        /// Where it answers.
        addr: SocketAddr,
    },
}

impl Request {
    /// What a member must know to read this; `None`: every member reads it.
    #[must_use]
    pub fn feature(&self) -> Option<Feature> {
        match self {
            Request::Adopt { .. } => Some(Feature::ClusterLevel),
            Request::State => Some(Feature::StateCopy),
            Request::Events => Some(Feature::History),
            Request::MembersKnown { .. } => Some(Feature::MembersKnown),
            Request::Attend(_) | Request::SwitchOver { .. } | Request::Release { successor: Some(_), .. } => {
                Some(Feature::Attend)
            }
            Request::WriterCommits { .. } | Request::AddGroup { .. } | Request::MarkCopy { .. } => {
                Some(Feature::HeavyLoad)
            }
            Request::Engines { .. } => Some(Feature::Engines),
            Request::Audited { .. } | Request::AuditTrail => Some(Feature::Audit),
            Request::By { request, .. } => request.feature().max(Some(Feature::Audit)),
            Request::NodeEncrypts { .. }
            | Request::CreateEncrypted { .. }
            | Request::EncryptVolume { .. } => Some(Feature::EncryptedVolumes),
            Request::CreateBranch { encrypted: true, .. }
            | Request::CreateFollower { encrypted: true, .. } => Some(Feature::EncryptedBranches),
            Request::CreateBranch { .. } | Request::ForgetOrigin { .. } | Request::ExchangeNames { .. } => {
                Some(Feature::Branches)
            }
            Request::CreateFollower { .. } | Request::Region { .. } => Some(Feature::Regions),
            Request::DrainNode { .. } | Request::RemoveNode { .. } => Some(Feature::NodesLeave),
            Request::Room { .. } | Request::Places => Some(Feature::Room),
            Request::RequireZones { .. } => Some(Feature::FewZones),
            Request::VolumePaused { .. } => Some(Feature::PausedVolumes),
            Request::Maintain { .. } => Some(Feature::Maintenance),
            Request::ChangeMembers { .. } | Request::MemberMoved { .. } => Some(Feature::MetaMembers),
            Request::RegisterNode { process: Some(_), .. } | Request::Heartbeat { process: Some(_), .. } => {
                Some(Feature::NodeProcess)
            }
            _ => None,
        }
    }

    /// The same request as every member reads it, if there is such a form.
    #[must_use]
    pub fn without_features(&self) -> Option<Request> {
        let mut plain = match *self {
            Request::AddGroup { volume, epoch, pg } => Request::AddPg { volume, epoch, pg },
            Request::MarkCopy { volume, epoch, pg, membership, node } => {
                Request::MarkCreated { volume, epoch, pg, membership, nodes: vec![node] }
            }
            _ => self.clone(),
        };
        match &mut plain {
            Request::RegisterNode { process, .. } => *process = None,
            Request::Heartbeat { process, .. } => *process = None,
            Request::Release { successor, .. } => *successor = None,
            _ => {}
        }
        plain.feature().is_none().then_some(plain)
    }
}

/// A successful answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Reply {
    /// To [`Request::Cluster`].
    Cluster(ClusterView),
    /// To [`Request::RegisterNode`].
    Node {
        /// The cluster.
        cluster: ClusterId,
        /// The node's id.
        node: NodeId,
    },
    /// To [`Request::CreateVolume`], [`Request::CreateEncrypted`], [`Request::EncryptVolume`], [`Request::CreateBranch`],
    /// [`Request::CreateFollower`], [`Request::Region`], [`Request::ForgetOrigin`], [`Request::Volume`], [`Request::AddPg`], [`Request::MarkCreated`] and the steps of a replacement.
    Volume(VolumeInfo),
    /// To [`Request::Acquire`].
    Grant(Grant),
    /// To [`Request::Renew`].
    Renewed {
        /// Full length again.
        lease_ms: u64,
        /// To whom the writer is to hand the volume over. Only for those that know [`Feature::Attend`].
        #[serde(default, skip_serializing_if = "Option::is_none")]
        successor: Option<String>,
    },
    /// To [`Request::Heartbeat`], [`Request::Release`], [`Request::DropVolume`], [`Request::CopyGone`],
    /// [`Request::JoinMember`], [`Request::NodeEncrypts`], [`Request::ExchangeNames`],
    /// [`Request::DrainNode`], [`Request::RemoveNode`], [`Request::MemberMoved`], [`Request::Maintain`], [`Request::Room`],
    /// [`Request::RequireZones`], [`Request::VolumePaused`].
    Done,
    /// To [`Request::Dropped`]: those that were.
    Dropped(Vec<VolumeId>),
    /// To [`Request::Successor`].
    Successor {
        /// Who would succeed.
        new: NodeId,
    },
    /// To a [`Request::Heartbeat`] that names its process.
    Heard {
        /// Where another process is that wanted to serve as the same node lately, and was refused or waits.
        rival: Option<SocketAddr>,
    },
    /// To [`Request::Hello`].
    Hello(Hello),
    /// To [`Request::Adopt`]: the cluster's level now.
    Level(Level),
    /// To [`Request::State`].
    State(StateCopy),
    /// To [`Request::Events`]: the oldest first.
    Events(Vec<Event>),
    /// To [`Request::Attend`].
    Attended(Attended),
    /// To [`Request::SwitchOver`].
    Switchover(Switchover),
    /// To [`Request::Engines`].
    Engines(Engines),
    /// To [`Request::AuditTrail`]: the oldest first.
    AuditTrail(Vec<AuditRecord>),
    /// To [`Request::ChangeMembers`].
    Members(MembersPlan),
    /// To [`Request::Places`].
    Places(Vec<Place>),
    /// To [`Request::AddGroup`].
    Group(PgInfo),
    /// Any reply with volumes, for clients that know [`Feature::HeavyLoad`].
    Packed {
        /// The reply, whose volumes have no groups.
        reply: Box<Reply>,
        /// The groups of each of them.
        groups: Vec<PackedGroups>,
    },
    /// To [`Request::WriterCommits`].
    ReportAgain {
        /// The next report is useful after this many milliseconds.
        after_ms: u64,
    },
}

/// The state of one member at some point of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateCopy {
    /// Log index of the last entry in it.
    pub end: u64,
    /// The same, and the group's members then, as the Raft library writes them.
    pub meta: serde_json::Value,
    /// Everything that the group had agreed on.
    pub state: MetaState,
}

/// What a member knows about its group, from its own disk: not linearizable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The answering member.
    pub id: u64,
    /// The cluster, once known.
    pub cluster: Option<ClusterId>,
    /// Whether it has any Raft history (a vote or an entry).
    pub has_history: bool,
    /// The data folder on record for the asking member.
    pub your_uuid: Option<String>,
    /// The answering process; left out by builds that do not know [`Feature::NodeProcess`].
    #[serde(default)]
    pub process: Option<u64>,
    /// Where the answering member's configuration says that the asking one is reached.
    #[serde(default)]
    pub your_addr: Option<SocketAddr>,
    /// Who leads, as the answering member believes.
    #[serde(default)]
    pub leader: Option<u64>,
    /// Why the answering member takes no part in the group although it runs.
    #[serde(default)]
    pub problem: Option<String>,
    /// The answering member's own data folder; left out by builds that do not know [`Feature::MetaMembers`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    /// The asking member was removed from the group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub you_left: bool,
    /// Where the members are, as the answering one knows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<SocketAddr>,
}
