//! Tests rebalancing, and that placement and replacement keep copies on different hosts.

use proptest::prelude::*;
use sextant_redo::{AzId, ClusterId, Geometry, SegmentLayout, VolumeEpoch};

use super::*;
use crate::replacement::{NodeLiveness, plan_replacements};
use crate::state::NodeRecord;

const VOLUME: VolumeId = VolumeId(100);

/// Zone 0 has the nodes from 10 on. Zones 1 and 2 have two each, from 20 and 30 on.
#[derive(Default)]
struct Cluster {
    state: MetaState,
    alive: BTreeSet<NodeId>,
    disks: BTreeMap<NodeId, DiskUsage>,
    settings: RebalanceSettings,
    rebalancer: Rebalancer,
    now: Duration,
}

impl Cluster {
    /// Gives zone 0 a node on each of `hosts`, and places the groups as the leader does.
    fn new(hosts: &str, groups: u32) -> Cluster {
        let mut cluster = Cluster::default();
        cluster.apply(Command::InitCluster { cluster: ClusterId(7) });
        for (node, host) in (10..).zip(hosts.chars()).chain([(20, 'w'), (21, 'x'), (30, 'y'), (31, 'z')]) {
            cluster.add(node, host);
        }
        let (geometry, segments, alive) = (Geometry::DEFAULT, SegmentLayout::Full, cluster.alive.clone());
        cluster.apply(Command::CreateVolume { name: "v".to_owned(), geometry, segments, alive });
        let ranked = room::rank_nodes(&cluster.state, &cluster.alive, &cluster.disks);
        let offers = room::best_nodes_for_groups(&cluster.state, ranked, groups - 1, |_| true);
        cluster.apply(Command::AddGroups { volume: VOLUME, epoch: VolumeEpoch(0), first: PgId(1), offers });
        cluster.finish();
        cluster
    }

    fn apply(&mut self, command: Command) {
        self.state.apply_without_volume_info(VOLUME.0, &command).0.expect("what was decided can be done");
    }

    fn add(&mut self, id: u64, host: char) {
        let (uuid, addr) = (format!("disk-{id}"), ([127, 0, 0, 1], id as u16).into());
        self.apply(Command::NodeHost { uuid: uuid.clone(), host: host.to_string() });
        let node = NodeRecord { uuid, az: AzId(id as u16 / 10 - 1), addr, http: addr };
        self.state.apply(id, &Command::RegisterNode { node, cluster: None }).0.expect("registered");
        self.alive.insert(NodeId(id));
    }

    fn running(&self) -> Vec<(PgId, Replacement)> {
        let groups = self.state.groups();
        groups.flat_map(|(at, group)| group.replacements.iter().map(move |r| (at.1, *r))).collect()
    }

    /// Completes all replacements as the writer and the nodes do, and returns their number.
    fn finish(&mut self) -> usize {
        let running = self.running();
        for group in &mut self.state.volumes.get_mut(&VOLUME).expect("there").pgs {
            group.members.iter_mut().for_each(|member| member.created = true);
            group.replacements.iter_mut().for_each(|replacement| replacement.hydrated = true);
            (group.former, group.left) = Default::default();
        }
        for &(pg, Replacement { old, new, .. }) in &running {
            let membership = self.state.group((VOLUME, pg)).expect("there").membership;
            self.apply(Command::FinishReplacement { volume: VOLUME, pg, membership, old, new });
        }
        running.len()
    }

    /// Runs the rebalancer every ten seconds, and returns the number of replacements under way afterwards.
    fn pass(&mut self, seconds: u64) -> usize {
        for _ in 0..seconds / 10 {
            self.now += Duration::from_secs(10);
            let steps =
                self.rebalancer.plan(&self.state, (&self.alive, &self.disks), self.settings, self.now);
            steps.into_iter().for_each(|step| self.apply(step));
        }
        self.running().len()
    }

    /// Lets moves finish until none begins, and returns their number.
    fn settle(&mut self) -> usize {
        let mut moved = 0;
        while self.pass(60) > 0 || self.finish() + self.pass(60) > 0 {
            moved += self.finish();
            assert!(moved < 1000, "the moves do not end");
        }
        moved
    }

    fn replace_dead_nodes(&mut self) -> usize {
        let dead = self.state.nodes.keys().filter(|node| !self.alive.contains(node));
        let heard =
            NodeLiveness { alive: self.alive.clone(), silent: dead.map(|id| (*id, Duration::MAX)).collect() };
        let steps = plan_replacements(&self.state, &heard, Duration::ZERO);
        steps.iter().for_each(|step| self.apply(step.clone()));
        steps.len()
    }

    fn loads(&self) -> Vec<usize> {
        let load = self.state.segments_per_node();
        self.state.nodes.range(..NodeId(20)).map(|(node, _)| load.get(node).copied().unwrap_or(0)).collect()
    }

    fn groups_on_one_host(&self) -> usize {
        let shares = |group: &PgRecord| {
            self.state.neighbours(group.members[0].node, group.members.iter().map(|m| m.node)) > 0
        };
        self.state.groups().filter(|(_, group)| shares(group)).count()
    }
}

fn with_a_new_node() -> Cluster {
    let mut cluster = Cluster::new("ab", 12);
    cluster.add(12, 'c');
    cluster
}

#[test]
fn a_new_node_receives_its_share_a_few_copies_at_a_time() {
    let mut cluster = with_a_new_node();
    assert_eq!((cluster.pass(30), cluster.pass(10), cluster.pass(600)), (0, 2, 2));
    assert_eq!(cluster.replace_dead_nodes(), 0, "a move is no needless replacement");
    cluster.rebalancer = Rebalancer::default();
    assert_eq!(cluster.pass(600), 2, "a new leader counts the moves under way");
    assert_eq!((cluster.settle(), cluster.loads()), (8, vec![8, 8, 8]));
}

#[test]
fn shares_follow_the_size_of_disks_and_a_crowded_disk_gets_none() {
    let mut cluster = with_a_new_node();
    cluster.add(13, 'd');
    let disk = |total: u64, free: u64| DiskUsage { total_bytes: total << 30, free_bytes: free << 30 };
    cluster.disks =
        (10..).map(NodeId).zip([disk(100, 50), disk(100, 50), disk(200, 200), disk(100, 12)]).collect();
    cluster.settle();
    assert_eq!(cluster.loads(), [6, 6, 12, 0]);
}

#[test]
fn equally_crowded_disks_share_copies_until_they_are_exhausted() {
    for (free_bytes, loads) in [(8 << 30, [8, 8, 8]), (1 << 29, [12, 12, 0])] {
        let mut cluster = with_a_new_node();
        let disk = DiskUsage { total_bytes: 100 << 30, free_bytes };
        cluster.disks = (10..13).map(|id| (NodeId(id), disk)).collect();
        cluster.settle();
        assert_eq!(cluster.loads(), loads);
    }
}

#[test]
fn a_silent_member_cancels_moves_and_doubles_the_calm_period() {
    for silent in [12, 30].map(NodeId) {
        let mut cluster = with_a_new_node();
        assert_eq!(cluster.pass(60), 2);
        cluster.alive.remove(&silent);
        assert_eq!((cluster.pass(10), cluster.pass(50)), (0, 0));
        cluster.alive.insert(silent);
        assert_eq!((cluster.pass(60), cluster.pass(10)), (0, 2));
    }
}

#[test]
fn a_move_whose_source_dies_replaces_it_and_no_other_begins() {
    let mut cluster = with_a_new_node();
    cluster.pass(60);
    cluster.alive.remove(&NodeId(10));
    assert_eq!((cluster.pass(600), cluster.running()[0].1.old), (1, NodeId(10)));
    assert_eq!((cluster.finish(), cluster.pass(600)), (1, 0));
}

#[test]
fn what_an_operator_has_decided_stays() {
    let mut cluster = with_a_new_node();
    cluster.settings.moves = 0;
    assert_eq!(cluster.settle(), 0);
    cluster.settings.moves = 1;
    for node in [10, 12].map(NodeId) {
        cluster.apply(Command::DrainNode { node, drains: true });
        assert_eq!(cluster.settle(), 0);
        cluster.apply(Command::DrainNode { node, drains: false });
    }
    (1..12)
        .for_each(|pg| cluster.apply(Command::PinGroup { volume: VOLUME, pg: PgId(pg), node: NodeId(12) }));
    assert_eq!(cluster.settle(), 1);
    let snapshot = serde_json::to_vec(&cluster.state).expect("JSON");
    assert_eq!(serde_json::from_slice::<MetaState>(&snapshot).expect("the same"), cluster.state);
}

#[test]
fn copies_share_a_host_only_while_there_is_no_choice() {
    let mut cluster = Cluster::new("aaabb", 30);
    assert_eq!((cluster.groups_on_one_host(), cluster.settle()), (0, 0));
    for (lost, sharing) in [(13, 0), (14, 30)] {
        cluster.alive.remove(&NodeId(lost));
        while cluster.replace_dead_nodes() > 0 {
            cluster.finish();
        }
        assert_eq!(cluster.groups_on_one_host(), sharing);
    }
    cluster.add(15, 'c');
    cluster.settle();
    assert_eq!((cluster.groups_on_one_host(), cluster.loads()), (0, vec![10, 10, 10, 0, 0, 30]));
}

#[test]
fn a_single_zone_spreads_six_copies_over_its_hosts() {
    let mut cluster = Cluster::new("aaaaabbcc", 1);
    cluster.apply(Command::RequireZones { zones: 1 });
    let (geometry, segments, alive) =
        (Geometry::DEFAULT, SegmentLayout::Full, (10..19).map(NodeId).collect());
    let create = Command::CreateVolume { name: "w".to_owned(), geometry, segments, alive };
    cluster.state.apply(200, &create).0.expect("created");
    let group = cluster.state.group((VolumeId(200), PgId(0))).expect("there");
    assert!(
        group.members.iter().all(|m| cluster.state.neighbours(m.node, group.members_beside(m.node)) == 1)
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn moves_end_with_the_copies_on_different_hosts(
        nodes in proptest::collection::vec((0u8..3, 1u64..5), 3..8),
        groups in 1u32..25,
    ) {
        let hosts: String = nodes.iter().map(|(host, _)| char::from(b'a' + host)).collect();
        let mut cluster = Cluster::new(&hosts[..2], groups);
        for ((id, host), (_, size)) in (10..).zip(hosts.chars()).zip(&nodes) {
            cluster.add(id, host);
            cluster.disks.insert(NodeId(id), DiskUsage { total_bytes: size << 40, free_bytes: size << 39 });
        }
        cluster.settle();
        let has_choice = nodes.iter().any(|node| node.0 != nodes[0].0);
        prop_assert_eq!(cluster.groups_on_one_host(), if has_choice { 0 } else { groups as usize });
    }
}
