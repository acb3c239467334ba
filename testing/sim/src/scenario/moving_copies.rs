//! Nodes receive pages from their peers after an absence, as new nodes, and in place of a lost node.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::schedule::{MS, SECOND};

fn short_log(profile: &mut Profile) {
    (profile.log_file_bytes, profile.log_budget_files, profile.pending_records_max) = (64 << 10, 2, 100);
    (profile.commit_gap, profile.fault_time) = (2 * MS, 60 * SECOND);
}

pub(super) const OUTRUN: Scenario = Scenario {
    name: "outrun-copy",
    shows: "a copy of changed pages continues after a power loss, and when the log outruns it",
    catches: &[Mutant::CopyMissesChanges],
    profile: |profile| {
        short_log(profile);
        (profile.pages_per_pg, profile.retained_bytes) = (200, 0);
        profile.health.copy_bytes_per_s = 1 << 20;
    },
    steps: || {
        vec![
            Step::new("node 5 goes down", |w| w.acked_count() > 400, |w| w.power_off(&[5])),
            Step::new("node 5 restarts", |w| w.is_stranded(5), |w| w.power_on()),
            Step::new(
                "it loses power during its copy",
                |w| w.is_copying(5),
                |w| {
                    w.power_off(&[5]);
                    w.remember_acked();
                },
            ),
            Step::new("node 5 restarts again", |w| w.acked_since() > 600, |w| w.power_on()),
            Step::new(
                "the workload stops",
                |w| w.was_copy_outrun(),
                |w| {
                    w.stop_work();
                    w.remember_ends(&[1]);
                },
            ),
            Step::new("node 5 has caught up with node 1", |w| w.has_reached(5), |_| ()),
        ]
    },
};

pub(super) const NEW_NODES: Scenario = Scenario {
    name: "new-nodes",
    shows: "new nodes receive their share and separate the copies on one host, but not while a zone is down",
    catches: &[],
    profile: |profile| {
        short_log(profile);
        (profile.groups, profile.commit_gap, profile.self_healing) = (3, 10 * MS, true);
    },
    steps: || {
        vec![
            Step::new(
                "a node joins zone 0, whose nodes share a host, and one joins zone 1",
                |w| w.has_given_up_log(0),
                |w| {
                    w.start_rebalancing();
                    w.add_nodes_beside(&[0, 2]);
                },
            ),
            Step::new(
                "zone 2 goes down during a move",
                |w| w.receiving_nodes() > 0,
                |w| {
                    w.power_off(&[4, 5]);
                    w.remember_acked();
                },
            ),
            Step::new("it returns", |w| w.was_move_cancelled() && w.acked_since() > 100, |w| w.power_on()),
            Step::new(
                "the copies are spread",
                |w| w.receiving_nodes() == 0 && [6, 7].map(|node| w.copies_on(node)) == [3, 2],
                |_| (),
            ),
        ]
    },
};

pub(super) const SHARED_REBUILD: Scenario = Scenario {
    name: "shared-rebuild",
    shows: "several nodes rebuild a lost one at once, each with more copies than it takes at a time",
    catches: &[],
    profile: |profile| {
        short_log(profile);
        (profile.groups, profile.commit_gap, profile.self_healing) = (12, 10 * MS, true);
    },
    steps: || {
        vec![
            Step::new(
                "node 0 is lost, and two nodes join its zone",
                |w| (0..6).all(|node| w.has_given_up_log(node)),
                |w| {
                    w.lose_nodes(&[0]);
                    w.add_nodes_beside(&[0, 0]);
                },
            ),
            Step::new("both receive copies", |w| w.receiving_nodes() == 2, |_| ()),
            Step::new("each has half", |w| [0, 6, 7].map(|node| w.copies_on(node)) == [0, 6, 6], |_| ()),
        ]
    },
};
