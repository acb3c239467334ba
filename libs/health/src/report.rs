//! The structures of the JSON output of `sextant status`. The text output is in `screen`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_meta::registry::ProcessStatus;
use sextant_meta::vitals::ControllerHost;
use sextant_meta::{PgInfo, Replacement, Standby};
use sextant_redo::{
    AzId, ClusterId, GeometryEpoch, Lsn, MembershipEpoch, NodeId, PgId, SegmentKind, SegmentLayout,
    VolumeEpoch, VolumeId,
};
use sextant_volume::quorum::{MemberSet, QuorumSet};

use crate::facts::{Absences, Answer, ProcessFacts};
use crate::purge_facts::EnginePurge;
use crate::{Problem, STALLED_AFTER_S};

/// The status of a whole cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Report {
    pub cluster: ClusterId,
    pub leader: Option<u64>,
    pub term: u64,
    pub members: Vec<Member>,
    pub nodes: Vec<Node>,
    pub volumes: Vec<Volume>,
    /// Standby engines that the metadata leader has heard from recently.
    pub standbys: Vec<Standby>,
    /// Copies that belong to no group and are not freed yet.
    pub leftovers: Vec<Leftover>,
    /// The faults, most severe first.
    pub problems: Vec<Problem>,
    /// The findings that are no faults.
    pub notices: Vec<Problem>,
    #[serde(skip)]
    pub observations: Observations,
}

/// The facts that appear in the output only through findings.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observations {
    pub(crate) processes: Vec<Process>,
    /// The number of recent failovers, by volume name.
    pub(crate) failovers: BTreeMap<String, usize>,
    pub(crate) certificates: Vec<(String, u64)>,
    /// How long endpoints have been without a controller.
    pub(crate) controller_silent_s: u64,
    /// The hosts that have a controller, if there are endpoints and every controller reports its host.
    pub(crate) controller_hosts: BTreeSet<ControllerHost>,
    /// The storage nodes whose folder was restored from an old copy.
    pub(crate) stale_nodes: BTreeSet<NodeId>,
    /// The name and the lag in seconds of each replica whose writer serves.
    pub(crate) replica_lags_s: Vec<(String, u64)>,
    /// Whether the cluster has data, and a feature level that does not detect state that went backwards.
    pub(crate) is_upgrade_unfinished: bool,
    pub(crate) absences: Absences,
    pub(crate) registered: Vec<ProcessStatus>,
    pub(crate) purge: Vec<EnginePurge>,
    /// See [`crate::facts::FurtherFacts::on_one_disk`].
    pub(crate) on_one_disk: BTreeMap<NodeId, bool>,
    pub(crate) now_s: u64,
}

/// A process of any role.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Process {
    pub(crate) who: String,
    pub(crate) facts: Answer<ProcessFacts>,
}

impl Report {
    /// Returns a line with the numbers of members, nodes and volumes.
    pub fn summary(&self) -> String {
        let Report { members, nodes, volumes, .. } = self;
        let counted =
            |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
        format!(
            "{}, {}{}, {}",
            counted(members.len(), "metadata member"),
            counted(nodes.len(), "storage node"),
            if self.has_one_disk() { " on 1 host and 1 disk" } else { "" },
            counted(volumes.len(), "volume")
        )
    }

    /// Whether all storage nodes share one disk, so that their zones mean nothing.
    pub(crate) fn has_one_disk(&self) -> bool {
        let shared = &self.observations.on_one_disk;
        !shared.is_empty() && self.nodes.iter().all(|node| shared.contains_key(&node.id))
    }

    /// Whether every volume is writable: each protection group has a write quorum, and the writer, if any, commits.
    pub fn is_writable(&self) -> bool {
        let commits = |writer: &Writer| {
            writer.alive && writer.commit_wait_s.max(writer.region_wait_s) < STALLED_AFTER_S
        };
        let works = |writer: &Option<Writer>| writer.as_ref().is_none_or(commits);
        self.volumes.iter().all(|volume| works(&volume.writer) && volume.pgs.iter().all(|pg| pg.writable))
    }
}

/// An obsolete copy: its volume was dropped, or its node is no longer a member of the protection group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Leftover {
    pub node: NodeId,
    pub volume: VolumeId,
    pub pg: PgId,
}

/// A storage node's disk usage, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Space {
    /// Size of the hot log.
    pub log_bytes: u64,
    /// Size of the page store.
    pub page_bytes: u64,
    /// The unused part of the page store.
    pub page_free_bytes: u64,
}

/// The file system under a storage node's data folder, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Disk {
    pub total_bytes: u64,
    pub free_bytes: u64,
}

/// A metadata process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Member {
    pub id: u64,
    pub address: SocketAddr,
    /// Whether the member is still joining and does not vote yet.
    pub joining: bool,
    /// Whether the leader has heard from the member recently.
    pub alive: bool,
    /// Seconds since the leader last heard from the member; null if unknown.
    pub silent_s: Option<u64>,
    /// The number of log entries that the member lacks; null if unknown.
    pub lag_entries: Option<u64>,
    /// File system capacity; null if not reported.
    pub disk: Option<Disk>,
    /// A problem that the member reports about itself.
    pub problem: Option<String>,
    /// The error from querying the member, if any.
    pub error: Option<String>,
}

impl Member {
    pub(crate) fn name(&self) -> String {
        format!("metadata member {} at {}", self.id, self.address)
    }
}

/// A storage node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Node {
    pub id: NodeId,
    pub az: AzId,
    pub address: SocketAddr,
    pub http: SocketAddr,
    /// Whether the node encrypts its data.
    pub encrypted: bool,
    /// Whether the node is being drained and receives no new copies.
    pub draining: bool,
    /// Seconds of maintenance remaining, during which the node's copies are not replaced; null outside maintenance.
    pub maintenance_s: Option<u64>,
    /// Whether the metadata leader receives the node's heartbeats.
    pub alive: bool,
    /// Seconds since the last heartbeat; null if unknown.
    pub silent_s: Option<u64>,
    /// Whether the node accepts log writes; null if not reported.
    pub takes_log: Option<bool>,
    #[serde(skip)]
    pub is_full: bool,
    #[serde(skip)]
    pub is_hung: bool,
    /// Why other drives of the node's process are out of service, by their HTTP address.
    #[serde(skip)]
    pub drives_down: Vec<(String, String)>,
    /// A problem that the node reports about itself.
    pub problem: Option<String>,
    /// Duration of `problem` in seconds; null if not reported.
    pub problem_s: Option<u64>,
    /// Disk usage; null if not reported.
    pub space: Option<Space>,
    /// File system capacity; null if not reported.
    pub disk: Option<Disk>,
    /// Number of damaged log files not yet freed; null if not reported.
    pub damaged_log_files: Option<u64>,
    /// Whether the node is configured with an archive; null if not reported.
    pub has_archive: Option<bool>,
    /// Archive problems that the node reports, for `sextant health`.
    #[serde(skip)]
    pub archive_problems: Vec<ArchiveProblem>,
    /// The error from querying the node, if any.
    pub error: Option<String>,
}

impl Node {
    pub(crate) fn name(&self) -> String {
        format!("storage node {} at {}, az {}", self.id, self.address, self.az)
    }
}

/// Something that a storage node finds wrong with the archive.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ArchiveProblem {
    /// `away`, `damaged` or `behind`.
    pub kind: String,
    pub what: String,
    pub for_s: u64,
}

/// A volume.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Volume {
    pub id: VolumeId,
    pub name: String,
    pub epoch: VolumeEpoch,
    pub geometry_epoch: GeometryEpoch,
    /// The segment layout of the volume's protection groups.
    pub segments: SegmentLayout,
    /// Whether all copies are on encrypted storage nodes.
    pub encrypted: bool,
    pub writer: Option<Writer>,
    /// The last writer, if it is paused until a client connects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<Paused>,
    /// Why no engine serves the volume; null if it is served, or deliberately idle.
    pub unserved: Option<Unserved>,
    /// Null without an archive, or before the volume's first log is archived.
    pub restorable: Option<Restorable>,
    pub pgs: Vec<PgStatus>,
}

impl Volume {
    pub(crate) fn name_of(&self, writer: &Writer) -> String {
        format!("volume \"{}\", engine {} at {}", self.name, writer.instance, writer.address)
    }
}

/// The reason that a volume has no SQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Unserved {
    NoEngine,
    /// The volume is a full copy beside its source, and may have been left without an engine on purpose.
    Resting,
    /// An engine runs, but does not serve the volume as its writer.
    NotOpened,
    /// A client has asked for the endpoint, whose engine does not come up.
    EndpointDown,
}

/// The newest unbroken span of times (UTC) to which a volume can be restored from the archive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Restorable {
    pub from: String,
    pub to: String,
}

/// An engine that has paused for lack of clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Paused {
    pub instance: String,
    /// The SQL address; connecting to it resumes the engine.
    pub address: String,
    /// Address of `/metrics` and `/health`.
    pub http: String,
}

/// The instance that was last granted the right to write.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Writer {
    pub instance: String,
    pub address: String,
    /// Address of `/metrics` and `/health`.
    pub http: String,
    pub epoch: VolumeEpoch,
    /// Promotion tier; null if not reported.
    pub tier: Option<u64>,
    /// Whether the writer responds or is renewing its lease.
    pub alive: bool,
    /// Whether the lease is held only to repair the volume.
    #[serde(skip)]
    pub is_caretaker: bool,
    /// Seconds since the last lease renewal; null if unknown.
    pub silent_s: Option<u64>,
    /// Volume durable LSN as the writer knows it.
    pub vdl: Option<Lsn>,
    /// Seconds for which log has been waiting to become durable.
    pub commit_wait_s: u64,
    /// Seconds for which the bound on loss between regions has been holding commits back.
    pub region_wait_s: u64,
    /// The error of a recent page read that no copy could serve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_error: Option<String>,
    /// Whether the volume has a bound on loss between regions, but no region follows it.
    #[serde(skip)]
    pub lacks_follower: bool,
    /// Seconds for which this engine has been without the region that should follow it.
    #[serde(skip)]
    pub follower_gone_s: Option<u64>,
    /// Seconds by which the slowest connected region lags.
    #[serde(skip)]
    pub follower_lag_s: Option<u64>,
    /// Number of SQL sessions; null if not reported.
    pub connections: Option<u64>,
    pub admission: Admission,
    /// Why the engine accepts clients without authentication; null if it requires authentication.
    pub open_to_all: Option<String>,
    /// The first few stored definitions that the engine could not load.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub broken_definitions: Vec<BrokenDefinition>,
    /// The transaction that has been open for longest, if any is.
    pub oldest_transaction: Option<OldestTransaction>,
    /// Why cross-region replication has stalled, if it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region_problem: Option<String>,
    /// Seconds by which the volume lags the region that it follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region_lag_s: Option<u64>,
    /// The error from querying the writer, if any.
    pub error: Option<String>,
}

/// How long an engine has been unable to take on clients.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admission {
    /// Seconds for which ordinary users have had no free connection slot.
    pub slots_full_s: u64,
    /// Seconds for which a session thread has not run a new task.
    pub thread_wait_s: u64,
}

/// A stored definition that an engine could not load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BrokenDefinition {
    pub database: String,
    /// The kind and the qualified name of the object.
    pub object: String,
    /// A description of the statements that fail because the definition is broken.
    pub effect: String,
}

/// The session with the oldest open transaction. A statement outside a transaction block also counts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OldestTransaction {
    pub pid: i64,
    /// The user name, if this host may read the engine's `/activity`.
    pub user: Option<String>,
    /// The client's address.
    pub client: Option<String>,
    /// `active` or `idle in transaction`.
    pub state: String,
    /// Age of the transaction in seconds.
    pub transaction_s: f64,
    /// Number of locks that the session holds while idle.
    pub locks: u64,
}

/// A protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PgStatus {
    pub pg: PgId,
    pub membership: MembershipEpoch,
    /// Number of copies that respond.
    pub up: usize,
    /// Whether a write quorum accepts log, so that commits complete.
    pub writable: bool,
    /// Whether a read quorum responds, so that all durable data is available.
    pub recoverable: bool,
    /// The writer's reason for being unable to write the group, although this command reached enough copies.
    pub problem: Option<String>,
    /// Replacements in progress. Both the old and the new copy are members until the replacement finishes.
    pub replacements: Vec<Replacement>,
    pub segments: Vec<Segment>,
    /// The group's write and read quorums.
    #[serde(skip)]
    pub quorums: QuorumSet,
}

/// One copy of a protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Segment {
    pub node: NodeId,
    pub az: AzId,
    /// Whether the copy has pages or only log.
    pub kind: SegmentKind,
    /// The volume epoch recorded by this copy.
    pub epoch: Option<VolumeEpoch>,
    /// Segment complete LSN; null if the copy does not respond.
    pub scl: Option<Lsn>,
    /// Whether the copy responds and accepts log writes.
    pub takes_log: bool,
    /// Seconds for which the copy has lacked log without advancing, or has been out of the writer's reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stalled_s: Option<u64>,
    /// Whether the copy is receiving pages from its peers, or waits for its turn to.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_copying: bool,
    /// Whether the copy was created, but its node does not list it.
    #[serde(skip)]
    pub is_missing: bool,
    /// The reason that `scl` is missing, if it is.
    pub error: Option<String>,
}

impl PgStatus {
    /// Derives a protection group's status from its copies.
    pub fn new(info: &PgInfo, segments: Vec<Segment>) -> PgStatus {
        let of = |node| segments.iter().position(|segment| segment.node == node).unwrap_or(segments.len());
        let quorums = QuorumSet::for_group(info, of);
        let those = |is: fn(&Segment) -> bool| -> MemberSet {
            segments.iter().enumerate().filter(|(_, segment)| is(segment)).map(|(at, _)| at).collect()
        };
        let (up, takes_log) = (those(|segment| segment.scl.is_some()), those(|segment| segment.takes_log));
        PgStatus {
            pg: info.pg,
            membership: info.membership,
            up: up.len(),
            writable: quorums.write.is_met_by(takes_log),
            recoverable: quorums.read.is_met_by(up),
            problem: None,
            replacements: info.replacements.clone(),
            segments,
            quorums,
        }
    }

    /// Marks the group unwritable if the writer reports a problem: the writer may be cut off from copies that
    /// this command can reach.
    pub fn with_writer_problem(self, problem: Option<String>) -> PgStatus {
        let problem = problem.filter(|_| self.writable);
        PgStatus { writable: self.writable && problem.is_none(), problem, ..self }
    }

    /// Returns the number of copies that accept log writes.
    pub fn takes_log(&self) -> usize {
        self.segments.iter().filter(|segment| segment.takes_log).count()
    }

    /// Returns the number of zones that hold a copy.
    pub fn zones(&self) -> usize {
        self.segments.iter().map(|segment| segment.az).collect::<BTreeSet<AzId>>().len()
    }

    /// Returns the group's state as text.
    pub fn verdict(&self) -> &'static str {
        match (self.writable, self.recoverable) {
            (true, _) if self.takes_log() == self.segments.len() && self.zones() > 2 => "healthy",
            (true, _) => "writable, degraded",
            (false, true) => "NOT WRITABLE: commits wait; nothing is lost",
            (false, false) => "UNAVAILABLE: too few copies respond to determine what is durable",
        }
    }
}
