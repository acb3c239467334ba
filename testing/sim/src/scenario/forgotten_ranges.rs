//! Nodes 0 and 1 hold log that a recovery truncated in their absence. Many more recoveries follow, each
//! adding a truncation range. Ranges that cover no records must be discarded, but the range that covers that
//! log must stay, because node 0 rereads its log at startup. Detects the mutant `forget-ranges-early`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

const OPENINGS: usize = 25;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "forgotten-ranges",
    shows: "truncation ranges are forgotten once they cover no record in any copy's log, and no sooner",
    catches: &[Mutant::ForgetEarly],
    profile: |profile| {
        profile.groups = 1;
        // Most pages change rarely, so their records are not in a page image yet when node 0 restarts.
        profile.pages_per_pg = 60;
        profile.pending_records_max = 100;
        // With only one cached page map block, a checkpoint follows every page image. A restart rereads all log after that
        // checkpoint.
        profile.map_blocks_max = 1;
        profile.fault_time = 90 * SECOND;
    },
    steps: || {
        let mut steps = vec![
            Step::new(
                "batches reach nodes 0 and 1 only",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_requests(Some(|node, request| node > 1 && matches!(request, Request::Append(_))));
                    w.remember_now();
                },
            ),
            Step::new(
                "the writer is killed, and the next writer cannot reach nodes 0 and 1",
                |w| w.since_remembered() > 100 * MS && w.are_ahead(&[0, 1]),
                |w| {
                    w.kill_writer();
                    w.lose_requests(Some(|node, _| node < 2));
                },
            ),
            Step::new(
                "nodes 0 and 1 are reachable again",
                |w| w.openings() == 2,
                |w| {
                    w.lose_requests(None);
                    w.remember_acked();
                },
            ),
        ];
        steps.extend(an_opening());
        steps.extend([
            Step::new("the third writer serves", |w| w.openings() == 3, |w| w.remember_checkpoints(0)),
            Step::new(
                "node 0 has written a checkpoint, and loses power",
                |w| w.has_written_checkpoints(0, 1),
                |w| w.power_off(&[0]),
            ),
            Step::new("node 0 starts", |w| w.is_down(0), |w| w.power_on()),
        ]);
        steps.extend((3..OPENINGS).flat_map(|_| an_opening()));
        steps.push(Step::new(
            "no copy keeps more than a few truncation ranges",
            |w| w.most_ranges() <= 4,
            |_| (),
        ));
        steps
    },
};

/// Returns the steps in which the writer commits, goes idle and is killed, leaving only durable log.
fn an_opening() -> [Step; 2] {
    [
        Step::new("the workload stops", |w| w.is_serving() && w.acked_since() > 10, |w| w.stop_work()),
        Step::new(
            "the writer is killed",
            |w| w.is_idle(),
            |w| {
                w.kill_writer();
                w.remember_acked();
            },
        ),
    ]
}
