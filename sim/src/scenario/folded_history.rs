//! Many small runs are folded into one, and pages are swept again and again. Pages of the past come out of both. Pins the mutants
//! `image-older-than-run` and `fold-drops-records`.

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
        // Many of them stay as they are from one run to the next.
        profile.pages_per_pg = 24;
        profile.commit_gap = 40 * MS;
        // A sweep every few seconds.
        profile.calendar = 600;
        profile.fault_time = 120 * SECOND;
    },
    steps: || vec![Step::new("runs were folded", |w| w.folded_runs() > 0, |_| ())],
};
