//! Mini-transactions span two groups, of which one receives nothing. The half that arrived is complete in its group, and in the
//! volume up to the first missing record. Even so, the commit must not be acknowledged and recovery must not keep that half. The
//! script repeats, because only some mini-transactions begin with the half that arrives. Detects the mutants
//! `ack-before-the-mtr-ends` and `vdl-inside-mtr`.

use sextant_redo::PgId;
use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

const TIMES: usize = 15;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "split-mtr",
    shows: "half a mini-transaction is neither acknowledged nor kept",
    catches: &[Mutant::AckBeforeMtrEnds, Mutant::VdlInsideMtr],
    profile: |profile| {
        profile.mtr_pages = 6;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        let lose = || {
            Step::new(
                "group 1 receives no batches",
                |w| w.is_serving() && w.acked_since() > 20 && w.writable_groups() == 2,
                |w| {
                    w.lose_requests(Some(|_, request| match request {
                        Request::Append(append) => append.segment.pg == PgId(1),
                        _ => false,
                    }));
                    w.remember_now();
                },
            )
        };
        let kill = || {
            Step::new(
                "the writer is killed",
                |w| w.since_remembered() > 200 * MS,
                |w| {
                    w.kill_writer();
                    w.lose_requests(None);
                    w.remember_acked();
                },
            )
        };
        let mut steps: Vec<Step> = (0..TIMES).flat_map(|_| [lose(), kill()]).collect();
        steps.push(Step::new("the volume is open again", |w| w.is_serving(), |_| ()));
        steps
    },
};
