//! Node 5 is down for longer than its peers retain log, and no writer reaches it afterwards. It must copy pages and then the later
//! log from its peers while the volume is being written. Detects the mutant `copy-overwrites`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "stranded-copy",
    shows: "a copy that lags beyond its peers' retained log copies their pages, without a writer",
    catches: &[Mutant::CopyOverwrites],
    profile: |profile| {
        profile.log_file_bytes = 64 << 10;
        profile.log_budget_files = 2;
        profile.pending_records_max = 100;
        profile.pages_per_pg = 8;
        profile.mtr_pages = 6;
        profile.commit_gap = 2 * MS;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        vec![
            Step::new("node 5 goes down", |w| w.acked_count() > 20, |w| w.power_off(&[5])),
            Step::new(
                "node 5 restarts, and no writer reaches it",
                |w| w.is_stranded(5),
                |w| {
                    w.lose_requests(Some(|node, _| node == 5));
                    w.power_on();
                    w.remember_ends(&[1]);
                },
            ),
            Step::new("node 5 has caught up with node 1", |w| w.has_reached(5), |w| w.lose_requests(None)),
        ]
    },
};
