//! An operator reverts a replacement just after the writer has reported the new copy as up to date, while the client is idle. The
//! writer's request to finish the replacement is rejected, so it must refresh the membership. This is a regression test for seed
//! 127 (`libs/volume/src/driver/members.rs` retried the rejected step forever), and detects the mutant `repeat-a-refused-step`.

use sextant_redo::MembershipEpoch;

use super::{Scenario, Step};
use crate::mutant::Mutant;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "unheard-revert",
    shows: "a writer refreshes the membership when its replacement step is rejected",
    catches: &[Mutant::RepeatStep],
    profile: |profile| profile.nodes_per_az = 3,
    steps: || {
        vec![
            Step::new("a replacement begins", |w| w.acked_count() > 50, |w| w.begin_replacement()),
            Step::new(
                "the replacement is reverted",
                |w| w.is_hydrated(),
                |w| {
                    w.revert_replacement();
                    w.stop_work();
                },
            ),
            Step::new(
                "all members have recorded the new membership",
                |w| w.have_recorded(MembershipEpoch(3)),
                |_| (),
            ),
        ]
    },
};
