//! The archive is unavailable while storage nodes receive more log than they normally retain. They must keep the unarchived log
//! until the archive returns. Detects the mutant `free-unarchived-log`.

use super::{Scenario, Step};
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "archive-away",
    shows: "unarchived log is retained regardless of its size",
    catches: &[Mutant::FreeUnarchivedLog],
    profile: |profile| {
        profile.archive = true;
        profile.groups = 1;
        profile.log_file_bytes = 64 << 10;
        profile.log_budget_files = 2;
        profile.commit_gap = 2 * MS;
        profile.fault_time = 60 * SECOND;
    },
    steps: || {
        vec![
            Step::new(
                "archiving has started; the archive becomes unavailable",
                |w| w.acked_count() > 100 && w.keeper().is_some(),
                |w| {
                    w.set_archive_away(true);
                    w.remember_acked();
                },
            ),
            Step::new(
                "much log was written meanwhile; the archive returns",
                |w| w.acked_since() > 4_000,
                |w| w.set_archive_away(false),
            ),
        ]
    },
};
