//! Many small archive runs are merged into one, and page images are archived repeatedly. Past page versions must be correct after
//! both. Detects the mutants `image-older-than-run` and `fold-drops-records`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "folded-history",
    shows: "pages of the past are right out of runs that were folded",
    catches: &[Mutant::ImageOlderThanRun, Mutant::FoldDropsRecords],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        // With this many pages, many are unchanged from one archive run to the next.
        profile.pages_per_pg = 24;
        profile.commit_gap = 40 * MS;
        // At this clock rate, page images are swept into the archive every few seconds.
        profile.calendar = 600;
        profile.fault_time = 120 * SECOND;
    },
    steps: || vec![Step::new("runs were folded", |w| w.folded_runs() > 0, |_| ())],
};
