//! The structures of the JSON output of `sextant status`. The text output is in [`super::screen`].

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_meta::{PgInfo, Replacement, Standby};
use sextant_redo::{
    AzId, ClusterId, GeometryEpoch, Lsn, MembershipEpoch, NodeId, PgId, SegmentKind, SegmentLayout,
    VolumeEpoch, VolumeId,
};
use sextant_volume::quorum::{MemberSet, QuorumSet};

use crate::table::counted;

/// The status of a whole cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Report {
    pub(crate) cluster: ClusterId,
    pub(crate) leader: Option<u64>,
    pub(crate) term: u64,
    pub(crate) members: Vec<Member>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) volumes: Vec<Volume>,
    /// Standby engines that the metadata leader has heard from recently.
    pub(crate) standbys: Vec<Standby>,
    /// Copies that belong to no group and are not freed yet.
    pub(crate) leftovers: Vec<Leftover>,
    pub(crate) problems: Vec<Problem>,
}

/// The urgency of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Severity {
    /// Clients wait or are refused.
    Critical,
    /// Clients are not affected yet.
    Warning,
}

/// A process or a volume that does not work as it should.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Problem {
    pub(crate) severity: Severity,
    /// The affected process or volume.
    pub(crate) who: String,
    /// The symptom.
    pub(crate) what: String,
    /// Duration in seconds, if known.
    pub(crate) for_s: Option<u64>,
    /// The effect on writes.
    pub(crate) writes: String,
    /// The effect on data.
    pub(crate) data: String,
    /// The recommended action.
    pub(crate) todo: String,
}

impl Report {
    /// Returns a line with the numbers of members, nodes and volumes.
    pub(crate) fn summary(&self) -> String {
        let Report { members, nodes, volumes, .. } = self;
        format!(
            "{}, {}, {}",
            counted(members.len(), "metadata member"),
            counted(nodes.len(), "storage node"),
            counted(volumes.len(), "volume")
        )
    }

    /// Whether every volume is writable: each protection group has a write quorum, and the writer, if any, is alive.
    pub(crate) fn is_writable(&self) -> bool {
        let works = |writer: &Option<Writer>| writer.as_ref().is_none_or(|writer| writer.alive);
        self.volumes.iter().all(|volume| works(&volume.writer) && volume.pgs.iter().all(|pg| pg.writable))
    }
}

/// An obsolete copy: its volume was dropped, or its node is no longer a member of the protection group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Leftover {
    pub(crate) node: NodeId,
    pub(crate) volume: VolumeId,
    pub(crate) pg: PgId,
}

/// A storage node's disk usage, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Space {
    /// Size of the hot log.
    pub(crate) log_bytes: u64,
    /// Size of the page store.
    pub(crate) page_bytes: u64,
    /// The unused part of the page store.
    pub(crate) page_free_bytes: u64,
}

/// The file system under a storage node's data folder, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Disk {
    pub(crate) total_bytes: u64,
    pub(crate) free_bytes: u64,
}

/// A metadata process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Member {
    pub(crate) id: u64,
    pub(crate) address: SocketAddr,
    /// Whether the member is still joining and does not vote yet.
    pub(crate) joining: bool,
    /// Whether the leader has heard from the member recently.
    pub(crate) alive: bool,
    /// Seconds since the leader last heard from the member; null if unknown.
    pub(crate) silent_s: Option<u64>,
    /// A problem that the member reports about itself.
    pub(crate) problem: Option<String>,
    /// The error from querying the member, if any.
    pub(crate) error: Option<String>,
}

/// A storage node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) az: AzId,
    pub(crate) address: SocketAddr,
    pub(crate) http: SocketAddr,
    /// Whether the node encrypts its data.
    pub(crate) encrypted: bool,
    /// Whether the node is being drained and receives no new copies.
    pub(crate) draining: bool,
    /// Seconds of maintenance remaining, during which the node's copies are not replaced; null outside maintenance.
    pub(crate) maintenance_s: Option<u64>,
    /// Whether the metadata leader receives the node's heartbeats.
    pub(crate) alive: bool,
    /// Seconds since the last heartbeat; null if unknown.
    pub(crate) silent_s: Option<u64>,
    /// Whether the node accepts log writes; null if not reported.
    pub(crate) takes_log: Option<bool>,
    /// A problem that the node reports about itself.
    pub(crate) problem: Option<String>,
    /// Duration of `problem` in seconds; null if not reported.
    pub(crate) problem_s: Option<u64>,
    /// Disk usage; null if not reported.
    pub(crate) space: Option<Space>,
    /// File system capacity; null if not reported.
    pub(crate) disk: Option<Disk>,
    /// Number of damaged log files not yet freed; null if not reported.
    pub(crate) damaged_log_files: Option<u64>,
    /// Archive problems that the node reports, for `sextant health`.
    #[serde(skip)]
    pub(crate) archive_problems: Vec<ArchiveProblem>,
    /// The error from querying the node, if any.
    pub(crate) error: Option<String>,
}

/// Something that a storage node finds wrong with the archive.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(crate) struct ArchiveProblem {
    /// `away`, `damaged` or `behind`.
    pub(crate) kind: String,
    pub(crate) what: String,
    pub(crate) for_s: u64,
}

/// A volume.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Volume {
    pub(crate) id: VolumeId,
    pub(crate) name: String,
    pub(crate) epoch: VolumeEpoch,
    pub(crate) geometry_epoch: GeometryEpoch,
    /// The segment layout of the volume's protection groups.
    pub(crate) segments: SegmentLayout,
    /// Whether all copies are on encrypted storage nodes.
    pub(crate) encrypted: bool,
    pub(crate) writer: Option<Writer>,
    /// The last writer, if it is paused until a client connects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) paused: Option<Paused>,
    pub(crate) pgs: Vec<PgStatus>,
}

/// An engine that has paused for lack of clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Paused {
    pub(crate) instance: String,
    /// The SQL address; connecting to it resumes the engine.
    pub(crate) address: String,
    /// Address of `/metrics` and `/health`.
    pub(crate) http: String,
}

/// The instance that was last granted the right to write.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Writer {
    pub(crate) instance: String,
    pub(crate) address: String,
    /// Address of `/metrics` and `/health`.
    pub(crate) http: String,
    pub(crate) epoch: VolumeEpoch,
    /// Promotion tier; null if not reported.
    pub(crate) tier: Option<u64>,
    /// Whether the writer responds or is renewing its lease.
    pub(crate) alive: bool,
    /// Seconds since the last lease renewal; null if unknown.
    pub(crate) silent_s: Option<u64>,
    /// Volume durable LSN as the writer knows it.
    pub(crate) vdl: Option<Lsn>,
    /// Number of SQL sessions; null if not reported.
    pub(crate) connections: Option<u64>,
    /// Why the engine accepts clients without authentication; null if it requires authentication.
    pub(crate) open_to_all: Option<String>,
    /// The first few stored definitions that the engine could not load.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) broken_definitions: Vec<BrokenDefinition>,
    /// The transaction that has been open for longest, if any is.
    pub(crate) oldest_transaction: Option<OldestTransaction>,
    /// Why cross-region replication has stalled, if it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) region_problem: Option<String>,
    /// The error from querying the writer, if any.
    pub(crate) error: Option<String>,
}

/// A stored definition that an engine could not load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct BrokenDefinition {
    pub(crate) database: String,
    /// The kind and the qualified name of the object.
    pub(crate) object: String,
    /// A description of the statements that fail because the definition is broken.
    pub(crate) effect: String,
}

/// The session with the oldest open transaction. A statement outside a transaction block also counts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OldestTransaction {
    pub(crate) pid: i64,
    /// The user name, if this host may read the engine's `/activity`.
    pub(crate) user: Option<String>,
    /// The client's address.
    pub(crate) client: Option<String>,
    /// `active` or `idle in transaction`.
    pub(crate) state: String,
    /// Age of the transaction in seconds.
    pub(crate) transaction_s: f64,
    /// Number of locks that the session holds while idle.
    pub(crate) locks: u64,
}

/// A protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct PgStatus {
    pub(crate) pg: PgId,
    pub(crate) membership: MembershipEpoch,
    /// Number of copies that respond.
    pub(crate) up: usize,
    /// Whether a write quorum accepts log, so that commits complete.
    pub(crate) writable: bool,
    /// Whether a read quorum responds, so that all durable data is available.
    pub(crate) recoverable: bool,
    /// The writer's reason for being unable to write the group, although this command reached enough copies.
    pub(crate) problem: Option<String>,
    /// Replacements in progress. Both the old and the new copy are members until the replacement finishes.
    pub(crate) replacements: Vec<Replacement>,
    pub(crate) segments: Vec<Segment>,
    /// The group's write and read quorums.
    #[serde(skip)]
    pub(crate) quorums: QuorumSet,
}

/// One copy of a protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Segment {
    pub(crate) node: NodeId,
    pub(crate) az: AzId,
    /// Whether the copy has pages or only log.
    pub(crate) kind: SegmentKind,
    /// The volume epoch recorded by this copy.
    pub(crate) epoch: Option<VolumeEpoch>,
    /// Segment complete LSN; null if the copy does not respond.
    pub(crate) scl: Option<Lsn>,
    /// Whether the copy responds and accepts log writes.
    pub(crate) takes_log: bool,
    /// The reason that `scl` is missing, if it is.
    pub(crate) error: Option<String>,
}

impl PgStatus {
    /// Derives a protection group's status from its copies.
    pub(crate) fn new(info: &PgInfo, segments: Vec<Segment>) -> PgStatus {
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
    pub(crate) fn with_writer_problem(self, problem: Option<String>) -> PgStatus {
        let problem = problem.filter(|_| self.writable);
        PgStatus { writable: self.writable && problem.is_none(), problem, ..self }
    }

    /// Returns the number of copies that accept log writes.
    pub(crate) fn takes_log(&self) -> usize {
        self.segments.iter().filter(|segment| segment.takes_log).count()
    }

    /// Returns the number of zones that hold a copy.
    pub(crate) fn zones(&self) -> usize {
        self.segments.iter().map(|segment| segment.az).collect::<BTreeSet<AzId>>().len()
    }

    /// Returns the group's state as text.
    pub(crate) fn verdict(&self) -> &'static str {
        match (self.writable, self.recoverable) {
            (true, _) if self.takes_log() == self.segments.len() && self.zones() > 2 => "healthy",
            (true, _) => "writable, degraded",
            (false, true) => "NOT WRITABLE: commits wait; nothing is lost",
            (false, false) => "UNAVAILABLE: too few copies respond to determine what is durable",
        }
    }
}
