//! The node that archives a group dies after storing an archive run but before writing the list that refers
//! to it. Another copy must take over and archive the same log.

use super::{Scenario, Step};
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "lost-keeper",
    shows: "another copy takes over archiving, and the archive has no gaps",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = 400 * MS;
        profile.scrub_seldom();
        profile.fault_time = 600 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "an archive run is not listed yet; the archiving node loses power",
                |w| w.acked_count() > 10 && w.has_unlisted_run(),
                |w| {
                    let keeper = w.keeper().expect("an earlier run list names the archiving node");
                    w.power_off(&[keeper]);
                },
            ),
            Step::new(
                "another node is archiving; the first node restarts",
                |w| w.keeper().is_some_and(|keeper| !w.is_down(keeper)),
                |w| w.power_on(),
            ),
        ]
    },
};
