//! Clones a volume at its current state, clones that clone at an earlier time, and makes a full copy of the second clone. Each
//! source keeps being written and is finally dropped. Some pages of the last volume are resolved through all three sources'
//! archives.

use sextant_redo::BranchCopyMode;

use super::{Scenario, Step};
use crate::schedule::{MS, SECOND};
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "clones",
    shows: "clones of clones keep the pages of their branch points, whatever happens to their sources",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.pages_per_pg = 6;
        profile.commit_gap = 20 * MS;
        profile.calendar = 10;
    },
    steps: || {
        vec![
            Step::new(
                "the volume is cloned at its current state",
                |w| w.acked_count() > 40,
                |w| w.request_branch(BranchRequest::Clone(BranchPoint::Now, BranchCopyMode::OnWrite)),
            ),
            Step::new(
                "the clone is cloned at a past point",
                |w| w.branch_is_done() && w.acked_by_newest() > 60,
                |w| w.request_branch(BranchRequest::Clone(BranchPoint::Past(50), BranchCopyMode::OnWrite)),
            ),
            Step::new(
                "the second clone is copied",
                |w| w.branch_is_done() && w.acked_by_newest() > 20,
                |w| w.request_branch(BranchRequest::Clone(BranchPoint::Now, BranchCopyMode::All)),
            ),
            Step::new(
                "the writers of the sources and of the copy stop",
                |w| w.branch_is_done() && w.is_serving(),
                |w| {
                    w.stop_other_writers();
                    w.kill_writer();
                    w.remember_now();
                },
            ),
            Step::new("the sources are dropped", |w| w.since_remembered() > 1_100 * MS, |w| w.drop_others()),
            Step::new(
                "storage has deleted the sources, and the copy keeps committing",
                |w| w.since_remembered() > 2 * SECOND && w.others_are_gone() && w.acked_by_newest() > 40,
                |_| (),
            ),
        ]
    },
};
