//! Writers die while archive runs are being written, with log in flight that the next recovery truncates. No truncated record may
//! reach the archive.

use super::{Scenario, Step};
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "archived-openings",
    shows: "log that recovery truncates never reaches the archive",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.commit_gap = 2 * MS;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        let dies =
            |when| Step::new("an archive run is being written; the writer dies", when, |w| w.kill_writer());
        vec![
            dies(|w| w.openings() == 1 && w.acked_count() > 100 && w.has_unlisted_run()),
            dies(|w| w.openings() == 2 && w.is_serving() && w.has_unlisted_run()),
            dies(|w| w.openings() == 3 && w.is_serving() && w.has_unlisted_run()),
            Step::new("the last writer is serving", |w| w.openings() == 4 && w.is_serving(), |_| ()),
        ]
    },
};
