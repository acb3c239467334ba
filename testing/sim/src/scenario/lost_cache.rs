//! Node 0 retains little log and repeatedly loses power, each time after new checkpoints. Everything that a checkpoint refers to
//! must be durable, and the checkpoint must be durable before the space that it frees is reused. Detects the mutants
//! `pages-not-flushed` and `checkpoint-not-durable`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::SECOND;

const TIMES: usize = 10;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "lost-cache",
    shows: "a node starts from its last checkpoint even if its disk lost unflushed writes",
    catches: &[Mutant::PagesNotFlushed, Mutant::CheckpointNotDurable],
    profile: |profile| {
        profile.log_file_bytes = 64 << 10;
        profile.log_budget_files = 2;
        profile.pending_records_max = 100;
        profile.pages_per_pg = 8;
        // Keep few commits in flight, because the nodes have little memory for queued records.
        profile.commits_waiting = 20;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        let off = || {
            Step::new(
                "node 0 loses power",
                |w| w.has_written_checkpoints(0, 2),
                |w| {
                    w.power_off(&[0]);
                    w.remember_checkpoints(0);
                },
            )
        };
        let on = || Step::new("node 0 starts", |w| w.is_down(0), |w| w.power_on());
        (0..TIMES).flat_map(|_| [off(), on()]).collect()
    },
};
