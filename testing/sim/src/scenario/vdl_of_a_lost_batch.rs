//! All batches of group 0 are lost while those of group 1 arrive, and then the writer is killed. A batch may carry only a VDL that
//! the writer knows to be durable: recovery starts from the highest VDL that any copy received, so a premature one would hide the
//! gap. The script repeats, because batches of both groups are not always in flight. Detects the mutant `vdl-ahead`.

use sextant_redo::PgId;
use sextant_redo::wire::Request;

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

const TIMES: usize = 10;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "vdl-of-a-lost-batch",
    shows: "a batch carries only a VDL that is already durable, so recovery detects a gap in another group",
    catches: &[Mutant::VdlAhead],
    profile: |profile| profile.fault_time = 60 * SECOND,
    steps: || {
        let lose = || {
            Step::new(
                "group 0 receives no batches",
                |w| w.is_serving() && w.acked_since() > 20 && w.writable_groups() == 2,
                |w| {
                    w.lose_requests(Some(|_, request| match request {
                        Request::Append(append) => append.segment.pg == PgId(0),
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
