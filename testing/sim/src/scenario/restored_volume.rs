//! A volume is restored from the archive to an LSN before the end of its log. The restored volume logs its initial pages and
//! releases its origin, and then the script runs again on it. Detects the mutants `end-origin-early` and `branch-begins-too-low`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "restored-volume",
    shows: "a restored volume has the pages of its restore point plus its own changes",
    catches: &[Mutant::EndOriginEarly, Mutant::BranchBeginsTooLow],
    profile: |profile| {
        profile.archive = true;
        profile.restores = true;
        // Use many pages: with only a few, the workload would rewrite all of them by itself, which hides an early release of the
        // origin.
        profile.pages_per_pg = 60;
        profile.commit_gap = 10 * MS;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "the writer dies once the origin is released, and the next writer continues",
                |w| w.acked_count() > 30 && !w.has_origin(),
                |w| {
                    w.kill_writer();
                    w.remember_acked();
                },
            ),
            Step::new("the next writer commits", |w| w.openings() == 2 && w.acked_since() > 100, |_| ()),
        ]
    },
};
