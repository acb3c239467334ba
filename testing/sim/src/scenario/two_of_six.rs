//! A batch reaches two of six copies and the writer is killed. Both copies are down while the next writer recovers the volume
//! without the batch and continues. When they return, the batch is truncated and must never be visible. Detects the mutant
//! `no-truncation`.

use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::MS;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "two-of-six",
    shows: "a batch on only two copies stays truncated after a recovery that missed it",
    catches: &[Mutant::NoTruncation],
    profile: |_| (),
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
                    w.remember_acked();
                },
            ),
            Step::new(
                "nodes 0 and 1 restart",
                |w| w.openings() == 2 && w.acked_since() > 50,
                |w| w.power_on(),
            ),
            Step::new("the writer is killed again", |w| w.acked_since() > 100, |w| w.kill_writer()),
            Step::new("the volume is open again", |w| w.openings() == 3, |_| ()),
        ]
    },
};
