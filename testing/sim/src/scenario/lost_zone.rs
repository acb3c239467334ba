//! A zone and one more node are lost, and the volume is repaired from the three copies that remain.

use sextant_redo::{MembershipEpoch, SegmentLayout, VolumeEpoch};

use super::lost_full_segments::small_log_with_tails;
use super::stale_writer::sender;
use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::schedule::{MS, SECOND};

/// Zone 2, and the node of zone 1 that has a tail segment if the volume has any.
const LOST: &[usize] = &[3, 4, 5];

pub(super) const WITH_WRITER: Scenario = Scenario {
    name: "lost-zone",
    shows: "a running writer commits again after a zone and one more node are lost for good",
    catches: &[Mutant::RepairNeedsFour],
    profile: |profile| {
        small_log(profile);
        (profile.segments, profile.groups) = (SegmentLayout::Full, 2);
    },
    steps: || {
        vec![
            Step::new(
                "three nodes are lost, and empty ones join",
                |w| w.has_given_up_log(0),
                |w| {
                    w.lose_nodes(LOST);
                    w.add_nodes_beside(LOST);
                    w.remember_acked();
                },
            ),
            Step::new("the same writer commits", |w| w.acked_since() > 200 && w.openings() == 1, |_| ()),
        ]
    },
};

pub(super) const WITHOUT_WRITER: Scenario = Scenario {
    name: "lost-zone-and-writer",
    shows: "an opening restores a write quorum with a single spare node, even if that gets a tail segment",
    catches: &[Mutant::RepairNeedsFour],
    profile: small_log,
    steps: || {
        vec![
            Step::new(
                "three nodes and the writer are lost, and one empty node joins",
                |w| (0..3).all(|node| w.has_given_up_log(node)),
                |w| {
                    w.lose_nodes(LOST);
                    w.kill_writer();
                    w.add_nodes_beside(&[3]);
                    w.remember_acked();
                },
            ),
            Step::new("the zone gets new nodes", |w| w.acked_since() > 50, |w| w.add_nodes_beside(&[4, 5])),
        ]
    },
};

pub(super) const REVERTED_REPAIR: Scenario = Scenario {
    name: "reverted-repair",
    shows: "an opening stops waiting for a successor whose replacement was reverted",
    catches: &[Mutant::RepairNeedsFour],
    profile: |profile| {
        small_log(profile);
        (profile.segments, profile.groups, profile.fault_time) = (SegmentLayout::Full, 1, 40 * SECOND);
    },
    steps: || {
        vec![
            Step::new(
                "three nodes and the writer are lost, and empty nodes join but cannot copy pages",
                |w| (0..3).all(|node| w.has_given_up_log(node)),
                |w| {
                    w.lose_nodes(LOST);
                    w.kill_writer();
                    w.silence_peers(true);
                    w.add_nodes_beside(LOST);
                },
            ),
            Step::new(
                "the replacement is reverted while the opening waits for the successor",
                |w| (2..10).any(|epoch| w.knows_range_of(0, VolumeEpoch(epoch))),
                |w| {
                    w.revert_replacement();
                    w.remember_now();
                    w.remember_acked();
                },
            ),
            Step::new(
                "pages can be copied",
                |w| w.since_remembered() > 6 * SECOND,
                |w| w.silence_peers(false),
            ),
            Step::new("commits resume", |w| w.acked_since() > 50, |_| ()),
        ]
    },
};

pub(super) const WITH_STRANDED_TAIL: Scenario = Scenario {
    name: "lost-zone-and-stranded-tail",
    shows: "a new full segment restores the write quorum if the only surviving tail is too far behind",
    catches: &[Mutant::RepairNeedsFour],
    profile: small_log,
    steps: || {
        vec![
            Step::new("the tail on node 1 goes down", |w| w.acked_count() > 20, |w| w.power_off(&[1])),
            Step::new(
                "it returns as three nodes and the writer are lost, and a node for a new tail joins",
                |w| w.is_stranded(1),
                |w| {
                    w.power_on();
                    w.lose_nodes(LOST);
                    w.kill_writer();
                    w.add_nodes_beside(&[3]);
                    w.remember_now();
                    w.remember_acked();
                },
            ),
            Step::new(
                "the zone gets new nodes",
                |w| w.since_remembered() > 3 * SECOND,
                |w| w.add_nodes_beside(&[4, 5]),
            ),
            Step::new("commits resume", |w| w.acked_since() > 50, |_| ()),
        ]
    },
};

pub(super) const WITH_FORMER_MEMBER: Scenario = Scenario {
    name: "lost-zone-and-former-member",
    shows: "a replaced node frees its old copy, so that it can be the only spare node of a repair",
    catches: &[Mutant::RepairNeedsFour],
    profile: |profile| {
        (profile.self_healing, profile.groups, profile.fault_time) = (true, 1, 60 * SECOND);
    },
    steps: || {
        vec![
            Step::new(
                "node 2 goes down, and an empty node joins",
                |w| w.acked_count() > 20,
                |w| {
                    w.power_off(&[2]);
                    w.add_nodes_beside(&[2]);
                },
            ),
            Step::new("node 2 is replaced", |w| w.have_recorded(MembershipEpoch(3)), |w| w.remember_now()),
            Step::new(
                "it returns as three nodes are lost",
                |w| w.since_remembered() > SECOND,
                |w| {
                    w.power_on();
                    w.lose_nodes(LOST);
                    w.remember_acked();
                },
            ),
            Step::new("the zone gets new nodes", |w| w.acked_since() > 200, |w| w.add_nodes_beside(&[4, 5])),
        ]
    },
};

pub(super) const WITH_OLD_WRITER: Scenario = Scenario {
    name: "lost-zone-lives",
    shows: "an old writer that has only the three replaced nodes can neither commit nor serve reads",
    catches: &[Mutant::ConfirmAtThree],
    profile: |profile| {
        (profile.self_healing, profile.groups, profile.fault_time) = (true, 1, 40 * SECOND);
    },
    steps: || {
        vec![
            Step::new(
                "three nodes and the writer are partitioned from everything else",
                |w| w.acked_count() > 50,
                |w| {
                    w.set_apart(LOST);
                    w.cut_writer_from_meta(true);
                    w.lose_requests(Some(|node, request| {
                        sender(request).is_some_and(|epoch| (epoch == VolumeEpoch(1)) != LOST.contains(&node))
                    }));
                    w.add_nodes_beside(LOST);
                    w.start_other_writer();
                },
            ),
            Step::new("the volume is repaired", |w| w.openings() == 2, |w| w.remember_acked()),
            Step::new(
                "the partition ends",
                |w| w.acked_since() > 400,
                |w| {
                    w.set_apart(&[]);
                    w.cut_writer_from_meta(false);
                    w.lose_requests(None);
                },
            ),
        ]
    },
};

/// Makes the nodes retain so little log that new copies need pages.
fn small_log(profile: &mut Profile) {
    small_log_with_tails(profile);
    (profile.self_healing, profile.commit_gap, profile.fault_time) = (true, 5 * MS, 60 * SECOND);
}
