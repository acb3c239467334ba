//! Two copies miss some batches but receive later ones, and then two other copies receive none. Log after a gap does not count
//! toward a quorum, so commits must wait until the writer has resent the missing batches. Detects the mutant `ack-highest`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "holes",
    shows: "a copy's log counts only up to its first gap, and the missing batches are resent",
    catches: &[Mutant::AckHighest],
    // Disable gossip, or the nodes would fill each other's gaps.
    profile: |profile| profile.peers_silent = true,
    steps: || {
        vec![
            Step::new(
                "nodes 0 and 1 receive no batches",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_requests(Some(|node, request| node < 2 && matches!(request, Request::Append(_))));
                    w.remember_acked();
                },
            ),
            Step::new(
                "nodes 0 and 1 receive later batches; nodes 2 and 3 receive none",
                |w| w.acked_since() > 20,
                |w| {
                    w.lose_requests(Some(|node, request| {
                        (2..4).contains(&node) && matches!(request, Request::Append(_))
                    }));
                    w.remember_acked();
                },
            ),
            Step::new("commits go on", |w| w.acked_since() > 100, |w| w.lose_requests(None)),
        ]
    },
};
