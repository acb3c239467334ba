//! Batches reach only some copies, and then successive writers die during recovery, each a few responses later than the previous
//! one. A crash at any point of recovery must be harmless: the last writer finds every acknowledged commit.

use sextant_redo::wire::Request;

use super::{Scenario, Step};

const OPENINGS: usize = 12;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "dying-openings",
    shows: "recovery may crash after any reply, and the next recovery finds every acknowledged commit",
    catches: &[],
    profile: |profile| profile.fault_time *= 2,
    steps: || {
        let mut steps = vec![
            Step::new(
                "nodes 0 and 1 receive nothing",
                |w| w.acked_count() > 50,
                |w| {
                    w.lose_requests(Some(|node, request| node < 2 && matches!(request, Request::Append(_))));
                    w.remember_acked();
                },
            ),
            Step::new(
                "the writer is killed",
                |w| w.acked_since() > 50,
                |w| {
                    w.lose_requests(None);
                    w.kill_writer();
                    w.kill_openings_later_and_later();
                },
            ),
        ];
        let again = || {
            Step::new(
                "the next recovery crashes at a later step",
                |w| w.opening_died() || w.is_serving(),
                |w| {
                    w.kill_writer();
                    w.kill_openings_later_and_later();
                },
            )
        };
        steps.extend((1..OPENINGS).map(|_| again()));
        steps.push(Step::new(
            "the last recovery is allowed to complete",
            |w| w.opening_died() || w.is_serving(),
            |w| {
                w.spare_openings();
            },
        ));
        steps.push(Step::new("the volume is open again", |w| w.is_serving(), |_| ()));
        steps
    },
};
