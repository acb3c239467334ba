//! A batch reaches only nodes 0 and 1. A recovery that cannot reach them truncates it and completes, and that writer dies before
//! writing anything. To the next recovery, 0 and 1 look like the most complete copies because of their truncated records, so it
//! must send them the latest truncation list before it compares copies. Otherwise it chooses truncated records, later finds no
//! copy that has them, and must start over, which exceeds the scenario's time limit. Detects the mutant `no-align`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "unaligned-copies",
    shows: "truncated log does not reappear, even if nothing was written since the truncation",
    catches: &[Mutant::NoAlign],
    profile: |profile| {
        profile.fault_time = 3 * SECOND;
        // Disable gossip, or the nodes would send each other the truncation ranges.
        profile.peers_silent = true;
    },
    steps: || {
        vec![
            Step::new(
                "batches reach nodes 0 and 1 only",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_requests(Some(|node, request| node > 1 && matches!(request, Request::Append(_))));
                    w.remember_now();
                },
            ),
            Step::new(
                "the writer is killed; nodes 0 and 1 lose power",
                |w| w.since_remembered() > 100 * MS && w.are_ahead(&[0, 1]),
                |w| {
                    w.kill_writer();
                    w.lose_requests(None);
                    w.power_off(&[0, 1]);
                },
            ),
            Step::new(
                "the next writer dies at once; nodes 0 and 1 return, and nodes 2 and 3 are unreachable",
                |w| w.openings() == 2,
                |w| {
                    w.kill_writer();
                    w.power_on();
                    w.lose_requests(Some(|node, _| node == 2 || node == 3));
                },
            ),
            Step::new("the volume is open again", |w| w.openings() == 3, |w| w.lose_requests(None)),
        ]
    },
};
