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
        // At this clock rate, the archiver stores a new image of every page (a sweep) every few seconds.
        profile.calendar = 600;
        profile.fault_time = 120 * SECOND;
    },
    steps: || {
        vec![
            Step::new("archive runs were merged", |w| w.folded_runs() > 0, |_| ()),
            // Wait for the second sweep (a pass that archives an image of every page) after the last merge of
            // archive runs. An outdated image injected earlier would go undetected: a merge sorts it into its
            // correct place, and the first run after a merge changes every page.
            Step::new(
                "new page images are in archive runs that are not merged yet",
                |w| w.sweeps_since_fold() > 1,
                |_| (),
            ),
        ]
    },
};
