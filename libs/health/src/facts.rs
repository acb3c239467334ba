//! What the processes of a cluster say about themselves. A fact that an older build omits has its default.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sextant_meta::managed::ManagedVolumes;
use sextant_meta::registry::ProcessStatus;
use sextant_meta::vitals::Endpoints;
use sextant_meta::{ClusterView, Event};
use sextant_node::conditions::Condition;
use sextant_redo::wire::SegmentState;
use sextant_redo::{Lsn, NodeId, PgId, SegmentId, VolumeId};
use sextant_volume::progress::Progress;
use sextant_volume::status::VolumeStatus;

use crate::PurgeFacts;
use crate::report::{Admission, ArchiveProblem, BrokenDefinition, Disk, OldestTransaction, Space};

/// Everything that is known about a cluster at one moment.
#[derive(Debug, Clone)]
pub struct Facts {
    pub view: ClusterView,
    /// Each storage node's segments in the order of their IDs, or the reason that it did not list them.
    pub segments: BTreeMap<NodeId, Result<Vec<SegmentState>, String>>,
    pub nodes: BTreeMap<NodeId, Answer<NodeFacts>>,
    pub members: BTreeMap<u64, Answer<MemberFacts>>,
    /// The writers, paused engines and standbys, by HTTP address.
    pub engines: BTreeMap<String, Answer<EngineFacts>>,
    pub managed: ManagedVolumes,
    /// What the metadata leader knows about controllers and endpoints.
    pub endpoints: Endpoints,
    /// The volumes that another region should follow.
    pub followed: BTreeSet<VolumeId>,
    pub absences: Absences,
    pub events: Vec<Event>,
    /// Certificates that the caller has seen, each with its process's name and the Unix second at which it
    /// expires. Those that a process has loaded are among its conditions, and need not be listed.
    pub certificates: Vec<(String, u64)>,
    /// The observer's wall clock, as Unix time in milliseconds.
    pub now_ms: u64,
}

impl Facts {
    /// Returns the facts of a cluster whose processes have not been asked yet.
    #[must_use]
    pub fn new(view: ClusterView) -> Facts {
        Facts {
            view,
            segments: BTreeMap::new(),
            nodes: BTreeMap::new(),
            members: BTreeMap::new(),
            engines: BTreeMap::new(),
            managed: ManagedVolumes::default(),
            endpoints: Endpoints::default(),
            followed: BTreeSet::new(),
            absences: Absences::default(),
            events: Vec::new(),
            certificates: Vec::new(),
            now_ms: 0,
        }
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<&NodeFacts> {
        self.nodes.get(&id)?.as_ref().ok()
    }

    pub(crate) fn engine(&self, http: &str) -> Option<&EngineFacts> {
        self.engines.get(http)?.as_ref().ok()
    }
}

/// The facts that were added after [`Facts`] was released as an exhaustive struct.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct FurtherFacts {
    /// What each engine says about purge, by its HTTP address.
    pub purge: BTreeMap<String, PurgeFacts>,
    /// The routers, engines and controllers that should run.
    pub registered: Vec<ProcessStatus>,
    /// The conditions of the certificates with which the observer connects.
    pub own_certificates: Vec<Condition>,
    /// The storage nodes whose process keeps all zones on one disk, each with whether that disk also has the archive.
    pub on_one_disk: BTreeMap<NodeId, bool>,
}

/// What a metadata leader of a build without the registry of processes misses, each for a number of seconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Absences {
    /// The address of the routers.
    pub router_s: Option<(String, u64)>,
    /// The names of the volumes that have lost their last replica.
    pub replicas_s: Vec<(String, u64)>,
}

/// The result of asking a process.
pub type Answer<T> = Result<T, Unanswered>;

/// The reason that a process gave no facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unanswered {
    pub why: String,
    /// False for a refused HTTP connection, which may only mean that the port is private to its host.
    pub is_fault: bool,
}

/// The facts that every role has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProcessFacts {
    pub conditions: Vec<Condition>,
    /// The lowest and the highest number of milliseconds by which the process's wall clock can be ahead of
    /// the observer's. They differ by the duration of the request.
    pub clock_ahead_ms: Option<(i64, i64)>,
}

/// The facts of a metadata member.
#[derive(Debug, Clone, Default)]
pub struct MemberFacts {
    pub process: ProcessFacts,
    /// Why the member takes no part in the group.
    pub problem: Option<String>,
    pub disk: Option<Disk>,
}

/// The facts of a storage node.
#[derive(Debug, Clone, Default)]
pub struct NodeFacts {
    pub process: ProcessFacts,
    /// Whether the node is still reading its log, and so knows nothing else yet.
    pub is_starting: bool,
    pub space: Option<Space>,
    pub disk: Option<Disk>,
    pub damaged_log_files: Option<u64>,
    /// `None` if the node has no archive.
    pub archive: Option<ArchiveFacts>,
    pub refuses_log: bool,
    pub is_full: bool,
    /// What keeps the node from accepting log, and for how many seconds it has.
    pub problem: Option<String>,
    pub problem_s: Option<u64>,
    /// The seconds since each segment's SCL last changed.
    pub unchanged_s: BTreeMap<SegmentId, u64>,
    /// The segments whose pages are being copied from peers.
    pub copying: BTreeSet<SegmentId>,
    /// The seconds since any page copy last advanced.
    pub copied_s: Option<u64>,
    /// Why other drives of the node's process are out of service, by their HTTP address.
    pub drives_down: BTreeMap<String, String>,
}

/// What a storage node knows about the archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct ArchiveFacts {
    pub problems: Vec<ArchiveProblem>,
    pub restorable: Vec<RestorableSpan>,
}

/// The Unix seconds between which a volume can be restored, as far as one node's groups decide that.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct RestorableSpan {
    pub volume: VolumeId,
    pub from_s: Option<u64>,
    pub to_s: Option<u64>,
}

fn parse<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}

fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl NodeFacts {
    /// Reads the replies of `/health` and `/metrics`. The caller fills in `process`.
    #[must_use]
    pub fn read(health: &Value, metrics: &str) -> NodeFacts {
        let detail = &health["detail"];
        let metric = |series: &str| {
            let value =
                metrics.lines().find_map(|line| line.strip_prefix(series)?.trim().parse::<f64>().ok());
            value.map(|value| value as u64)
        };
        let disk = metric("sextant_disk_bytes{holds=\"data\"} ");
        let disk = disk.zip(metric("sextant_disk_free_bytes{holds=\"data\"} "));
        let is_full = detail["device_full"] == true;
        // Older nodes report only `device_full`, without a problem text.
        let problem = parse::<String>(&detail["problem"])
            .or_else(|| is_full.then(|| "the device is full: new log is refused, reads continue".to_owned()));
        let id = |of: &Value| Some(SegmentId { volume: parse(&of["volume"])?, pg: parse(&of["pg"])? });
        let age = |second: &Value| Some(detail["clock_s"].as_u64()?.saturating_sub(second.as_u64()?));
        let unchanged = |segment: &Value| id(segment).zip(age(&segment["advanced_at_s"]));
        NodeFacts {
            process: ProcessFacts::default(),
            is_starting: detail["state"] == "starting",
            space: parse(detail),
            disk: disk.map(|(total_bytes, free_bytes)| Disk { total_bytes, free_bytes }),
            damaged_log_files: metric("sextant_segment_damaged_log_files "),
            archive: parse(&detail["archive"]),
            // A healthy node also delays appends briefly, so only a node with a problem counts as refusing.
            refuses_log: problem.is_some() && !detail["takes_log"].as_bool().unwrap_or(!is_full),
            is_full,
            problem,
            problem_s: detail["device_full_s"].as_u64().or(detail["append_held_s"].as_u64()),
            drives_down: parse(&detail["drives_down"]).unwrap_or_default(),
            unchanged_s: elements(&detail["segments"]).filter_map(unchanged).collect(),
            copying: elements(&detail["segments"])
                .filter(|it| it["copying"] == true)
                .filter_map(id)
                .collect(),
            copied_s: age(&detail["copied_at_s"]),
        }
    }
}

/// The facts of an engine. The default is an engine that has not opened its volume.
#[derive(Debug, Clone, Default)]
pub struct EngineFacts {
    pub process: ProcessFacts,
    /// Whether the engine serves SQL as the writer, or resumes as the writer for the next client.
    pub is_serving: bool,
    pub tier: Option<u64>,
    pub vdl: Option<Lsn>,
    pub connections: Option<u64>,
    pub admission: Admission,
    pub open_to_all: Option<String>,
    pub broken_definitions: Vec<BrokenDefinition>,
    pub oldest_transaction: Option<OldestTransaction>,
    /// The reason for each protection group that the engine cannot write.
    pub blocked: BTreeMap<PgId, String>,
    pub progress: Progress,
    /// The state of replication, if the engine follows another region.
    pub region: Option<RegionFacts>,
    /// Whether another region follows this engine.
    pub has_follower: bool,
    /// The seconds since a follower in another region last disconnected, or else since this engine began.
    pub follower_left_s: Option<u64>,
    /// The seconds by which the slowest connected region lags.
    pub follower_lag_s: Option<u64>,
    /// The seconds by which this engine lags, if it is a replica.
    pub replica_lag_s: Option<u64>,
}

/// The state of replication from another region.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct RegionFacts {
    pub problem: Option<String>,
    pub lag_ms: Option<u64>,
}

impl EngineFacts {
    /// Reads the reply of `/health`. The caller fills in `process`.
    #[must_use]
    pub fn read(health: &Value) -> EngineFacts {
        let detail = &health["detail"];
        let blocked = |pg: &Value| Some((parse::<PgId>(&pg["pg"])?, pg["problem"].as_str()?.to_owned()));
        let followers = || elements(&detail["replicas"]).filter(|replica| replica["region"] == true);
        let lag_s = |of: &Value| of["lag_ms"].as_f64().map(|ms| ms as u64 / 1000);
        EngineFacts {
            process: ProcessFacts::default(),
            is_serving: health["ok"] == true,
            tier: detail["tier"].as_u64(),
            vdl: detail["vdl"].as_u64().map(Lsn),
            connections: detail["connections"].as_u64(),
            admission: parse(&detail["admission"]).unwrap_or_default(),
            open_to_all: parse(&detail["open_to_all"]),
            broken_definitions: parse(&detail["broken_definitions"]).unwrap_or_default(),
            oldest_transaction: parse(&detail["oldest_transaction"]),
            blocked: elements(&detail["volume"]["groups"]).filter_map(blocked).collect(),
            progress: parse(&detail["volume"]["progress"]).unwrap_or_default(),
            region: parse(&detail["region"]),
            has_follower: followers().next().is_some(),
            follower_left_s: detail["region_left_s"].as_u64(),
            follower_lag_s: followers().filter_map(lag_s).max(),
            replica_lag_s: lag_s(detail),
        }
    }

    /// Returns the facts of a writer in this process, for the simulator.
    #[must_use]
    pub fn of_writer(status: &VolumeStatus, progress: Progress) -> EngineFacts {
        let blocked = status.groups.iter().filter_map(|group| Some((group.pg, group.problem.clone()?)));
        EngineFacts {
            is_serving: status.lost.is_none(),
            vdl: Some(status.vdl),
            blocked: blocked.collect(),
            progress,
            ..EngineFacts::default()
        }
    }
}
