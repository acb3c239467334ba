//! Example-based and property tests of membership changes.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use sextant_meta::Member;
use sextant_redo::{AzId, PgId, SegmentKind, SegmentLayout};

use super::*;
use crate::quorum::MemberSlot;
use crate::quorum::tests::{meet, seats_of};

const NEVER: fn(usize) -> bool = |_| false;

/// Returns a group of full segments as the metadata service reports it: six member slots, each with an
/// optional replacement.
fn info(epoch: u64, seats: &[(u64, Option<u64>)]) -> PgInfo {
    info_of(SegmentLayout::Full, epoch, seats)
}

/// Like `info`, with the given mix of segment kinds.
fn info_of(segments: SegmentLayout, epoch: u64, seats: &[(u64, Option<u64>)]) -> PgInfo {
    let kinds = seats_of(segments, &[]);
    let holders = seats.iter().zip(&kinds).map(|((old, _), seat)| (*old, seat.kind));
    let successors = seats.iter().zip(&kinds).filter_map(|((_, new), seat)| Some(((*new)?, seat.kind)));
    let member = |(node, kind): (u64, SegmentKind)| Member {
        node: NodeId(node),
        az: AzId(0),
        addr: ([127, 0, 0, 1], 1).into(),
        created: true,
        kind,
    };
    let replacement = |(old, new): &(u64, Option<u64>)| {
        let (old, new) = (NodeId(*old), NodeId((*new)?));
        Some(Replacement { old, new, hydrated: false, automatic: false })
    };
    PgInfo {
        pg: PgId(0),
        membership: MembershipEpoch(epoch),
        members: holders.chain(successors).map(member).collect(),
        replacements: seats.iter().filter_map(replacement).collect(),
        former: Vec::new(),
    }
}

fn plain() -> Vec<(u64, Option<u64>)> {
    (0..6).map(|node| (node, None)).collect()
}

fn record(membership: &mut Membership, members: impl IntoIterator<Item = usize>, epoch: u64) -> bool {
    members.into_iter().filter(|m| membership.mark_epoch_recorded(*m, MembershipEpoch(epoch))).count() > 0
}

#[test]
fn a_replacement_from_begin_to_finish() {
    let mut membership = Membership::new(&info(1, &plain()));
    assert_eq!(*membership.quorums(), QuorumSet::four_of_six());
    let mut seats = plain();
    seats[5].1 = Some(9);
    let change = membership.update(&info(2, &seats), NEVER).expect("newer");
    assert_eq!(change, MembershipChange { joined: vec![6], left: vec![] });
    assert_eq!(membership.epoch(), MembershipEpoch(2));
    let both = |set: &[usize]| membership.quorums().write.is_met_by(set.iter().copied().collect());
    assert!(both(&[0, 1, 2, 3]) && !both(&[0, 1, 2, 5]) && both(&[0, 1, 2, 5, 6]));
    assert!(!record(&mut membership, [0, 1, 5], 2) && !membership.is_settled());
    assert!(record(&mut membership, [2, 6], 2) && membership.is_settled());
    seats[5] = (9, None);
    let change = membership.update(&info(3, &seats), NEVER).expect("newer");
    assert_eq!(change, MembershipChange { joined: vec![], left: vec![5] });
    assert!(!membership.quorums().write.is_met_by([0, 1, 2, 6].into_iter().collect()), "not recorded yet");
    assert!(record(&mut membership, [0, 1, 2, 6], 3));
    let mut finished: Vec<MemberSlot> = (0..6).map(MemberSlot::new).collect();
    finished[5] = MemberSlot::new(6);
    assert_eq!(*membership.quorums(), QuorumSet::from_slots(&finished));
    assert_eq!(membership.members().collect::<Vec<_>>(), [0, 1, 2, 3, 4, 6]);
}

/// Members are named A to F, and F is being replaced. D, E and the replacement are down, and F is back, so
/// the only way to regain a quorum is to revert the change.
#[test]
fn a_reverted_change_needs_nobody_but_the_old_members() {
    let mut membership = Membership::new(&info(1, &plain()));
    let mut seats = plain();
    seats[5].1 = Some(9);
    membership.update(&info(2, &seats), NEVER).expect("newer");
    record(&mut membership, [0, 1, 2, 5], 2);
    assert!(!membership.is_settled());
    membership.update(&info(3, &plain()), NEVER).expect("newer");
    assert!(record(&mut membership, [0, 1, 2, 5], 3));
    assert_eq!(*membership.quorums(), QuorumSet::four_of_six());
}

#[test]
fn what_is_not_newer_changes_nothing() {
    let mut membership = Membership::new(&info(2, &plain()));
    let mut seats = plain();
    seats[0].1 = Some(9);
    assert_eq!(membership.update(&info(2, &seats), NEVER), None);
    assert_eq!(membership.update(&info(1, &seats), NEVER), None);
    assert!(membership.is_settled());
}

/// Repeatedly replacing the member of one slot reuses indices, but never one that is busy or in a quorum.
#[test]
fn indices_never_run_out() {
    let mut membership = Membership::new(&info(1, &plain()));
    let (mut seats, mut epoch) = (plain(), 1);
    for node in 100..300 {
        seats[5].1 = Some(node);
        epoch += 1;
        let change = membership.update(&info(epoch, &seats), |index| index == 6).expect("there is room");
        assert!(change.joined.iter().all(|index| *index < 10 && (*index != 6 || node == 100)));
        record(&mut membership, 0..4, epoch);
        seats[5] = (node, None);
        epoch += 1;
        membership.update(&info(epoch, &seats), |index| index == 6).expect("nobody joins");
        record(&mut membership, 0..4, epoch);
    }
}

/// A possible event: a step in the metadata service, the writer learning all steps so far, or a member recording the epoch that it
/// was sent.
#[derive(Debug, Clone)]
enum Step {
    Begin(usize),
    End(usize, bool),
    Learn,
    Record(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        2 => (0usize..6).prop_map(Step::Begin),
        2 => (0usize..6, any::<bool>()).prop_map(|(seat, finish)| Step::End(seat, finish)),
        3 => Just(Step::Learn),
        8 => (0usize..12).prop_map(Step::Record),
    ];
    proptest::collection::vec(step, 1..80)
}

proptest! {
    /// The writer's quorums always intersect those of the metadata service's current membership, and of every membership since the
    /// last recorded one. An opening therefore finds every acknowledged write.
    #[test]
    fn the_writer_meets_whoever_opens(
        steps in steps(),
        segments in prop_oneof![Just(SegmentLayout::Full), Just(SegmentLayout::FullTail)],
    ) {
        let info = |epoch, seats: &[(u64, Option<u64>)]| info_of(segments, epoch, seats);
        let (mut seats, mut epoch, mut next_node) = (plain(), 1, 6);
        let mut membership = Membership::new(&info(1, &seats));
        // The metadata service's memberships so far, by epoch. Members are the writer's indices where it knows them.
        let mut reported = BTreeMap::from([(1, seats.clone())]);
        let mut may_finish = BTreeSet::new();
        for step in steps {
            match step {
                Step::Begin(seat) => {
                    let pending = seats.iter().filter(|seat| seat.1.is_some()).count();
                    if pending == 2 || seats[seat].1.is_some() {
                        continue;
                    }
                    seats[seat].1 = Some(next_node);
                    next_node += 1;
                }
                Step::End(seat, finish) => match seats[seat].1 {
                    Some(new) if finish && may_finish.contains(&new) => seats[seat] = (new, None),
                    Some(_) if !finish => seats[seat].1 = None,
                    _ => continue,
                },
                Step::Learn => {
                    membership.update(&info(epoch, &seats), NEVER);
                    continue;
                }
                Step::Record(member) => {
                    if membership.is_member(member) {
                        let now = membership.epoch();
                        membership.mark_epoch_recorded(member, now);
                    }
                    // The writer may report that a replacement copy has caught up only after a write quorum
                    // has recorded the new membership.
                    if membership.is_settled() {
                        may_finish.extend(membership.replacements().iter().map(|r| r.new.0));
                    }
                    continue;
                }
            }
            epoch += 1;
            reported.insert(epoch, seats.clone());
            // Stop before the node numbers, which serve as member indices here, exceed `MAX_MEMBERS`.
            if next_node >= 30 {
                break;
            }
            let by_node = |node: NodeId| node.0 as usize;
            let opener = QuorumSet::for_group(&info(epoch, &seats), by_node);
            // The quorums of the newest membership that the writer knows, with node numbers as member
            // indices.
            let known = QuorumSet::for_group(&info(membership.epoch().0, &reported[&membership.epoch().0]), by_node);
            prop_assert!(meet(&opener.write, &known.write), "{:?} {:?}", opener, known);
        }
    }
}
