//! Describes the cluster's state as facts. A fact is a subject, such as `storage node 5`, and a line of text
//! about its state. Each change of a fact becomes an event in `sextant events`. This module does no I/O.
//!
//! A recently elected leader cannot yet tell whether every process is alive. A fact that it cannot determine keeps its last
//! recorded value.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Bound;
use std::time::Duration;

use sextant_redo::{NodeId, VolumeEpoch, VolumeId};

use crate::replacement::NodeLiveness;
use crate::state::{Event, MetaState, PgRecord, VolumeRecord};

/// How long a process must be unresponsive before it is recorded as silent.
pub(crate) const SILENT_AFTER: Duration = Duration::from_secs(3);

/// The text that starts an event's subject if the event is about a protection group.
const GROUP_SUBJECT_PREFIX: &str = "protection group ";
/// The number of protection groups per volume that are always recorded in the event history. Further groups are recorded only
/// after their members change, because thousands of them would push all other events out.
const GROUPS_ALWAYS_RECORDED: usize = 64;

/// Whether a process is alive; `None` if the leader has not observed it long enough to know.
pub(crate) type Liveness = Option<bool>;

/// Determines liveness from whether this leader has heard from the process, and for how long the process has been silent.
pub(crate) fn liveness_from_silence(is_heard: bool, silence: Duration) -> Liveness {
    match silence >= SILENT_AFTER {
        true => Some(false),
        false => is_heard.then_some(true),
    }
}

/// The leader's in-memory observations of which processes are alive.
#[derive(Debug, Default)]
pub(crate) struct LeaderObservations {
    /// The leader's member ID and Raft term.
    pub(crate) leader: (u64, u64),
    /// The address and liveness of each metadata member.
    pub(crate) members: BTreeMap<u64, (SocketAddr, Liveness)>,
    /// The liveness of the storage nodes.
    pub(crate) nodes: NodeLiveness,
    /// The liveness of each volume's writer.
    pub(crate) writers: BTreeMap<VolumeId, Liveness>,
    /// A description of each volume's last change of writer, if this leader decided it.
    pub(crate) takeovers: BTreeMap<VolumeId, String>,
    /// The standby engines of each volume; `None` if this member has not been the leader long enough to know them all.
    pub(crate) waiting: Option<BTreeMap<VolumeId, Vec<String>>>,
}

/// The time window over which failovers are counted.
pub const FAILOVER_WINDOW: Duration = Duration::from_secs(600);
/// The number of failovers of one volume within [`FAILOVER_WINDOW`] that is reported as a problem.
pub const FAILOVER_ALERT_THRESHOLD: usize = 3;

/// Counts, per volume name, the failovers caused by an expired lease within [`FAILOVER_WINDOW`] before `now_ms`.
pub fn recent_failover_counts<'e>(
    events: impl IntoIterator<Item = &'e Event>,
    now_ms: u64,
) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for event in events
        .into_iter()
        .filter(|event| Duration::from_millis(now_ms.saturating_sub(event.at_ms)) < FAILOVER_WINDOW)
    {
        let volume =
            event.subject.strip_prefix("last takeover of volume \"").and_then(|rest| rest.strip_suffix('"'));
        if let Some(volume) =
            volume.filter(|_| event.now.as_ref().is_some_and(|how| how.ends_with("lease lapsed")))
        {
            *counts.entry(volume.to_owned()).or_default() += 1;
        }
    }
    counts
}

/// Returns the names that a volume received through name swaps, oldest first, as far as the events record
/// them. Each name comes with the swap's volume epoch and Unix time in microseconds.
#[must_use]
pub fn name_swaps_of(events: &[Event], volume: VolumeId) -> Vec<(String, VolumeEpoch, u64)> {
    let before_epoch = format!("; volume {volume} since epoch ");
    let epoch_in = |fact: &Option<String>| {
        fact.as_ref()?.split_once(&before_epoch)?.1.split_once(',')?.0.parse().ok().map(VolumeEpoch)
    };
    let swap = |event: &Event| {
        let name = event.subject.strip_prefix("volume \"")?.strip_suffix('"')?;
        let epoch = epoch_in(&event.now).filter(|epoch| Some(*epoch) != epoch_in(&event.was))?;
        Some((name.to_owned(), epoch, event.at_ms * 1000))
    };
    events.iter().filter_map(swap).collect()
}

/// Describes the current state of each node, member and volume, keyed by event subject, such as `storage node
/// 5`.
pub(crate) fn current_facts(state: &MetaState, liveness: &LeaderObservations) -> BTreeMap<String, String> {
    let mut facts = BTreeMap::new();
    let (leader, term) = liveness.leader;
    facts.insert("metadata leader".to_owned(), format!("member {leader}, term {term}"));
    if !state.level.is_zero() {
        facts.insert("cluster".to_owned(), format!("uses level {}, older builds are refused", state.level));
    }
    let mut living = |subject: String, life: Liveness, up: String, silent: String| {
        let now = match life {
            Some(true) => Some(up),
            Some(false) => Some(silent),
            None => state.history.facts.get(&subject).cloned(),
        };
        facts.extend(now.map(|now| (subject, now)));
    };
    for (id, (addr, life)) in &liveness.members {
        living(format!("metadata member {id}"), *life, format!("up at {addr}"), format!("silent at {addr}"));
    }
    for (id, node) in &state.nodes {
        let drains = if state.leaving.draining.contains(id) { ", being drained" } else { "" };
        let paused = if state.maintenance.contains_key(id) { ", under maintenance" } else { "" };
        let place = format!("at {}, az {}{drains}{paused}", node.addr, node.az);
        let life = node_liveness(&liveness.nodes, *id);
        living(format!("storage node {id}"), life, format!("up {place}"), format!("silent {place}"));
    }
    for (id, volume) in &state.volumes {
        let subject = format!("engine of volume \"{}\"", volume.name);
        match (&volume.writer, &volume.paused) {
            (None, Some(paused)) => {
                let rests = format!("{} at {}, paused", paused.instance, paused.advertise);
                living(subject, Some(true), rests, String::new());
            }
            (None, None) => living(subject, Some(true), "none".to_owned(), String::new()),
            (Some(writer), _) => {
                let who = format!("{} at {}", writer.instance, writer.advertise);
                let life = liveness.writers.get(id).copied().flatten();
                living(subject, life, format!("{who}, epoch {}", writer.epoch), format!("{who}, silent"));
            }
        }
    }
    for (id, volume) in &state.volumes {
        let subject = format!("last takeover of volume \"{}\"", volume.name);
        let last = liveness.takeovers.get(id).or_else(|| state.history.facts.get(&subject)).cloned();
        facts.extend(last.map(|how| (subject, how)));
        let subject = format!("replicas of volume \"{}\"", volume.name);
        let replicas = match &liveness.waiting {
            Some(waiting) => waiting.get(id).map(|names| names.join(", ")),
            None => state.history.facts.get(&subject).cloned(),
        };
        facts.extend(replicas.map(|names| (subject, names)));
        // Carry over the recorded facts about protection groups; `volume_facts` overwrites those that have changed.
        let of_this = format!(" of volume \"{}\"", volume.name);
        let recorded =
            state.history.facts.range::<str, _>((Bound::Included(GROUP_SUBJECT_PREFIX), Bound::Unbounded));
        let recorded = recorded.take_while(|(subject, _)| subject.starts_with(GROUP_SUBJECT_PREFIX));
        let recorded = recorded.filter(|(subject, _)| subject.ends_with(&of_this));
        let exists = |subject: &str| {
            let pg = subject[GROUP_SUBJECT_PREFIX.len()..]
                .split(' ')
                .next()
                .and_then(|pg| pg.parse::<usize>().ok());
            pg.is_some_and(|pg| pg < volume.pgs.len())
        };
        facts.extend(
            recorded
                .filter(|(subject, _)| exists(subject))
                .map(|(subject, fact)| (subject.clone(), fact.clone())),
        );
        facts.extend(volume_facts(*id, volume));
    }
    facts
}

fn node_liveness(heard: &NodeLiveness, node: NodeId) -> Liveness {
    match heard.silent.get(&node) {
        Some(silence) => liveness_from_silence(false, *silence),
        None => heard.alive.contains(&node).then_some(true),
    }
}

/// Returns the facts about a volume: that it exists, and which nodes hold its segments.
fn volume_facts(id: VolumeId, volume: &VolumeRecord) -> impl Iterator<Item = (String, String)> {
    let name = &volume.name;
    let mut text = format!("protection groups: {}", volume.pgs.len());
    if let Some(origin) = &volume.origin {
        text += &format!("; a branch of volume {} at LSN {}", origin.volume, origin.lsn);
    }
    if let Some(exchange) = &volume.exchange {
        text +=
            &format!("; volume {id} since epoch {}, before that volume {}", exchange.epoch, exchange.with);
    }
    if let Some(follows) = &volume.region.follows {
        text += &format!("; follows volume \"{}\" of cluster {}", follows.name, follows.cluster);
    }
    let there = (format!("volume \"{name}\""), text);
    let group = move |(pg, group): (usize, &PgRecord)| {
        (format!("{GROUP_SUBJECT_PREFIX}{pg} of volume \"{name}\""), describe_members(group))
    };
    let is_told = |(pg, group): &(usize, &PgRecord)| *pg < GROUPS_ALWAYS_RECORDED || group.membership.0 > 1;
    std::iter::once(there).chain(volume.pgs.iter().enumerate().filter(is_told).map(group))
}

fn describe_members(group: &PgRecord) -> String {
    let is_successor = |node: NodeId| group.replacements.iter().any(|replacement| replacement.new == node);
    let members = group.members.iter().map(|member| member.node).filter(|node| !is_successor(*node));
    let members: Vec<String> = members.map(|node| node.to_string()).collect();
    let mut text = format!("on nodes {}", members.join(", "));
    for replacement in &group.replacements {
        let by = if replacement.automatic { " by the metadata leader" } else { "" };
        text += &format!("; replacing node {} by node {} was begun{by}", replacement.old, replacement.new);
    }
    text
}

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, ClusterId};

    use super::*;
    use crate::state::{Command, NodeRecord};

    fn state() -> MetaState {
        let mut state = MetaState::default();
        state.apply(1, &Command::InitCluster { cluster: ClusterId(7) }).0.expect("named");
        let addr = ([10, 0, 0, 1], 5471).into();
        let node = NodeRecord { uuid: "a".to_owned(), az: AzId(2), addr, http: addr };
        state.apply(2, &Command::RegisterNode { node, cluster: None }).0.expect("registered");
        state
    }

    fn node_at(state: &MetaState, silence: Option<u64>) -> Option<String> {
        let mut liveness = LeaderObservations::default();
        match silence {
            None => _ = liveness.nodes.alive.insert(NodeId(2)),
            Some(s) => _ = liveness.nodes.silent.insert(NodeId(2), Duration::from_secs(s)),
        }
        current_facts(state, &liveness).remove("storage node 2")
    }

    #[test]
    fn branches_and_exchanged_names_are_told() {
        let mut state = MetaState::default();
        let volume = |name: &str| VolumeRecord {
            name: name.to_owned(),
            geometry: sextant_redo::Geometry { pages_per_pg: 16 },
            segments: sextant_redo::SegmentLayout::Full,
            geometry_epoch: sextant_redo::GeometryEpoch(1),
            epoch: sextant_redo::VolumeEpoch(3),
            writer: None,
            paused: None,
            pgs: Vec::new(),
            origin: None,
            exchange: None,
            region: Default::default(),
        };
        let (cluster, lsn, archive) = (ClusterId(7), sextant_redo::Lsn(500), "file:/a".to_owned());
        let copying = sextant_redo::BranchCopyMode::All;
        let origin = Some(crate::Origin { archive, cluster, volume: VolumeId(5), lsn, copying });
        state.volumes.insert(VolumeId(5), volume("main"));
        state.volumes.insert(VolumeId(6), VolumeRecord { origin, ..volume("new") });
        let told =
            |state: &MetaState, name| current_facts(state, &LeaderObservations::default()).remove(name);
        let branch = "protection groups: 0; a branch of volume 5 at LSN 500";
        assert_eq!(told(&state, "volume \"new\"").as_deref(), Some(branch));
        let epoch = sextant_redo::VolumeEpoch(3);
        let exchange = Command::ExchangeNames { a: (VolumeId(5), epoch), b: (VolumeId(6), epoch) };
        state.apply(9, &exchange).0.expect("exchanged");
        let now = format!("{branch}; volume 6 since epoch 4, before that volume 5");
        assert_eq!(told(&state, "volume \"main\""), Some(now));

        let replicas = |state: &MetaState, waiting: Option<&[&str]>| {
            let names = waiting.map(|names| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
            let waiting =
                names.map(|names| BTreeMap::from_iter((!names.is_empty()).then_some((VolumeId(5), names))));
            current_facts(state, &LeaderObservations { waiting, ..LeaderObservations::default() })
                .remove("replicas of volume \"new\"")
        };
        assert_eq!(replicas(&state, Some(&["b", "c"])).as_deref(), Some("b, c"));
        state.history.facts.insert("replicas of volume \"new\"".to_owned(), "b".to_owned());
        assert_eq!(replicas(&state, None).as_deref(), Some("b"), "a new leader does not know yet");
        assert_eq!(replicas(&state, Some(&[])), None, "the last one has gone");
    }

    #[test]
    fn what_a_new_leader_does_not_know_stays_as_it_was() {
        let mut state = state();
        assert_eq!(node_at(&state, Some(1)), None, "nothing was known before either");
        assert_eq!(node_at(&state, None).as_deref(), Some("up at 10.0.0.1:5471, az 2"));
        let silent = node_at(&state, Some(4)).expect("silent for long enough");
        assert_eq!(silent, "silent at 10.0.0.1:5471, az 2");
        state.history.facts.insert("storage node 2".to_owned(), silent.clone());
        assert_eq!(node_at(&state, Some(1)), Some(silent), "a new leader has not heard it yet");
    }
}
