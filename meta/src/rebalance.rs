//! Decides which copies move between the live nodes of a zone: off a host that has two copies of a group, and
//! to nodes that have few copies for the size of their disks. A move is an ordinary replacement, so the old
//! copy stays until the new one is complete.
//!
//! Invariants:
//! - Moves begin only after a calm period: every member is alive and intact, and no other replacement runs.
//! - A move is cancelled when it could hold up commits or a repair. That doubles the calm period.
//! - A move reduces the copies that share a host. Or it leaves them as they are, and leaves its source at
//!   least as loaded as its target. No sequence of moves can therefore return to an earlier placement.
//! - A zone that is being drained, and a placement that an operator has chosen, are left alone.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sextant_redo::{NodeId, PgId, VolumeId};

use crate::Replacement;
use crate::replacement::revert;
use crate::room::{self, DiskUsage, PlacementCandidate, PlacementFitness};
use crate::state::{Command, MetaState, PgRecord};

/// Loads that differ by less are equal, because some file systems report a size that varies.
const TOLERANCE_PERCENT: u128 = 5;
/// A node with less free space takes copies only from nodes that are as full.
pub const FREE_PERCENT_MIN: u64 = 15;
/// The calm period doubles at most this many times.
const DOUBLINGS_MAX: u32 = 6;
/// The interval between searches while no move begins or ends.
const SEARCH_INTERVAL: Duration = Duration::from_secs(20);

/// The limits of rebalancing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RebalanceSettings {
    /// The number of copies that may move to or from one node at a time. With 0, no move begins.
    pub moves: u64,
    /// The calm period after a node has joined, returned or been repaired.
    pub after: Duration,
}

impl Default for RebalanceSettings {
    fn default() -> RebalanceSettings {
        RebalanceSettings { moves: 2, after: Duration::from_secs(30) }
    }
}

type Group<'a> = ((VolumeId, PgId), &'a PgRecord);
/// A replacement that is under way, with its group.
type Running<'a> = ((VolumeId, PgId), &'a PgRecord, &'a Replacement);

/// One leader's rebalancer. A new one takes over the moves of its predecessor.
#[derive(Debug, Default)]
pub struct Rebalancer {
    alive: BTreeSet<NodeId>,
    calm_since: Duration,
    doublings: u32,
    /// When a search last found nothing, and how many moves were under way.
    fruitless: Option<(Duration, usize)>,
}

impl Rebalancer {
    /// Returns the commands that begin or cancel moves now.
    pub fn plan(
        &mut self,
        state: &MetaState,
        (alive, disks): (&BTreeSet<NodeId>, &BTreeMap<NodeId, DiskUsage>),
        settings: RebalanceSettings,
        now: Duration,
    ) -> Vec<Command> {
        let running =
            state.groups().flat_map(|(at, group)| group.replacements.iter().map(move |r| (at, group, r)));
        // A move whose source has died is that node's replacement.
        let (moves, repairs): (Vec<Running<'_>>, Vec<Running<'_>>) =
            running.partition(|(at, _, r)| state.is_move(*at, r) && alive.contains(&r.old));
        let is_in_the_way = |(_, group, r): &&Running<'_>| {
            let is_a_burden = group.members.iter().any(|member| !alive.contains(&member.node))
                || repairs.iter().any(|(.., repair)| repair.automatic && repair.new == r.new)
                || disks.get(&r.new).is_some_and(|disk| disk.is_exhausted())
                || state.leaving.draining.contains(&r.new);
            !alive.contains(&r.new) || (is_a_burden && !r.hydrated)
        };
        let cancelled: Vec<Command> =
            moves.iter().filter(is_in_the_way).map(|(at, group, r)| revert(*at, group, r)).collect();
        if !cancelled.is_empty() || !repairs.is_empty() || self.alive != *alive {
            (self.alive, self.calm_since, self.fruitless) = (alive.clone(), now, None);
            self.doublings = (self.doublings + u32::from(!cancelled.is_empty())).min(DOUBLINGS_MAX);
            return cancelled;
        }
        let is_calm =
            now.saturating_sub(self.calm_since) >= settings.after.saturating_mul(1 << self.doublings);
        let has_searched =
            self.fruitless.is_some_and(|(at, count)| now < at + SEARCH_INTERVAL && count == moves.len());
        if settings.moves == 0 || !is_calm || has_searched {
            return Vec::new();
        }
        let ranked = room::rank_nodes(state, alive, disks);
        let is_impaired = |place: &PlacementCandidate| {
            !alive.contains(&place.node)
                || state.maintenance.contains_key(&place.node)
                || state.folder(place.node).stale_copies > 0
        };
        if ranked.iter().any(|place| place.copies > 0 && is_impaired(place)) {
            self.calm_since = now;
            return Vec::new();
        }
        let begun = Search::new(state, ranked, &moves, settings.moves).run();
        self.fruitless = begun.is_empty().then_some((now, moves.len()));
        if begun.is_empty() && moves.is_empty() {
            self.doublings = 0;
        }
        begun
    }
}

/// Whether moving one copy evens out the two nodes' copies per byte of disk.
fn evens_out(source: &PlacementCandidate, target: &PlacementCandidate) -> bool {
    let (source_size, target_size) = match (source.room, target.room) {
        (Some(source), Some(target)) => (u128::from(source.total_bytes), u128::from(target.total_bytes)),
        (None, None) => (1, 1),
        _ => return false,
    };
    let (from, to) = (source.copies as u128, target.copies as u128);
    (to + 1) * source_size <= from.saturating_sub(1) * target_size
        && to * source_size * (100 + TOLERANCE_PERCENT) < from * target_size * 100
}

/// Whether the target is in service and has space for a copy from the source.
fn can_receive(source: &PlacementCandidate, target: &PlacementCandidate) -> bool {
    let free_percent = |disk: DiskUsage| disk.free_bytes / (disk.total_bytes / 100).max(1);
    let needed = source.room.map_or(FREE_PERCENT_MIN, free_percent).min(FREE_PERCENT_MIN);
    target.fitness <= PlacementFitness::NearlyFull
        && target.room.is_none_or(|disk| !disk.is_exhausted() && free_percent(disk) >= needed)
}

/// One search for moves.
struct Search<'a> {
    state: &'a MetaState,
    /// The nodes with the copies that they have once all moves have finished.
    ranked: Vec<PlacementCandidate>,
    /// The number of moves to or from each node.
    busy: BTreeMap<NodeId, u64>,
    busy_max: u64,
    begun: BTreeMap<(VolumeId, PgId), Command>,
}

impl<'a> Search<'a> {
    fn new(
        state: &'a MetaState,
        ranked: Vec<PlacementCandidate>,
        moves: &[Running<'_>],
        busy_max: u64,
    ) -> Self {
        let mut search = Search { state, ranked, busy: BTreeMap::new(), busy_max, begun: BTreeMap::new() };
        moves.iter().for_each(|(.., running)| search.count(running.old, running.new));
        search
    }

    fn count(&mut self, old: NodeId, new: NodeId) {
        *self.busy.entry(old).or_default() += 1;
        *self.busy.entry(new).or_default() += 1;
        room::adjust_copies(&mut self.ranked, old, -1);
    }

    fn is_free(&self, node: NodeId) -> bool {
        self.busy.get(&node).is_none_or(|busy| *busy < self.busy_max)
    }

    /// Takes at most one copy from each node, starting with the most loaded of each zone.
    fn run(mut self) -> Vec<Command> {
        let mut movable = BTreeMap::<NodeId, Vec<_>>::new();
        let state = self.state;
        for (at, group) in state.groups() {
            if group.replacements.is_empty() && group.members.iter().all(|member| member.created) {
                group
                    .members
                    .iter()
                    .for_each(|member| movable.entry(member.node).or_default().push((at, group)));
            }
        }
        for old in self.ranked.iter().rev().map(|place| place.node).collect::<Vec<_>>() {
            let groups = movable.remove(&old).unwrap_or_default();
            if let Some((((volume, pg), group), new)) = self.move_from(old, &groups) {
                let membership = group.membership;
                self.begun.insert((volume, pg), Command::BeginMove { volume, pg, membership, old, new });
                self.count(old, new);
                room::adjust_copies(&mut self.ranked, new, 1);
            }
        }
        self.begun.into_values().collect()
    }

    /// Finds one of `groups` whose copy on `old` should move, and its target.
    fn move_from(&self, old: NodeId, groups: &[Group<'a>]) -> Option<(Group<'a>, NodeId)> {
        let (state, source) = (self.state, self.ranked.iter().find(|place| place.node == old)?);
        let zone = || self.ranked.iter().filter(|place| place.az == source.az);
        if !self.is_free(old)
            || zone().any(|place| place.fitness == PlacementFitness::Draining && place.copies > 0)
        {
            return None;
        }
        let is_target = |place: &&PlacementCandidate| can_receive(source, place) && self.is_free(place.node);
        let targets: Vec<&PlacementCandidate> = zone().filter(is_target).collect();
        let lighter: Vec<_> = targets.iter().copied().filter(|target| evens_out(source, target)).collect();
        let same_host: Vec<NodeId> = zone()
            .map(|place| place.node)
            .filter(|node| state.neighbours(old, std::iter::once(*node)) > 0)
            .collect();
        let is_elsewhere =
            |target: &&PlacementCandidate| target.node != old && !same_host.contains(&target.node);
        if lighter.is_empty() && (same_host.is_empty() || !targets.iter().any(is_elsewhere)) {
            return None;
        }
        let target_for = |&(at, group): &Group<'a>| {
            let before = group.members.iter().filter(|member| same_host.contains(&member.node)).count();
            let after =
                |target: &PlacementCandidate| state.neighbours(target.node, group.members_beside(old));
            let able = if before > 0 { &targets } else { &lighter };
            let best =
                able.iter().copied().filter(|it| state.may_join(at, it.node)).min_by_key(|it| after(it))?;
            let helps = after(best) < before || (after(best) == before && evens_out(source, best));
            let is_allowed = !self.begun.contains_key(&at) && !state.is_pinned(at, source.az);
            (helps && is_allowed).then_some(((at, group), best.node))
        };
        groups.iter().find_map(target_for)
    }
}

#[cfg(test)]
mod tests;
