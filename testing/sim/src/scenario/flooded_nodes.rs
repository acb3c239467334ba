//! Two volumes share nodes that have memory for few pending records, and their readers sometimes hold old
//! read points. While one volume fills a node's record index, the other must pass it, and neither may starve.

use sextant_redo::BranchCopyMode;

use super::{Scenario, Step};
use crate::schedule::MS;
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "flooded-nodes",
    shows: "a volume keeps appending while another one has filled a node's memory",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.calendar = 10;
        profile.pending_records_max = 120;
        profile.snapshots = true;
        profile.commit_gap = 2 * MS;
        profile.commits_waiting = 20;
    },
    steps: || {
        vec![
            Step::new(
                "a second volume is created",
                |w| w.acked_count() > 40,
                |w| w.request_branch(BranchRequest::Clone(BranchPoint::Now, BranchCopyMode::OnWrite)),
            ),
            Step::new(
                "appends have passed those of the other volume",
                |w| w.branch_is_done() && w.acked_by_newest() > 200 && w.passed_append_count() > 0,
                |_| (),
            ),
        ]
    },
};
