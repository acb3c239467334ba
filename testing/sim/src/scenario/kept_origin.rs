//! The source of a clone keeps being written until the clone's branch point is far outside its retention window. Detects the
//! mutant `origin-not-kept`.

use sextant_redo::BranchCopyMode;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "kept-origin",
    shows: "a clone's branch point is retained beyond the retention window",
    catches: &[Mutant::OriginNotKept],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = 100 * MS;
        // A wall-clock day takes 9 simulated seconds.
        profile.calendar = 10_000;
        profile.scrub_seldom();
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "the volume is cloned",
                |w| w.acked_count() > 20,
                |w| w.request_branch(BranchRequest::Clone(BranchPoint::Now, BranchCopyMode::OnWrite)),
            ),
            Step::new(
                "the clone is so old that its first archive runs were deleted",
                |w| w.branch_is_done() && w.first_run() > sextant_redo::Lsn::ZERO,
                |w| w.remember_now(),
            ),
            Step::new(
                "the source has also checked for expired archive runs",
                |w| w.since_remembered() > 2 * SECOND,
                |_| (),
            ),
        ]
    },
};
