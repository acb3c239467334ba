//! Node 0 repeatedly loses power during a log write. A torn group of log entries was never acknowledged, so
//! recovery must discard all of it and start. Detects the mutant `ignore-torn-group`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

const TIMES: usize = 70;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "torn-groups",
    shows: "a torn log write is discarded entirely, and the node starts",
    catches: &[Mutant::IgnoreTornGroup],
    profile: |profile| {
        profile.sector = 512;
        // With slow writes, each log write holds many commits, so a power loss can tear it in more ways.
        profile.write_time = 10 * MS;
        profile.mtr_pages = 6;
        profile.commit_gap = MS;
        // The scenario needs this long, because the writer waits a second before it reconnects to a node that keeps failing.
        profile.fault_time = 90 * SECOND;
    },
    steps: || {
        let off = || Step::new("node 0 loses power", |w| w.is_writing(0), |w| w.power_off(&[0]));
        let on = || Step::new("node 0 starts", |w| w.is_down(0), |w| w.power_on());
        (0..TIMES).flat_map(|_| [off(), on()]).collect()
    },
};
