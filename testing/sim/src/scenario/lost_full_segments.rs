//! Two of three full segments, in different zones, are down while the volume is written to the third and to the three tail
//! segments. Then the third's zone is lost just as the other two return. The commits acknowledged meanwhile are on no available
//! full segment, so the tail segments must have retained them. Detects the mutant `tail-frees-early`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::profile::Profile;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "lost-full-segments",
    shows: "log-only (tail) segments retain the log until every full segment has it; a full segment that was down catches up from them",
    catches: &[Mutant::TailFreesEarly],
    profile: small_log_with_tails,
    steps: || {
        vec![
            Step::new(
                "the log-only segments have discarded some log; the full segments 2 and 4 lose power",
                |w| w.has_given_up_log(1) && w.has_given_up_log(3),
                |w| {
                    w.power_off(&[2, 4]);
                    w.remember_acked();
                    w.remember_now();
                },
            ),
            Step::new(
                "nodes 2 and 4 return just as zone 0 and the writer are lost",
                |w| w.acked_since() > 400 && w.since_remembered() > 8 * SECOND,
                |w| {
                    w.remember_ends(&[3]);
                    w.power_on();
                    w.power_off(&[0, 1]);
                    w.kill_writer();
                    w.remember_acked();
                },
            ),
            Step::new(
                "zone 0 is back",
                |w| w.acked_since() > 100 && w.has_reached(2) && w.has_reached(4),
                |w| w.power_on(),
            ),
        ]
    },
};

/// Configures one group with full segments on nodes 0, 2 and 4, and nodes that retain little log.
pub(super) fn small_log_with_tails(profile: &mut Profile) {
    profile.segments = sextant_redo::SegmentLayout::FullTail;
    profile.groups = 1;
    profile.log_file_bytes = 64 << 10;
    profile.log_budget_files = 2;
    profile.pending_records_max = 100;
    profile.pages_per_pg = 8;
    profile.mtr_pages = 6;
    profile.commit_gap = 2 * MS;
    profile.fault_time = 120 * SECOND;
}
