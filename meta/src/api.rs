//! The wire protocol of the metadata service: [`sextant_redo::frame`] frames with JSON payloads, on one TCP port.
//!
//! | kind | payload | answered by |
//! | --- | --- | --- |
//! | 1 | [`Request`] | kind 2: `Result<Reply, MetaError>` |
//! | 16-31 | Raft, between members | kind 32 |
//!
//! Every frame carries its sender's feature level ([`sextant_redo::level`]). A client sends a newer request
//! ([`Request::required_level`]) only to a member whose level is high enough. A member sends a newer reply
//! only in response to such a request, so older clients never receive one.
//!
//! A reply carries the id of its request, and replies on one connection may arrive in any order. A reply that exceeds the frame
//! size is sent as frames of kind 3 followed by one of kind 2, whose payloads are concatenated.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_redo::{
    AzId, ClusterId, Feature, FeatureLevel, Geometry, MembershipEpoch, NodeId, PgId, SegmentLayout,
    VolumeEpoch, VolumeId,
};

use crate::backup::LogPosition;
use crate::limits::{LimitChange, VolumeSummary};
use crate::managed::{ControllerInfo, ManagedReply, VolumeChange};
use crate::packed::PackedGroups;
use crate::region::{RegionChange, Upstream};
use crate::room::{DiskUsage, PlacementCandidate};
use crate::state::{AuditRecord, Event, FolderRecord, FolderReport, MetaState};
use crate::topology::{Topology, TopologyVersion};
use crate::witness::{WitnessPoll, WitnessReply};
use crate::{
    Candidate, CandidateReply, ClusterView, LeaseGrant, MemberChange, MemberChangePlan, Origin, PgInfo,
    Switchover, VolumeEngines, VolumeInfo, WriterInfo,
};

/// The frame kind of a client's request.
pub const KIND_REQUEST: u8 = 1;
/// The frame kind of a reply, or of the last part of a long reply.
pub const KIND_REPLY: u8 = 2;
/// The frame kind of every part of a long reply except the last.
pub const KIND_REPLY_PART: u8 = 3;
/// The size of each part of a long reply except the last.
pub const REPLY_PART_BYTES: usize = 1 << 20;

/// A request to the metadata service. Only the Raft leader serves requests, unless a variant says otherwise.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Request {
    /// Reads the state of the whole cluster: [`crate::MetaClient::cluster`].
    Cluster,
    /// Exchanges facts about health: [`crate::MetaClient::vitals`].
    Vitals(crate::vitals::VitalsRequest),
    /// Registers a storage node: [`crate::MetaClient::register_node`].
    RegisterNode {
        /// The UUID of the node's data folder.
        uuid: String,
        /// The node's availability zone.
        az: AzId,
        /// The address of the node's segment service.
        addr: SocketAddr,
        /// The HTTP address that serves `/metrics`.
        http: SocketAddr,
        /// The cluster that the data folder already belongs to, if any.
        cluster: Option<ClusterId>,
        /// A random ID that the process chose at startup.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        process: Option<u64>,
    },
    /// Reports that a storage node is alive: [`crate::MetaClient::heartbeat`].
    Heartbeat {
        node: NodeId,
        /// The sender's random process ID (not its PID), and the address that it registered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        process: Option<(u64, SocketAddr)>,
    },
    /// Creates a volume: [`crate::MetaClient::create_volume`].
    CreateVolume {
        /// The volume's unique name.
        name: String,
        /// How pages are distributed over protection groups.
        geometry: Geometry,
        /// The kinds of segments. Not serialized if all are full segments, so that older builds can parse the
        /// request.
        #[serde(default, skip_serializing_if = "SegmentLayout::is_full")]
        segments: SegmentLayout,
    },
    /// Looks up a volume by name: [`crate::MetaClient::volume`].
    Volume { name: String },
    /// Acquires a volume's writer lease: [`crate::MetaClient::acquire_writer`].
    Acquire {
        volume: VolumeId,
        /// The engine's instance name.
        instance: String,
        /// The address at which the engine accepts SQL connections.
        advertise: String,
        /// The HTTP address that serves `/metrics`.
        http: String,
    },
    /// Renews a writer lease: [`crate::MetaClient::renew_lease`].
    Renew {
        volume: VolumeId,
        /// The engine's instance name.
        instance: String,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
    },
    /// Releases a writer lease: [`crate::MetaClient::release_lease`] and [`crate::MetaClient::hand_over_lease`].
    Release {
        volume: VolumeId,
        /// The engine's instance name.
        instance: String,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        /// The instance that should become the next writer.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        successor: Option<String>,
    },
    /// Drops a volume: [`crate::MetaClient::drop_volume`].
    DropVolume { volume: VolumeId },
    /// Asks which of the given volumes were dropped: [`crate::MetaClient::dropped_volumes`].
    Dropped {
        /// The cluster that the caller belongs to.
        cluster: ClusterId,
        /// The volumes to check.
        volumes: Vec<VolumeId>,
    },
    /// Reports that a former member of a protection group has deleted its segment: [`crate::MetaClient::report_segment_deleted`].
    CopyGone {
        volume: VolumeId,
        pg: PgId,
        /// The group's membership epoch as known to the node.
        membership: MembershipEpoch,
        node: NodeId,
    },
    /// Adds a protection group and returns the whole volume: [`crate::MetaClient::add_pg`].
    AddPg {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        /// The protection group to add.
        pg: PgId,
    },
    /// Records that segments have been created: [`crate::MetaClient::mark_segments_created`].
    MarkCreated {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        pg: PgId,
        /// The membership epoch under which the segments were created.
        membership: MembershipEpoch,
        /// The members whose segment now exists.
        nodes: Vec<NodeId>,
    },
    /// Adds a protection group and returns only that group: [`crate::MetaClient::add_group`].
    AddGroup {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        /// The protection group to add.
        pg: PgId,
    },
    /// Adds consecutive protection groups: [`crate::MetaClient::add_groups`].
    AddGroups {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        /// The first protection group to add.
        first: PgId,
        /// The number of groups wanted. The leader may add fewer.
        count: u32,
    },
    /// Records that several segments of one node have been created: [`crate::MetaClient::mark_node_segments_created`].
    MarkCopies {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        node: NodeId,
        /// Ranges of protection groups, each as (first group, last group, membership epoch at which the
        /// segments were created).
        groups: Vec<(PgId, PgId, MembershipEpoch)>,
    },
    /// Records that one segment has been created: [`crate::MetaClient::mark_segment_created`].
    MarkCopy {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        pg: PgId,
        /// The membership epoch under which the segment was created.
        membership: MembershipEpoch,
        /// The member whose segment now exists.
        node: NodeId,
    },
    /// Returns the node that would replace a member: [`crate::MetaClient::preview_replacement`].
    Successor {
        volume: VolumeId,
        pg: PgId,
        /// The member that would be replaced.
        old: NodeId,
    },
    /// Starts replacing a member of a protection group: [`crate::MetaClient::begin_replacement`].
    BeginReplacement {
        volume: VolumeId,
        pg: PgId,
        /// The group's membership epoch as known to the caller.
        membership: MembershipEpoch,
        /// The member to be replaced.
        old: NodeId,
    },
    /// Records that a replacement segment has caught up: [`crate::MetaClient::mark_hydrated`].
    MarkHydrated {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        pg: PgId,
        /// The node that holds the replacement segment.
        new: NodeId,
    },
    /// Completes a replacement: [`crate::MetaClient::finish_replacement`].
    FinishReplacement {
        volume: VolumeId,
        pg: PgId,
        /// The group's membership epoch as known to the caller.
        membership: MembershipEpoch,
        /// The replaced member, which leaves the group.
        old: NodeId,
        /// The replacement, which stays in the group.
        new: NodeId,
    },
    /// Cancels a replacement: [`crate::MetaClient::revert_replacement`].
    RevertReplacement {
        volume: VolumeId,
        pg: PgId,
        /// The group's membership epoch as known to the caller.
        membership: MembershipEpoch,
        /// The original member, which stays in the group.
        old: NodeId,
        /// The replacement, which leaves the group.
        new: NodeId,
    },
    /// Records which data folder a metadata member runs on, so that a wiped folder is detected.
    JoinMember {
        /// The member's Raft ID.
        id: u64,
        /// The UUID of the member's data folder.
        uuid: String,
    },
    /// Fetches a member's local view of the group. A starting member sends it to its peers. Any member answers at any time, so
    /// clients also use it to learn a member's feature level.
    Hello {
        /// The ID of the requesting member, or 0 for a client.
        from: u64,
    },
    /// Confirms that the writer knows a protection group's current members: [`crate::MetaClient::confirm_membership`].
    MembersKnown {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
        pg: PgId,
        /// The group's membership epoch, which a write quorum has recorded.
        membership: MembershipEpoch,
    },
    /// Raises the cluster's feature level: [`crate::MetaClient::enable_feature`].
    Adopt {
        /// The feature level that introduces the feature.
        level: FeatureLevel,
    },
    /// Fetches a copy of a member's state, for a member whose file lacks part of the Raft log. Any member answers.
    State,
    /// Reads the cluster's event history: [`crate::MetaClient::events`].
    Events,
    /// Offers an engine as a candidate to become a volume's writer: [`crate::MetaClient::poll_as_candidate`].
    Attend(Candidate),
    /// Requests a switchover to another writer: [`crate::MetaClient::switch_over`].
    SwitchOver {
        volume: VolumeId,
        /// The instance that should become the writer; `None` selects the best waiting candidate.
        to: Option<String>,
        /// Whether to switch over even if the current writer does not respond.
        force: bool,
        /// Whether to only report what would be done.
        dry_run: bool,
    },
    /// Lists a volume's engines: [`crate::MetaClient::poll_engines`].
    Engines {
        /// The volume's name.
        volume: String,
        /// The newest volume epoch that the caller knows.
        known: Option<VolumeEpoch>,
    },
    /// Appends records to the audit trail: [`crate::MetaClient::append_audit_records`].
    Audited { records: Vec<AuditRecord> },
    /// Reads the audit trail: [`crate::MetaClient::audit_trail`].
    AuditTrail,
    /// Wraps a request with the name of the operator that the audit trail should record for it.
    By {
        /// The operator's name, as reported by the client program.
        who: String,
        /// The wrapped request.
        request: Box<Request>,
    },
    /// Reports that a storage node encrypts its data: [`crate::MetaClient::report_node_encrypted`].
    NodeEncrypts { node: NodeId },
    /// Creates an encrypted volume: [`crate::MetaClient::create_encrypted_volume`].
    CreateEncrypted {
        /// The volume's unique name.
        name: String,
        /// How pages are distributed over protection groups.
        geometry: Geometry,
        /// Whether all segments are full segments, or some store only the log.
        segments: SegmentLayout,
    },
    /// Restricts an existing volume to storage nodes that encrypt: [`crate::MetaClient::require_volume_encryption`].
    EncryptVolume { volume: VolumeId },
    /// Creates a branch of a volume: [`crate::MetaClient::create_branch`].
    CreateBranch {
        /// The branch's unique name.
        name: String,
        /// How pages are distributed over protection groups.
        geometry: Geometry,
        /// Whether all segments are full segments, or some store only the log.
        segments: SegmentLayout,
        /// The volume and LSN that the branch starts from.
        origin: Origin,
        /// Whether the branch must be stored on storage nodes that encrypt.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        encrypted: bool,
    },
    /// Records that a branch has copied all pages from its origin: [`crate::MetaClient::mark_branch_copied`].
    ForgetOrigin {
        volume: VolumeId,
        /// The volume epoch granted to the writer.
        epoch: VolumeEpoch,
    },
    /// Creates a cross-region replica of a volume: [`crate::MetaClient::create_follower`].
    CreateFollower {
        /// The replica volume's unique name.
        name: String,
        /// How pages are distributed over protection groups.
        geometry: Geometry,
        /// Whether all segments are full segments, or some store only the log.
        segments: SegmentLayout,
        /// The upstream volume to replicate.
        follows: Upstream,
        /// Whether the volume must be stored on storage nodes that encrypt.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        encrypted: bool,
    },
    /// Changes a volume's cross-region replication state: [`crate::MetaClient::change_region_state`].
    Region { volume: VolumeId, change: RegionChange },
    /// Swaps the names of two volumes: [`crate::MetaClient::swap_volume_names`].
    ExchangeNames {
        /// The first volume and its current epoch.
        a: (VolumeId, VolumeEpoch),
        /// The second volume and its current epoch.
        b: (VolumeId, VolumeEpoch),
    },
    /// Starts or stops draining a storage node: [`crate::MetaClient::drain_node`].
    DrainNode {
        node: NodeId,
        /// True to place no new segments on the node; false to allow them again.
        drains: bool,
    },
    /// Removes a storage node from the cluster: [`crate::MetaClient::remove_node`].
    RemoveNode { node: NodeId },
    /// Reports a storage node's disk usage.
    Room {
        node: NodeId,
        /// The node's disk usage.
        room: DiskUsage,
    },
    /// Reads the disk usage of the storage nodes: [`crate::MetaClient::placement_candidates`].
    Places,
    /// Sets the minimum number of zones for new protection groups: [`crate::MetaClient::set_min_zones`].
    RequireZones {
        /// The minimum number of zones.
        zones: u8,
    },
    /// Records that a volume's engine has auto-paused: [`crate::MetaClient::mark_volume_paused`].
    VolumePaused {
        volume: VolumeId,
        /// The paused writer, as recorded when its lease was granted.
        writer: WriterInfo,
    },
    /// Starts or ends a storage node's maintenance window: [`crate::MetaClient::set_maintenance_window`].
    Maintain {
        node: NodeId,
        /// The length of the window in seconds; `None` ends it.
        for_s: Option<u64>,
    },
    /// Adds or removes a metadata member: [`crate::MetaClient::change_members`].
    ChangeMembers {
        change: MemberChange,
        /// Whether to only report the effect of the change.
        dry_run: bool,
    },
    /// Reports that a volume's writer is still committing: [`crate::MetaClient::report_writer_progress`].
    WriterCommits {
        volume: VolumeId,
        /// The writer's epoch.
        epoch: VolumeEpoch,
        /// How long ago the storage node saw the writer's VDL advance, in milliseconds.
        age_ms: u64,
    },
    /// Reports that a metadata member has a new address.
    MemberMoved {
        /// The member's Raft ID.
        id: u64,
        /// The UUID of the member's data folder.
        uuid: String,
        /// The member's new address.
        addr: SocketAddr,
    },
    /// Changes a managed volume: [`crate::MetaClient::manage_volume`].
    ManageVolume { name: String, change: VolumeChange },
    /// Reads the managed volumes: [`crate::MetaClient::poll_managed_volumes`].
    ManagedVolumes {
        /// The version that the caller has.
        known: Option<u64>,
        /// The caller's description, if it is a controller.
        controller: Option<ControllerInfo>,
    },
    /// Asks for the engines of a volume's endpoint: [`crate::MetaClient::wake_endpoint`].
    WakeEndpoint { name: String },
    /// Reads a volume's limits and digest: [`crate::MetaClient::volume_summary`].
    VolumeSummary { name: String },
    /// Changes a volume's limits: [`crate::MetaClient::limit_volume`].
    LimitVolume { name: String, changes: Vec<LimitChange> },
    /// Delivers a storage node's verdict and asks for a backup: [`crate::MetaClient::poll_as_witness`].
    Witness(WitnessPoll),
    /// Carries a part of a node's inventory, which has `total` bytes: [`crate::MetaClient::send_inventory`].
    Inventory { cluster: ClusterId, node: NodeId, offset: usize, total: usize, text: String },
    /// Asks how far a member knows the log to be committed. Any member answers.
    Committed { cluster: ClusterId },
    /// Reports the generation of a storage node's data folder: [`crate::MetaClient::report_folder`].
    Folder { cluster: ClusterId, node: NodeId, addr: SocketAddr, report: FolderReport },
    /// Lets a storage node's stale copies count as they are: [`crate::MetaClient::accept_rollback`].
    AcceptRollback { node: NodeId, dry_run: bool },
    /// Reports a storage node's host label: [`crate::MetaClient::report_host`].
    NodeHost { uuid: String, host: String },
    /// Reads the nodes, and the groups that changed since a version: [`crate::MetaClient::topology`].
    Topology { known: Option<TopologyVersion> },
    /// Records whether another region should follow a volume: [`crate::MetaClient::record_follower`].
    Followed { volume: VolumeId, is_followed: bool },
    /// Reads a member's clock: [`crate::MetaClient::cluster_time`]. Any member answers at any time.
    Clock,
}

/// The requests that were added after [`Request`] was released as an exhaustive enum. On the wire, they look like
/// further variants of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum LaterRequest {
    Registry(crate::registry::RegistryRequest),
    /// Applies the change, or without one, reads the records.
    BranchJobs(Option<crate::branch_jobs::JobChange>),
}

impl LaterRequest {
    /// Returns the feature level that a member needs to parse this request.
    pub(crate) fn required_level(&self) -> FeatureLevel {
        match self {
            LaterRequest::Registry(_) | LaterRequest::BranchJobs(_) => FeatureLevel::REGISTRIES,
        }
    }
}

/// Raises a requirement to `floor`. It must not be inlined, because Rust 1.95 miscompiles a function that
/// returns the maximum of its own recursive call and a constant; see `docs/internals/build.md`.
#[inline(never)]
fn at_least<T: Ord>(required: Option<T>, floor: T) -> Option<T> {
    required.max(Some(floor))
}

impl Request {
    /// Returns the feature level that a member needs to parse this request, or `None` if every member can parse it.
    #[must_use]
    pub fn required_level(&self) -> Option<FeatureLevel> {
        match self {
            Request::Witness(_) | Request::Inventory { .. } | Request::Committed { .. } => {
                Some(FeatureLevel::DISASTER_RECOVERY)
            }
            Request::Vitals(_) | Request::Followed { .. } => Some(FeatureLevel::DISASTER_RECOVERY),
            Request::VolumeSummary { .. } | Request::LimitVolume { .. } => Some(FeatureLevel::LARGE_VOLUMES),
            Request::AddGroups { .. } | Request::MarkCopies { .. } => Some(FeatureLevel::GROUP_BATCHES),
            Request::Folder { .. } | Request::AcceptRollback { .. } => Some(FeatureLevel::DISASTER_RECOVERY),
            Request::ManageVolume { .. } | Request::ManagedVolumes { .. } | Request::WakeEndpoint { .. } => {
                Some(FeatureLevel::ENDPOINTS)
            }
            Request::Clock => Some(FeatureLevel::DISASTER_RECOVERY),
            Request::NodeHost { .. } | Request::Topology { .. } => Some(FeatureLevel::LARGE_VOLUMES),
            Request::By { request, .. } => at_least(request.required_level(), Feature::Audit.level()),
            _ => self.required_feature().map(Feature::level),
        }
    }

    /// Returns the [`Feature`] that a member must support to parse this request, if any. Some feature levels
    /// have no `Feature` variant; use [`Request::required_level`] to include those.
    #[must_use]
    pub fn required_feature(&self) -> Option<Feature> {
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
            Request::By { request, .. } => at_least(request.required_feature(), Feature::Audit),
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

    /// Returns an equivalent request that members of every build can parse, if there is one.
    #[must_use]
    pub fn legacy_equivalent(&self) -> Option<Request> {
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
        plain.required_level().is_none().then_some(plain)
    }
}

/// A successful reply from the metadata service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(clippy::large_enum_variant, reason = "the large variant was released without a box")]
pub enum Reply {
    /// The reply to [`Request::Cluster`].
    Cluster(ClusterView),
    /// The reply to [`Request::RegisterNode`].
    Node {
        cluster: ClusterId,
        /// The ID assigned to the node.
        node: NodeId,
    },
    /// The reply to [`Request::CreateVolume`], [`Request::CreateEncrypted`], [`Request::EncryptVolume`],
    /// [`Request::CreateBranch`], [`Request::CreateFollower`], [`Request::Region`], [`Request::ForgetOrigin`],
    /// [`Request::Volume`], [`Request::AddPg`], [`Request::MarkCreated`] and the steps of a replacement.
    Volume(VolumeInfo),
    /// The reply to [`Request::Acquire`].
    Grant(LeaseGrant),
    /// The reply to [`Request::Renew`].
    Renewed {
        /// The full duration of the renewed lease.
        lease_ms: u64,
        /// The instance to which the writer should hand the volume over. Sent only to writers that support [`Feature::Attend`].
        #[serde(default, skip_serializing_if = "Option::is_none")]
        successor: Option<String>,
    },
    /// The empty reply to [`Request::Heartbeat`], [`Request::Release`], [`Request::DropVolume`], [`Request::CopyGone`],
    /// [`Request::JoinMember`], [`Request::NodeEncrypts`], [`Request::ExchangeNames`], [`Request::DrainNode`],
    /// [`Request::RemoveNode`], [`Request::MemberMoved`], [`Request::Maintain`], [`Request::Room`], [`Request::RequireZones`],
    /// [`Request::VolumePaused`], [`Request::ManageVolume`] and [`Request::WakeEndpoint`].
    Done,
    /// The reply to [`Request::Dropped`]: the volumes that were dropped.
    Dropped(Vec<VolumeId>),
    /// The reply to [`Request::Successor`].
    Successor {
        /// The node that would be chosen as the replacement.
        new: NodeId,
    },
    /// The reply to a [`Request::Heartbeat`] that includes a process ID.
    Heard {
        /// The address of another process that recently tried to register as the same node, and was rejected or is waiting.
        rival: Option<SocketAddr>,
    },
    /// The reply to [`Request::Hello`].
    Hello(MemberStatus),
    /// The reply to [`Request::Adopt`]: the cluster's current feature level.
    Level(FeatureLevel),
    /// The reply to [`Request::State`].
    State(StateSnapshot),
    /// The reply to [`Request::Vitals`].
    Vitals(crate::vitals::Vitals),
    /// The reply to [`Request::Events`], oldest event first.
    Events(Vec<Event>),
    /// The reply to [`Request::Attend`].
    Attended(CandidateReply),
    /// The reply to [`Request::SwitchOver`].
    Switchover(Switchover),
    /// The reply to [`Request::Engines`].
    Engines(VolumeEngines),
    /// The reply to [`Request::AuditTrail`], oldest record first.
    AuditTrail(Vec<AuditRecord>),
    /// The reply to [`Request::ChangeMembers`].
    Members(MemberChangePlan),
    /// The reply to [`Request::Places`].
    Places(Vec<PlacementCandidate>),
    /// The reply to [`Request::AddGroup`].
    Group(PgInfo),
    /// A compact encoding of any reply that contains volumes, for clients that support [`Feature::HeavyLoad`].
    Packed {
        /// The reply, with the protection groups removed from its volumes.
        reply: Box<Reply>,
        /// The packed protection groups of each volume in `reply`.
        groups: Vec<PackedGroups>,
    },
    /// The reply to [`Request::WriterCommits`].
    ReportAgain {
        /// How long the storage node can wait before its next report, in milliseconds.
        after_ms: u64,
    },
    /// The reply to [`Request::ManagedVolumes`].
    Managed(ManagedReply),
    /// The reply to [`Request::VolumeSummary`] and [`Request::LimitVolume`].
    VolumeSummary(VolumeSummary),
    /// The reply to [`Request::Witness`].
    Witness(WitnessReply),
    /// The reply to [`Request::Committed`].
    Committed(LogPosition),
    /// The reply to [`Request::Folder`] and [`Request::AcceptRollback`].
    Folder(FolderRecord),
    /// The reply to [`Request::Topology`].
    Topology(Topology),
    /// The reply to [`Request::Clock`].
    Clock(crate::clock::ClockReading),
    /// The reply to [`crate::MetaClient::processes`].
    Processes(Vec<crate::registry::ProcessStatus>),
    /// The reply to [`crate::MetaClient::branch_jobs`].
    BranchJobs(crate::branch_jobs::JobRecords),
}

/// A snapshot of one member's state machine at some position in the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateSnapshot {
    /// The Raft log index of the last entry that the snapshot includes.
    pub end: u64,
    /// The Raft library's snapshot metadata: the last log entry and the membership at that entry.
    pub meta: serde_json::Value,
    /// The replicated state.
    pub state: MetaState,
}

/// A member's local view of the metadata group, read from its own disk and therefore not linearizable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The ID of the responding member.
    pub id: u64,
    /// The cluster's ID, once known.
    pub cluster: Option<ClusterId>,
    /// Whether the responding member has any Raft state (a vote or a log entry).
    pub has_history: bool,
    /// The data folder UUID that the responder has recorded for the member that sent the request.
    pub your_uuid: Option<String>,
    /// The responding process's random ID (not its PID); omitted by builds without [`Feature::NodeProcess`].
    #[serde(default)]
    pub process: Option<u64>,
    /// The requesting member's address according to the responding member's configuration.
    #[serde(default)]
    pub your_addr: Option<SocketAddr>,
    /// The member that the responder believes to be the leader.
    #[serde(default)]
    pub leader: Option<u64>,
    /// Why the responding member is not participating in the Raft group; `None` if it has no such problem.
    #[serde(default)]
    pub problem: Option<String>,
    /// The responding member's data folder UUID; omitted by builds without [`Feature::MetaMembers`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    /// Whether the requesting member was removed from the group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub you_left: bool,
    /// The members' addresses as known to the responding member.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<SocketAddr>,
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MemberStatus`")]
pub use self::MemberStatus as Hello;
#[deprecated(since = "0.3.0", note = "renamed to `StateSnapshot`")]
pub use self::StateSnapshot as StateCopy;
