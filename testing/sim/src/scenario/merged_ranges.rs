//! A batch reaches only nodes 0 and 1. The first recovery cannot reach them, records a truncation of the batch on node 2 only, and
//! dies. The second recovery reaches 0 and 1 but not 2, so it keeps the batch and makes it durable. The range on node 2 belongs to
//! a recovery that never completed and must be removed: a new truncation list replaces the old one. Detects the mutant
//! `merge-ranges`.

use sextant_redo::VolumeEpoch;
use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::MS;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "merged-ranges",
    shows: "a copy drops the truncation range of a recovery that never completed",
    catches: &[Mutant::MergeRanges],
    profile: |profile| {
        profile.groups = 1;
        // Disable gossip, or the peers would send node 2 the latest truncation list before the writer does.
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
                "the writer is killed; nodes 0 and 1 are unreachable, and truncations reach only node 2",
                |w| w.since_remembered() > 100 * MS && w.are_ahead(&[0, 1]),
                |w| {
                    w.kill_writer();
                    w.lose_requests(Some(|node, request| {
                        node < 2 || node > 2 && matches!(request, Request::Truncate { .. })
                    }));
                },
            ),
            Step::new(
                "the recovery crashes; node 2 is unreachable",
                |w| w.knows_range_of(2, VolumeEpoch(2)),
                |w| {
                    w.kill_writer();
                    w.lose_requests(Some(|node, _| node == 2));
                    w.remember_acked();
                },
            ),
            Step::new(
                "node 2 is reachable again",
                |w| w.openings() == 2 && w.acked_since() > 20,
                |w| w.lose_requests(None),
            ),
        ]
    },
};
