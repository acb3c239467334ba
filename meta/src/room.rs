//! Ranks storage nodes for the placement of new segments, preferring nodes with free space and few segments
//! for their size. This module does no I/O. Only the leader receives disk usage reports, and it passes its
//! choice to the state machine as the set of live nodes ([`crate::state::Command::AddPg`]), so disk usage
//! never enters the log.
//!
//! A host without a copy of the group goes before space and load.
//!
//! Invariant: the ranking orders nodes but excludes none. A zone whose nodes are all nearly full still gets
//! segments, because a volume must be able to grow.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sextant_redo::{AzId, NodeId, PgId, VolumeId};

use crate::state::{AZ_COUNT, COPIES_PER_AZ, MetaState};

/// A node counts as nearly full if its free space is less than its disk size divided by this number.
const NEARLY_FULL_DIVISOR: u64 = 10;
/// The maximum number of candidate node sets in one `AddGroups` command. It keeps the command small, because
/// Raft sends many commands in one message.
const OFFERS_MAX: usize = 128;

/// The size and free space of the file system that holds a storage node's data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskUsage {
    pub total_bytes: u64,
    pub free_bytes: u64,
}

impl DiskUsage {
    fn is_nearly_full(self) -> bool {
        self.free_bytes < self.total_bytes / NEARLY_FULL_DIVISOR
    }

    /// Whether so little is free that a new copy may never complete. A tenth of a large disk holds many.
    pub(crate) fn is_exhausted(self) -> bool {
        self.is_nearly_full() && self.free_bytes < 1 << 30
    }
}

/// A storage node's suitability for new segments, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlacementFitness {
    /// The node is healthy and has free space.
    Able,
    /// Less than a tenth of the node's disk is free.
    NearlyFull,
    /// The node is in a maintenance window.
    Maintenance,
    /// An operator is draining the node.
    Draining,
    /// The node is not sending heartbeats.
    Silent,
}

/// A storage node's entry in the placement ranking for new segments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementCandidate {
    pub node: NodeId,
    pub az: AzId,
    /// The node's suitability, which is the primary sort key within its zone.
    pub fitness: PlacementFitness,
    /// The number of segments on the node.
    pub copies: usize,
    /// The node's disk usage, if it has reported it.
    pub room: Option<DiskUsage>,
    /// Whether this node would get a segment of the next protection group, assuming that the volume may use
    /// any node.
    pub is_next: bool,
}

/// Returns all nodes sorted by zone, and best first within each zone.
pub(crate) fn rank_nodes(
    state: &MetaState,
    alive: &BTreeSet<NodeId>,
    rooms: &BTreeMap<NodeId, DiskUsage>,
) -> Vec<PlacementCandidate> {
    let load = state.segments_per_node();
    let fitness = |node: &NodeId| match rooms.get(node) {
        _ if !alive.contains(node) => PlacementFitness::Silent,
        _ if state.leaving.draining.contains(node) => PlacementFitness::Draining,
        _ if state.maintenance.contains_key(node) => PlacementFitness::Maintenance,
        Some(room) if room.is_nearly_full() => PlacementFitness::NearlyFull,
        _ => PlacementFitness::Able,
    };
    let mut places: Vec<PlacementCandidate> = state
        .nodes
        .iter()
        .map(|(id, node)| PlacementCandidate {
            node: *id,
            az: node.az,
            fitness: fitness(id),
            copies: load.get(id).copied().unwrap_or(0),
            room: rooms.get(id).copied(),
            is_next: false,
        })
        .collect();
    sort_best_first(&mut places);
    let next: Vec<NodeId> = best_in_zones(state, &places, |_| true).iter().map(|place| place.node).collect();
    places.iter_mut().for_each(|place| place.is_next = next.contains(&place.node));
    places
}

impl PlacementCandidate {
    /// Returns what counts before the node's load; less is better. The group has `neighbours` on its host.
    fn class(&self, neighbours: usize) -> (PlacementFitness, bool, usize, PlacementFitness) {
        let absence =
            if self.fitness >= PlacementFitness::Draining { self.fitness } else { PlacementFitness::Able };
        (absence, self.room.is_some_and(DiskUsage::is_exhausted), neighbours, self.fitness)
    }
}

/// Returns up to two nodes of each zone for a new group, among those that `is_usable` accepts.
fn best_in_zones<'a>(
    state: &MetaState,
    ranked: &'a [PlacementCandidate],
    is_usable: impl Fn(&PlacementCandidate) -> bool,
) -> Vec<&'a PlacementCandidate> {
    let mut chosen = Vec::new();
    for zone in ranked.chunk_by(|a, b| a.az == b.az) {
        let usable = || zone.iter().filter(|place| is_usable(place));
        let Some(first) = usable().min_by_key(|place| place.class(0)) else { continue };
        let class = |place: &&PlacementCandidate| {
            place.class(state.neighbours(place.node, std::iter::once(first.node)))
        };
        chosen.push(first);
        chosen.extend(usable().filter(|place| place.node != first.node).min_by_key(class));
    }
    chosen
}

/// Counts `change` more copies on `node`, and restores the order.
pub(crate) fn adjust_copies(ranked: &mut [PlacementCandidate], node: NodeId, change: isize) {
    for place in ranked.iter_mut().filter(|place| place.node == node) {
        place.copies = place.copies.saturating_add_signed(change);
    }
    sort_best_first(ranked);
}

fn sort_best_first(places: &mut [PlacementCandidate]) {
    // Treat a disk of unknown size as being as large as the largest known disk.
    let largest =
        places.iter().filter_map(|place| place.room).map(|room| room.total_bytes).max().unwrap_or(1).max(1);
    let size = |place: &PlacementCandidate| place.room.map_or(largest, |room| room.total_bytes.max(1));
    places.sort_by(|a, b| {
        // Compare segments per byte of disk, counting one extra segment so that the larger of two empty nodes comes first.
        let weight = |one: &PlacementCandidate, other: &PlacementCandidate| {
            (one.copies as u128 + 1) * u128::from(size(other))
        };
        let load = weight(a, b).cmp(&weight(b, a));
        (a.az, a.fitness).cmp(&(b.az, b.fitness)).then(load).then(a.node.cmp(&b.node))
    });
}

/// Chooses the nodes for up to `count` new groups as if they were added one by one. Returns each set of nodes with its number of groups.
pub(crate) fn best_nodes_for_groups(
    state: &MetaState,
    mut ranked: Vec<PlacementCandidate>,
    count: u32,
    may_hold: impl Fn(NodeId) -> bool,
) -> Vec<(BTreeSet<NodeId>, u32)> {
    let mut offers = BTreeMap::new();
    for _ in 0..count {
        let nodes = best_nodes_for_group(state, &ranked, &may_hold);
        ranked.iter_mut().filter(|place| nodes.contains(&place.node)).for_each(|place| place.copies += 1);
        sort_best_first(&mut ranked);
        *offers.entry(nodes).or_default() += 1;
        if offers.len() == OFFERS_MAX {
            break;
        }
    }
    offers.into_iter().collect()
}

/// Returns the best live nodes of each zone for a new protection group, among those that `may_hold` accepts.
/// If a zone has too few, returns all live nodes, so that the placement error reports the correct counts.
pub(crate) fn best_nodes_for_group(
    state: &MetaState,
    ranked: &[PlacementCandidate],
    may_hold: impl Fn(NodeId) -> bool,
) -> BTreeSet<NodeId> {
    let chosen = best_in_zones(state, ranked, |place| {
        place.fitness != PlacementFitness::Silent && may_hold(place.node)
    });
    match chosen.len() == AZ_COUNT * COPIES_PER_AZ {
        true => chosen.iter().map(|place| place.node).collect(),
        false => ranked
            .iter()
            .filter(|place| place.fitness != PlacementFitness::Silent)
            .map(|place| place.node)
            .collect(),
    }
}

/// Returns the nodes for the first group of a branch. A restore must work while a zone is down, so unresponsive nodes fill the
/// remaining slots, provided that a write quorum is alive. They get their segments when they return, as when a volume grows.
pub(crate) fn best_for_branch(
    state: &MetaState,
    ranked: &[PlacementCandidate],
    may_hold: impl Fn(NodeId) -> bool,
) -> BTreeSet<NodeId> {
    let chosen = best_in_zones(state, ranked, |place| may_hold(place.node));
    let silent = chosen.iter().filter(|place| place.fitness == PlacementFitness::Silent).count();
    if chosen.len() == AZ_COUNT * COPIES_PER_AZ && (1..=COPIES_PER_AZ).contains(&silent) {
        return chosen.iter().map(|place| place.node).collect();
    }
    best_nodes_for_group(state, ranked, may_hold)
}

/// Returns the best nodes to replace `old`, which differ only in their load, least loaded first.
pub(crate) fn best_successors<'a>(
    state: &MetaState,
    ranked: &'a [PlacementCandidate],
    at: (VolumeId, PgId),
    old: NodeId,
) -> Vec<&'a PlacementCandidate> {
    let (Ok(group), Some(leaving)) = (state.group(at), state.nodes.get(&old)) else { return Vec::new() };
    let is_able = |place: &&PlacementCandidate| {
        place.az == leaving.az && place.fitness != PlacementFitness::Silent && state.may_join(at, place.node)
    };
    let in_zone = |node: &NodeId| state.nodes.get(node).is_some_and(|node| node.az == leaving.az);
    let others: Vec<NodeId> = group.members_beside(old).filter(in_zone).collect();
    let class =
        |place: &PlacementCandidate| place.class(state.neighbours(place.node, others.iter().copied()));
    let able: Vec<_> = ranked.iter().filter(is_able).map(|place| (class(place), place)).collect();
    let best = able.iter().map(|(class, _)| *class).min();
    able.into_iter().filter(|(class, _)| Some(*class) == best).map(|(_, place)| place).collect()
}

/// Returns the best eligible node to replace `old`, as a set. If none is eligible, returns all live nodes, so
/// that the placement error reports the correct counts.
pub(crate) fn best_successor(
    state: &MetaState,
    ranked: &[PlacementCandidate],
    at: (VolumeId, PgId),
    old: NodeId,
) -> BTreeSet<NodeId> {
    let alive = ranked.iter().filter(|place| place.fitness != PlacementFitness::Silent);
    match best_successors(state, ranked, at, old).first() {
        Some(best) => [best.node].into(),
        None => alive.map(|place| place.node).collect(),
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DiskUsage`")]
pub use self::DiskUsage as Room;
#[deprecated(since = "0.3.0", note = "renamed to `PlacementCandidate`")]
pub use self::PlacementCandidate as Place;
#[deprecated(since = "0.3.0", note = "renamed to `PlacementFitness`")]
pub use self::PlacementFitness as Fitness;

#[cfg(test)]
mod tests {
    use sextant_redo::{ClusterId, Geometry, SegmentLayout};

    use super::*;
    use crate::state::{Command, NodeRecord};

    const GIB: u64 = 1 << 30;

    /// Builds a state with three nodes per zone, whose ids start at 10, 20 and 30.
    fn state() -> MetaState {
        let mut state = MetaState::default();
        state.apply(1, &Command::InitCluster { cluster: ClusterId(7) }).0.expect("named");
        for index in [10, 11, 12, 20, 21, 22, 30, 31, 32] {
            let addr = ([127, 0, 0, 1], index as u16).into();
            let node = NodeRecord {
                uuid: format!("disk-{index}"),
                az: AzId(index as u16 / 10 - 1),
                addr,
                http: addr,
            };
            state.apply(index, &Command::RegisterNode { node, cluster: None }).0.expect("registered");
        }
        state
    }

    fn alive(state: &MetaState) -> BTreeSet<NodeId> {
        state.nodes.keys().copied().collect()
    }

    fn order(places: &[PlacementCandidate], az: u16) -> Vec<u64> {
        places.iter().filter(|place| place.az == AzId(az)).map(|place| place.node.0).collect()
    }

    fn room(total: u64, free: u64) -> DiskUsage {
        DiskUsage { total_bytes: total * GIB, free_bytes: free * GIB }
    }

    #[test]
    fn larger_disks_come_first_and_nearly_full_ones_last() {
        let state = state();
        let rooms = [(10, room(100, 9)), (11, room(100, 80)), (12, room(200, 150))];
        let rooms = rooms.map(|(node, room)| (NodeId(node), room)).into();
        let ranked = rank_nodes(&state, &alive(&state), &rooms);
        assert_eq!(order(&ranked, 0), [12, 11, 10]);
        assert_eq!(order(&ranked, 1), [20, 21, 22], "nothing is known of these");
        let next: Vec<u64> = ranked.iter().filter(|place| place.is_next).map(|place| place.node.0).collect();
        assert_eq!(next, [12, 11, 20, 21, 30, 31]);
        assert_eq!(best_nodes_for_group(&state, &ranked, |_| true).len(), 6);
        assert!(
            best_nodes_for_group(&state, &ranked, |node| node != NodeId(12)).contains(&NodeId(10)),
            "a full one is better than none"
        );
    }

    #[test]
    fn groups_are_spread_by_the_size_of_disks() {
        let mut state = state();
        let rooms: BTreeMap<NodeId, DiskUsage> = [(10, 100), (11, 100), (12, 200)]
            .map(|(node, total)| (NodeId(node), room(total, total / 2)))
            .into();
        let make = |state: &mut MetaState, index: u64| {
            let ranked = rank_nodes(state, &alive(state), &rooms);
            let (alive, geometry) =
                (best_nodes_for_group(state, &ranked, |_| true), Geometry { pages_per_pg: 16 });
            let segments = SegmentLayout::Full;
            let command = Command::CreateVolume { name: format!("v{index}"), geometry, segments, alive };
            state.apply(index, &command).0.expect("created");
        };
        (100..140).for_each(|index| make(&mut state, index));
        let load = state.segments_per_node();
        let of = |node: u64| load[&NodeId(node)];
        assert_eq!((of(10), of(11), of(12)), (20, 20, 40), "a node has one copy of a group at most");
        assert_eq!(of(20) + of(21) + of(22), 80);
        assert!(of(20).abs_diff(of(22)) <= 1);
    }

    #[test]
    fn the_best_node_that_can_succeed_does() {
        let mut state = state();
        let ranked = rank_nodes(&state, &alive(&state), &BTreeMap::new());
        let geometry = Geometry { pages_per_pg: 16 };
        let alive_six = best_nodes_for_group(&state, &ranked, |_| true);
        let create = Command::CreateVolume {
            name: "v".to_owned(),
            geometry,
            segments: SegmentLayout::Full,
            alive: alive_six,
        };
        state.apply(100, &create).0.expect("created");
        let at = (VolumeId(100), PgId(0));
        let ranked = rank_nodes(&state, &alive(&state), &BTreeMap::new());
        assert_eq!(best_successor(&state, &ranked, at, NodeId(10)), [NodeId(12)].into());
        let without = rank_nodes(
            &state,
            &(alive(&state).into_iter().filter(|node| *node != NodeId(12)).collect()),
            &BTreeMap::new(),
        );
        assert_eq!(
            best_successor(&state, &without, at, NodeId(10)).len(),
            8,
            "none can: the refusal counts all"
        );
    }
}
