//! What was found out about a cluster. The structures are the JSON output of `sextant status`; the screen is in [`super::screen`].

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use sextant_meta::{PgInfo, Replacement, Standby};
use sextant_redo::{
    AzId, ClusterId, GeometryEpoch, Lsn, MembershipEpoch, NodeId, PgId, SegmentKind, Segments, VolumeEpoch,
    VolumeId,
};
use sextant_volume::quorum::{MemberSet, QuorumSet};

use super::problems::{self, Problem};

/// The cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Report {
    pub(crate) cluster: ClusterId,
    pub(crate) leader: Option<u64>,
    pub(crate) term: u64,
    pub(crate) members: Vec<Member>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) volumes: Vec<Volume>,
    /// Engines that wait for a volume, as the metadata leader heard them lately.
    pub(crate) standbys: Vec<Standby>,
    /// Copies that belong to no group and are not freed yet.
    pub(crate) leftovers: Vec<Leftover>,
    /// What is wrong, and what it means.
    pub(crate) problems: Vec<Problem>,
}

impl Report {
    /// Names what is wrong in what was found.
    pub(crate) fn with_problems(self) -> Report {
        Report { problems: problems::find(&self), ..self }
    }

    /// How many there are of everything.
    pub(crate) fn summary(&self) -> String {
        let Report { members, nodes, volumes, .. } = self;
        format!(
            "{} metadata members, {} storage nodes, {} volumes",
            members.len(),
            nodes.len(),
            volumes.len()
        )
    }

    /// Whether every volume can be written: a write quorum of each protection group takes log, and its engine, if it has one,
    /// lives.
    pub(crate) fn is_writable(&self) -> bool {
        let works = |writer: &Option<Writer>| writer.as_ref().is_none_or(|writer| writer.alive);
        self.volumes.iter().all(|volume| works(&volume.writer) && volume.pgs.iter().all(|pg| pg.writable))
    }
}

/// A copy of a volume that was dropped, or on a node that is no member of its group any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Leftover {
    pub(crate) node: NodeId,
    pub(crate) volume: VolumeId,
    pub(crate) pg: PgId,
}

/// What a storage node holds of its device, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Space {
    /// The hot log.
    pub(crate) log_bytes: u64,
    /// The page store.
    pub(crate) page_bytes: u64,
    /// Of that, what nothing is in.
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
    /// It does not vote yet.
    pub(crate) joining: bool,
    /// The leader hears it.
    pub(crate) alive: bool,
    /// How long ago the leader heard it, in seconds; null when that is not known.
    pub(crate) silent_s: Option<u64>,
    /// What it says is wrong with it.
    pub(crate) problem: Option<String>,
    /// Why it did not answer just now; null when it did.
    pub(crate) error: Option<String>,
}

/// A storage node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) az: AzId,
    pub(crate) address: SocketAddr,
    pub(crate) http: SocketAddr,
    /// It encrypts its disk.
    pub(crate) encrypted: bool,
    /// It gets no new copies: an operator gives it up.
    pub(crate) draining: bool,
    /// Its copies stay where they are for so many seconds, although it may be silent; null when nobody works on it.
    pub(crate) maintenance_s: Option<u64>,
    /// The metadata leader hears its heartbeat.
    pub(crate) alive: bool,
    /// How long ago that was, in seconds; null when it is not known.
    pub(crate) silent_s: Option<u64>,
    /// Whether it accepts log; null when it did not tell.
    pub(crate) takes_log: Option<bool>,
    /// What it says is wrong with it.
    pub(crate) problem: Option<String>,
    /// For how long, in seconds; null when it did not tell.
    pub(crate) problem_s: Option<u64>,
    /// Null when it did not tell.
    pub(crate) space: Option<Space>,
    /// The same.
    pub(crate) disk: Option<Disk>,
    /// Log files in which damage was found and that are still kept; null when it did not tell.
    pub(crate) damaged_log_files: Option<u64>,
    /// What it says is wrong with the archive; for `sextant health`.
    #[serde(skip)]
    pub(crate) archive_problems: Vec<ArchiveProblem>,
    /// Why it did not answer just now; null when it did.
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
    /// What the segments of its protection groups are.
    pub(crate) segments: Segments,
    /// Its copies lie on storage nodes alone that encrypt their disks.
    pub(crate) encrypted: bool,
    pub(crate) writer: Option<Writer>,
    /// Who wrote it last and rests until a client comes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) paused: Option<Paused>,
    pub(crate) pgs: Vec<Pg>,
}

/// An engine that rests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Paused {
    pub(crate) instance: String,
    /// Where a client wakes it.
    pub(crate) address: String,
    /// Where it serves `/metrics` and `/health`.
    pub(crate) http: String,
}

/// The instance that was last granted the right to write.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct Writer {
    pub(crate) instance: String,
    pub(crate) address: String,
    /// Where it serves `/metrics` and `/health`.
    pub(crate) http: String,
    pub(crate) epoch: VolumeEpoch,
    /// Promotion tier; null when it did not tell.
    pub(crate) tier: Option<u64>,
    /// It renews its lease.
    pub(crate) alive: bool,
    /// How long ago it did, in seconds; null when that is not known.
    pub(crate) silent_s: Option<u64>,
    /// Volume durable LSN as the writer knows it.
    pub(crate) vdl: Option<Lsn>,
    /// SQL sessions; null when it did not tell.
    pub(crate) connections: Option<u64>,
    /// Why everybody who reaches its SQL port is let in, if that is so.
    pub(crate) open_to_all: Option<String>,
    /// The first of the stored definitions that it could not load.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) broken_definitions: Vec<BrokenDefinition>,
    /// The transaction that has been open for longest, if any is.
    pub(crate) oldest_transaction: Option<OldestTransaction>,
    /// Why it does not take the log of the region that the volume follows, if it should and does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) region_problem: Option<String>,
    /// Why it did not answer just now; null when it did.
    pub(crate) error: Option<String>,
}

/// A stored definition that an engine could not load.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct BrokenDefinition {
    pub(crate) database: String,
    /// The kind and the qualified name of the object.
    pub(crate) object: String,
    /// Which statements fail because of it.
    pub(crate) effect: String,
}

/// A session with an open transaction, or a statement outside of one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OldestTransaction {
    pub(crate) pid: i64,
    pub(crate) user: String,
    /// Where its client is.
    pub(crate) client: Option<String>,
    /// `active` or `idle in transaction`.
    pub(crate) state: String,
    /// For how long it has been open.
    pub(crate) transaction_s: f64,
    /// Locks that it holds while it is idle.
    pub(crate) locks: u64,
}

/// A protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Pg {
    pub(crate) pg: PgId,
    pub(crate) membership: MembershipEpoch,
    /// Copies that answer.
    pub(crate) up: usize,
    /// Whether enough of them take log, so that commits are answered.
    pub(crate) writable: bool,
    /// Whether enough do for nothing to be lost.
    pub(crate) recoverable: bool,
    /// Why its writer cannot write it although enough copies answer here, as the writer says; else null.
    pub(crate) problem: Option<String>,
    /// Members that are being replaced; until that ends their successors are copies too.
    pub(crate) replacements: Vec<Replacement>,
    pub(crate) segments: Vec<Segment>,
    /// What it takes to write it, and to know what is durable.
    #[serde(skip)]
    pub(crate) quorums: QuorumSet,
}

/// One copy of a protection group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Segment {
    pub(crate) node: NodeId,
    pub(crate) az: AzId,
    /// Whether it has pages, or log alone.
    pub(crate) kind: SegmentKind,
    /// Volume epoch recorded there.
    pub(crate) epoch: Option<VolumeEpoch>,
    /// Complete to here; null when the copy does not answer.
    pub(crate) scl: Option<Lsn>,
    /// Whether it answers and accepts log.
    pub(crate) takes_log: bool,
    /// Why it has no SCL; null when it has.
    pub(crate) error: Option<String>,
}

impl Pg {
    /// Judges a protection group by its copies.
    pub(crate) fn new(info: &PgInfo, segments: Vec<Segment>) -> Pg {
        let of = |node| segments.iter().position(|segment| segment.node == node).unwrap_or(segments.len());
        let quorums = QuorumSet::of_group(info, of);
        let those = |is: fn(&Segment) -> bool| -> MemberSet {
            segments.iter().enumerate().filter(|(_, segment)| is(segment)).map(|(at, _)| at).collect()
        };
        let (up, takes_log) = (those(|segment| segment.scl.is_some()), those(|segment| segment.takes_log));
        Pg {
            pg: info.pg,
            membership: info.membership,
            up: up.len(),
            writable: quorums.write.met(takes_log),
            recoverable: quorums.read.met(up),
            problem: None,
            replacements: info.replacements.clone(),
            segments,
            quorums,
        }
    }

    /// Takes the writer's word that it cannot write: it may miss copies that answer here.
    pub(crate) fn with_word_of_writer(self, problem: Option<String>) -> Pg {
        let problem = problem.filter(|_| self.writable);
        Pg { writable: self.writable && problem.is_none(), problem, ..self }
    }

    /// Copies that take log.
    pub(crate) fn takes_log(&self) -> usize {
        self.segments.iter().filter(|segment| segment.takes_log).count()
    }

    /// Zones that have a copy.
    pub(crate) fn zones(&self) -> usize {
        self.segments.iter().map(|segment| segment.az).collect::<BTreeSet<AzId>>().len()
    }

    /// What that means, in words.
    pub(crate) fn verdict(&self) -> &'static str {
        match (self.writable, self.recoverable) {
            (true, _) if self.takes_log() == self.segments.len() && self.zones() > 2 => "healthy",
            (true, _) => "writable, degraded",
            (false, true) => "NOT WRITABLE: commits wait; nothing is lost",
            (false, false) => "UNAVAILABLE: too few copies answer to know what is durable",
        }
    }
}
