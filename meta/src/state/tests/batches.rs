//! Tests the commands that add many groups and record many segments at once.

use super::*;
use crate::room::{DiskUsage, best_nodes_for_groups, rank_nodes};

const EPOCH: VolumeEpoch = VolumeEpoch(0);

fn add(volume: VolumeId, first: u32, offers: Vec<(BTreeSet<NodeId>, u32)>) -> Command {
    Command::AddGroups { volume, epoch: EPOCH, first: PgId(first), offers }
}

#[test]
fn a_batch_places_groups_as_single_commands_do_and_may_be_repeated() {
    for segments in [SegmentLayout::Full, SegmentLayout::FullTail] {
        let (mut state, index) = cluster(3);
        let volume = create_of(&mut state, index, "v", segments).unwrap().id;
        let (mut singly, alive) = (state.clone(), all(&state));
        for pg in (1..=20).map(PgId) {
            singly
                .apply(index, &Command::AddPg { volume, epoch: EPOCH, pg, alive: alive.clone() })
                .0
                .unwrap();
        }
        for count in [7, 20, 20, 3] {
            state.apply(index, &add(volume, 1, vec![(alive.clone(), count)])).0.unwrap();
        }
        assert_eq!(state, singly);
    }
}

#[test]
fn a_batch_is_spread_by_the_size_of_the_disks() {
    let (mut state, index) = cluster(4);
    let volume = create(&mut state, index, "v").unwrap().id;
    let size = |n: usize| if n < 3 { 2000 } else { 1000 };
    let disk = |(n, node)| (node, DiskUsage { total_bytes: size(n), free_bytes: size(n) });
    let disks = all(&state).into_iter().enumerate().map(disk).collect();
    let offers = best_nodes_for_groups(&state, rank_nodes(&state, &all(&state), &disks), 2499, |_| true);
    state.apply(index, &add(volume, 1, offers)).0.unwrap();
    for (n, segments) in state.segments_per_node().into_values().enumerate() {
        assert!(size(n).abs_diff(segments as u64) <= 1, "node {n} has {segments}");
    }
}

#[test]
fn a_batch_is_applied_whole_or_not_at_all() {
    let (mut state, index) = cluster(2);
    let (volume, alive) = (create(&mut state, index, "v").unwrap().id, all(&state));
    state.apply(index, &add(volume, 1, vec![(alive.clone(), 2)])).0.unwrap();
    let (before, node) = (state.clone(), state.volumes[&volume].pgs[0].members[0].node);
    let mark = |epoch, pg, membership| {
        let groups =
            vec![(PgId(0), PgId(0), MembershipEpoch(1)), (PgId(2), PgId(pg), MembershipEpoch(membership))];
        Command::MarkCopies { volume, epoch: VolumeEpoch(epoch), node, groups }
    };
    let unplaceable = add(volume, 3, vec![(alive.clone(), 2), (BTreeSet::new(), 1)]);
    for refused in
        [unplaceable, add(volume, 4, vec![(alive, 2)]), mark(1, 2, 1), mark(0, 3, 1), mark(0, 2, 0)]
    {
        assert!(state.apply(index, &refused).0.is_err() && state == before, "{refused:?}");
        assert_eq!(refused.required_level(), FeatureLevel::GROUP_BATCHES);
    }
    state.apply(index, &mark(0, 2, 1)).0.unwrap();
    let created = |pg: &PgRecord| pg.members.iter().filter(|member| member.created).count();
    assert_eq!(state.volumes[&volume].pgs.iter().map(created).collect::<Vec<_>>(), [1, 0, 1]);
}
