//! Many small archive runs are merged into one, and page images are archived repeatedly. Past page versions must be correct after
//! both. Detects the mutants `image-older-than-run` and `fold-drops-records`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "folded-history",
    shows: "past page versions are correct after archive runs are merged",
    catches: &[Mutant::ImageOlderThanRun, Mutant::FoldDropsRecords],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        // With this many pages, many are unchanged from one archive run to the next.
        profile.pages_per_pg = 24;
        profile.commit_gap = 40 * MS;
        // At this clock rate, a sweep archives an image of every page every few seconds.
        profile.calendar = 600;
        profile.fault_time = 120 * SECOND;
    },
    steps: || {
        vec![
            Step::new("runs were folded", |w| w.folded_runs() > 0, |_| ()),
            // Merging (folding) runs sorts an outdated image into its right place in the page's history, which hides the injected
            // bug from the checks. The first run after a merge is long and changes every page, so only a later sweep has images
            // of unchanged pages.
            Step::new(
                "pages were swept into runs that are not folded",
                |w| w.sweeps_since_fold() > 1,
                |_| (),
            ),
        ]
    },
};
