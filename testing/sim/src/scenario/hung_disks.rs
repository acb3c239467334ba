//! The disks of three nodes hang. Every process still replies, but nothing commits.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "hung-disks",
    shows: "health reports a volume that cannot commit although all its processes reply",
    catches: &[Mutant::HealthByReplies],
    profile: |profile| {
        profile.fault_time = 60 * SECOND;
        profile.scrub_seldom();
    },
    steps: || {
        vec![
            Step::new(
                "three disks hang",
                |w| w.acked_count() > 50,
                |w| {
                    w.hang_disks(&[0, 1, 2]);
                    w.remember_now();
                },
            ),
            Step::new("the disks continue", |w| w.since_remembered() > 36 * SECOND, |w| w.resume_disks()),
        ]
    },
};
