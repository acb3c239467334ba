//! The tail segment on node 3 is down for longer than its peers retain log, and no writer reaches it afterwards. A tail has no
//! pages to copy, so it must restart its log at an LSN that all full segments have reached. While one full segment is also down,
//! only the start of another tail's log is known to be such an LSN.

use super::lost_full_segments::small_log_with_tails;
use super::{Scenario, Step};
use crate::schedule::SECOND;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "stranded-tail",
    shows: "a log-only (tail) segment that lags beyond its peers' retained log restarts its log at an LSN that every full segment has reached",
    catches: &[],
    profile: small_log_with_tails,
    steps: || {
        vec![
            Step::new("node 3 goes down", |w| w.acked_count() > 20, |w| w.power_off(&[3])),
            Step::new(
                "node 3 restarts, and no writer reaches it; the full segment on node 4 is down",
                |w| w.is_stranded(3) && w.has_given_up_log(1),
                |w| {
                    w.lose_requests(Some(|node, _| node == 3));
                    w.power_on();
                    w.power_off(&[4]);
                    w.remember_now();
                },
            ),
            Step::new(
                "the log-only segment has restarted its log; node 4 returns",
                |w| w.since_remembered() > 5 * SECOND && !w.has_all_log(3) && !w.is_stranded(3),
                |w| {
                    w.power_on();
                    w.remember_ends(&[1]);
                },
            ),
            Step::new(
                "node 3 has caught up with node 1",
                |w| w.has_reached(3) && w.has_given_up_log(3),
                |w| w.lose_requests(None),
            ),
        ]
    },
};
