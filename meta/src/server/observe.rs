//! Collects the leader's observations of the cluster's processes, for /metrics and for the event history.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use sextant_redo::{NodeId, VolumeId};

use super::Member;
use crate::facts::{LeaderObservations, Liveness, SILENT_AFTER, liveness_from_silence};
use crate::lease::MonotonicTime;
use crate::metrics::METRICS;
use crate::raft::Group;
use crate::state::{MetaState, NodeRecord, VolumeRecord};

/// Returns the liveness of all processes, as seen by a leader of `term` that has been observing since `since`.
pub(super) fn collect_observations(
    member: &Member,
    group: &Group,
    term: u64,
    since: MonotonicTime,
) -> LeaderObservations {
    let now = member.now();
    let listened = now.saturating_sub(since);
    let of_member = |(id, addr)| {
        let silence = group.silence(id);
        (id, (addr, liveness_from_silence(silence < listened, silence.min(listened))))
    };
    let of_writer = |(id, volume): (&VolumeId, &VolumeRecord)| {
        let leases = member.leases();
        let silence = leases.time_since_renewal(*id, volume.epoch, now).min(listened);
        (*id, liveness_from_silence(leases.is_renewed_in_term(*id, volume.epoch), silence))
    };
    // Events describe takeovers under the volume's name, so skip two kinds: a takeover from before a name
    // swap, which belongs to the other name, and the replacement of the writer that the swap fenced, which is
    // not a failover.
    let takeover = |(id, volume): (&VolumeId, &VolumeRecord)| {
        let (promotions, swapped) = (member.promotions(), volume.exchange.as_ref().map(|swap| swap.epoch));
        let description = promotions.last_takeover_description(*id)?;
        (promotions.last_takeover_epoch(*id) > swapped).then(|| (*id, description.to_owned()))
    };
    let waiting = (listened >= SILENT_AFTER).then(|| {
        let mut waiting = BTreeMap::<VolumeId, Vec<String>>::new();
        for standby in member.presence().standbys(now) {
            waiting.entry(standby.volume).or_default().push(standby.instance);
        }
        waiting
    });
    LeaderObservations {
        leader: (member.config.id, term),
        members: member.peers().into_iter().map(of_member).collect(),
        nodes: member.node_liveness(since),
        writers: member.store.read(|state| state.volumes.iter().map(of_writer).collect()),
        takeovers: member.store.read(|state| state.volumes.iter().filter_map(takeover).collect()),
        waiting,
    }
}

/// Updates the liveness gauges on /metrics. `since` is when this leader started observing; `None` (not the leader) clears them.
pub(super) fn update_gauges(member: &Member, group: &Group, since: Option<MonotonicTime>) {
    let Some(since) = since else { return show_nothing() };
    let liveness = collect_observations(member, group, 0, since);
    let members = liveness.members.iter().map(|(id, (_, life))| (vec![id.to_string()], up(*life)));
    METRICS.member_up.set_all(members);
    member.store.read(|state| {
        show_nodes(state, &liveness);
        show_volumes(state, &liveness);
        let now = member.now();
        let opened = state.volumes.iter().filter(|(_, volume)| volume.writer.is_some());
        METRICS.lease_age.set_all(opened.map(|(id, volume)| {
            let age = member.leases().time_since_renewal(*id, volume.epoch, now);
            (vec![volume.name.clone()], number(age.as_secs()))
        }));
    });
}

fn show_nothing() {
    METRICS.member_up.set_all([]);
    METRICS.node_up.set_all([]);
    METRICS.node_segments.set_all([]);
    METRICS.copies_up_min.set_all([]);
    METRICS.volume_epoch.set_all([]);
    METRICS.recent_failovers.set_all([]);
    METRICS.writer_up.set_all([]);
    METRICS.lease_age.set_all([]);
}

fn show_nodes(state: &MetaState, liveness: &LeaderObservations) {
    let segments = state.segments_per_node();
    let labels = |(id, node): (&NodeId, &NodeRecord)| vec![id.to_string(), node.az.to_string()];
    METRICS.node_up.set_all(state.nodes.iter().map(|node| (labels(node), node_up(liveness, *node.0))));
    let held = |id: &NodeId| number(segments.get(id).map_or(0, |count| *count as u64));
    METRICS.node_segments.set_all(state.nodes.iter().map(|node| (labels(node), held(node.0))));
}

fn show_volumes(state: &MetaState, liveness: &LeaderObservations) {
    let name = |volume: &VolumeRecord| vec![volume.name.clone()];
    let copies_up_min = |volume: &VolumeRecord| {
        let members = volume.identical_group_runs().map(|(pg, _)| &pg.members);
        let copies_up = members.map(|members| members.iter().map(|m| node_up(liveness, m.node)).sum());
        copies_up.min().unwrap_or(0)
    };
    METRICS.copies_up_min.set_all(state.volumes.values().map(|volume| (name(volume), copies_up_min(volume))));
    METRICS.volume_epoch.set_all(state.volumes.values().map(|volume| (name(volume), number(volume.epoch.0))));
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64);
    let failovers = crate::recent_failover_counts(&state.history.events, now_ms);
    let failovers =
        |volume: &VolumeRecord| number(failovers.get(&volume.name).map_or(0, |count| *count as u64));
    METRICS.recent_failovers.set_all(state.volumes.values().map(|volume| (name(volume), failovers(volume))));
    METRICS.writer_up.set_all(state.volumes.iter().filter_map(|(id, volume)| {
        let engine = volume.writer.as_ref()?.instance.clone();
        Some((vec![volume.name.clone(), engine], up(liveness.writers.get(id).copied().flatten())))
    }));
}

/// Converts liveness to a gauge value. Unknown counts as alive, so that a leader change does not trigger alerts.
fn up(life: Liveness) -> i64 {
    i64::from(life != Some(false))
}

fn node_up(liveness: &LeaderObservations, node: NodeId) -> i64 {
    up(liveness.nodes.silent.get(&node).and_then(|silence| liveness_from_silence(false, *silence)))
}

fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
