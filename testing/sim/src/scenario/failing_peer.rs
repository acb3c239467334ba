//! A copy was down and cannot reach its peers, so the writer must copy log to it. The first peer that the writer tries cannot read
//! its disk, so it must try another. This is a regression test for seeds 246 and 310 (`libs/volume/src/driver/join.rs` retried the same
//! damaged peer forever), and detects the mutant `ask-the-same-peer`.

use super::{Scenario, Step};
use crate::mutant::Mutant;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "failing-peer",
    shows: "a lagging copy whose peer cannot read its log turns to the next peer",
    catches: &[Mutant::SamePeer],
    profile: |profile| {
        profile.peers_silent = true;
        profile.retained_bytes = 0;
        profile.log_cache_bytes = 0;
    },
    steps: || {
        vec![
            Step::new(
                "node 5 goes down",
                |w| w.acked_count() > 20,
                |w| {
                    w.power_off(&[5]);
                    w.remember_acked();
                },
            ),
            Step::new("the workload stops", |w| w.acked_since() > 100, |w| w.stop_work()),
            Step::new(
                "disk reads fail on node 0; node 5 restarts",
                |w| w.is_idle(),
                |w| {
                    w.fail_reads(0);
                    w.power_on();
                    w.remember_ends(&[1]);
                },
            ),
            Step::new("node 5 has caught up with node 1", |w| w.has_reached(5), |_| ()),
        ]
    },
};
