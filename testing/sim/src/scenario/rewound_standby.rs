//! A standby engine is waiting for the writer's lease when the volume is rewound. It refers to the volume by ID, so it is granted
//! the old volume, which it must not serve under the original name.

use super::{Scenario, Step};
use crate::schedule::{MS, SECOND};
use crate::world::{BranchPoint, BranchRequest};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "rewound-standby",
    shows: "a standby engine does not serve a volume whose name a rewind has given to another volume",
    catches: &[],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.commit_gap = 20 * MS;
    },
    steps: || {
        vec![
            Step::new(
                "another engine waits for the volume",
                |w| w.acked_count() > 20,
                |w| {
                    w.start_other_writer();
                    w.remember_now();
                },
            ),
            Step::new(
                "the volume is rewound",
                |w| w.since_remembered() > 100 * MS,
                |w| w.request_branch(BranchRequest::Rewind(BranchPoint::Now)),
            ),
            Step::new("the name now refers to the new volume", |w| w.branch_is_done(), |w| w.remember_now()),
            Step::new("the old volume's lease has expired", |w| w.since_remembered() > 2 * SECOND, |_| ()),
        ]
    },
};
