//! Collects the status of every process in a cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_control::segment_states::{States, fetch_segment_states};
use sextant_meta::{
    ClusterView, MetaClient, MetaError, MetaMember, NodeInfo, PgInfo, Standby, VolumeInfo, WriterInfo,
};
use sextant_node::http_get;
use sextant_redo::{Lsn, NodeId, SegmentId, VolumeId};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::StatusError;
use super::report::{
    ArchiveProblem, Disk, Leftover, Member, Node, OldestTransaction, Paused, PgStatus, Report, Segment,
    Space, Volume, Writer,
};

/// How long any one process may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// A process counts as unresponsive if the metadata leader has not heard from it for this long.
pub(crate) const UNRESPONSIVE_AFTER_MS: u64 = 3000;

/// Queries the cluster's processes concurrently and builds the report.
pub(crate) async fn collect(meta: Vec<SocketAddr>) -> Result<Report, StatusError> {
    let client = MetaClient::new(meta).with_call_timeout(TIMEOUT * 2);
    let view = client.cluster().await?;
    let (states, healths, members) =
        tokio::join!(fetch_segment_states(&view), ask_healths(&view), ask_members(&client, &view));
    let mut volumes = Vec::new();
    for info in &view.volumes {
        volumes.push(volume(info, &view, &states, &healths).await);
    }
    let report = Report {
        cluster: view.cluster,
        leader: view.leader,
        term: view.term,
        members,
        nodes: view.nodes.iter().map(|info| node(info, &view, &states, healths.get(&info.id))).collect(),
        standbys: view.standbys.clone(),
        leftovers: leftovers(&view, &states),
        volumes,
        problems: Vec::new(),
    };
    Ok(report.with_problems())
}

/// Finds copies that belong to no protection group, because their volume was dropped or their node replaced.
fn leftovers(view: &ClusterView, states: &BTreeMap<NodeId, States>) -> Vec<Leftover> {
    let is_member = |node: NodeId, segment: SegmentId| {
        let volume = view.volumes.iter().find(|volume| volume.id == segment.volume);
        let pg = volume.and_then(|volume| volume.pgs.get(segment.pg.0 as usize));
        pg.is_some_and(|pg| pg.members.iter().any(|member| member.node == node))
    };
    let told = states.iter().filter_map(|(node, states)| Some((*node, states.as_ref().ok()?)));
    let copies = told.flat_map(|(node, states)| states.iter().map(move |state| (node, state.segment)));
    let left = copies.filter(|(node, segment)| !is_member(*node, *segment));
    left.map(|(node, segment)| Leftover { node, volume: segment.volume, pg: segment.pg }).collect()
}

fn node(
    info: &NodeInfo,
    view: &ClusterView,
    states: &BTreeMap<NodeId, States>,
    health: Option<&Health>,
) -> Node {
    Node {
        space: health.and_then(|health| health.space),
        disk: health.and_then(|health| health.disk),
        damaged_log_files: health.and_then(|health| health.damaged_log_files),
        archive_problems: health.map(|health| health.archive_problems.clone()).unwrap_or_default(),
        takes_log: health.map(|health| health.takes_log),
        problem: health.and_then(|health| health.problem.clone()),
        problem_s: health.and_then(|health| health.problem_s),
        silent_s: info.silent_ms.map(seconds),
        id: info.id,
        az: info.az,
        address: info.addr,
        http: info.http,
        encrypted: view.encryption.nodes.contains(&info.id),
        draining: info.draining,
        maintenance_s: info.maintenance_s,
        alive: info.alive,
        error: states.get(&info.id).and_then(|states| states.as_ref().err().cloned()),
    }
}

async fn volume(
    info: &VolumeInfo,
    view: &ClusterView,
    states: &BTreeMap<NodeId, States>,
    healths: &BTreeMap<NodeId, Health>,
) -> Volume {
    let (writer, blocked) = match &info.writer {
        Some(writer) => {
            let (writer, blocked) = ask_writer(writer, view.writers_silent_ms.get(&info.id).copied()).await;
            (Some(writer), blocked)
        }
        None => (None, BTreeMap::new()),
    };
    let group = |pg: &PgInfo| {
        let told = blocked.get(&u64::from(pg.pg.0)).cloned();
        protection_group(info.id, pg, states, healths).with_writer_problem(told)
    };
    Volume {
        id: info.id,
        name: info.name.clone(),
        epoch: info.epoch,
        geometry_epoch: info.geometry_epoch,
        segments: info.segments,
        encrypted: view.encryption.volumes.contains(&info.id),
        writer,
        paused: info.paused.clone().map(|engine| Paused {
            instance: engine.instance,
            address: engine.advertise,
            http: engine.http,
        }),
        // Segments are created when a writer first opens the volume. Until then, omit the group instead of reporting its copies as
        // missing.
        pgs: info.pgs.iter().filter(|pg| pg.members.iter().any(|copy| copy.created)).map(group).collect(),
    }
}

fn protection_group(
    volume: VolumeId,
    info: &PgInfo,
    states: &BTreeMap<NodeId, States>,
    healths: &BTreeMap<NodeId, Health>,
) -> PgStatus {
    let takes_log = |node| healths.get(&node).is_none_or(|health| health.takes_log);
    let segment = |member: &sextant_meta::Member| {
        let state = match states.get(&member.node) {
            None => Err("the node is not registered".to_owned()),
            Some(Err(error)) => Err(error.clone()),
            Some(Ok(states)) => states
                .binary_search_by_key(&SegmentId { volume, pg: info.pg }, |state| state.segment)
                .map(|at| &states[at])
                .map_err(|_| "the node has no such segment".to_owned()),
        };
        Segment {
            node: member.node,
            az: member.az,
            kind: member.kind,
            epoch: state.as_ref().ok().map(|state| state.epochs.volume),
            scl: state.as_ref().ok().map(|state| state.scl),
            takes_log: state.is_ok() && takes_log(member.node),
            error: state.err(),
        }
    };
    PgStatus::new(info, info.members.iter().map(segment).collect())
}

/// Returns the writer's status and, by protection group number, the reasons that it cannot write.
async fn ask_writer(info: &WriterInfo, silent_ms: Option<u64>) -> (Writer, BTreeMap<u64, String>) {
    let (detail, error) = match http_get::health(&info.http, TIMEOUT).await {
        Ok(health) => (health["detail"].clone(), None),
        Err(error) => (serde_json::Value::Null, Some(error)),
    };
    let groups = detail["volume"]["groups"].as_array();
    let blocked = groups.into_iter().flatten();
    let blocked = blocked.filter_map(|pg| Some((pg["pg"].as_u64()?, pg["problem"].as_str()?.to_owned())));
    let vdl = detail["vdl"].as_u64().map(Lsn);
    let writer = Writer {
        instance: info.instance.clone(),
        address: info.advertise.clone(),
        http: info.http.clone(),
        epoch: info.epoch,
        tier: detail["tier"].as_u64(),
        // An older leader does not report `silent_ms`; then only the writer's own response counts.
        alive: error.is_none() || silent_ms.is_some_and(|ms| ms < UNRESPONSIVE_AFTER_MS),
        silent_s: silent_ms.map(seconds),
        vdl,
        connections: detail["connections"].as_u64(),
        // Older engines omit these fields.
        open_to_all: detail["open_to_all"].as_str().map(str::to_owned),
        broken_definitions: serde_json::from_value(detail["broken_definitions"].clone()).unwrap_or_default(),
        oldest_transaction: with_client(&detail["oldest_transaction"], &info.http).await,
        region_problem: detail["region"]["problem"].as_str().map(str::to_owned),
        error,
    };
    (writer, blocked.collect())
}

/// Parses the oldest transaction in an engine's `/health`, and adds its user and client if this host may read `/activity`.
async fn with_client(oldest: &serde_json::Value, http: &str) -> Option<OldestTransaction> {
    let mut oldest: OldestTransaction = serde_json::from_value(oldest.clone()).ok()?;
    if oldest.user.is_none()
        && let Ok(activity) = http_get::get_json_authenticated(http, "/activity", None, TIMEOUT).await
        && let Some(session) =
            activity["sessions"].as_array().into_iter().flatten().find(|one| one["pid"] == oldest.pid)
    {
        let text = |key: &str| session[key].as_str().map(str::to_owned);
        (oldest.user, oldest.client) = (text("user"), text("client"));
    }
    Some(oldest)
}

/// Returns the standbys' `/health` details by HTTP address.
pub(crate) async fn fetch_standby_health(standbys: &[Standby]) -> BTreeMap<String, serde_json::Value> {
    let mut asking = JoinSet::new();
    for Standby { http, .. } in standbys.iter().cloned() {
        asking.spawn(async move {
            let health = http_get::health(&http, TIMEOUT).await;
            (http, health.map(|health| health["detail"].clone()).unwrap_or_default())
        });
    }
    asking.join_all().await.into_iter().collect()
}

/// Returns each metadata member's status, combining its own response with the leader's view.
async fn ask_members(client: &MetaClient, view: &ClusterView) -> Vec<Member> {
    let mut asking = JoinSet::new();
    for MetaMember { id, addr, silent_ms, joining, .. } in view.members.clone() {
        let client = client.clone();
        asking.spawn(async move {
            let answer = match timeout(TIMEOUT, client.member_status(addr)).await {
                Ok(answer) => answer.map_err(|error| match error {
                    MetaError::Unavailable { reason } => reason.replace(&format!("{addr}: "), ""),
                    other => other.to_string(),
                }),
                Err(_) => Err(format!("no answer within {TIMEOUT:?}")),
            };
            // An older leader does not report `silent_ms`; then only the member's own response counts.
            let alive = silent_ms.map_or(answer.is_ok(), |ms| ms < UNRESPONSIVE_AFTER_MS);
            let problem = answer.as_ref().ok().and_then(|hello| hello.problem.clone());
            Member {
                id,
                address: addr,
                joining,
                alive,
                silent_s: silent_ms.map(seconds),
                problem,
                error: answer.err(),
            }
        });
    }
    let mut members = asking.join_all().await;
    members.sort_unstable_by_key(|member| member.id);
    members
}

fn seconds(ms: u64) -> u64 {
    ms / 1000
}

/// Values from a storage node's `/health` and `/metrics`.
struct Health {
    space: Option<Space>,
    disk: Option<Disk>,
    damaged_log_files: Option<u64>,
    archive_problems: Vec<ArchiveProblem>,
    takes_log: bool,
    problem: Option<String>,
    problem_s: Option<u64>,
}

impl Health {
    fn read(detail: &serde_json::Value, metrics: &str) -> Health {
        let metric = |series: &str| {
            let value =
                metrics.lines().find_map(|line| line.strip_prefix(series)?.trim().parse::<f64>().ok());
            value.map(|value| value as u64)
        };
        let disk = metric("sextant_disk_bytes{holds=\"data\"} ");
        let disk = disk.zip(metric("sextant_disk_free_bytes{holds=\"data\"} "));
        let is_full = detail["device_full"] == true;
        let told = detail["problem"].as_str().map(str::to_owned);
        // Older nodes report only `device_full`, without a problem text.
        let problem = told
            .or_else(|| is_full.then(|| "the device is full: new log is refused, reads continue".to_owned()));
        let seconds = |name: &str| detail[name].as_u64();
        Health {
            space: space(detail),
            disk: disk.map(|(total_bytes, free_bytes)| Disk { total_bytes, free_bytes }),
            damaged_log_files: metric("sextant_segment_damaged_log_files "),
            archive_problems: serde_json::from_value(detail["archive"]["problems"].clone())
                .unwrap_or_default(),
            // A healthy node also delays appends briefly, so a node counts as refusing log only if it also reports a problem.
            takes_log: problem.is_none() || detail["takes_log"].as_bool().unwrap_or(!is_full),
            problem,
            problem_s: seconds("device_full_s").or(seconds("append_held_s")),
        }
    }
}

/// Returns the health of each storage node that responds.
async fn ask_healths(view: &ClusterView) -> BTreeMap<NodeId, Health> {
    let mut asking = JoinSet::new();
    for NodeInfo { id, http, .. } in &view.nodes {
        let (id, http) = (*id, http.to_string());
        asking.spawn(async move {
            let (health, metrics) =
                tokio::join!(http_get::health(&http, TIMEOUT), http_get::metrics(&http, TIMEOUT));
            Some((id, Health::read(&health.ok()?["detail"], &metrics.unwrap_or_default())))
        });
    }
    asking.join_all().await.into_iter().flatten().collect()
}

fn space(detail: &serde_json::Value) -> Option<Space> {
    let bytes = |name: &str| detail[name].as_u64();
    Some(Space {
        log_bytes: bytes("log_bytes")?,
        page_bytes: bytes("page_bytes")?,
        page_free_bytes: bytes("page_free_bytes")?,
    })
}
