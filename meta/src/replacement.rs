//! Decides which unresponsive storage nodes the leader replaces automatically: a pure function of the state and of node liveness.
//! It only begins and reverts replacements; writers bring the new segments up to date and finish them.
//!
//! Invariants:
//! - At most one replacement runs per protection group, and few per successor node. A lost node is thus
//!   rebuilt by all nodes of its zone at once, and none is overloaded.
//!   Only a lost full segment does not wait for the replacement of a lost tail, which may depend on it.
//! - The groups with the fewest live copies go first.
//! - If a node returns before its replacement is hydrated, the node stays and the replacement is reverted.
//! - Replacements started by an operator are not counted, and are reverted only if they keep a lost copy from
//!   being replaced.
//! - A group that has a read quorum but no write quorum is exempt from the limits, and loses any replacement
//!   that prevents its repair. A group without a read quorum cannot be repaired, and holds up no other.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sextant_redo::{AzId, Geometry, NodeId, PgId, VolumeId};

use crate::Replacement;
use crate::room::{self, DiskUsage, PlacementCandidate};
use crate::state::{Command, MetaState, PgMember, PgRecord, REPLACEMENTS_MAX};

/// How many copies of the default size one node may receive at a time by automatic replacement.
pub const AUTOMATIC_REPLACEMENTS_MAX: usize = 8;

/// How many replacements in small groups count as one. They spend their time on round trips, not on copying.
const SMALL_GROUPS_PER_REPLACEMENT: u64 = 8;

/// The maximum number of commands in one plan, so that the leader's other duties do not wait for long.
const STEPS_MAX: usize = 256;

/// The leader's view of which storage nodes are alive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeLiveness {
    /// The nodes with a recent heartbeat.
    pub alive: BTreeSet<NodeId>,
    /// For every other node, how long it has been silent during this leader's term.
    pub silent: BTreeMap<NodeId, Duration>,
}

impl NodeLiveness {
    /// Classifies each node by the time of its last heartbeat, if any. `led` is when this member became the leader.
    #[must_use]
    pub fn from_heartbeats(
        nodes: impl Iterator<Item = (NodeId, Option<Duration>)>,
        led: Duration,
        now: Duration,
        fresh: Duration,
    ) -> NodeLiveness {
        let mut heard = NodeLiveness::default();
        for (node, last) in nodes {
            let silence = now.saturating_sub(last.unwrap_or(Duration::ZERO).max(led));
            if last.is_some_and(|last| now.saturating_sub(last) < fresh) {
                heard.alive.insert(node);
            } else {
                heard.silent.insert(node, silence);
            }
        }
        heard
    }

    fn is_dead(&self, node: NodeId, after: Duration) -> bool {
        self.silent.get(&node).is_some_and(|silence| *silence >= after)
    }
}

/// Returns the replacement commands to propose now. Each names the membership epoch on which it is based, so a stale command is
/// rejected.
#[must_use]
pub fn plan_replacements(state: &MetaState, heard: &NodeLiveness, after: Duration) -> Vec<Command> {
    plan_with_disks(state, heard, after, &BTreeMap::new())
}

/// Like [`plan_replacements`], and chooses successors by the size and the free space of their disks.
pub(crate) fn plan_with_disks(
    state: &MetaState,
    heard: &NodeLiveness,
    after: Duration,
    disks: &BTreeMap<NodeId, DiskUsage>,
) -> Vec<Command> {
    let lost = lost_nodes(state, heard, after);
    let mut all = state.volumes.values().flat_map(|volume| &volume.pgs);
    if lost.is_empty() && all.all(|group| group.replacements.is_empty()) {
        return Vec::new();
    }
    let mut successors = Successors::new(state, heard, disks);
    let load = state.segments_per_node();
    let (mut steps, mut waiting) = (BTreeMap::new(), Vec::new());
    for (at, group) in state.groups() {
        if steps.len() == STEPS_MAX {
            break;
        }
        let replaceable = find_lost_member((state, &load), at, group, &lost, &heard.alive);
        if let Some(back) = group.replacements.iter().find(|r| is_needless(r, heard) && !state.is_move(at, r))
        {
            steps.insert(at, revert(at, group, back));
        } else if needs_repair(group, heard) {
            let step = plan_repair(at, group, replaceable, heard, after);
            steps.extend(step.and_then(|step| successors.assign(step, u64::MAX)).map(|step| (at, step)));
        } else if has_read_quorum(group, heard) {
            let is_doomed =
                |r: &&Replacement| heard.is_dead(r.new, after) && (r.automatic || replaceable.is_some());
            if let Some(doomed) = group.replacements.iter().find(is_doomed) {
                steps.insert(at, revert(at, group, doomed));
            } else if let Some(old) = replaceable
                && group.replacements.len() < REPLACEMENTS_MAX
                && group
                    .replacements
                    .iter()
                    .all(|r| !heard.alive.contains(&r.old) && overtakes(group, old, r))
            {
                waiting.push((at, group, old));
            }
        }
    }
    waiting.sort_by_cached_key(|(_, group, _)| survivors(group, heard).len());
    let budget = AUTOMATIC_REPLACEMENTS_MAX as u64 * cost_in_pages(Geometry::DEFAULT);
    for (at, group, old) in waiting {
        if steps.len() == STEPS_MAX {
            break;
        }
        steps.extend(successors.assign(begin(at, group, old, heard), budget).map(|step| (at, step)));
    }
    steps.into_values().collect()
}

/// Spreads the replacements of one plan over the nodes.
struct Successors<'a> {
    state: &'a MetaState,
    ranked: Vec<PlacementCandidate>,
    /// The cost of the automatic replacements that each node receives.
    incoming: BTreeMap<NodeId, u64>,
}

impl<'a> Successors<'a> {
    fn new(state: &'a MetaState, heard: &NodeLiveness, disks: &BTreeMap<NodeId, DiskUsage>) -> Self {
        let mut incoming = BTreeMap::<NodeId, u64>::new();
        for (at, group) in state.groups() {
            let counts =
                |r: &&Replacement| r.automatic && !state.is_move(at, r) && has_read_quorum(group, heard);
            for replacement in group.replacements.iter().filter(counts) {
                *incoming.entry(replacement.new).or_default() += cost_in_pages(state.volumes[&at.0].geometry);
            }
        }
        Successors { state, ranked: room::rank_nodes(state, &heard.alive, disks), incoming }
    }

    /// Chooses the successor of a `BeginReplacement`. Returns `None` if the best nodes would all exceed
    /// `budget`: the group then waits, rather than getting two copies on one host.
    fn assign(&mut self, mut step: Command, budget: u64) -> Option<Command> {
        if let Command::BeginReplacement { volume, pg, old, alive, .. } = &mut step {
            let cost = cost_in_pages(self.state.volume(*volume).ok()?.geometry);
            let best = room::best_successors(self.state, &self.ranked, (*volume, *pg), *old);
            let has_room = |node: &NodeId| self.incoming.get(node).unwrap_or(&0) + cost <= budget;
            let new = best.into_iter().map(|place| place.node).find(has_room)?;
            *self.incoming.entry(new).or_default() += cost;
            room::adjust_copies(&mut self.ranked, new, 1);
            *alive = [new].into();
        }
        Some(step)
    }
}

/// Returns how much one replacement counts toward a node's limit.
fn cost_in_pages(geometry: Geometry) -> u64 {
    let most = Geometry::DEFAULT.pages_per_pg;
    geometry.pages_per_pg.clamp(most / SMALL_GROUPS_PER_REPLACEMENT, most)
}

/// Returns the commands that move automatic replacements from the `exhausted` nodes, whose disks are full, to
/// `roomy` ones. A successor stays if there is no such node, because an operator may enlarge its disk.
pub(crate) fn plan_around_full_disks(
    state: &MetaState,
    heard: &NodeLiveness,
    after: Duration,
    exhausted: &BTreeSet<NodeId>,
    roomy: &BTreeSet<NodeId>,
) -> Vec<Command> {
    if exhausted.is_empty() {
        return Vec::new();
    }
    let (lost, load) = (lost_nodes(state, heard, after), state.segments_per_node());
    let is_stuck = |r: &&Replacement| r.automatic && !r.hydrated && exhausted.contains(&r.new);
    let mut steps = Vec::new();
    for (id, volume) in &state.volumes {
        for (pg, group) in volume.pgs.iter().enumerate() {
            let at = (*id, PgId(pg as u32));
            let stuck: Vec<&Replacement> = group.replacements.iter().filter(is_stuck).collect();
            if let Some(movable) = stuck.iter().find(|r| state.spare_for(&load, at, r.old, roomy).is_ok()) {
                steps.push(revert(at, group, movable));
            } else if stuck.len() == 1 && group.replacements.len() == 1 && needs_repair(group, heard) {
                let other = find_lost_member((state, &load), at, group, &lost, roomy);
                steps.extend(other.map(|old| begin(at, group, old, heard)));
            }
        }
    }
    steps.truncate(STEPS_MAX);
    steps
}

/// Returns those of the group's six members that are alive. Successors are not included.
fn survivors(group: &PgRecord, heard: &NodeLiveness) -> Vec<PgMember> {
    let survives = |member: &PgMember| heard.alive.contains(&member.node) && !group.is_successor(member.node);
    group.members.iter().copied().filter(survives).collect()
}

fn has_read_quorum(group: &PgRecord, heard: &NodeLiveness) -> bool {
    let survivors = survivors(group, heard);
    survivors.len() >= 3 && survivors.iter().any(|member| member.kind.is_full())
}

/// Whether the live nodes form a read quorum but no write quorum. A member that is being replaced counts for
/// writes only together with its successor.
fn needs_repair(group: &PgRecord, heard: &NodeLiveness) -> bool {
    let mut writable = survivors(group, heard);
    writable.retain(|member| group.replacement_of(member.node).is_none_or(|r| heard.alive.contains(&r.new)));
    let has_tails = group.members.iter().any(|member| !member.kind.is_full());
    let has_all_full = has_tails && writable.iter().filter(|member| member.kind.is_full()).count() == 3;
    writable.len() < 4 && !has_all_full && has_read_quorum(group, heard)
}

/// Whether a member that is not alive has a successor that is.
fn replaces_absent_member(group: &PgRecord, heard: &NodeLiveness) -> bool {
    group.replacements.iter().any(|r| !heard.alive.contains(&r.old) && heard.alive.contains(&r.new))
}

/// Returns the number of groups whose write quorum is being restored from a read quorum.
pub(crate) fn groups_under_repair(state: &MetaState, heard: &NodeLiveness) -> usize {
    let groups = state.volumes.values().flat_map(|volume| &volume.pgs);
    groups.filter(|group| replaces_absent_member(group, heard) && needs_repair(group, heard)).count()
}

/// Returns the next step toward a write quorum. One successor of a lost member usually suffices for that.
fn plan_repair(
    at: (VolumeId, PgId),
    group: &PgRecord,
    replaceable: Option<NodeId>,
    heard: &NodeLiveness,
    after: Duration,
) -> Option<Command> {
    let (doomed, viable): (Vec<&Replacement>, Vec<_>) =
        group.replacements.iter().partition(|r| heard.is_dead(r.new, after));
    if let Some(blocking) = doomed.iter().find(|r| heard.alive.contains(&r.old)) {
        return Some(revert(at, group, blocking));
    }
    // A dead successor stays unless there is another spare node, because it could not rejoin after a revert.
    let old = replaceable?;
    if viable.iter().any(|r| !heard.alive.contains(&r.old) && !overtakes(group, old, r)) {
        return None;
    }
    if group.replacement_of(old).is_none() && group.replacements.len() < REPLACEMENTS_MAX {
        return Some(begin(at, group, old, heard));
    }
    doomed.first().or(viable.last()).map(|blocking| revert(at, group, blocking))
}

/// Whether `old` has a full segment and `running` replaces a tail. If no surviving tail has recent log, a new
/// one cannot start until every full segment answers.
fn overtakes(group: &PgRecord, old: NodeId, running: &Replacement) -> bool {
    let is_full =
        |node: NodeId| group.members.iter().any(|member| member.node == node && member.kind.is_full());
    is_full(old) && !is_full(running.old)
}

/// Whether the node of an automatic replacement is back before its successor is complete.
fn is_needless(replacement: &Replacement, heard: &NodeLiveness) -> bool {
    replacement.automatic && !replacement.hydrated && heard.alive.contains(&replacement.old)
}

/// Returns the dead nodes, except those in a zone with no live node. No replacement exists in such a zone, so searching for one
/// for every protection group would be wasted work.
fn lost_nodes(state: &MetaState, heard: &NodeLiveness, after: Duration) -> BTreeSet<NodeId> {
    let zone = |node: &NodeId| state.nodes.get(node).map(|node| node.az);
    let living: BTreeSet<AzId> = heard.alive.iter().filter_map(zone).collect();
    let dead = heard.silent.keys().filter(|node| heard.is_dead(**node, after));
    dead.filter(|node| zone(node).is_some_and(|az| living.contains(&az))).copied().collect()
}

/// Finds a dead member of the group for which a replacement node is available. Full segments come first,
/// because only they have pages.
fn find_lost_member(
    (state, load): (&MetaState, &BTreeMap<NodeId, usize>),
    at: (VolumeId, PgId),
    group: &PgRecord,
    lost: &BTreeSet<NodeId>,
    alive: &BTreeSet<NodeId>,
) -> Option<NodeId> {
    let members =
        group.members.iter().filter(|member| lost.contains(&member.node) && !group.is_successor(member.node));
    let replaceable = members.filter(|member| state.spare_for(load, at, member.node, alive).is_ok());
    replaceable.min_by_key(|member| !member.kind.is_full()).map(|member| member.node)
}

fn begin((volume, pg): (VolumeId, PgId), group: &PgRecord, old: NodeId, heard: &NodeLiveness) -> Command {
    let (membership, alive) = (group.membership, heard.alive.clone());
    Command::BeginReplacement { volume, pg, membership, old, automatic: true, alive }
}

pub(crate) fn revert((volume, pg): (VolumeId, PgId), group: &PgRecord, replacement: &Replacement) -> Command {
    let Replacement { old, new, .. } = *replacement;
    Command::RevertReplacement { volume, pg, membership: group.membership, old, new }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AUTOMATIC_REPLACEMENTS_MAX`")]
pub use self::AUTOMATIC_REPLACEMENTS_MAX as AUTOMATIC_MAX;
#[deprecated(since = "0.3.0", note = "renamed to `NodeLiveness`")]
pub use self::NodeLiveness as Heard;
#[deprecated(since = "0.3.0", note = "renamed to `plan_replacements`")]
pub use self::plan_replacements as decide;

#[cfg(test)]
mod tests {
    use sextant_redo::{AzId, ClusterId, SegmentKind, SegmentLayout};

    use super::*;
    use crate::state::NodeRecord;

    const AFTER: Duration = Duration::from_secs(300);
    const VOLUME: VolumeId = VolumeId(100);

    /// Builds a volume of `groups` groups over `per_az` nodes per zone. A node's id is 10 times its zone plus its number.
    fn state(per_az: u64, groups: u32) -> MetaState {
        let mut state = MetaState::default();
        let mut apply = |index, command| state.apply(index, &command).0.expect("applies");
        apply(1, Command::InitCluster { cluster: ClusterId(7) });
        for az in 0..3u16 {
            for n in 0..per_az {
                let index = u64::from(az + 1) * 10 + n;
                let addr = ([127, 0, 0, 1], index as u16).into();
                let node = NodeRecord { uuid: format!("disk-{index}"), az: AzId(az), addr, http: addr };
                apply(index, Command::RegisterNode { node, cluster: None });
            }
        }
        let alive: BTreeSet<NodeId> = (0..100).map(NodeId).collect();
        let geometry = Geometry::DEFAULT;
        apply(
            VOLUME.0,
            Command::CreateVolume {
                name: "v".to_owned(),
                geometry,
                segments: SegmentLayout::Full,
                alive: alive.clone(),
            },
        );
        for pg in 1..groups {
            let epoch = sextant_redo::VolumeEpoch(0);
            let add = Command::AddPg { volume: VOLUME, epoch, pg: PgId(pg), alive: alive.clone() };
            apply(VOLUME.0 + u64::from(pg), add);
        }
        state
    }

    fn heard(state: &MetaState, silent: &[(u64, u64)]) -> NodeLiveness {
        let silent: BTreeMap<NodeId, Duration> =
            silent.iter().map(|(node, seconds)| (NodeId(*node), Duration::from_secs(*seconds))).collect();
        let alive = state.nodes.keys().filter(|node| !silent.contains_key(node)).copied().collect();
        NodeLiveness { alive, silent }
    }

    fn take(state: &mut MetaState, heard: &NodeLiveness) -> usize {
        let steps = plan_replacements(state, heard, AFTER);
        for (at, step) in steps.iter().enumerate() {
            state.apply(1000 + at as u64, step).0.expect("what was decided can be done");
        }
        steps.len()
    }

    #[test]
    fn a_node_is_replaced_once_it_was_silent_for_long_enough() {
        let mut state = state(3, 1);
        let soon = heard(&state, &[(30, 299)]);
        assert_eq!(take(&mut state, &soon), 0);
        let late = heard(&state, &[(30, 300)]);
        assert_eq!(take(&mut state, &late), 1);
        let group = state.group((VOLUME, PgId(0))).expect("there");
        let (old, new) = (NodeId(30), NodeId(32));
        assert_eq!(group.replacements, [Replacement { old, new, hydrated: false, automatic: true }]);
        assert_eq!(take(&mut state, &late), 0, "it is under way");
    }

    #[test]
    fn one_at_a_time_in_a_group() {
        let mut state = state(3, 1);
        let two = heard(&state, &[(30, 400), (20, 400)]);
        assert_eq!(take(&mut state, &two), 1);
        assert_eq!(take(&mut state, &two), 0);
    }

    #[test]
    fn a_node_that_returns_first_stays() {
        let mut state = state(3, 1);
        let gone = heard(&state, &[(30, 400)]);
        take(&mut state, &gone);
        let back = heard(&state, &[]);
        assert_eq!(take(&mut state, &back), 1);
        let group = state.group((VOLUME, PgId(0))).expect("there");
        assert!(group.replacements.is_empty() && group.members.iter().any(|m| m.node == NodeId(30)));
        assert_eq!(take(&mut state, &back), 0);
    }

    #[test]
    fn a_hydrated_successor_stays_and_a_lost_one_is_given_up() {
        let mut state = state(4, 1);
        let gone = heard(&state, &[(30, 400)]);
        take(&mut state, &gone);
        let both = heard(&state, &[(30, 900), (32, 400)]);
        assert_eq!(take(&mut state, &both), 1, "the successor is lost: reverted");
        assert_eq!(take(&mut state, &both), 1, "and another one chosen");
        let pending = state.group((VOLUME, PgId(0))).expect("there").replacements.clone();
        assert_eq!((pending[0].old, pending[0].new), (NodeId(30), NodeId(33)));
        state.volumes.get_mut(&VOLUME).expect("there").pgs[0].replacements[0].hydrated = true;
        let back = heard(&state, &[]);
        assert_eq!(take(&mut state, &back), 0);
    }

    #[test]
    fn what_an_operator_began_is_left_alone() {
        let mut state = state(3, 1);
        let all = heard(&state, &[]);
        let (volume, pg, old) = (VOLUME, PgId(0), NodeId(30));
        let membership = state.group((volume, pg)).expect("there").membership;
        let alive = all.alive.clone();
        let begin = Command::BeginReplacement { volume, pg, membership, old, automatic: false, alive };
        state.apply(1000, &begin).0.expect("begins");
        assert_eq!(take(&mut state, &all), 0);
    }

    #[test]
    fn without_a_spare_node_nothing_is_tried() {
        let mut state = state(2, 1);
        let gone = heard(&state, &[(30, 4000)]);
        assert_eq!(take(&mut state, &gone), 0);
    }

    #[test]
    fn every_node_of_the_zone_receives_a_few_copies_at_a_time() {
        let mut state = state(7, 280);
        let gone = heard(&state, &[(30, 400)]);
        assert_eq!(take(&mut state, &gone), 6 * AUTOMATIC_REPLACEMENTS_MAX);
        assert_eq!(take(&mut state, &gone), 0);
        for node in (31..37).map(NodeId) {
            let received = state.groups().filter(|(_, group)| group.is_successor(node)).count();
            assert_eq!(received, AUTOMATIC_REPLACEMENTS_MAX, "node {node}");
        }
    }

    #[test]
    fn more_small_groups_are_replaced_at_once() {
        let mut state = state(3, 210);
        state.volumes.get_mut(&VOLUME).expect("there").geometry = Geometry { pages_per_pg: 16 };
        let gone = heard(&state, &[(30, 400)]);
        assert_eq!((take(&mut state, &gone), take(&mut state, &gone)), (2 * 64, 0));
    }

    #[test]
    fn groups_with_four_copies_go_before_those_with_five() {
        let mut state = state(3, 1);
        let groups = &mut state.volumes.get_mut(&VOLUME).expect("there").pgs;
        *groups = vec![groups[0].clone(); 40];
        groups[39].members.iter_mut().find(|m| m.node == NodeId(20)).expect("a member").node = NodeId(22);
        state.leaving.draining.insert(NodeId(20));
        let gone = heard(&state, &[(30, 400), (22, 400)]);
        assert_eq!(take(&mut state, &gone), AUTOMATIC_REPLACEMENTS_MAX);
        assert_eq!(state.group((VOLUME, PgId(39))).expect("there").replacements.len(), 1);
    }

    #[test]
    fn a_lost_full_segment_does_not_wait_for_a_tail() {
        for lost in [&[(21, 400), (30, 400)][..], &[(21, 400), (30, 400), (31, 400)]] {
            let mut state = state(3, 1);
            let members = &mut state.volumes.get_mut(&VOLUME).expect("there").pgs[0].members;
            members.iter_mut().filter(|m| m.node.0 % 2 == 1).for_each(|m| m.kind = SegmentKind::Tail);
            let (tail, all) = (heard(&state, &lost[..1]), heard(&state, lost));
            assert_eq!([&tail, &all, &all].map(|heard| take(&mut state, heard)), [1, 1, 0]);
            let group = state.group((VOLUME, PgId(0))).expect("there");
            assert_eq!(group.replacements.iter().map(|r| r.old.0).collect::<Vec<_>>(), [21, 30]);
        }
    }

    #[test]
    fn a_successor_with_a_full_disk_holds_up_no_repair() {
        let mut state = state(4, 1);
        let lost = heard(&state, &[(20, 400), (30, 400), (31, 400)]);
        take(&mut state, &lost);
        let at = (VOLUME, PgId(0));
        let group = state.group(at).expect("there");
        let plan = |exhausted: u64, roomy: u64| {
            plan_around_full_disks(&state, &lost, AFTER, &[NodeId(exhausted)].into(), &[NodeId(roomy)].into())
        };
        assert!(
            matches!(plan(22, 23)[..], [Command::RevertReplacement { new: NodeId(22), .. }]),
            "{group:?}"
        );
        assert!(matches!(plan(22, 32)[..], [Command::BeginReplacement { old: NodeId(30), .. }]));
        assert!(plan(22, 12).is_empty(), "no copy is lost in that zone");
        assert!(plan(33, 23).is_empty(), "the successor has room");
    }

    fn begin_as_operator(state: &mut MetaState, old: u64) {
        let (volume, pg, old) = (VOLUME, PgId(0), NodeId(old));
        let membership = state.group((volume, pg)).expect("there").membership;
        let alive = heard(state, &[]).alive;
        let begin = Command::BeginReplacement { volume, pg, membership, old, automatic: false, alive };
        state.apply(1000, &begin).0.expect("begins");
    }

    #[test]
    fn every_group_without_a_write_quorum_is_repaired_at_once() {
        let mut state = state(3, 1);
        let groups = &mut state.volumes.get_mut(&VOLUME).expect("there").pgs;
        *groups = vec![groups[0].clone(); 40];
        let four = heard(&state, &[(30, 400), (31, 400), (20, 400), (10, 400)]);
        assert_eq!(take(&mut state, &four), 0, "two copies are no read quorum");
        let three = heard(&state, &[(30, 400), (31, 400), (20, 400)]);
        assert_eq!((take(&mut state, &three), take(&mut state, &three)), (40, 0));
        assert_eq!(groups_under_repair(&state, &three), 40);
    }

    #[test]
    fn replacements_that_prevent_a_repair_are_reverted() {
        for (begun, remaining) in
            [(&[30][..], &[30, 20][..]), (&[30, 31], &[31, 20]), (&[10], &[10, 20]), (&[10, 11], &[10, 20])]
        {
            let mut state = state(4, 1);
            begun.iter().for_each(|old| begin_as_operator(&mut state, *old));
            let lost = heard(&state, &[(30, 400), (31, 400), (32, 400), (33, 400), (20, 400)]);
            assert!((0..3).any(|_| take(&mut state, &lost) == 0), "the plan settles");
            let group = state.group((VOLUME, PgId(0))).expect("there");
            assert_eq!(group.replacements.iter().map(|r| r.old.0).collect::<Vec<_>>(), remaining);
        }
    }

    #[test]
    fn a_new_leader_counts_silence_from_its_own_beginning() {
        let s = Duration::from_secs;
        let nodes = [(NodeId(1), Some(s(5))), (NodeId(2), None), (NodeId(3), Some(s(99)))];
        let heard = NodeLiveness::from_heartbeats(nodes.into_iter(), s(90), s(100), s(3));
        assert_eq!(heard.alive, [NodeId(3)].into());
        assert_eq!(heard.silent, [(NodeId(1), s(10)), (NodeId(2), s(10))].into());
    }
}
