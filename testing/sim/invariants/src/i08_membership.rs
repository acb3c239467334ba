//! I8, membership: each membership epoch has one member set, and both the old and the new quorum apply during a change. Source:
//! P18 section 4.1, protocol.md "Membership change".
//!
//! Two quorums can be disjoint only if the nodes can be split into two sets that each satisfy one of them. A
//! protection group has at most ten nodes, including replacements, so the check tries every split.
//!
//! On a live cluster, [`check_quorums`] checks the metadata service's view, [`check_membership_transition`] two consecutive views, and
//! [`check_copy_epoch_not_ahead`] a copy's `Status` response.

use std::collections::BTreeSet;

use sextant_meta::PgInfo;
use sextant_redo::wire::SegmentState;
use sextant_redo::{AzId, MembershipEpoch, NodeId, PgId};
use sextant_volume::quorum::{MAX_MEMBERS, MemberSet, Quorum, QuorumSet};

use crate::{CheckResult, check};

/// A group's members under one membership epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    /// The protection group.
    pub pg: PgId,
    /// The membership epoch.
    pub epoch: MembershipEpoch,
    /// The member nodes and their zones. The quorums refer to members by index in this list.
    pub members: Vec<(NodeId, AzId)>,
    /// The group's read and write quorums.
    pub quorums: QuorumSet,
}

impl Membership {
    /// Builds the membership from the metadata service's description of the group.
    #[must_use]
    pub fn from_pg_info(info: &PgInfo) -> Membership {
        let place = |node| info.members.iter().position(|member| member.node == node);
        Membership {
            pg: info.pg,
            epoch: info.membership,
            members: info.members.iter().map(|member| (member.node, member.az)).collect(),
            quorums: QuorumSet::for_group(info, |node| place(node).unwrap_or(MAX_MEMBERS - 1)),
        }
    }

    fn nodes(&self) -> BTreeSet<NodeId> {
        self.members.iter().map(|(node, _)| *node).collect()
    }

    fn met(&self, quorum: &Quorum, by: &BTreeSet<NodeId>) -> bool {
        let place = |(n, (node, _)): (usize, &(NodeId, AzId))| by.contains(node).then_some(n);
        quorum.is_met_by(self.members.iter().enumerate().filter_map(place).collect::<MemberSet>())
    }
}

/// Finds two disjoint sets of nodes that each satisfy one of the two quorums.
fn apart(
    (a, one): (&Membership, &Quorum),
    (b, other): (&Membership, &Quorum),
) -> Option<(BTreeSet<NodeId>, BTreeSet<NodeId>)> {
    let all: Vec<NodeId> = a.nodes().union(&b.nodes()).copied().collect();
    (0u32..1 << all.len()).find_map(|bits| {
        let side = |inside: bool| -> BTreeSet<NodeId> {
            (0..all.len()).filter(|n| (bits & 1 << n != 0) == inside).map(|n| all[n]).collect()
        };
        let (here, rest) = (side(true), side(false));
        (a.met(one, &here) && b.met(other, &rest)).then_some((here, rest))
    })
}

/// Checks that the group's nodes are distinct, and that every write quorum intersects every write and read quorum. The group must
/// also stay writable without any one zone, and readable without a zone and one more node.
pub fn check_quorums(group: &Membership) -> CheckResult {
    let nodes = group.nodes();
    check("I8", nodes.len() == group.members.len(), || {
        format!("a protection group lists a node twice: {group:?}")
    })?;
    for quorum in [&group.quorums.write, &group.quorums.read] {
        let apart = apart((group, &group.quorums.write), (group, quorum));
        check("I8", apart.is_none(), || format!("quorums of {group:?} that do not intersect: {apart:?}"))?;
    }
    let zones: BTreeSet<AzId> = group.members.iter().map(|(_, az)| *az).collect();
    for zone in zones {
        let others = group.members.iter().filter(|(_, az)| *az != zone).map(|(node, _)| *node);
        let others: BTreeSet<NodeId> = others.collect();
        check("I8", group.met(&group.quorums.write, &others), || {
            format!("the loss of zone {zone} stops writes to {group:?}")
        })?;
        let unreadable = others.iter().find(|node| {
            let rest = others.iter().copied().filter(|other| other != *node).collect();
            !group.met(&group.quorums.read, &rest)
        });
        check("I8", unreadable.is_none(), || {
            format!("the loss of zone {zone} and node {unreadable:?} stops reads of {group:?}")
        })?;
    }
    Ok(())
}

/// Checks two successive views of a group: they must be equal within an epoch, and the write quorums of consecutive epochs must
/// intersect. Fencing depends on this. Recovery waits for a write quorum, so afterwards an old writer cannot complete a write with
/// the members of the previous or the next epoch.
pub fn check_membership_transition(before: &Membership, now: &Membership) -> CheckResult {
    check("I8", before.pg == now.pg && before.epoch <= now.epoch, || {
        format!("the membership went back from {before:?} to {now:?}")
    })?;
    if before.epoch == now.epoch {
        return check("I8", before == now, || {
            format!("two member sets under one membership epoch: {before:?} and {now:?}")
        });
    }
    if now.epoch.0 > before.epoch.0 + 1 {
        // The epochs in between were not observed, so there is no single transition to check.
        return Ok(());
    }
    let apart = apart((before, &before.quorums.write), (now, &now.quorums.write));
    check("I8", apart.is_none(), || {
        format!(
            "write quorums before and after a membership change do not intersect: {apart:?} of {before:?} and {now:?}"
        )
    })
}

/// Checks that the copy on `node` has no higher membership epoch than `group`, which was read from the metadata service after the
/// copy responded.
pub fn check_copy_epoch_not_ahead(group: &Membership, node: NodeId, copy: &SegmentState) -> CheckResult {
    check("I8", copy.epochs.membership <= group.epoch, || {
        format!("the copy on node {node} has a membership epoch that was never issued: {copy:?}, {group:?}")
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `check_copy_epoch_not_ahead`")]
pub use self::check_copy_epoch_not_ahead as copy_is_not_ahead;
#[deprecated(since = "0.3.0", note = "renamed to `check_membership_transition`")]
pub use self::check_membership_transition as step_is_sound;
#[deprecated(since = "0.3.0", note = "renamed to `check_quorums`")]
pub use self::check_quorums as is_sound;

#[cfg(test)]
mod tests {
    use super::*;

    fn at_least(needed: usize, of: impl IntoIterator<Item = usize>) -> Quorum {
        Quorum::AtLeast { needed, of: of.into_iter().collect() }
    }

    /// Returns a group with two nodes in each of three zones. Further nodes are replacements in the sixth node's zone.
    fn group(epoch: u64, nodes: &[u64], quorums: QuorumSet) -> Membership {
        let az = |n: usize| AzId((n / 2).min(2) as u16);
        let members = nodes.iter().enumerate().map(|(n, node)| (NodeId(*node), az(n))).collect();
        Membership { pg: PgId(0), epoch: MembershipEpoch(epoch), members, quorums }
    }

    /// Node 6 is being replaced by node 7.
    fn changing() -> Membership {
        let sets = || [[0, 1, 2, 3, 4, 5], [0, 1, 2, 3, 4, 6]].into_iter();
        let quorums = QuorumSet {
            write: Quorum::All(sets().map(|set| at_least(4, set)).collect()),
            read: Quorum::Any(sets().map(|set| at_least(3, set)).collect()),
        };
        group(2, &[1, 2, 3, 4, 5, 6, 7], quorums)
    }

    #[test]
    fn a_replacement_step_by_step_is_sound() {
        let before = group(1, &[1, 2, 3, 4, 5, 6], QuorumSet::four_of_six());
        let after = group(3, &[1, 2, 3, 4, 5, 7], QuorumSet::four_of_six());
        let back = group(3, &[1, 2, 3, 4, 5, 6], QuorumSet::four_of_six());
        for membership in [&before, &changing(), &after, &back] {
            assert_eq!(check_quorums(membership), Ok(()));
        }
        for (a, b) in [(&before, &changing()), (&changing(), &after), (&changing(), &back)] {
            assert_eq!(check_membership_transition(a, b), Ok(()));
        }
    }

    #[test]
    fn two_sets_under_one_epoch_and_two_members_at_a_time_are_seen() {
        let before = group(1, &[1, 2, 3, 4, 5, 6], QuorumSet::four_of_six());
        let same_epoch = group(1, &[1, 2, 3, 4, 5, 7], QuorumSet::four_of_six());
        assert!(check_membership_transition(&before, &same_epoch).is_err());
        // {1, 2, 3, 4} and {5, 6, 7, 8} have no member in common.
        let leap = group(2, &[3, 5, 6, 7, 8, 9], QuorumSet::four_of_six());
        assert!(check_membership_transition(&before, &leap).is_err());
    }

    #[test]
    fn a_quorum_too_small_is_seen() {
        let mut group = group(1, &[1, 2, 3, 4, 5, 6], QuorumSet::four_of_six());
        group.quorums.write = at_least(3, 0..6);
        assert!(check_quorums(&group).is_err());
    }
}
