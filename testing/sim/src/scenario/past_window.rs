//! The wall clock runs fast, so that archive runs leave the retention window and are deleted while the volume is written. Detects
//! the mutant `delete-before-floor`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "past-window",
    shows: "old archive runs are deleted, except those that the retention window needs",
    catches: &[Mutant::DeleteBeforeFloor],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = 50 * MS;
        // A wall-clock day takes 43 simulated seconds.
        profile.calendar = 2_000;
        profile.fault_time = 200 * SECOND;
    },
    steps: || {
        vec![Step::new(
            "more than a day has passed",
            |w| w.since_remembered() > 60 * SECOND && w.first_run() > sextant_redo::Lsn::ZERO,
            |_| (),
        )]
    },
};
