//! The writer dies while nodes 0 and 1 are missing batches and no node knows that the last commits are durable. The next recovery
//! reaches these two nodes and two complete copies. It must follow the records of a complete copy, or it loses acknowledged
//! commits. Detects the mutant `chain-from-a-lagging-copy`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "lagging-copies",
    shows: "recovery finds the last commits even if half of the reachable copies lack them",
    catches: &[Mutant::LaggingChain],
    // Disable gossip, or the nodes would bring each other up to date.
    profile: |profile| profile.peers_silent = true,
    steps: || {
        vec![
            Step::new(
                "nodes 0 and 1 receive no batches, and no node receives the VDL",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_requests(Some(|node, request| match request {
                        Request::Append(_) => node < 2,
                        Request::Advance { .. } => true,
                        _ => false,
                    }));
                    w.remember_acked();
                },
            ),
            Step::new("the workload stops", |w| w.acked_since() > 50, |w| w.stop_work()),
            Step::new(
                "the writer is killed; nodes 3 and 4 are unreachable",
                |w| w.is_idle(),
                |w| {
                    w.kill_writer();
                    w.lose_requests(Some(|node, _| node == 3 || node == 4));
                },
            ),
            Step::new("the volume is open again", |w| w.openings() == 2, |w| w.lose_requests(None)),
        ]
    },
};
